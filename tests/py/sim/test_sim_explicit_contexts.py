"""A write with a context never destroys a value that the context does not cover."""

import dynakv
import pytest


@pytest.fixture
def sim():
    return dynakv.Simulation(3, seed=1, buckets={it: {"conflict": it} for it in ("crdt", "strong")})


@pytest.mark.parametrize("kind", ["crdt", "strong"])
@pytest.mark.parametrize("handle", [lambda kv: kv, lambda kv: kv.collection("c")])
@pytest.mark.parametrize("exists", [False, True])
def test_a_context_is_the_condition_of_a_put(sim, kind, handle, exists):
    phone, laptop = (handle(sim.client(name).bucket(kind)) for name in ("phone", "laptop"))
    if exists:
        phone.put("k", b"tea")
    context = phone.put("k", b"milk", context=phone.get("k").context).context
    context = phone.put("k", b"sugar", context=context).context
    laptop.put("k", b"eggs")
    with pytest.raises(dynakv.ConditionFailed) as raised:
        phone.put("k", b"lost", context=context)
    assert (raised.value.in_doubt, raised.value.result.value) == (False, b"eggs")
    phone.put("k", b"the session's context is no condition")
    assert laptop["k"] == b"the session's context is no condition"


@pytest.mark.parametrize("kind", ["crdt", "strong"])
def test_a_client_that_has_not_heard_of_the_bucket_applies_the_rule(sim, kind):
    late, early = sim.client("late").bucket("new"), sim.client("early")
    context = late.get("k").context
    early.admin.create_bucket("new", conflict=kind)
    early.bucket("new").put("k", b"theirs")
    with pytest.raises(dynakv.ConditionFailed):
        late.put("k", b"mine", context=context)


def test_a_context_is_the_condition_of_a_strong_delete(sim):
    kv = sim.client("app").bucket("strong")
    old = kv.put("k", b"old").context
    new = kv.put("k", b"new").context
    with pytest.raises(dynakv.ConditionFailed):
        kv.delete("k", context=old)
    assert kv["k"] == b"new"
    kv.delete("k", context=new)
    assert "k" not in kv


@pytest.mark.parametrize("kind", ["default", "crdt", "strong"])
def test_delete_range_spares_an_item_that_changes_after_its_read(sim, kind):
    mine, other = (sim.client(name).bucket(kind).collection("c") for name in ("mine", "other"))
    other.put_many(dict.fromkeys("abc", b"old"), w="all")
    delete = mine._delete_unchanged

    def change_first(*arguments):
        other.put("b", b"new", w="all")
        return delete(*arguments)

    mine._delete_unchanged = change_first
    assert mine.delete_range() == 2
    assert [(each.key, each.value) for each in other.range()] == [(b"b", b"new")]


@pytest.mark.parametrize(
    "write",
    [
        lambda kv, it: kv.put("k", it),
        lambda kv, it: kv.set("k").add(it),
        lambda kv, it: kv.counter("k").add(len(it)),
    ],
)
@pytest.mark.parametrize("is_changed", [False, True])
def test_a_crdt_delete_reports_a_value_that_it_spares(sim, write, is_changed):
    kv = sim.client("app").bucket("crdt")
    write(kv, b"old")
    context = kv.get("k").context
    if is_changed:
        write(kv, b"new")
    assert kv.delete("k", context=context).survivors == ("k" in kv) == is_changed
