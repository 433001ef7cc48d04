"""TTLs and locks follow the clocks of the majority, in whichever way one clock goes wrong."""

import dynakv
import pytest

KINDS = ("siblings", "lww", "crdt", "strong")
KEYS = [f"key{number}" for number in range(12)]
HOUR = 3600
either_way = pytest.mark.parametrize("error", [2 * HOUR, -2 * HOUR])


def simulation(nodes=3):
    buckets = {kind: {"conflict": kind} for kind in KINDS}
    sim = dynakv.Simulation(nodes, seed=1, n=min(nodes, 3), buckets=buckets)
    write(sim, "old")
    sim.run_for(2)
    return sim


def write(sim, prefix, via=None, kinds=KINDS):
    kv = sim.client(f"writer {via}", via=via)
    for kind in kinds:
        for key in KEYS:
            kv.bucket(kind).put(prefix + key, b"v", ttl=HOUR)


def ttls(sim, prefix, via=None, kinds=KINDS):
    kv = sim.client(f"reader {via}", via=via)
    return [kv.bucket(kind).get(prefix + key).ttl or 0 for kind in kinds for key in KEYS]


def assert_whole(sim, prefix, **more):
    left = ttls(sim, prefix, **more)
    assert HOUR - sim.now - 1 < min(left) <= max(left) < HOUR + 1


def takes_lock(kv, name):
    try:
        kv.bucket("strong").lock(name, ttl=600, wait=0).acquire()
    except dynakv.LockTimeout:
        return False
    return True


def errors(sim):
    return [
        round((it["clock_ahead_ms"] - it["clock_behind_ms"]) / 1000) for it in sim.metrics.values()
    ]


@either_way
@pytest.mark.parametrize("nodes", [2, 3, 5])
def test_a_clock_that_jumps_changes_no_ttl(nodes, error):
    sim = simulation(nodes)
    sim.skew(0, error)
    assert_whole(sim, "old", via=0)
    write(sim, "new", via=0)
    sim.run_for(200)  # for the reaper
    assert errors(sim) == [error] + [0] * (nodes - 1)
    sim.skew(0, 0)
    assert_whole(sim, "old")
    assert_whole(sim, "new")
    assert errors(sim) == [0] * nodes


@either_way
def test_sets_updates_and_locks_keep_what_they_had(error):
    sim = simulation()
    kv, rival = sim.client(via=0), sim.client("rival", via=0)
    for key in KEYS:
        kv.bucket("crdt").set(key).add("old", ttl=HOUR)
        assert takes_lock(kv, f"old{key}")
    sim.skew(0, error)
    for key in KEYS:
        kv.bucket("crdt").set(key).add("new")
        for kind in ("siblings", "strong"):
            assert kv.bucket(kind).update(f"old{key}", lambda old: old + b"+").value == b"v+"
        assert takes_lock(kv, f"new{key}")
        assert not takes_lock(rival, f"old{key}")
    sim.skew(0, 0)
    for key in KEYS:
        assert kv.bucket("crdt").set(key).contains("old")
        assert not takes_lock(rival, f"new{key}")
    sim.run_for(601)
    assert all(takes_lock(rival, f"new{key}") for key in KEYS)


@either_way
@pytest.mark.parametrize("third_is_down", [False, True])
@pytest.mark.parametrize("reboots", [False, True])
def test_a_node_that_starts_with_a_wrong_clock(error, reboots, third_is_down):
    sim = simulation()
    if third_is_down:
        sim.crash(2)
    sim.crash(0, lose_unsynced=reboots)
    sim.skew(0, error)
    sim.restart(0)
    # Without the third node, only strong reads outlast the two seconds of the rollback check.
    assert_whole(sim, "old", via=0, kinds=["strong"] if third_is_down else KINDS)
    sim.run_for(3)
    write(sim, "new", via=0)
    assert_whole(sim, "old", via=0)
    assert_whole(sim, "new", via=1)
    assert sim.metrics["n0"]["clock_ahead_ms" if error > 0 else "clock_behind_ms"] > 0


@either_way
@pytest.mark.parametrize("restarts", [False, True])
def test_a_node_that_is_cut_off_continues_the_agreed_time(error, restarts):
    sim = simulation()
    kv = sim.client("near", via=0)
    sim.partition([0, kv], [1, 2])
    sim.skew(0, error)
    if restarts:
        sim.crash(0)
        sim.restart(0)
    sim.run_for(30)
    bucket = kv.bucket("siblings")
    assert all(bucket.get(f"old{key}", r=1).exists for key in KEYS)
    bucket.put("new", b"v", ttl=HOUR, w=1)
    assert bucket.get("new", r=1).ttl == pytest.approx(HOUR, abs=1)


@either_way
def test_a_node_that_reboots_cut_off_checks_its_clock_before_it_proposes(error):
    sim = simulation()
    sim.crash(0, lose_unsynced=True)
    sim.partition([0], [1, 2])
    sim.skew(0, error)
    sim.restart(0)
    sim.run_for(60)
    sim.heal()
    assert_whole(sim, "old", via=1, kinds=["strong"])
    sim.run_for(200)
    assert_whole(sim, "old", via=0)


@pytest.mark.parametrize("error", [2 * HOUR, -2 * HOUR, 0])
def test_a_paused_node_believes_neither_its_clock_nor_old_gossip(error):
    sim = simulation()
    sim.pause(0)
    sim.skew(0, error)
    sim.run_for(100)
    sim.resume(0)
    write(sim, "new", via=0)
    assert min(ttls(sim, "new")) > HOUR - 10
    assert_whole(sim, "old", via=0)


def test_clocks_that_are_wrong_in_turn_are_no_majority():
    sim = simulation()
    for turn in range(9):
        sim.skew((turn - 1) % 3, 0)
        sim.skew(turn % 3, 2 * HOUR)
        end = sim.now + 2
        while sim.now < end:
            assert_whole(sim, "old", kinds=["strong"])
            sim.run_for(0.05)


@pytest.mark.parametrize(("nodes", "stepped"), [(1, 1), (2, 2), (3, 2), (3, 3), (5, 3)])
def test_a_step_of_most_clocks_is_followed(nodes, stepped):
    sim = simulation(nodes)
    for node in range(stepped):
        sim.skew(node, 2 * HOUR)
    if stepped < nodes:
        sim.run_for(2)
    assert max(ttls(sim, "old")) == 0
    sim.run_for(2)
    assert errors(sim) == [0] * stepped + [-2 * HOUR] * (nodes - stepped)


@either_way
def test_a_node_with_a_wrong_clock_joins(error):
    sim = simulation()
    node = sim.add_node()
    sim.crash(node, lose_unsynced=True)
    sim.skew(node, error)
    sim.restart(node)
    sim.run_for(3)
    assert errors(sim) == [0, 0, 0, error]
    admin = sim.client().admin
    admin.commit(admin.plan(join=["n3"]))
    sim.run_for(200)
    write(sim, "new", via=node)
    assert_whole(sim, "old", via=node)
    assert_whole(sim, "new")


def test_lww_timestamps_come_from_the_coordinators_own_clock():
    sim = simulation()
    sim.skew(0, 2 * HOUR)
    bucket = sim.client(via=0).bucket("lww")
    bucket.put("k", b"v")
    (sibling,) = bucket.get("k").siblings
    assert sibling.written_at.timestamp() - sim.time() == pytest.approx(2 * HOUR, abs=5)


@either_way
def test_a_disputed_time_lengthens_ttls_but_not_locks(error):
    sim = simulation()
    for node in range(3):
        sim.crash(node, lose_unsynced=True)
    sim.skew(0, error)
    sim.restart(0)
    sim.restart(1)
    sim.run_for(4)
    write(sim, "new")
    kv, rival = sim.client("holder"), sim.client("rival")
    for key in KEYS:
        kv.bucket("strong").lock(key, ttl=10, wait=0).acquire()
    assert min(ttls(sim, "old")) > HOUR - 60
    sim.restart(2)
    sim.run_for(8)
    assert not any(takes_lock(rival, key) for key in KEYS)
    sim.run_for(5)
    assert all(takes_lock(rival, key) for key in KEYS)
    assert_whole(sim, "old")
    assert HOUR - 60 < min(ttls(sim, "new")) - max(error, 0) < HOUR


@pytest.mark.parametrize("kind", ["crdt", "strong"])
def test_an_add_is_refused_while_it_is_disputed_whether_its_key_has_expired(kind):
    sim = simulation()
    bucket = sim.client("app").bucket(kind)
    bucket.set("expired").add("tea", ttl=300)
    bucket.set("alive").add("tea", ttl=HOUR)
    for node in range(3):
        sim.crash(node, lose_unsynced=True)
    sim.run_for(600)
    sim.skew(0, -HOUR)
    sim.restart(0)
    sim.restart(1)
    sim.run_for(5)
    with pytest.raises(dynakv.QuorumUnavailable, match="clocks") as refused:
        bucket.set("expired").add("milk")
    assert not refused.value.in_doubt
    bucket.set("alive").add("milk")
    sim.restart(2)
    sim.run_for(10)
    bucket.set("expired").add("milk")
    assert set(bucket.set("expired").get()) == {b"milk"}
    assert set(bucket.set("alive").get()) == {b"tea", b"milk"}
