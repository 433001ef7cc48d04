"""What simulated nodes do when their own data fills their disks, and when values expire."""

from __future__ import annotations

import itertools

import dynakv
import pytest
from dynakv.sim import Simulation

KINDS = ["siblings", "lww", "crdt", "strong"]
VALUE = bytes(1000)
CAPACITY = 30_000


def simulation(conflict, nodes=3):
    return Simulation(nodes, seed=7, buckets={"b": {"conflict": conflict}})


def stored_bytes(sim):
    return [counters["object_bytes"] for counters in sim.metrics.values() if counters]


@pytest.mark.parametrize("conflict", KINDS)
def test_a_full_replica_takes_no_data_but_deletes_and_catches_up(conflict):
    sim = simulation(conflict)
    kv = sim.client()
    sim.disk_capacity(0, CAPACITY)
    for number in range(100):
        kv.bucket("b").put(f"k{number}", VALUE)
    sim.run_for(30)
    assert CAPACITY <= stored_bytes(sim)[0] < CAPACITY + 3 * len(VALUE)
    for number in range(100):
        assert kv.bucket("b").get(f"k{number}").value == VALUE
        if number % 2:
            kv.bucket("b").delete(f"k{number}")
    sim.disk_capacity(0, None)
    sim.run_for(120)
    assert len(set(stored_bytes(sim))) == 1
    assert stored_bytes(sim)[0] > 50 * len(VALUE)


@pytest.mark.parametrize("conflict", KINDS)
def test_reads_and_deletes_succeed_when_all_disks_are_full(conflict):
    sim = simulation(conflict)
    bucket = sim.client().bucket("b")
    for node in range(3):
        sim.disk_capacity(node, CAPACITY + 5000 * node)
    keys = []
    for key in map(str, itertools.count()):
        try:
            bucket.put(key, VALUE)
        except (dynakv.DiskFull, dynakv.QuorumTimeout):
            break
        keys.append(key)
    sim.run_for(5)
    with pytest.raises(dynakv.DiskFull, match="nothing was stored"):
        bucket.put("one more", VALUE)
    assert [bucket.get(key).value for key in keys] == [VALUE] * len(keys)
    for key in keys:
        bucket.delete(key)
    sim.run_for(5)
    assert bucket.put("one more", VALUE)
    assert not any(bucket.get(key).exists for key in keys)


def test_an_owner_that_refuses_a_blocking_repair_does_not_count_as_repaired():
    sim = Simulation(3, seed=7, read_repair="blocking", r=2)
    kv = sim.client()
    sim.disk_full(1)
    sim.disk_full(2)
    sim.run_for(5)
    kv.put("k", VALUE, w=1)
    with pytest.raises(dynakv.DiskFull, match="blocking read repair"):
        kv.get("k")


@pytest.mark.parametrize("conflict", KINDS)
def test_expired_values_are_removed(conflict):
    sim = simulation(conflict)
    kv = sim.client()
    for number in range(50):
        kv.bucket("b").put(f"k{number}", VALUE, ttl=20)
    assert max(stored_bytes(sim)) > 50 * len(VALUE)
    sim.run_for(200)
    assert max(stored_bytes(sim)) < 5 * len(VALUE)


@pytest.mark.parametrize("conflict", ["siblings", "lww"])
def test_expired_values_are_removed_while_a_member_is_down(conflict):
    sim = simulation(conflict)
    kv = sim.client()
    for number in range(50):
        kv.bucket("b").put(f"k{number}", VALUE, ttl=20, w="all")
    assert min(stored_bytes(sim)) > 50 * len(VALUE)
    sim.crash(2)
    sim.run_for(120)
    assert max(stored_bytes(sim)) < 5 * len(VALUE)


def test_an_expired_sibling_is_removed_beside_a_live_one():
    sim = simulation("siblings")
    kv = sim.client()
    empty = kv.bucket("b").get("k").context
    kv.bucket("b").put("k", b"stays", context=empty)
    sim.client().bucket("b").put("k", VALUE, context=empty, ttl=20)
    assert len(kv.bucket("b").get("k").values) == 2
    assert max(stored_bytes(sim)) > len(VALUE)
    sim.run_for(120)
    assert max(stored_bytes(sim)) < len(VALUE)
    assert kv.bucket("b").get("k", r="all").values == [b"stays"]


def test_one_fast_clock_removes_no_value_and_replicas_converge():
    sim = simulation("lww")
    kv = sim.client()
    kv.bucket("b").put("k", VALUE, ttl=300, w="all")
    sim.skew(0, 3600)
    sim.skew(2, -100)
    sim.run_for(350)
    assert min(stored_bytes(sim)) > len(VALUE)
    sim.run_for(150)
    assert len(set(stored_bytes(sim))) == 1
    assert stored_bytes(sim)[0] < len(VALUE)
