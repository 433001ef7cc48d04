"""Single keys of strong buckets."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest


def in_threads(count, work):
    with ThreadPoolExecutor(count) as threads:
        return list(threads.map(work, range(count)))


def test_compare_and_set(bucket, key):
    absent = bucket.get(key)
    wrote = bucket.put(key, 1, if_context=absent.context)
    got = bucket.get(key)
    assert (got.value, got.context, got.strict) == (1, wrote.context, True)
    for condition in ({"if_absent": True}, {"if_context": absent.context}):
        with pytest.raises(dynakv.ConditionFailed) as failed:
            bucket.put(key, 2, **condition)
        assert (failed.value.result.value, failed.value.in_doubt) == (1, False)
    bucket.put(key, 1, context=got.context, if_context=True)
    with pytest.raises(dynakv.ConditionFailed) as failed:
        bucket.delete(key, if_context=got.context)
    bucket.delete(key, if_context=failed.value.result.context)
    assert key not in bucket


def test_a_version_does_not_return_after_a_delete(bucket, key):
    first = bucket.put(key, 1).context
    bucket.delete(key)
    bucket.put(key, 1)
    with pytest.raises(dynakv.ConditionFailed):
        bucket.put(key, 2, if_context=first)


def test_odd_conditions_are_refused(bucket, key):
    context = bucket.put(key, 1).context
    with pytest.raises(dynakv.ContextError):
        bucket.put(key + "-other", 2, if_context=context)
    with pytest.raises(dynakv.ConfigError, match="omit context"):
        bucket.put(key, 2, context=context, if_context=context)
    with pytest.raises(dynakv.ArgumentTypeError, match="pass result"):
        bucket.put(key, 2, if_context=bucket.get(key))
    assert bucket[key] == 1


def test_exactly_one_of_many_claims_a_name(bucket, key):
    def claim(number):
        try:
            bucket.put(key, number, if_absent=True)
        except dynakv.ConditionFailed:
            return None
        return number

    assert [each for each in in_threads(16, claim) if each is not None] == [bucket[key]]


def test_concurrent_updates_and_increments_count_once_each(bucket, key):
    def work(_):
        for _ in range(10):
            bucket.update(key, lambda count: (count or 0) + 1)
        return [bucket.counter(key + "-n").add() for _ in range(10)]

    sums = [each for part in in_threads(8, work) for each in part]
    assert (bucket[key], sorted(sums)) == (80, list(range(1, 81)))


def test_sets_maps_and_expiry(bucket, key):
    tags, fields = bucket.set(key), bucket.map(key + "-m")
    assert (tags.add("a", "b"), tags.remove("a"), tags.get()) == (2, 1, {b"b"})
    assert (fields.put({"a": "1"}), fields.add("n", 2)) == (1, 2)
    assert fields.expire(1000)
    assert fields.get() == {b"a": b"1", b"n": 2}
    assert 900 < fields.ttl() <= 1000
    with pytest.raises(dynakv.WrongType):
        bucket.counter(key).add()
    assert (tags.delete(), tags.get()) == (True, frozenset())


def test_scans_ranges_and_collections(bucket, key):
    assert not any(
        isinstance(each, Exception)
        for each in bucket.put_many({f"{key}/{i}": i for i in range(600)})
    )
    bucket.delete(f"{key}/0")
    scanned = list(bucket.scan(f"{key}/", page_size=50))
    assert sorted(each.value for each in scanned) == list(range(1, 600))
    rest = [each.key for each in bucket.scan(f"{key}/", after=scanned[100].key)]
    assert rest == [each.key for each in scanned[101:]]
    items = bucket.collection(key)
    items.put_many({f"{i:03}": i for i in range(300)})
    assert items.delete_range("010", "290") == 280
    assert [each.value for each in items.range(reverse=True, limit=11)][-2:] == [290, 9]
    with bucket.lock(key + "-lock"):
        names = [name for name in bucket.collections() if name.startswith(key.encode())]
    assert names == [key.encode()]


def test_a_watch_sees_each_version(bucket, key):
    bucket.put(key, 1)
    changes = bucket.watch(key, every=0.001)
    assert next(changes).value == 1
    bucket.put(key, 1)
    assert next(changes).value == 1


def test_asyncio(cluster, key):
    async def main():
        async with await dynakv.connect_async(cluster.addresses) as kv:
            bucket = kv.bucket("strong", codec=dynakv.json_codec)
            await asyncio.gather(*(bucket.update(key, lambda n: (n or 0) + 1) for _ in range(20)))
            got = await bucket.get(key)
            await bucket.put(key, got.value + 1, if_context=got.context)
            with pytest.raises(dynakv.ConditionFailed) as failed:
                await bucket.delete(key, if_context=got.context)
            return failed.value.result.value

    assert asyncio.run(main()) == 21


def test_properties(kv, key):
    kv.admin.create_bucket(key, conflict="strong", single_partition=True, n=4, w=1, sloppy=True)
    found = kv.bucket(key).properties
    assert (found.w, found.sloppy, found.single_partition) == ("quorum", False, True)
    kv.bucket(key).put("a", b"1")
    with pytest.raises(dynakv.ConfigError):
        kv.admin.set_bucket(key, single_partition=False)
    with pytest.raises(dynakv.ConfigError, match="requires conflict='strong'"):
        kv.admin.create_bucket(key + "-2", single_partition=True)
    kv.bucket(key + "-3").put("a", b"1")
    with pytest.raises(dynakv.ConfigError, match="already has keys"):
        kv.admin.create_bucket(key + "-3", conflict="strong")
    assert kv.bucket(key)["a"] == b"1"


@pytest.mark.parametrize("single_partition", [False, True])
def test_statistics_clear_and_drop(kv, key, wait_until, single_partition):
    kv.admin.create_bucket(key, conflict="strong", single_partition=single_partition)
    bucket = kv.bucket(key)
    bucket.put("a", b"1")
    bucket.collection("c").put_many({"a": b"1", "b": b"2"})
    token = bucket.lock("l").acquire().token
    wait_until(lambda: kv.admin.bucket_stats(key)[key].keys == 3)
    kv.admin.clear_bucket(key)
    assert ("a" in bucket, list(bucket.collection("c").range())) == (False, [])
    assert bucket.lock("l", wait=0).acquire().token > token
    bucket.collection("c").put("z", b"3")
    assert [each.key for each in bucket.collection("c").range()] == [b"z"]
    kv.admin.drop_bucket(key)
    assert (bucket.properties.conflict, list(bucket.collections())) == ("siblings", [])


def test_diagnostics_find_the_keys_of_a_single_partition(new_simulation, kv, key):
    sim = new_simulation(5)
    assert len({sim.where(name, bucket="single") for name in "abcdef"}) == 1
    assert len({kv.admin.where(name, bucket="single").slot for name in "abcdef"}) == 1
    kv.bucket("single").put(key, b"1")
    reasons = kv.admin.explain_tombstone(key, bucket="single").reasons
    assert "it has a value" in {why for _, why in reasons}


@pytest.mark.slow
def test_waiting_for_keys_to_converge(new_cluster):
    cluster, kv = new_cluster(3)
    kv.bucket("strong").put("k", b"1")
    cluster.wait_until("converged", keys=["k"], bucket="strong")
    assert kv.admin.merkle(kv.layout.slot(b"k"), bucket="strong").equal


def test_the_redis_protocol_writes_only_to_a_single_partition(new_cluster):
    redis = pytest.importorskip("redis")
    cluster, kv = new_cluster(1, resp=True, buckets={"db0": {"conflict": "strong"}})
    with (
        redis.from_url(f"redis://{cluster.resp_addresses[0]}", socket_keepalive=False) as client,
        pytest.raises(redis.ResponseError, match="single_partition"),
    ):
        client.set("k", "1")
    assert "k" not in kv.bucket("db0")


def test_sets_and_maps_of_a_single_partition_outgrow_one_record(kv, key):
    members, fields = kv.bucket("single").set(key), kv.bucket("single").map(f"{key} map")
    members.add("first", ttl=3600)
    fields.add("count", 7)
    for start in range(0, 12_000, 4_000):
        members.add(*map(str, range(start, start + 4_000)), timeout=60)
        fields.put({f"{start}:{i}": b"v" * 50_000 for i in range(10)}, timeout=60)
    assert (members.size(), fields.size(), fields.add("count", 1)) == (12_001, 31, 8)
    assert kv.bucket("single").get(key, timeout=60).expires_at is not None
