"""Watchers that nodes notify. With `every=NO_POLLING`, only a notice can explain a result."""

from __future__ import annotations

import asyncio
import threading
from contextlib import ExitStack

import dynakv
import pytest
from dynakv import _core
from dynakv._server.certificates import certify

from tests.resp_client import RespClient

NO_POLLING = 3600
BUCKETS = {
    "lww": {"conflict": "lww"},
    "crdt": {"conflict": "crdt"},
    "strong": {"conflict": "strong"},
    "single": {"conflict": "strong", "single_partition": True},
}


class Follower(threading.Thread):
    """Consumes a watch until it fails, at the latest when its client is closed."""

    def __init__(self, changes):
        super().__init__(daemon=True)
        self.changes, self.seen, self.error = changes, [], None
        self.start()

    def run(self):
        try:
            for found in self.changes:
                self.seen.append(found.data if found.exists else None)
        except dynakv.DynakvError as error:
            self.error = error

    def sees(self, value):
        assert self.error is None
        return self.seen[-1:] == [value]


@pytest.fixture
def follow():
    """Return ``follow(handle, key, **arguments)``. The handle's client is closed at the end."""
    followers = []

    def start(handle, key, every=NO_POLLING, **options):
        follower = Follower(handle.watch(key, every=every, **options))
        followers.append((follower, handle._connection.native))
        return follower

    yield start
    for follower, native in followers:
        native.close()
        follower.join(30)
        assert not follower.is_alive()


@pytest.fixture(scope="module")
def shared():
    options = {"resp": True, "resp_consistency": "strong", "buckets": BUCKETS}
    with dynakv.LocalCluster(4, storage="memory", **options) as running:
        yield running


@pytest.fixture
def clients(shared, wait_until):
    """Yield a reader and a writer, and check that the reader leaves no registration behind."""
    with shared.client() as reader, shared.client() as writer:
        yield reader, writer
    wait_until(lambda: total(shared, "watches") == 0)


@pytest.fixture
def own_cluster():
    with ExitStack() as stack:
        yield lambda *nodes, **options: stack.enter_context(dynakv.LocalCluster(*nodes, **options))


def total(cluster, counter):
    nodes = zip(cluster.nodes, cluster.running, strict=True)
    return sum(node.metrics()[counter] for node, is_running in nodes if is_running)


def requests_of(client):
    return client._connection.native.counters()["operations_started"]


@pytest.mark.parametrize(
    ("bucket", "is_item"),
    [(name, False) for name in ("default", *BUCKETS)]
    + [(name, True) for name in ("default", "crdt", "strong", "single")],
)
def test_writes_and_deletes_are_pushed(follow, shared, clients, key, bucket, is_item, wait_until):
    watched, written = (client.bucket(bucket) for client in clients)
    if is_item:
        watched, written = watched.collection("c"), written.collection("c")
    follower = follow(watched, key)
    wait_until(lambda: follower.sees(None) and total(shared, "watches") == 3)
    for number in range(20):
        written.put(key, b"%d" % number)
    wait_until(lambda: follower.sees(b"19"))
    written.delete(key)
    wait_until(lambda: follower.sees(None))


@pytest.mark.parametrize("bucket", ["default", "strong", "single"])
def test_an_idle_watcher_sends_nothing(follow, shared, clients, key, bucket, wait_until):
    reader, writer = clients
    follower = follow(reader.bucket(bucket), key, every=0.02)
    wait_until(lambda: follower.sees(None) and total(shared, "watches") == 3)
    before = requests_of(reader)
    # Expiries of another key show that 25 polling intervals have passed.
    for _ in range(25):
        writer.bucket(bucket).put(f"{key} clock", b"", ttl=0.02)
        wait_until(lambda: not writer.bucket(bucket).get(f"{key} clock").exists)
    # Only reads for the three confirmations, and for a strong read's own write, can be left.
    assert requests_of(reader) - before <= 10


def test_a_watcher_that_does_not_wait_gets_one_notice_from_each_owner(
    shared, clients, key, wait_until
):
    reader, writer = clients
    changes = reader.watch(key, every=NO_POLLING)
    next(changes)
    writer.put(key, b"first", w="all")
    assert next(changes).value == b"first"
    wait_until(lambda: total(shared, "watches") == 3)
    before = total(shared, "watch_notices")
    for number in range(50):
        writer.put(key, b"%d" % number, w="all")
    assert total(shared, "watch_notices") - before == 3
    assert next(changes).value == b"49"
    changes.close()
    wait_until(lambda: total(shared, "watches") == 0)


@pytest.mark.parametrize("bucket", ["default", "crdt", "single"])
def test_expiry_needs_no_notice(follow, own_cluster, bucket, wait_until):
    # Without reaping, nothing but the client's timer can reveal the expiry.
    cluster = own_cluster(1, storage="memory", buckets=BUCKETS, anti_entropy=False)
    handle = cluster.client().bucket(bucket)
    handle.put("k", b"permanent")
    follower = follow(handle, "k")
    wait_until(lambda: follower.sees(b"permanent"))
    handle.put("k", b"brief", ttl=0.2)
    wait_until(lambda: follower.sees(None))


def test_a_cleared_bucket_is_seen(follow, shared, clients, wait_until):
    reader, writer = clients
    writer.bucket("cleared").put("k", b"1", w="all")
    follower = follow(reader.bucket("cleared"), "k")
    wait_until(lambda: follower.sees(b"1") and total(shared, "watches") == 3)
    writer.admin.clear_bucket("cleared")
    wait_until(lambda: follower.sees(None))
    writer.bucket("cleared").put("k", b"2")
    wait_until(lambda: follower.sees(b"2"))


def test_redis_commands_and_flushdb_are_seen(follow, shared, clients, wait_until):
    with RespClient(shared.resp_addresses[0]) as redis:
        redis.value("SET", "k", "a")
        follower = follow(clients[0].bucket("db0"), "k")
        wait_until(lambda: follower.sees(b"a") and total(shared, "watches") == 3)
        redis.value("APPEND", "k", "b")
        wait_until(lambda: follower.sees(b"ab"))
        redis.value("FLUSHDB")
        wait_until(lambda: follower.sees(None))


def test_a_deadline_ends_an_idle_watch(clients, key):
    changes = clients[0].watch(key, every=NO_POLLING)
    next(changes)
    with pytest.raises((dynakv.RequestTimeout, dynakv.QuorumTimeout)), dynakv.deadline(0.1):
        next(changes)


def test_closing_the_client_ends_an_idle_watch(follow, shared, clients, key, wait_until):
    follower = follow(clients[0], key)
    wait_until(lambda: total(shared, "watches") == 3)
    clients[0].close()
    wait_until(lambda: isinstance(follower.error, dynakv.ClosedError))


def test_asyncio_watchers_are_notified_and_can_be_cancelled(shared, key, wait_until):
    async def registered(count):
        await asyncio.to_thread(wait_until, lambda: total(shared, "watches") == count)

    async def main():
        async with await shared.client_async() as kv, asyncio.timeout(30):
            changes = kv.watch(key, every=NO_POLLING)
            assert not (await anext(changes)).exists
            waiting = asyncio.ensure_future(anext(changes))
            await registered(3)
            await kv.put(key, b"1", w="all")
            assert (await waiting).value == b"1"
            waiting = asyncio.ensure_future(anext(changes))
            await registered(3)
            waiting.cancel()
            await registered(0)

    asyncio.run(main())


@pytest.mark.parametrize("bucket", ["default", pytest.param("single", marks=pytest.mark.extended)])
def test_each_owner_is_killed_and_restarted(follow, own_cluster, bucket, wait_until):
    cluster = own_cluster(3, buckets=BUCKETS)
    follower = follow(cluster.client().bucket(bucket), "k")
    for node in range(3):
        wait_until(lambda: total(cluster, "watches") == 3)
        cluster.kill(node)
        with cluster.client() as writer:
            writer.bucket(bucket).put("k", b"%d" % node, overwrite=True)
        wait_until(lambda node=node: follower.sees(b"%d" % node))
        cluster.restart(node)
        cluster.wait_until("ready")


def test_a_stale_owner_notifies_when_the_partition_heals(follow, own_cluster, wait_until):
    cluster = own_cluster(3, storage="memory")
    reader = cluster.client(via=0)
    follower = follow(reader, "k", r=1, read_repair="off")
    wait_until(lambda: follower.sees(None) and total(cluster, "watches") == 3)
    cluster.partition([0], [1, 2])
    before = requests_of(reader)
    cluster.client(via=1).put("k", b"1")
    wait_until(lambda: requests_of(reader) > before and total(cluster, "watches") == 3)
    assert follower.seen == [None]
    cluster.heal()
    wait_until(lambda: follower.sees(b"1"), timeout_s=30)


@pytest.mark.slow
def test_watches_follow_their_keys_to_a_joined_node(follow, own_cluster, wait_until):
    cluster = own_cluster(1, storage="memory")
    reader, writer = cluster.client(), cluster.client()
    followers = {f"k{number}": follow(reader, f"k{number}") for number in range(24)}
    wait_until(lambda: total(cluster, "watches") == 24)
    cluster.add_node()
    joined = cluster.nodes[1]
    writer.admin.commit(writer.admin.plan(join=[joined.name], n=1))
    cluster.wait_until("rebalanced")
    wait_until(lambda: joined.metrics()["watches"] > 0 and total(cluster, "watches") == 24)
    writer.put_many(dict.fromkeys(followers, b"moved"))
    wait_until(lambda: all(each.sees(b"moved") for each in followers.values()))


def register(client, count):
    """Register watches without the cost of their iterators."""
    for number in range(1, count + 1):
        wait = (1 << 40) + number, b"default", b"%d" % number, NO_POLLING, 0.0
        _core.await_change(client._connection.native, wait, 0)


@pytest.mark.parametrize(
    "clients_at_limit", [1, pytest.param(10, marks=pytest.mark.extended)], ids=["client", "node"]
)
def test_watchers_beyond_a_limit_poll(follow, own_cluster, clients_at_limit, wait_until):
    cluster = own_cluster(1, storage="memory")
    full = [cluster.client() for _ in range(clients_at_limit)]
    for client in full:
        register(client, 10_000)
    wait_until(lambda: total(cluster, "watches") == 10_000 * len(full), timeout_s=60)
    assert total(cluster, "watches_refused") == 0
    follower = follow(full[0] if len(full) == 1 else cluster.client(), "k", every=0.01)
    wait_until(lambda: total(cluster, "watches_refused") > 0)
    cluster.client().put("k", b"1")
    wait_until(lambda: follower.sees(b"1"))
    assert (total(cluster, "watches"), total(cluster, "watch_notices")) == (10_000 * len(full), 0)


def test_a_watch_needs_the_right_to_read(follow, own_cluster, wait_until):
    cluster = own_cluster(1, storage="memory", tls=True)
    owner = cluster.client()
    owner.admin.grant("client", "admin")
    owner.admin.grant("ann", "read", buckets="open")
    certificate = certify(cluster.data_dir / "certificates", "ann", is_node=False)
    with dynakv.connect(cluster.addresses, tls=certificate) as ann:
        register(ann, 1)
        wait_until(lambda: total(cluster, "node.requests_denied") == 1)
        assert total(cluster, "watches") == 0
        follower = follow(ann.bucket("open").collection("c"), "k")
        wait_until(lambda: total(cluster, "watches") == 1)
        owner.bucket("open").collection("c").put("k", b"1")
        wait_until(lambda: follower.sees(b"1") and total(cluster, "watches") == 1)
        owner.admin.revoke("ann", "read", buckets="open")
        wait_until(lambda: isinstance(follower.error, dynakv.AuthError))
        assert total(cluster, "watches") == 0
