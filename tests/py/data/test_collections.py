"""Collections: order, bounds, paging, sessions, bad input, and behaviour under faults."""

from __future__ import annotations

import asyncio
import pickle
import random

import dynakv
import pytest

KEYS = [b"\0", b"a", b"a\0", b"ab", b"a\xff", b"a\xff\xff", b"b", b"\xff", b"\xff\xff"]


def keys_of(items):
    return [item.key for item in items]


@pytest.fixture
def bucket(kv, key):
    return kv.bucket(key)


@pytest.fixture
def filled(bucket):
    items = bucket.collection("ann")
    items.put_many({name: b"of " + name for name in reversed(KEYS)})
    return items


def test_items_are_read_and_written_like_keys(bucket):
    items = bucket.collection("ann")
    assert items.put("m", b"1").key == b"m"
    assert items.update("m", lambda old: old + b"2").value == b"12"
    assert items["m"] == items.get_many(["m"])[b"m"].value == b"12"
    with pytest.raises(dynakv.ConditionFailed) as refused:
        items.put("m", b"3", if_absent=True)
    assert refused.value.result.key == b"m"
    assert next(items.watch("m")).value == b"12"
    items.delete("m")
    assert "m" not in items
    assert (items.name, items.partition_key) == (bucket.name, b"ann")
    assert items.properties == bucket.properties


def test_collections_and_plain_keys_never_overlap(kv, bucket):
    names = [(b"a", b"bc"), (b"ab", b"c"), (b"abc", b"\0"), (b"a\xff", b"c")]
    for partition_key, sort_key in names:
        bucket.collection(partition_key).put(sort_key, partition_key)
    assert list(bucket.scan()) == []
    assert bucket.name in kv.buckets()
    bucket.put(b"\0\1abc", b"plain")
    for partition_key, sort_key in names:
        (item,) = bucket.collection(partition_key).range()
        assert (item.key, item.value) == (sort_key, partition_key)
    assert keys_of(bucket.scan()) == [b"\0\1abc"]
    assert sorted(bucket.collections()) == sorted(name for name, _ in names)


def test_ranges_agree_with_a_sorted_list(filled):
    seed = 20301231
    draw = random.Random(seed)
    for _ in range(150):
        start, stop, after = (draw.choice([None, None, b"", b"aa", *KEYS]) for _ in range(3))
        prefix = draw.choice([b"", b"", b"a", b"a\xff", b"\xff"])
        reverse, limit = draw.random() < 0.5, draw.choice([None, None, 0, 1, 3])
        expected = [
            name
            for name in sorted(KEYS, reverse=reverse)
            if name >= (start or b"")
            and (stop is None or name < stop)
            and name.startswith(prefix)
            and (not after or (name < after if reverse else name > after))
        ]
        arguments = {"prefix": prefix, "after": after, "reverse": reverse, "limit": limit}
        found = filled.range(start, stop, page_size=draw.choice([1, 2, 256]), **arguments)
        assert keys_of(found) == expected[:limit], (start, stop, arguments)


def test_a_range_counts_as_read_only_as_far_as_it_was_consumed(cluster, bucket, filled):
    with cluster.client() as other:
        items = other.bucket(bucket.name).collection("ann")
        first = next(items.range())
        with pytest.warns(dynakv.SiblingsWarning, match="1 of 2 items"):
            items.put_many({first.key: b"new", KEYS[1]: b"new"})
        assert items.get(first.key).values == [b"new"]
        assert items.get(KEYS[1]).in_conflict
        assert keys_of(items.scan(siblings=True)) == [KEYS[1]]


def test_a_context_belongs_to_one_item(bucket, filled):
    item = pickle.loads(pickle.dumps(next(filled.range(b"a"))))
    for target, name in [(filled, "b"), (bucket.collection("bob"), "a"), (bucket, "a")]:
        with pytest.raises(dynakv.ContextError):
            target.put(name, b"x", context=item.context)
    filled.put("a", b"x", context=item.context)
    assert filled["a"] == b"x"


def test_delete_range_counts_and_respects_its_bounds(bucket, filled):
    assert filled.delete_range(stop=b"") == 0
    assert filled.delete_range(prefix="a") == 5
    assert filled.delete_range("b", b"\xff\xff") == 2
    assert keys_of(filled.range()) == [b"\0", b"\xff\xff"]
    assert filled.delete_range() == 2
    assert list(bucket.collections()) == []


def test_long_runs_of_tombstones_and_large_values_are_paged(bucket):
    items = bucket.collection("queue")
    items.put_many({b"%05d" % number: b"" for number in range(2300)})
    assert items.delete_range(b"00001", b"02299") == 2298
    items.put_many({b"big%d" % number: bytes(300_000) for number in range(5)})
    expected = [b"00000", b"02299", *(b"big%d" % number for number in range(5))]
    assert keys_of(items.range()) == expected
    assert keys_of(items.range(reverse=True)) == expected[::-1]


def test_each_collection_is_listed_once(bucket):
    names = {b"p%d" % number for number in range(300)}
    for name in names:
        bucket.collection(name).put("a", b"")
    bucket.collection("p1").put_many({str(number): b"" for number in range(600)})
    assert sorted(bucket.collections()) == sorted(names)


def test_the_longest_names_fit(kv, key):
    bucket = kv.bucket(key.ljust(255, "x"))
    items = bucket.collection(b"\xff" * 1024)
    items.put_many({b"\xff" * 2048: b"last", b"\xfe" * 2048: b"first"})
    assert [item.value for item in items.range(page_size=1)] == [b"first", b"last"]
    assert list(bucket.collections()) == [b"\xff" * 1024]
    assert items.delete_range() == 2


@pytest.mark.parametrize(
    ("call", "error", "words"),
    [
        (lambda kv: kv.collection(""), dynakv.ConfigError, "partition key is empty"),
        (lambda kv: kv.collection("p" * 1025), dynakv.KeyTooLarge, "partition key has 1025"),
        (lambda kv: kv.collection(7), dynakv.ArgumentTypeError, "not int"),
        (lambda kv: kv.collection("p").put("", b""), dynakv.ConfigError, "sort key is empty"),
        (lambda kv: kv.collection("p").get("s" * 2049), dynakv.KeyTooLarge, "sort key has 2049"),
        (lambda kv: kv.collection("p").range("s" * 2049), dynakv.KeyTooLarge, "start has 2049"),
        (lambda kv: kv.collection("p").range(limit=-1), dynakv.ConfigError, "limit"),
        (lambda kv: kv.collection("p").range(page_size=0), dynakv.ConfigError, "page_size"),
        (lambda kv: kv.collection("p").range(reverse="no"), dynakv.ArgumentTypeError, "reverse"),
        (lambda kv: list(kv.collection("p").range(r=4)), dynakv.ConfigError, "4"),
        (lambda kv: kv.bucket("votes").collection("p").put("s", b""), dynakv.ConfigError, "lww"),
        (lambda kv: list(kv.bucket("votes").collection("p").range()), dynakv.ConfigError, "lww"),
    ],
)
def test_bad_input_is_refused(kv, call, error, words):
    with pytest.raises(error, match=words):
        call(kv)


def test_asyncio_has_the_same_operations(cluster, key):
    async def main():
        async with await cluster.client_async() as kv:
            bucket = kv.bucket(key, codec=dynakv.json_codec)
            items = bucket.collection("ann")
            await items.put_many({str(number): [number] for number in range(5)})
            found = [item.value async for item in items.range(reverse=True, limit=3, page_size=2)]
            assert found == [[4], [3], [2]]
            assert [name async for name in bucket.collections()] == [b"ann"]
            assert await items.delete_range(stop="3") == 3
            assert [item.key async for item in items.scan()] == [b"3", b"4"]

    asyncio.run(main())


def test_a_range_explains_itself(filled):
    record = next(filled.range(r="all", explain=True)).explain
    assert (record.required, record.strict, len(record.owners)) == (3, True, 3)


def test_statistics_count_items_and_a_clear_removes_them():
    with dynakv.LocalCluster(3, storage="memory") as cluster, cluster.client() as kv:
        items = kv.bucket("inbox").collection("ann")
        items.put_many({b"%04d" % number: b"old" for number in range(3000)}, w="all")
        with pytest.raises(dynakv.ConfigError, match="already has keys"):
            kv.admin.create_bucket("inbox", conflict="lww")
        kv.bucket("inbox").put("plain", b"", w="all")
        assert {name: each.keys for name, each in kv.admin.bucket_stats().items()} == {
            "inbox": 3001
        }
        kv.admin.clear_bucket("inbox")
        assert not items.get("0001").exists
        items.put("0002", b"new")
        for reverse in (False, True):
            assert [item.value for item in items.range(reverse=reverse)] == [b"new"]


def test_collections_survive_a_restart_and_verify_offline(tmp_path):
    names = [b"%03d" % number for number in range(300)]
    with dynakv.LocalCluster(4, data_dir=tmp_path) as cluster, cluster.client() as kv:
        kv.collection("ann").put_many(dict.fromkeys(names, b"v"), w="all")
    found = dynakv.verify([tmp_path])
    assert (found.keys, found.copies, found.uneven) == (300, 900, [])
    with dynakv.LocalCluster(4, data_dir=tmp_path) as cluster, cluster.client() as kv:
        assert keys_of(kv.collection("ann").range(reverse=True, page_size=7)) == names[::-1]


def test_a_put_that_a_range_delete_did_not_see_survives():
    sim = dynakv.Simulation(nodes=3, seed=1)
    writer, cleaner = (sim.client(name).collection("ann") for name in ("writer", "cleaner"))
    writer.put("m", b"old", w="all")
    steps = cleaner._deletions(dynakv._data.ranges.Range(), cleaner._options, lambda: 0)
    next(steps).wait()
    writer.put("m", b"new", w="all")
    next(steps).wait()
    assert [item.value for item in cleaner.range()] == [b"new"]
    assert [op.verb for op in sim.history.of_key("m", collection="ann")] == ["put", "put", "delete"]


def test_a_range_needs_r_owners_and_hides_expired_items():
    sim = dynakv.Simulation(nodes=5, seed=1)
    items = sim.client().collection("ann")
    items.put("brief", b"", ttl=1, w="all")
    items.put("lasting", b"", w="all")
    sim.run_for(2)
    first, second, _ = sim.where("ann")
    sim.crash(first)
    assert keys_of(items.range(limit=1)) == [b"lasting"]
    sim.crash(second)
    items.put("hinted", b"")
    with pytest.raises(dynakv.QuorumError):
        list(items.range())
    sim.restart(first)
    sim.restart(second)
    sim.run_for(10)
    assert keys_of(items.range(r="all")) == [b"hinted", b"lasting"]
