"""Strong buckets under faults and changes of the cluster."""

import dynakv
import pytest
from dynakv._backup.requests import Requests


def test_a_minority_refuses_at_once_and_applies_nothing(new_simulation):
    sim = new_simulation()
    bucket = sim.client().bucket("strong")
    bucket.put("k", b"before")
    _, *others = sim.where("k", bucket="strong")
    for node in others:
        sim.crash(node)
    sim.run_for(1)
    begun = sim.now
    for request in (lambda: bucket.get("k"), lambda: bucket.put("k", b"after", w=1, sloppy=True)):
        with pytest.raises(dynakv.QuorumUnavailable, match="needs 2 of") as refused:
            request()
        assert not refused.value.in_doubt
    assert sim.now - begun < 1
    sim.restart(others[0])
    sim.run_for(5)
    assert bucket["k"] == b"before"


@pytest.mark.parametrize(("fault", "seconds"), [("crash", 1), ("pause", 6)])
@pytest.mark.parametrize("after", [0, 0.0005, 0.001, 0.002, 0.004])
def test_an_increment_counts_once_through_a_failover(new_simulation, fault, seconds, after):
    sim = new_simulation()
    counter = sim.client().bucket("strong", timeout=10).counter("k")
    counter.add()
    begun = sim.now
    sim.at(begun + after, lambda: getattr(sim, fault)(sim.where("k", bucket="strong")[0]))
    assert [counter.add() for _ in range(5)] == [2, 3, 4, 5, 6]
    assert sim.now - begun < seconds


@pytest.mark.parametrize("microseconds", range(200, 2200, 400))
def test_receipts_survive_a_failover_to_a_machine_with_more_uptime(new_simulation, microseconds):
    sim = new_simulation()
    counter = sim.client().bucket("single").counter("k")
    first, *others = sim.where("k", bucket="single")
    for node in others:
        sim.drift(node, 0.05)
    sim.run_for(400)
    counter.add()
    sim.at(sim.now + microseconds / 1e6, lambda: sim.crash(first))
    assert counter.add() == 2


def test_one_full_disk_refuses_nothing(new_simulation):
    sim = new_simulation()
    bucket = sim.client().bucket("strong")
    first, second, _ = sim.where("k", bucket="strong")
    sim.disk_full(first)
    bucket.put("k", b"1")
    sim.disk_full(second)
    with pytest.raises(dynakv.DiskFull):
        bucket.put("k", b"2")
    assert bucket["k"] == b"1"
    bucket.delete("k")


def test_an_expired_key_does_not_return_at_an_owner_whose_clock_is_behind(new_simulation):
    sim = new_simulation()
    bucket = sim.client().bucket("strong")
    first = sim.where("k", bucket="strong")[0]
    bucket.put("k", b"1", ttl=100)
    for node in range(3):
        sim.skew(node, 200)
    assert "k" not in bucket
    for node in range(3):
        sim.skew(node, 0)
    sim.crash(first)
    assert "k" not in bucket


def test_the_clock_of_a_client_expires_nothing(new_simulation):
    sim = new_simulation()
    for node in range(3):
        sim.skew(node, -3600)
    bucket = sim.client().bucket("strong")
    bucket.put("k", b"1", ttl=100)
    assert bucket["k"] == b"1"


def test_deleted_keys_absent_keys_and_locks_leave_nothing(new_simulation):
    sim = new_simulation()
    for name in ("strong", "single"):
        bucket = sim.client().bucket(name)
        for number in map(str, range(50)):
            bucket.put(number, b"1")
            bucket.delete(number)
            bucket.put(f"expiring {number}", b"1", ttl=1)
            bucket.get(f"absent {number}")
            bucket.collection(number).put("item", b"1")
            bucket.collection(number).delete("item")
            bucket.lock(f"abandoned {number}", ttl=1).acquire()

    def stored_bytes():
        return sum(each.bytes for each in sim.client().admin.bucket_stats().values())

    assert stored_bytes() > 0
    sim.run_for(300)
    assert stored_bytes() == 0


def fill(kv):
    for name in ("strong", "single"):
        kv.bucket(name).put_many({str(number): b"plain" for number in range(50)})
        kv.bucket(name).collection("c").put_many({str(number): b"item" for number in range(50)})


def counts(kv):
    buckets = kv.bucket("strong"), kv.bucket("single")
    return [
        sum(1 for _ in keys.scan()) for each in buckets for keys in (each, each.collection("c"))
    ]


@pytest.mark.extended
def test_joins_leaves_and_changes_of_n_keep_the_data(new_cluster):
    cluster, kv = new_cluster(3)
    fill(kv)
    lock = kv.bucket("strong").lock("l", ttl=1000).acquire()
    names = [f"n{cluster.add_node()}" for _ in range(2)]
    for change in (
        lambda: kv.admin.commit(kv.admin.plan(join=names)),
        lambda: kv.admin.set_bucket("single", n=5),
        lambda: kv.admin.set_bucket("single", n=4),
        lambda: kv.admin.set_bucket("single", n=3),
        lambda: kv.admin.commit(kv.admin.plan(leave=["n0", "n1"])),
    ):
        change()
        assert counts(kv) == [50] * 4
        cluster.wait_until("rebalanced", timeout=120)
    assert counts(kv) == [50] * 4
    lock.release()


@pytest.mark.parametrize("change", [{"conflict": "strong"}, {"conflict": "lww"}])
def test_a_bucket_with_keys_keeps_its_policy_while_slots_move(new_cluster, change):
    cluster, kv = new_cluster(3)
    kv.bucket("used").put("k", b"1")
    joiner = cluster.add_node()
    planned = kv.admin.plan(join=[f"n{joiner}"])
    cluster.partition([joiner], [0])
    kv.admin.commit(planned)
    assert kv.layout.stage == "moving"
    with pytest.raises(dynakv.ConfigError, match="already has keys"):
        kv.admin.create_bucket("used", **change)
    assert kv.bucket("used")["k"] == b"1"


@pytest.mark.extended
def test_each_disk_can_be_lost_in_turn(new_cluster, wait_until):
    cluster, kv = new_cluster(3, storage="rocksdb")
    fill(kv)

    def has_copied(node):
        return any(
            each.name == f"n{node}" and each.ready and each.counters["strong_slots_to_copy"] == 0
            for each in kv.admin.status()
        )

    for node in range(3):
        cluster.wipe(node)
        assert counts(kv) == [50] * 4
        cluster.restart(node)
        wait_until(lambda node=node: has_copied(node), timeout_s=60)
    assert counts(kv) == [50] * 4


@pytest.mark.slow
def test_the_loss_of_a_majority_must_be_accepted(new_cluster, run_cli, wait_until):
    cluster, kv = new_cluster(5)
    bucket = kv.bucket("strong")
    bucket.put("k", b"1")
    survivor, *dead = kv.layout.owners(b"k", b"strong")
    for name in dead:
        cluster.kill(int(name[1:]))
    wait_until(lambda: sum(each.state == "down" for each in kv.admin.status()) == 2)
    planned = kv.admin.plan(dead=dead)
    assert "accept-loss" in repr(planned)
    kv.admin.commit(planned)

    def error_of_read():
        try:
            bucket.get("k")
        except dynakv.DynakvError as error:
            return str(error)
        return ""

    wait_until(lambda: "dynakv bucket accept-loss strong" in error_of_read(), timeout_s=30)
    at = "--at", cluster.addresses[int(survivor[1:])]
    run_cli("bucket", "accept-loss", "default", "--yes", *at, exits=2)
    run_cli("bucket", "accept-loss", "strong", "--yes", *at)
    wait_until(lambda: not error_of_read(), timeout_s=60)
    assert bucket["k"] == b"1"


def test_a_bucket_is_listed_while_only_heads_hold_its_items(new_simulation):
    sim = new_simulation()
    kv = sim.client()
    written = kv.bucket("strong").collection("c").put("a", b"1", explain=True)
    sim.crash(int(written.explain.coordinator[1:]))
    # `kv.buckets()` would add those that have properties of their own.
    assert Requests(kv.admin._connection, 10).buckets_with_keys() == {b"strong"}
