"""Collections and data types under the cluster's background work: hints, repair, reaping, moves."""

import dynakv
import pytest

ITEMS = {b"%02d" % i: b"v" for i in range(30)}


def total(sim, counter):
    return sum(node.counters.get(counter, 0) for node in sim.nodes)


def write(bucket):
    inbox = bucket.collection("ann")
    inbox.put_many(ITEMS)
    inbox.counter("unread").add(30)
    bucket.set("tags").add("a", "b")


def assert_written(bucket, **options):
    found = {item.key: item.data for item in bucket.collection("ann").range(**options)}
    assert found == ITEMS | {b"unread": 30}
    assert bucket.set("tags").get(**options) == {b"a", b"b"}


def test_hints_bring_an_owner_up_to_date():
    sim = dynakv.Simulation(nodes=3, seed=1, buckets={"t": {"conflict": "crdt"}})
    bucket = sim.client().bucket("t")
    sim.crash(0)
    sim.run_for(30)
    write(bucket)
    assert total(sim, "hints_made") >= len(ITEMS)
    sim.restart(0)
    sim.run_for(60)
    sim.crash(1)
    sim.crash(2)
    sim.run_for(30)
    assert_written(bucket, r=1)


def test_a_wiped_owner_recovers_them():
    sim = dynakv.Simulation(nodes=3, seed=1, buckets={"t": {"conflict": "crdt"}})
    bucket = sim.client().bucket("t")
    write(bucket)
    sim.wipe(0)
    sim.run_for(60)
    sim.restart(0)
    sim.run_for(120)
    sim.crash(1)
    sim.crash(2)
    sim.run_for(30)
    assert_written(bucket, r=1)


@pytest.mark.parametrize("conflict", ["siblings", "crdt"])
def test_deleted_items_are_reaped(conflict):
    sim = dynakv.Simulation(nodes=3, seed=1, buckets={"t": {"conflict": conflict}})
    inbox = sim.client().bucket("t").collection("ann")
    inbox.put_many(ITEMS)
    assert inbox.delete_range(start="01") == len(ITEMS) - 1
    sim.run_for(300)
    assert total(sim, "tombstones_reaped") == 3 * (len(ITEMS) - 1)
    assert [item.key for item in inbox.range()] == [b"00"]
