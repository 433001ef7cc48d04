"""What simulated nodes do when their own data fills their disks, and when values expire."""

from __future__ import annotations

import contextlib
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


@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt"])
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


@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt"])
@pytest.mark.parametrize(("nodes", "down"), [(3, [2]), (5, [0, 1])])
def test_a_cache_fills_no_disk_during_an_outage(conflict, nodes, down):
    sim = simulation(conflict, nodes)
    bucket = sim.client().bucket("b")
    for node in range(nodes):
        sim.disk_capacity(node, 2_000_000)
    for node in down:
        sim.crash(node)
    for minute in range(30):
        for number in range(6):
            bucket.put(f"{minute}:{number}", bytes(20_000), ttl=60)
        sim.run_for(60)
    for node in down:
        sim.restart(node)
    sim.run_for(300)
    assert not list(bucket.scan())
    assert max(stored_bytes(sim)) < 20_000


@pytest.mark.parametrize("full", [[0], [0, 1]])
@pytest.mark.parametrize("is_set", [False, True])
def test_full_nodes_free_expired_crdt_keys_that_differ_from_the_others(is_set, full):
    sim = simulation("crdt")
    bucket = sim.client().bucket("b").with_options(w=1)
    for node in full:
        sim.disk_capacity(node, CAPACITY)
    for count, number in enumerate([*range(50), *range(50)]):
        with contextlib.suppress(dynakv.DiskFull):
            if is_set:
                bucket.set(f"k{number}").add(b"%d" % count + VALUE, ttl=20)
            else:
                bucket.put(f"k{number}", VALUE, ttl=20)
    assert stored_bytes(sim)[2] > stored_bytes(sim)[0] >= CAPACITY
    sim.run_for(600)
    assert stored_bytes(sim) == [0, 0, 0]


def test_hints_that_fill_their_share_of_the_disks_report_a_lack_of_space():
    sim = simulation("siblings", nodes=5)
    bucket = sim.client().bucket("b")
    key = next(k for k in map(str, itertools.count()) if {0, 1} <= set(sim.where(k, bucket="b")))
    for node in set(range(5)) - set(sim.where(key, bucket="b")):
        sim.disk_capacity(node, CAPACITY)
    sim.crash(0)
    sim.crash(1)
    sim.run_for(5)
    owners = sim.where(key, bucket="b")
    keys = (k for k in map(str, range(5000)) if set(sim.where(k, bucket="b")) == set(owners))
    with pytest.raises(dynakv.DynakvError, match="a disk is full"):
        [bucket.put(each, VALUE) for each in keys]


def test_an_extension_on_an_isolated_owner_keeps_the_members_that_it_has_not_seen():
    sim = simulation("crdt")
    members = {b"%d" % number + b"x" * 500 for number in range(2)}
    cart = sim.client("app", via=1).bucket("b").with_options(w="all").set("k")
    cart.add(min(members), ttl=30)
    alone = sim.client("alone", via=0).bucket("b").with_options(r=1, w=1)
    sim.partition([0], [1, 2])
    sim.run_for(10)
    sim.client("app", via=1).bucket("b").set("k").add(max(members))
    alone.set("k").add("late", ttl=3600)
    sim.run_for(300)
    sim.heal()
    sim.run_for(120)
    sim.crash(0)
    assert set(sim.client("reader").bucket("b").set("k").get()) == {*members, b"late"}


def test_overwritten_values_are_freed_during_an_outage_also_after_a_restart():
    sim = simulation("crdt")
    bucket = sim.client().bucket("b")
    sim.crash(2)
    for node in range(2):
        sim.crash(node)
        sim.restart(node)
    sim.run_for(10)
    for number in [*range(20), *range(20)]:
        bucket.put(f"k{number}", VALUE, ttl=20)
    sim.run_for(200)
    assert max(stored_bytes(sim)) < 5 * len(VALUE)


def test_values_that_expire_during_a_full_stop_are_left_to_reap_rounds():
    sim = simulation("crdt")
    for number in range(20):
        sim.client().bucket("b").put(f"k{number}", VALUE, ttl=20, w="all")
    for node in range(3):
        sim.crash(node)
    sim.run_for(3600)
    for node in range(3):
        sim.restart(node)
    sim.run_for(120)
    assert stored_bytes(sim) == [0, 0, 0]
    assert not any(node["expired_values_dropped"] for node in sim.metrics.values())
