"""Data types under partitions, crashes and the passing of time."""

import dynakv
import pytest


def simulation(nodes=3, **options):
    return dynakv.Simulation(nodes=nodes, seed=1, buckets={"t": {"conflict": "crdt"}}, **options)


def total(sim, counter):
    return sum(node.counters.get(counter, 0) for node in sim.nodes)


def test_both_sides_of_a_partition_write_and_merge():
    sim = simulation(4)
    ann, bob = sim.client("ann").bucket("t"), sim.client("bob").bucket("t")
    ann.counter("reset").add(100)
    ann.set("tags").add("sea", "sun")
    sim.run_for(1)
    sim.partition([0, 1, "ann"], [2, 3, "bob"])
    sim.run_for(30)
    for side in (ann, bob):
        side.counter("likes").add()
        side.map("profile").add("visits")
    ann.counter("reset").delete()
    bob.counter("reset").add(1)
    ann.set("tags").remove("sea", "sun")
    bob.set("tags").add("sea")
    refused = 0
    for side in (ann, bob):
        try:
            side.put("leader", b"me", if_absent=True, timeout=1)
        except dynakv.QuorumUnavailable:
            refused += 1
    assert refused == 1
    sim.heal()
    sim.run_for(60)
    assert {found.key: found.data for found in bob.scan()} == {
        b"likes": 2,
        b"profile": {b"visits": 2},
        b"reset": 1,
        b"tags": {b"sea"},
        b"leader": b"me",
    }


def test_fallbacks_count_while_all_owners_are_down():
    sim = simulation(5)
    counter = sim.client("ann").bucket("t").counter("k")
    counter.add(10, w="all")
    owners = sim.where("k", bucket="t")
    for owner in owners:
        sim.crash(owner)
    sim.run_for(30)
    assert [counter.add(), counter.add(), counter.last_write.strict] == [1, 2, False]
    with pytest.raises(dynakv.QuorumUnavailable):
        counter.delete()
    for owner in owners:
        sim.restart(owner)
    sim.run_for(60)
    assert counter.get() == 12


def test_expired_and_deleted_keys_are_reaped_without_being_read():
    sim = simulation()
    bucket = sim.client("ann").bucket("t")
    tags, counter = bucket.set("tags"), bucket.counter("count")
    assert not tags.expire(10)
    tags.add("a")
    assert tags.expire(10)
    tags.add("b")
    assert 9 < tags.ttl() <= 10
    bucket.put("plain", b"v", ttl=5)
    bucket.put("kept", b"v", ttl=5)
    bucket.counter("kept").expire(None)
    counter.add()
    counter.delete()
    sim.run_for(200)
    assert total(sim, "tombstones_reaped") == 3 * 3
    assert [found.key for found in bucket.scan()] == [b"kept"]
    assert (tags.add("c"), tags.get(), tags.ttl()) == (1, {b"c"}, None)
    assert "operate" in {operation.verb for operation in sim.history}
