"""Reads, and writes that read first, when only one of a key's owners is reachable, or none."""

import dynakv
import pytest
from dynakv import resolvers

NO_QUORUM = (dynakv.QuorumUnavailable, dynakv.QuorumTimeout, dynakv.RequestTimeout)


@pytest.fixture
def sim():
    return dynakv.Simulation(5, seed=1, anti_entropy=False, buckets={"lww": {"conflict": "lww"}})


def lose_owners(sim, count=2, fault="crash"):
    lost = sim.where("k")[:count]
    for node in lost:
        getattr(sim, fault)(node)
    sim.run_for(0.1)
    return lost


def bring_back(sim, lost):
    for node in lost:
        sim.restart(node)
    sim.run_for(30)


def leave_only_a_stale_owner(sim, write):
    """The last owner misses a write, whose hint stays on the coordinator."""
    fresh = list(sim.where("k")[:2])
    sim.partition(fresh, [node for node in range(5) if node not in fresh])
    write()
    lose_owners(sim)
    sim.heal()
    sim.run_for(2)
    return fresh


def documents(sim, name, resolver=None):
    return sim.client(name).bucket("default", codec=dynakv.json_codec, resolver=resolver)


@pytest.mark.parametrize("fault", ["crash", "pause"])
@pytest.mark.parametrize("values", [[b"v"], []])
def test_one_owner_and_an_empty_fallback_answer_a_get(sim, fault, values):
    for value in values:
        sim.client("writer").put("k", value, w="all")
    reader = sim.client("reader")
    lose_owners(sim, fault=fault)
    found = reader.get("k")
    assert (found.values, found.strict) == (values, False)
    assert found.answered == (f"n{sim.where('k')[2]}",)
    assert found.fallbacks


def test_empty_fallbacks_alone_never_make_a_key_absent(sim):
    sim.client("writer").put("k", b"v", w="all")
    lose_owners(sim, 3)
    with pytest.raises(NO_QUORUM):
        sim.client("reader").get("k")


def test_an_owner_that_lost_its_disk_does_not_count(sim):
    sim.client("writer").put("k", b"v", w="all")
    lose_owners(sim)
    last = sim.where("k")[2]
    sim.wipe(last)
    sim.restart(last)
    sim.run_for(10)
    with pytest.raises(NO_QUORUM):
        sim.client("reader").get("k")


def test_a_late_owner_is_awaited_before_fallbacks_count(sim):
    first, second, third = sim.where("k")
    kv = sim.client("app")
    sim.crash(first)
    sim.run_for(1)
    sim.hold(third, second, 0.3)
    assert kv.get("k").strict


@pytest.mark.parametrize(
    "request_of",
    [
        lambda kv: kv.get("k", sloppy=False),
        lambda kv: kv.get("k", r="all"),
        lambda kv: kv.get("k", read_repair="blocking"),
        lambda kv: kv.put("k", b"new", if_absent=True),
        lambda kv: kv.put("k", b"new", context=kv.get("k").context, if_context=True),
        lambda kv: kv.put("k", b"new", overwrite=True, r="all"),
        lambda kv: kv.delete("k", sloppy=False),
        lambda kv: list(kv.scan()),
    ],
)
def test_requests_that_need_the_owners_fail(sim, request_of):
    sim.client("writer").put("k", b"v", w="all")
    lost = lose_owners(sim)
    with pytest.raises(NO_QUORUM):
        request_of(sim.client("app"))
    bring_back(sim, lost)
    assert sim.client("reader").get("k", r="all").values == [b"v"]


def test_a_stale_owner_misleads_no_session_that_has_seen_more(sim):
    writer = sim.client("writer")
    writer.put("k", b"old", w="all")
    leave_only_a_stale_owner(sim, lambda: writer.put("k", b"new"))
    assert sim.client("stranger").get("k").values == [b"old"]
    with pytest.raises(dynakv.StaleError):
        writer.get("k")


@pytest.mark.parametrize("bucket", ["default", "lww"])
@pytest.mark.parametrize("values", [[b"new"], []])
def test_an_overwrite_and_a_delete_say_that_their_read_was_not_strict(sim, bucket, values):
    sim.client("writer").bucket(bucket).put("k", b"old", w="all")
    lost = lose_owners(sim)
    kv = sim.client("app").bucket(bucket, w=1)
    wrote = kv.put("k", *values, overwrite=True) if values else kv.delete("k")
    assert not wrote.strict
    bring_back(sim, lost)
    assert sim.client("reader").bucket(bucket).get("k", r="all").values == values


def test_an_update_with_a_lossless_resolver_keeps_what_it_has_not_read(sim):
    writer = documents(sim, "writer", resolvers.union)
    writer.put("k", ["a"], w="all")
    lost = leave_only_a_stale_owner(sim, lambda: writer.put("k", ["a", "b"]))
    app = documents(sim, "app", resolvers.union)
    assert app.update("k", lambda cart: [*cart, "c"]).value == ["a", "c"]
    bring_back(sim, lost)
    assert sorted(app.get("k", r="all").value) == ["a", "b", "c"]


@pytest.mark.parametrize("resolver", [None, resolvers.lww, resolvers.union])
def test_an_update_that_could_lose_data_fails(sim, resolver):
    writer = documents(sim, "writer")
    writer.put("k", {"n": 1}, w="all")
    lost = leave_only_a_stale_owner(sim, lambda: writer.put("k", {"n": 5}))
    with pytest.raises(NO_QUORUM):
        documents(sim, "app", resolver).update("k", lambda old: {"n": old["n"] + 1})
    bring_back(sim, lost)
    assert writer.get("k", r="all").values == [{"n": 5}]


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_without_an_owner_an_update_needs_allow_stale(sim, fault):
    documents(sim, "writer").put("k", ["a"], w="all")
    app = documents(sim, "app", resolvers.union)
    lost = lose_owners(sim, 3, fault)
    with pytest.raises(NO_QUORUM):
        app.update("k", lambda cart: [*(cart or []), "x"])
    assert app.update("k", lambda cart: [*(cart or []), "b"], allow_stale=True).value == ["b"]
    for node in lost:
        (sim.restart if fault == "crash" else sim.resume)(node)
    sim.run_for(30)
    assert sorted(app.get("k", r="all").value) == ["a", "b"]


def test_updates_without_an_owner_build_on_each_other(sim):
    app = documents(sim, "app", resolvers.union)
    assert app.update("k", lambda _: [-1], allow_stale=True).strict
    lost = lose_owners(sim, 3)
    for item in range(150):
        cart = app.update("k", lambda old, new=item: [*(old or []), new], allow_stale=True)
    assert (cart.value, cart.strict) == (list(range(150)), False)
    bring_back(sim, lost)
    assert sorted(app.get("k", r="all").value) == list(range(-1, 150))


def test_allow_stale_is_refused_where_a_write_replaces_everything(sim):
    lww = sim.client("app").bucket("lww")
    with pytest.raises(dynakv.ConfigError, match="siblings"):
        lww.update("k", lambda _: b"v", allow_stale=True)
    assert not lww.get("k").exists
