"""Two datacenters with a long, thin link, and copies over long links. All times are virtual."""

import itertools

import dynakv
import pytest

RATE, VALUE = 1_000_000, bytes(10_000)
NEAR, FAR = [0, 1, 2], [3, 4, 5]


def two_datacenters(**changes):
    arguments = {"zones": ["near/r"] * 3 + ["far/r"] * 3, "distance": 0.05, "bandwidth": RATE}
    arguments |= {"n": 6, "r": "local_quorum", "w": "local_quorum"}
    sim = dynakv.Simulation(6, seed=1, **arguments | changes)
    return sim, sim.client("app", "near")


def total(sim, nodes, counter):
    return sum(sim.nodes[node].counters[counter] for node in nodes)


def lag_of_far(kv):
    return max(it.lag for node in kv.admin.status() for it in node.peers if it.zone == "far/r")


def test_a_backlog_waits_on_disk_and_its_age_is_reported():
    sim, kv = two_datacenters()
    kv.put_many({str(key): VALUE for key in range(1000)})
    assert total(sim, NEAR, "hints_pending") > 2000
    sim.run_for(5)
    assert 5 <= lag_of_far(kv) < 7
    sim.run_for(10)
    assert total(sim, FAR, "keys") == 3000
    assert lag_of_far(kv) == 0


def test_votes_and_writes_that_need_the_link_pass_a_backlog():
    sim, kv = two_datacenters(buckets={"locks": {"conflict": "strong"}})
    kv.put_many({str(key): VALUE for key in range(2000)})
    kv.bucket("locks").put("k", b"v", timeout=1)
    sim.run_for(5)
    assert kv.put("k", b"v", w="each_quorum", timeout=2).strict
    assert total(sim, NEAR, "hints_pending") > 0


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_a_deferred_write_crosses_the_link_if_its_quorum_turns_out_to_need_it(fault):
    sim, _ = two_datacenters(bandwidth=RATE * 2)
    kv = sim.client("via", via=0)
    kv.put_many({str(key): VALUE for key in range(1000)})
    getattr(sim, fault)(1)
    assert kv.put("k", b"v", w=3, sloppy=False).strict


def test_hints_reach_owners_that_their_relay_cannot():
    sim, kv = two_datacenters(anti_entropy=False)
    sim.partition(FAR[:1], FAR[1:])
    kv.put_many({str(key): VALUE for key in range(400)})
    sim.run_for(30)
    assert (total(sim, FAR, "keys"), total(sim, NEAR, "hints_pending")) == (1200, 0)


def test_small_hints_fill_a_long_link():
    sim = dynakv.Simulation(2, seed=1, n=2, w=1, zones=["a/r", "b/r"], distance=0.1)
    sim.crash(1)
    sim.client("app", "a").put_many({str(key): b"v" for key in range(5000)})
    sim.restart(1)
    sim.run_for(4)
    assert total(sim, [0], "hints_pending") == 0


def test_recovery_fills_a_long_link_while_clients_are_served():
    sim = dynakv.Simulation(2, seed=1, n=2, zones=["a/r", "b/r"], distance=0.1)
    kv = sim.client("app", "a")
    kv.put_many({str(key): VALUE for key in range(2000)}, timeout=60)
    sim.wipe(1)
    sim.run_for(20)
    sim.restart(1)
    for _ in range(24):
        kv.get("0", r=1)
        sim.run_for(0.5)
    assert total(sim, [1], "keys") == 2000


def test_strong_writes_do_not_queue_for_an_owner_that_they_do_not_need():
    zones, buckets = ["a/1", "a/2", "b/1"], {"default": {"conflict": "strong"}}
    sim = dynakv.Simulation(3, seed=1, zones=zones, distance=0.05, bandwidth=RATE, buckets=buckets)
    kv = sim.client("app", "a")
    key = next(key for key in map(str, range(99)) if sim.where(key)[0] == 0)
    for _ in range(1000):
        kv.put(key, VALUE)
    sim.crash(1)
    kv.put(key, b"last", timeout=2)
    assert kv[key] == b"last"


@pytest.mark.slow
@pytest.mark.parametrize("earlier", [2, 12])  # only large partitions remember what has changed
def test_an_owner_catches_up_beside_appends(earlier):
    buckets = {"default": {"conflict": "strong", "single_partition": True}}
    sim = dynakv.Simulation(3, seed=1, delay=0.03, buckets=buckets)
    kv, keys = sim.client("app"), map(str, itertools.count(10**6))

    def append(count):
        for _ in range(count):
            kv.transact(lambda tx: [tx.put(next(keys), bytes(5000)) for _ in range(100)])

    late = sim.where("k")[2]
    append(earlier)
    sim.crash(late)
    append(3)
    sim.restart(late)
    append(40)
    assert total(sim, [late], "strong_partitions_behind") == 0
    assert all(node.ready for node in kv.admin.status())


@pytest.mark.parametrize("bandwidth", [0, -1, "1MB"])
def test_a_bandwidth_must_be_a_positive_number(bandwidth):
    with pytest.raises(dynakv.DynakvError, match="bandwidth"):
        dynakv.Simulation(3, bandwidth=bandwidth)
