"""Writes that two coordinators could lose stay with a slow first owner. All times are virtual."""

import dynakv
import pytest

WRITES = {
    "put": lambda kv, key: kv.put(key, b"v"),
    "delete": lambda kv, key: kv.delete(key),
    "if_absent": lambda kv, key: kv.put(key, b"v", if_absent=True),
    "put a field": lambda kv, key: kv.map(key).put({"field": b"v"}),
    "remove a member": lambda kv, key: kv.set(key).remove("member"),
    "add a member": lambda kv, key: kv.set(key).add("member", ttl=60),
    "increment": lambda kv, key: kv.counter(key).add(),
}
COMMUTING = {"add a member", "increment"}


def time_beside(fault, write, conflict="crdt", via=None):
    """Return how long a write takes once its client has noticed the fault of its first owner."""
    sim = dynakv.Simulation(3, seed=1, buckets={"default": {"conflict": conflict}})
    kv = sim.client("app", via=via)
    keys = [key for key in map(str, range(400)) if sim.where(key)[0] == 0]
    fault(sim)
    for key in keys[:40]:
        kv.put("so that each disk has work", b"v")
        begun = sim.now
        write(kv, key)
        took = sim.now - begun
        sim.run_for(0.05)
    return took


@pytest.mark.parametrize("via", [None, 1])
@pytest.mark.parametrize("name", WRITES)
def test_only_adds_and_increments_leave_a_slow_node(name, via):
    took = time_beside(lambda sim: sim.slow(0, 100), WRITES[name], via=via)
    assert (took < 0.02) == (name in COMMUTING)


@pytest.mark.parametrize("via", [None, 0, 1])
@pytest.mark.parametrize("name", WRITES)
def test_every_write_leaves_a_slow_disk(name, via):
    assert time_beside(lambda sim: sim.slow_disk(0, 0.3), WRITES[name], via=via) < 0.02


UNTYPED = {
    "put": (lambda kv, key: kv.put(key, b"v"), False),
    "delete": (lambda kv, key: kv.delete(key), False),
    "delete with overwrite": (lambda kv, key: kv.delete(key, overwrite=True), True),
    "if_absent": (lambda kv, key: kv.put(key, b"v", if_absent=True), True),
    "update": (lambda kv, key: kv.update(key, lambda old: b"v"), True),
}


@pytest.mark.parametrize("conflict", ["siblings", "lww"])
@pytest.mark.parametrize("name", UNTYPED)
def test_only_conditions_and_overwriting_deletes_stay_with_a_slow_node(name, conflict):
    write, stays = UNTYPED[name]
    assert (time_beside(lambda sim: sim.slow(0, 100), write, conflict) > 0.02) == stays
    assert time_beside(lambda sim: sim.slow_disk(0, 0.3), write, conflict) < 0.02
