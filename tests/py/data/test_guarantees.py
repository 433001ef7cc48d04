"""Delayed writes, session guarantees, and buckets whose conflict policy changes under writes."""

import asyncio
import contextlib
from contextlib import ExitStack

import dynakv
import pytest

LATE_REQUESTS = {
    "delete": lambda bucket: bucket.delete("k"),
    "overwrite": lambda bucket: bucket.put("k", b"late", overwrite=True),
    "put": lambda bucket: bucket.put("k", b"late"),
    "put_many": lambda bucket: bucket.put_many({"k": b"late"}, overwrite=True),
}


@pytest.mark.parametrize("name", ["default", "likes"])
@pytest.mark.parametrize("verb", LATE_REQUESTS)
@pytest.mark.parametrize("has_written", [False, True])
def test_a_write_in_a_paused_node_spares_a_later_value(name, verb, has_written):
    sim = dynakv.Simulation(nodes=5, seed=2, sloppy=False, buckets={"likes": {"conflict": "lww"}})
    client = sim.client("app")
    writer = client if has_written else sim.client("loader")
    writer.bucket(name).put("k", b"old", w="all")
    paused = sim.where("k", bucket=name)[0]
    sim.pause(paused)
    with contextlib.suppress(dynakv.RequestTimeout):
        LATE_REQUESTS[verb](client.bucket(name))
    sim.run_for(30)
    client.bucket(name).put("k", b"new", overwrite=True)
    sim.run_for(30)
    sim.resume(paused)
    sim.run_for(10)
    assert b"new" in sim.client("reader").bucket(name).get("k", r="all").values


def test_deadlines_do_not_need_synchronized_clocks():
    sim = dynakv.Simulation(nodes=3, seed=1, buckets={"likes": {"conflict": "lww"}})
    likes = sim.client().bucket("likes")
    for step, skew in enumerate([86_400, -86_400, 0]):
        for node in range(3):
            sim.skew(node, skew)
        likes.put("k", b"%d" % step, timeout=0.5)
        assert likes.get("k").value == b"%d" % step
        sim.run_for(300)  # the client's reading of the clock grows old


def stale_replicas_after(change):
    """Return a session that has made the change, and then reaches only owners that lack it."""
    sim = dynakv.Simulation(nodes=5, seed=1)
    session, other = sim.client("app"), sim.client("other")
    other.put("k", b"a", w="all")
    sim.client("third").put("k", b"b", w="all")
    found = session.get("k")
    behind = list(sim.where("k")[1:])
    ahead = [node for node in range(5) if node not in behind]
    sim.partition(behind, [*ahead, "app", "other"])
    sim.run_for(10)
    change(session, other, found)
    sim.partition("app", ahead)
    sim.mend("app", behind)
    sim.run_for(10)
    return sim, session


def delete_and_read(session, other, found):
    other.delete("k", context=found.context)
    assert not session.get("k").exists


@pytest.mark.parametrize(
    "change",
    [
        lambda session, other, found: session.delete("k"),
        lambda session, other, found: session.delete("k", context=found.siblings[0].context),
        delete_and_read,
    ],
    ids=["own delete", "delete of one sibling", "observed delete"],
)
def test_a_session_is_never_shown_a_value_that_it_knows_to_be_deleted(change):
    sim, session = stale_replicas_after(change)
    with pytest.raises(dynakv.StaleError):
        session.get("k")
    sim.heal()
    sim.run_for(20)
    assert len(session.get("k").values) < 2


def test_a_value_that_expired_by_one_clock_stays_expired_for_the_session():
    sim = dynakv.Simulation(nodes=3, seed=1)
    session = sim.client()
    session.put("k", b"v", ttl=100, w="all")
    sim.pause(2)  # keeps the expired value from being reaped
    for node in (0, 1):
        sim.skew(node, 200)
    assert not session.get("k").exists
    for node in (0, 1):
        sim.skew(node, 0)
    sim.resume(2)
    sim.run_for(5)
    assert not session.get("k").exists
    assert sim.client("fresh").get("k").exists


def test_a_session_reads_a_reaped_key_after_every_owner_was_rebuilt():
    sim = dynakv.Simulation(nodes=3, seed=1)
    session = sim.client("app")
    session.put("k", b"v", w="all")
    sim.client("other").delete("k", w="all")
    sim.run_for(30)
    assert sum(node["tombstones_reaped"] for node in sim.metrics.values()) == 3
    for node in range(3):
        sim.wipe(node)
        sim.run_for(30)
        sim.restart(node)
        sim.run_for(60)
    assert not session.get("k").exists


@pytest.fixture
def written_by_another(cluster, key):
    keys = [f"{key}/{i}".encode() for i in range(10)]
    with cluster.client() as other:
        other.put_many(dict.fromkeys(keys, b"theirs"))
    return keys


def test_a_scan_marks_as_seen_exactly_what_it_yielded(kv, key, written_by_another):
    yielded = next(kv.scan(f"{key}/")).key
    for each in written_by_another:
        kv.put(each, b"mine")
    for each in written_by_another:
        expected = [b"mine"] if each == yielded else [b"mine", b"theirs"]
        assert sorted(kv.get(each).values) == expected


def test_a_write_during_a_scan_stays_known_to_the_session(kv, key, written_by_another):
    scan = kv.scan(f"{key}/")
    first = next(scan).key
    later = next(each for each in written_by_another if each != first)
    kv.put(later, b"first", overwrite=True)
    list(scan)
    kv.put(later, b"second")
    assert kv.get(later).values == [b"second"]


def test_get_many_marks_its_results_as_seen(kv, written_by_another):
    kv.get_many(written_by_another)
    kv.put_many(dict.fromkeys(written_by_another, b"mine"))
    assert [got.values for got in kv.get_many(written_by_another).values()] == [[b"mine"]] * 10


def test_async_reads_that_never_reached_the_application_are_not_seen(
    cluster, key, written_by_another, wait_until
):
    async def run():
        async with await dynakv.connect_async(cluster.addresses) as kv:
            yielded = (await anext(kv.scan(f"{key}/"))).key
            unseen = [each for each in written_by_another if each != yielded]
            for read in (kv.get(unseen[0]), kv.get_many(unseen[1:])):
                with ExitStack() as paused:  # or the read could finish before it is cancelled
                    for node in range(len(cluster)):
                        cluster.pause(node)
                        paused.callback(cluster.resume, node)
                    task = asyncio.create_task(read)
                    await asyncio.wait([task], timeout=0)
                assert not task.done()
                # The replies arrive while the loop is blocked, just before the cancellation.
                wait_until(lambda: kv._connection.native.in_flight == 0)
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)
            for each in unseen:
                await kv.put(each, b"mine")
                assert sorted((await kv.get(each)).values) == [b"mine", b"theirs"]

    asyncio.run(run())


def assert_usable(sim, bucket, value):
    assert bucket.get("k", r="all").values == [value]
    assert [found.key for found in bucket.scan()] == [b"k"]
    assert bucket.update("k", lambda old: old + b"!").value == value + b"!"
    bucket.delete("k", w="all")
    sim.run_for(30)
    assert not bucket.get("k", r="all").exists
    assert all(node["hints_pending"] == 0 for node in sim.metrics.values())


def test_a_put_that_races_with_create_bucket_is_carried_over():
    carried_over = 0
    for step in range(8):
        sim = dynakv.Simulation(nodes=3, seed=1)
        operator, bucket = sim.client("operator"), sim.client("app").bucket("b")
        sim.at(sim.now + step * 0.0004, lambda bucket=bucket: bucket.put("k", b"v"))
        try:
            operator.admin.create_bucket("b", conflict="lww")
        except dynakv.ConfigError:
            continue  # it saw the key
        sim.run_for(10)
        carried_over += 1
        assert_usable(sim, bucket, b"v")
    assert carried_over > 0


def test_a_hint_of_the_former_conflict_policy_is_delivered():
    sim = dynakv.Simulation(nodes=7, seed=1)
    operator, bucket = sim.client("operator"), sim.client("app").bucket("b")
    owners = list(sim.where("k", bucket="b"))
    others = [node for node in range(7) if node not in owners]
    sim.partition(owners, [*others, "app"])
    sim.run_for(20)
    assert not bucket.put("k", b"v").strict
    operator.admin.create_bucket("b", conflict="lww")
    sim.heal()
    sim.run_for(30)
    assert_usable(sim, bucket, b"v")
