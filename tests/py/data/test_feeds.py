"""Change feeds on real nodes."""

import asyncio
import pickle
import shutil
import threading

import dynakv
import pytest
from dynakv._server.certificates import certify

from tests.feed_copy import Copy


@pytest.fixture(scope="module")
def shared():
    with dynakv.LocalCluster(4, storage="memory") as running:
        yield running


@pytest.fixture
def client(shared):
    with shared.client() as connected:
        yield connected


@pytest.fixture
def fed(client, key):
    """Yield ``fed(**properties)``, a new bucket with a feed. A cluster has at most 64."""

    def create(**properties):
        client.admin.create_bucket(key, **{"feed": "1MiB"} | properties)
        return client.bucket(key)

    yield create
    client.admin.drop_bucket(key)


def total(cluster, counter):
    return sum(node.metrics()[counter] for node in cluster.nodes)


class Follower(threading.Thread):
    def __init__(self, bucket):
        super().__init__(daemon=True)
        self.copy, self.batches, self.error = Copy(bucket), bucket.changes(), None
        self.start()

    def run(self):
        try:
            for batch in self.batches:
                self.copy.apply(batch)
        except dynakv.DynakvError as error:
            self.error = error


@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt", "strong"])
def test_a_copy_follows_puts_and_deletes_and_gets_each_state_once(fed, conflict):
    bucket = fed(conflict=conflict)
    bucket.put_many({f"old{i}": b"0" for i in range(300)})
    copy = Copy(bucket)
    copy.catch_up()
    assert (copy.resets, len(copy.values)) == (1, 300)
    all_owners = {} if conflict == "strong" else {"w": "all"}
    bucket.put_many({f"new{i}": b"1" for i in range(300)}, **all_owners)
    bucket.delete("old7", **all_owners)
    copy.catch_up()
    assert copy.values == {found.key: found.values for found in bucket.scan()}
    assert {copy.deliveries[b"new%d" % i] for i in range(300)} == {1}
    assert copy.resets == 1


@pytest.mark.parametrize("conflict", ["siblings", "crdt", "strong"])
def test_items_come_with_their_collections_also_in_batches_of_one(fed, conflict):
    bucket = fed(conflict=conflict)
    bucket.put("plain", b"p")
    for name in "ab":
        bucket.collection(name).put_many({f"{i}": b"old" for i in range(5)})
    copy = Copy(bucket)
    while copy.last is None or not copy.last.caught_up:  # a new reader for each batch
        copy.apply(batch := next(bucket.changes(copy.cursor, limit=1)))
        assert len(batch) <= 1
    bucket.collection("a").delete("0")
    bucket.collection("c").put("0", b"new")
    copy.catch_up()
    expected = {(name, b"%d" % i): [b"old"] for name in (b"a", b"b") for i in range(5)}
    del expected[b"a", b"0"]
    assert copy.values == expected | {b"plain": [b"p"], (b"c", b"0"): [b"new"]}


def test_a_lock_is_no_change_and_a_transaction_is_one_for_each_item(fed):
    copy = Copy(bucket := fed(conflict="strong"))
    copy.catch_up()
    with bucket.lock("c"):
        bucket.collection("c").transact(lambda tx: [tx.put(name, b"1") for name in "xy"])
    copy.catch_up()
    assert set(copy.deliveries) == {(b"c", b"x"), (b"c", b"y")}


def test_counters_sets_and_maps_arrive_as_data(fed):
    copy = Copy(bucket := fed(conflict="crdt"))
    copy.catch_up()
    bucket.counter("n").add(3)
    bucket.set("s").add(b"x")
    copy.catch_up()
    assert copy.values == {b"n": 3, b"s": {b"x"}}


def test_a_change_has_the_siblings_the_codec_and_a_context(fed, shared):
    name = fed().name
    for city in ("Oslo", "Rome"):
        with shared.client() as writer:
            writer.bucket(name, codec=dynakv.json_codec).put("ann", {"city": city})
    with shared.client() as reader:
        bucket = reader.bucket(name, codec=dynakv.json_codec)
        (change,) = {it.key: it for batch in bucket.changes(follow=False) for it in batch}.values()
        assert sorted(value["city"] for value in change.values) == ["Oslo", "Rome"]
        assert pickle.loads(pickle.dumps(change)).values == change.values
        bucket.put("ann", {"city": "Bern"}, context=change.context)
        assert bucket.get("ann").values == [{"city": "Bern"}]


def test_a_client_with_one_operation_in_flight_catches_up(fed, shared):
    name = fed().name
    with shared.client(max_in_flight=1) as narrow:
        copy = Copy(narrow.bucket(name))
        copy.bucket.put_many({f"k{i}": b"" for i in range(50)})
        copy.catch_up()
    assert len(copy.values) == 50


def test_without_existing_only_later_changes_arrive(fed):
    copy = Copy(bucket := fed())
    bucket.put("before", b"", w="all")
    assert copy.catch_up(existing=False) == 0
    bucket.put("after", b"")
    copy.catch_up()
    assert list(copy.values) == [b"after"]


def test_a_batch_of_large_values_is_bounded(fed):
    copy = Copy(bucket := fed())
    copy.catch_up()
    for i in range(12):
        bucket.put(f"k{i}", bytes(4 << 20))
    batches = list(bucket.changes(copy.cursor, follow=False))
    assert len({change.key for batch in batches for change in batch}) == 12
    assert max(sum(len(change.value) for change in batch) for batch in batches) <= 32 << 20


def test_an_idle_consumer_sends_nothing_and_another_thread_closes_it(fed, shared, wait_until):
    bucket = fed()
    with shared.client() as reader:
        follower = Follower(reader.bucket(bucket.name))
        bucket.put("k", b"1", w="all")
        wait_until(lambda: follower.copy.values and total(shared, "watches") == 4)
        before = total(shared, "feed_pages")
        with shared.client() as clock:
            for _ in range(12):  # expiries show that more than two polling intervals have passed
                clock.put(bucket.name, b"", ttl=0.1)
                wait_until(lambda: not clock.get(bucket.name).exists)
        assert total(shared, "feed_pages") - before <= 8  # for the last confirmations
        bucket.put("k", b"2")
        wait_until(lambda: follower.copy.values == {b"k": [b"2"]})
        follower.batches.close()
        follower.join(30)
        assert (follower.is_alive(), follower.error) == (False, None)
        wait_until(lambda: total(shared, "watches") == 0)


def test_an_async_feed_survives_a_timeout_and_is_closed_by_another_task(fed, shared):
    name = fed().name

    async def main():
        async with await dynakv.connect_async(shared.addresses) as kv:
            batches = kv.bucket(name).changes()
            assert (await anext(batches)).reset
            while not (await anext(batches)).caught_up:
                pass
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(batches), 0.05)
            await kv.bucket(name).put("k", b"1")
            while not (batch := await anext(batches)):
                pass
            assert [(change.key, change.value) for change in batch] == [(b"k", b"1")]

            async def drain():
                return [change async for batch in batches for change in batch]

            rest = asyncio.create_task(drain())
            await kv.get("anything")
            await batches.aclose()
            assert await rest == []

    asyncio.run(main())


@pytest.mark.parametrize("event", ["clear", "off and on", "drop and create"])
def test_a_feed_that_begins_anew_expires_its_cursors(fed, client, event):
    copy = Copy(bucket := fed())
    bucket.put("old", b"")
    copy.catch_up()
    if event == "clear":
        client.admin.clear_bucket(bucket.name)
    elif event == "off and on":
        client.admin.set_bucket(bucket.name, feed="off")
        bucket.delete("old")
        client.admin.set_bucket(bucket.name, feed="1MiB")
    else:
        client.admin.drop_bucket(bucket.name)
        fed()
    bucket.put("new", b"")
    with pytest.raises(dynakv.CursorExpired, match="begin again"):
        copy.catch_up()
    copy.catch_up(restart=True)
    assert (copy.resets, list(copy.values)) == (2, [b"new"])


def test_a_size_may_be_spelled_in_another_way_when_the_bucket_exists(fed, client):
    name = fed(feed="1024MiB").name
    client.admin.create_bucket(name, feed="1024 MiB", exist_ok=True)
    with pytest.raises(dynakv.ConfigError, match="feed='1GiB' instead of 'off'"):
        client.admin.create_bucket(name, feed="off", exist_ok=True)


def test_a_reset_is_true_and_a_batch_without_news_is_false(fed):
    first, *others = fed().changes(follow=False)
    assert (first.reset, bool(first), any(others)) == (True, True, False)


def test_resizing_keeps_cursors(fed, client):
    copy = Copy(bucket := fed())
    copy.catch_up()
    client.admin.set_bucket(bucket.name, feed="2GiB")
    assert bucket.properties.feed == "2GiB"
    bucket.put("k", b"")
    copy.catch_up()
    assert (copy.resets, list(copy.values)) == (1, [b"k"])


def test_a_journal_keeps_its_size_and_a_cursor_behind_it_expires(fed, client, wait_until):
    copy = Copy(bucket := fed())
    copy.catch_up()
    bucket.put_many({f"{i:04000}": b"" for i in range(200)})
    assert copy.catch_up() >= 200
    bucket.put_many({f"{i:04000}": b"" for i in range(200, 1000)})

    def journals():
        return [it for it in client.admin.activity().journals if it.bucket == bucket.name]

    wait_until(lambda: [it.size <= 1 << 20 for it in journals()] == [True] * 4)
    assert all(it.size > 1 << 19 and it.oldest_at is not None for it in journals())
    with pytest.raises(dynakv.CursorExpired, match="trimmed"):
        copy.catch_up()


def test_a_bucket_without_a_feed_names_the_command(client):
    with pytest.raises(dynakv.ConfigError, match="dynakv bucket set plain --feed 64MiB"):
        next(client.bucket("plain").changes())


def test_a_wrong_cursor_is_refused(fed, client):
    copy = Copy(bucket := fed())
    copy.catch_up()
    flipped = copy.cursor[:9] + "AB"[copy.cursor[9] == "A"] + copy.cursor[10:]
    for cursor in ("", "é", "a b", copy.cursor[:-2], flipped):
        with pytest.raises(dynakv.ConfigError, match="malformed"):
            bucket.changes(cursor)
    with pytest.raises(dynakv.ConfigError, match="not for bucket 'other'"):
        client.bucket("other").changes(copy.cursor, restart=True)
    with pytest.raises(dynakv.ArgumentTypeError):
        bucket.changes(copy.last)
    with dynakv.LocalCluster(1, storage="memory", buckets={bucket.name: {"feed": "1MiB"}}) as other:
        foreign = other.client().bucket(bucket.name).changes(copy.cursor)
        with pytest.raises(dynakv.CursorExpired, match="another cluster"):
            next(foreign)


@pytest.mark.parametrize("size", ["0MiB", "65GiB", "64MB", "64", "on", "", "-1MiB", True, 64])
def test_a_wrong_size_is_refused(client, size):
    with pytest.raises(dynakv.ConfigError, match="1MiB"):
        client.admin.create_bucket("never", feed=size)


def test_the_defaults_and_single_partitions_have_no_feed(client):
    with pytest.raises(dynakv.ConfigError, match="defaults cannot have a feed"):
        client.admin.set_defaults(feed="1MiB")
    with pytest.raises(dynakv.ConfigError, match="single-partition"):
        client.admin.create_bucket("never", conflict="strong", single_partition=True, feed="1MiB")


def test_a_cluster_has_at_most_64_feeds():
    buckets = {f"b{i}": {"feed": "1MiB"} for i in range(64)}
    with (
        dynakv.LocalCluster(1, storage="memory", buckets=buckets) as cluster,
        pytest.raises(dynakv.ConfigError, match="at most 64"),
    ):
        cluster.client().admin.create_bucket("more", feed="1MiB")


def test_a_feed_ends_with_the_right_to_read(wait_until):
    buckets = {"open": {"feed": "1MiB"}, "secret": {"feed": "1MiB"}}
    with dynakv.LocalCluster(1, storage="memory", tls=True, buckets=buckets) as cluster:
        owner = cluster.client()
        owner.admin.grant("client", "admin")
        owner.admin.grant("ann", "read", buckets="open")
        certificate = certify(cluster.data_dir / "certificates", "ann", is_node=False)
        with dynakv.connect(cluster.addresses, tls=certificate) as ann:
            with pytest.raises(dynakv.AuthError):
                next(ann.bucket("secret").changes())
            assert [it.bucket for it in ann.admin.activity().journals] == ["open"]
            follower = Follower(ann.bucket("open"))
            wait_until(lambda: total(cluster, "watches") == 1)
            owner.admin.revoke("ann", "read", buckets="open")
            wait_until(lambda: isinstance(follower.error, dynakv.AuthError))


def test_a_cursor_outlasts_a_restart_of_all_nodes_and_a_backup_keeps_the_feed(tmp_path):
    with dynakv.LocalCluster(3, buckets={"b": {"feed": "3MiB"}}) as cluster:
        client = cluster.client()
        copy = Copy(bucket := client.bucket("b"))
        bucket.put("read", b"", w="all")
        copy.catch_up()
        bucket.put("unread", b"", w="all")
        for node in range(3):
            cluster.kill(node)
        for node in range(3):
            cluster.restart(node)
        cluster.wait_until("ready")
        assert (copy.catch_up(timeout=30), copy.resets) == (1, 1)
        client.admin.backup_to(tmp_path, name="one")
    with dynakv.LocalCluster(1, storage="memory") as fresh:
        client = fresh.client()
        client.admin.restore(tmp_path / "one")
        assert client.bucket("b").properties.feed == "3MiB"


def test_a_cursor_expires_when_the_nodes_start_from_snapshots(tmp_path):
    live, restored = tmp_path / "live", tmp_path / "restored"
    buckets = {"b": {"feed": "1MiB"}}
    with dynakv.LocalCluster(3, data_dir=live, buckets=buckets) as cluster:
        client = cluster.client()
        copy = Copy(client.bucket("b"))
        copy.bucket.put("saved", b"", w="all")
        snapshots = client.admin.backup("one")
        copy.bucket.put("lost", b"", w="all")
        copy.catch_up()
    for name, path in snapshots.items():
        shutil.copytree(path, restored / name)
    shutil.copy(live / "cluster.json", restored)
    with dynakv.LocalCluster(3, data_dir=restored, buckets=buckets, accept_backup=True) as cluster:
        copy.bucket = cluster.client().bucket("b")
        copy.bucket.put("ours", b"", w="all", timeout=30)
        copy.catch_up(restart=True, timeout=30)
    assert (sorted(copy.values), copy.resets) == ([b"ours", b"saved"], 2)
