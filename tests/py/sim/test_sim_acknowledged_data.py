"""Deletes, expiries and changes of quorums neither lose nor revive what was acknowledged."""

import pickle

import dynakv
import pytest

KINDS = ("siblings", "lww", "crdt")


def two_clients(conflict, **options):
    sim = dynakv.Simulation(3, seed=1, buckets={"b": {"conflict": conflict}}, **options)
    return sim, sim.client("ann").bucket("b"), sim.client("bob").bucket("b")


def test_a_deadline_that_a_writer_never_saw_spares_its_later_write():
    sim, ann, bob = two_clients("crdt", timeout=20)
    ann.set("s").add("old", w="all")
    first, *others = sim.where("s", bucket="b")
    sim.partition([first, "ann"], [*others, "bob"])
    sim.run_for(10)
    ann.set("s").expire(1, w=1)
    sim.run_for(60)
    bob.set("s").add("new")
    sim.heal()
    sim.run_for(60)
    assert ann.set("s").get(r="all") == {b"new"}
    assert ann.set("s").ttl() is None
    assert [found.key for found in ann.scan()] == [b"s"]


@pytest.mark.parametrize(
    "carry",
    [
        lambda context: context,
        lambda context: dynakv.Context.from_bytes(bytes(context)),
        lambda context: pickle.loads(pickle.dumps(context)),
        lambda context: context | context,
    ],
)
def test_a_delete_by_context_removes_the_increments_that_it_saw(carry):
    _, ann, bob = two_clients("crdt")
    bob.counter("c").add(100)
    bob.map("m").add("n", 100)
    bob.map("m").put({"name": "x"})
    contexts = {key: carry(ann.get(key).context) for key in ("c", "m")}
    bob.counter("c").add(1)
    bob.map("m").add("n", 1)
    for _ in range(2):
        for key, context in contexts.items():
            ann.delete(key, context=context)
        assert bob.counter("c").get(r="all") == 1
        assert bob.map("m").get(r="all") == {b"n": 1}


def test_the_context_of_a_delete_does_not_cover_what_it_spared():
    _, ann, bob = two_clients("crdt")
    bob.set("s").add("seen")
    seen = ann.get("s").context
    bob.set("s").add("unseen")
    after = ann.delete("s", context=seen).context
    ann.delete("s", context=after)
    with pytest.raises(dynakv.ConditionFailed):
        ann.put("s", b"v", context=after, if_context=True)
    assert bob.set("s").get(r="all") == {b"unseen"}


def test_if_context_detects_the_removal_of_one_of_many_members():
    _, ann, bob = two_clients("crdt")
    bob.set("s").add(*map(str, range(500)))
    seen = ann.get("s").context
    bob.set("s").remove("499")
    with pytest.raises(dynakv.ConditionFailed, match="has been deleted"):
        ann.put("s", b"v", context=seen, if_context=True)


def test_a_delete_is_refused_if_its_context_does_not_record_the_counter():
    _, ann, bob = two_clients("crdt")
    counter = ann.counter("c")
    counter.add(100)
    bob.counter("c").add(1)
    with pytest.raises(dynakv.ConditionFailed, match="nothing was deleted"):
        ann.delete("c", context=counter.last_write.context)
    assert counter.get(r="all") == 101


@pytest.mark.parametrize("conflict", KINDS)
@pytest.mark.parametrize("wait_s", [0.001, 600], ids=["tombstone", "reaped"])
def test_update_starts_again_after_a_delete(conflict, wait_s):
    sim, ann, bob = two_clients(conflict)
    ann.put("k", b"old", w="all")
    calls = []

    def append(old):
        calls.append(old)
        if len(calls) == 1:
            bob.delete("k", w="all")
            sim.run_for(wait_s)
        return (old or b"") + b"+new"

    ann.update("k", append)
    assert calls == [b"old", None]
    assert bob.get("k", r="all").values == [b"+new"]


@pytest.mark.parametrize("conflict", KINDS)
def test_if_context_fails_after_a_delete_of_what_was_read_or_written(conflict):
    _, ann, bob = two_clients(conflict)
    contexts = [ann.put("k", b"old", w="all").context, ann.get("k").context]
    bob.delete("k", w="all")
    for context in contexts:
        with pytest.raises(dynakv.ConditionFailed, match="has been deleted"):
            ann.put("k", b"new", context=context, if_context=True)
    ann.put("k", b"new", context=ann.get("k").context, if_context=True)


@pytest.mark.parametrize("conflict", KINDS)
@pytest.mark.parametrize("rival", ["put", "delete"])
def test_the_last_attempt_with_a_resolver_undoes_no_concurrent_change(conflict, rival):
    _, ann, bob = two_clients(conflict)
    ann.put("k", b"old", w="all")

    def append(old):
        if rival == "put":
            bob.put("k", b"rival", overwrite=True, w="all")
        else:
            bob.delete("k", w="all")
        return old + b"+new"

    def update():
        ann.update("k", append, resolver=lambda siblings: siblings[0].value, attempts=1)

    expected = [b"rival"] if rival == "put" else []
    if (conflict, rival) == ("siblings", "put"):
        update()
        expected.append(b"old+new")
    else:
        with pytest.raises(dynakv.ConditionFailed):
            update()
    assert sorted(bob.get("k", r="all").values) == sorted(expected)


def settle(sim):
    for _ in range(600):
        sim.run_for(0.05)
        if sim.layout.stage == "settled":
            return
    pytest.fail("the change did not end")


def write_that_two_owners_miss(seed, **bucket):
    """Return a simulation in which `lacking` cannot receive the write from its coordinator."""
    sim = dynakv.Simulation(5, seed=seed, sloppy=False, timeout=2, buckets={"b": bucket})
    writer = sim.client("writer")
    sim.client("reader")
    owners = sim.where("k", bucket="b")
    lacking, (third, bridge, fifth) = owners[:2], owners[2:]
    writer.bucket("b").put("k", b"old", w="all")
    sim.partition(lacking, [third, bridge, fifth, "writer"])
    sim.run_for(10)
    writer.bucket("b").put("k", b"new", timeout=20)
    sim.heal()
    sim.partition(lacking, [third, fifth])
    return sim, writer.admin, lacking, owners[2:]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_shrinking_n_twice_keeps_acknowledged_writes_readable(seed):
    sim, admin, lacking, holders = write_that_two_owners_miss(seed, n=5, r="quorum", w="quorum")
    reads = sim.client("writer").bucket("b")
    admin.set_bucket("b", n=4, timeout=30)
    sim.run_for(5)
    # Two owners cannot merge a read quorum, so the change waits, and reads continue.
    assert sim.layout.stage == "moving"
    assert reads.get("k", timeout=20).values == [b"new"]
    sim.heal()
    settle(sim)
    admin.set_bucket("b", n=3, timeout=30)
    settle(sim)
    sim.partition([*lacking, "reader"], [*holders, "writer"])
    assert sim.client("reader").bucket("b").get("k", timeout=20).values == [b"new"]


@pytest.mark.parametrize("seed", range(3))
def test_r_is_lowered_only_when_the_owners_hold_the_earlier_writes(seed):
    sim, admin, lacking, holders = write_that_two_owners_miss(seed, n=5, r=3, w=3)
    admin.set_bucket("b", w=4, timeout=30)
    with pytest.raises(dynakv.QuorumUnavailable, match="r cannot be lowered until node"):
        admin.set_bucket("b", r=2, timeout=5)
    sim.heal()
    admin.set_bucket("b", r=2, timeout=60)
    sim.run_for(1)
    sim.partition([*lacking, "reader"], [*holders, "writer"])
    assert sim.client("reader").bucket("b").get("k", timeout=20).values == [b"new"]


def test_w_is_lowered_only_when_no_member_reads_with_the_earlier_r():
    sim = dynakv.Simulation(3, seed=1, sloppy=False, buckets={"b": {"r": 1, "w": 3}})
    admin = sim.client("admin").admin
    sim.run_for(5)
    sim.partition([0], [1, 2, "admin"])
    sim.run_for(10)
    admin.set_bucket("b", r=2, timeout=30)
    with pytest.raises(dynakv.QuorumUnavailable, match="'n0' may still use earlier quorums"):
        admin.set_bucket("b", w=2, timeout=5)
    sim.heal()
    assert admin.set_bucket("b", w=2, timeout=30).properties(b"b")["w"] == "2"


def test_w_can_be_lowered_while_an_owner_is_down_if_r_has_not_risen():
    sim = dynakv.Simulation(3, seed=1, sloppy=False, buckets={"b": {"r": 2, "w": 2}})
    client = sim.client("admin")
    sim.run_for(5)
    sim.crash(2)
    sim.run_for(10)
    client.admin.set_bucket("b", w=3, timeout=30)
    sim.run_for(5)
    for node in (0, 1):
        sim.crash(node)
        sim.restart(node)
        sim.run_for(15)
    client.admin.set_bucket("b", w=2, timeout=30)
    sim.run_for(1)
    client.bucket("b").put("k", b"v")
    assert client.bucket("b").get("k").value == b"v"
