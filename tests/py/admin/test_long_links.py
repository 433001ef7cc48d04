"""Two datacenters with a long, thin link, and copies over long links."""

import itertools
import json
import urllib.request

import dynakv
import pytest

RATE, VALUE = 1_000_000, bytes(10_000)
NEAR, FAR = [0, 1, 2], [3, 4, 5]
LOCAL = {"r": "local_quorum", "w": "local_quorum"}


def two_datacenters(**changes):
    arguments = {"zones": ["near/r"] * 3 + ["far/r"] * 3, "distance": 0.05, "bandwidth": RATE}
    arguments |= {"n": 6, "r": "quorum", "w": "quorum"}
    sim = dynakv.Simulation(6, seed=1, **arguments | changes)
    return sim, sim.client("app", "near").with_options(**LOCAL)


def total(sim, nodes, counter):
    return sum(sim.nodes[node].counters[counter] for node in nodes)


def test_a_backlog_waits_on_disk_and_its_age_is_reported(sim_cli):
    sim, kv = two_datacenters()
    cli = sim_cli(kv, sim.run_for)
    kv.put_many({str(key): VALUE for key in range(1000)})
    assert total(sim, NEAR, "hints_pending") > 2000
    sim.run_for(5)
    lags = json.loads(cli("status --json").output)["datacenter_lag"]
    assert (lags["near"]["seconds"], lags["far"]["seconds"]) == (0, pytest.approx(6, abs=1))
    sim.run_for(10)
    assert total(sim, FAR, "keys") == 3000
    assert "datacenter far is 0 s behind\n" in cli("status").output
    sim.crash(0)
    assert "datacenter far is 0 s behind or more" in cli("status").output


@pytest.mark.parametrize("reader", ["near", "far"])
def test_read_repair_gives_way_to_a_backlog(reader):
    sim, kv = two_datacenters()
    keys = list(map(str, range(500)))
    client = sim.client("reader", reader)
    kv.put_many(dict.fromkeys(keys, VALUE))
    sim.run_for(1)
    for key in keys:
        client.get(key, r=2)
    sim.run_for(7)
    assert (total(sim, FAR, "keys"), total(sim, NEAR, "hints_pending")) == (1500, 0)
    assert kv.put("k", b"v", w="each_quorum", timeout=1).strict


def test_a_range_read_passes_a_backlog():
    _, kv = two_datacenters()
    kv.collection("c").put_many({str(key): VALUE for key in range(500)})
    assert len(list(kv.with_options(r="quorum").collection("c").range())) == 500
    assert kv.put("k", b"v", w="each_quorum", timeout=3).strict


def test_anti_entropy_gives_way_to_one_large_write():
    sim, kv = two_datacenters(bandwidth=100_000)
    kv.put("k", bytes(3_000_000))
    sim.run_for(38)
    assert total(sim, FAR, "keys") == 3


def test_a_large_value_is_fetched_from_one_distant_owner():
    sim, kv = two_datacenters()
    reader = sim.client("reader", "far")
    kv.put("k", bytes(2 * RATE))
    assert len(reader.get("k", r="quorum").value) == 2 * RATE


def test_a_large_strong_put_is_not_repeated():
    sim, kv = two_datacenters(buckets={"s": {"conflict": "strong"}})
    for key in "abc":
        kv.bucket("s").put(key, bytes(RATE))
        sim.run_for(10)
    assert total(sim, NEAR + FAR, "strong_proposals") == total(sim, NEAR + FAR, "writes")


def test_values_do_not_keep_crossing_the_link_to_a_full_disk():
    sim, kv = two_datacenters()
    sim.disk_full(3)
    kv.put_many({str(key): VALUE for key in range(1000)})
    sim.run_for(20)
    before = sim.bytes_sent
    sim.run_for(30)
    assert sim.bytes_sent - before < 15 * RATE
    sim.disk_full(3, on=False)
    sim.run_for(20)
    assert (total(sim, FAR, "keys"), total(sim, NEAR, "hints_pending")) == (3000, 0)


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
    kv = sim.client("via", via=0).with_options(**LOCAL)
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
    # Under this load the owner can fall behind again, so the last count alone proves nothing.
    behind = []
    for _ in range(40):
        append(1)
        behind.append(total(sim, [late], "strong_partitions_behind"))
    assert (1, 0) in itertools.pairwise(behind)
    assert all(node.ready for node in kv.admin.status())


@pytest.mark.slow
def test_a_metric_shows_the_lag(wait_until):
    with dynakv.LocalCluster(2, n=2, w=1, zones=["a/r", "b/r"], http_api=True) as cluster:

        def lag():
            with urllib.request.urlopen(f"http://{cluster.http_addresses[0]}/metrics") as page:
                text = page.read().decode()
            return int(text.partition('datacenter_lag_seconds{datacenter="b"}')[2].split()[0])

        cluster.kill(1)
        cluster.client().put("k", b"v")
        wait_until(lambda: lag() > 0)
        cluster.restart(1)
        wait_until(lambda: lag() == 0)


@pytest.mark.parametrize("bandwidth", [0, -1, "1MB"])
def test_a_bandwidth_must_be_a_positive_number(bandwidth):
    with pytest.raises(dynakv.DynakvError, match="bandwidth"):
        dynakv.Simulation(3, seed=1, bandwidth=bandwidth)
