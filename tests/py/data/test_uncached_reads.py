"""What requests read from the store when their objects are not cached."""

from __future__ import annotations

import copy
import os

import dynakv
import pytest

pytestmark = pytest.mark.durable
KEYS = [f"k{number}" for number in range(300)]
# The object cache takes only the first size.
SMALL, LARGE = 1000, 6000


@pytest.fixture(scope="module")
def cluster():
    with dynakv.LocalCluster(3, anti_entropy=False) as own:
        yield own


@pytest.fixture
def bucket(cluster, key):
    with cluster.client() as kv:
        yield kv.bucket(key, r="all", w="all", timeout=60)


def total(cluster, counter):
    return sum(node.metrics()[counter] for node in cluster.nodes)


def fill(bucket, size, **options):
    items = {key.encode(): os.urandom(size) for key in KEYS}
    assert all(each.strict for each in bucket.put_many(items, **options))
    return items


def empty_caches(cluster):
    for index in range(3):
        cluster.kill(index)
        cluster.restart(index)
    for node in cluster.nodes:
        node.wait_ready(60, peers=2)


@pytest.mark.parametrize("ttl", [None, 3600])
@pytest.mark.parametrize("r", ["all", "local_quorum"])
def test_overwrites_and_deletes_read_no_value(cluster, bucket, r, ttl):
    fill(bucket, LARGE, ttl=ttl)
    before = total(cluster, "cache_misses")
    with cluster.client() as other:
        blind = other.bucket(bucket.name, r=r, w="all", timeout=60)
        blind.put(KEYS[0], b"new", overwrite=True)
        blind.put_many(dict.fromkeys(KEYS[1:150], b"new"), overwrite=True)
        blind.delete(KEYS[150])
        blind.delete_many(KEYS[151:])
    assert total(cluster, "cache_misses") == before
    found = bucket.get_many(KEYS)
    assert [found[key].values for key in KEYS] == [[b"new"]] * 150 + [[]] * 150


def test_a_delete_keeps_the_whole_value_that_it_has_not_seen(bucket):
    old = bucket.put("k", bytes(LARGE))
    bucket.put("k", b"n" * LARGE, ttl=3600)
    assert bucket.delete("k", context=old.context).survivors == 1
    found = bucket.get("k")
    assert found.value == b"n" * LARGE
    assert found.ttl


@pytest.mark.parametrize(("size", "reads_per_key"), [(SMALL, 0), (LARGE, 1)])
def test_a_scan_does_not_read_each_value_again_on_every_owner(cluster, bucket, size, reads_per_key):
    items = fill(bucket, size)
    empty_caches(cluster)
    assert {found.key: found.value for found in bucket.scan()} == items
    reads = total(cluster, "node.store_page_cache_reads") + total(cluster, "node.store_fetches")
    assert reads <= reads_per_key * len(KEYS)


@pytest.mark.parametrize("is_batched", [False, True])
def test_each_read_of_a_replica_is_a_hit_or_a_miss(cluster, bucket, is_batched):
    fill(bucket, SMALL)
    empty_caches(cluster)
    for rounds_cached in range(2):
        found = bucket.get_many(KEYS).values() if is_batched else map(bucket.get, KEYS)
        assert all(each.exists for each in found)
        assert total(cluster, "cache_misses") == 900
        # A get that is repeated after a timeout counts again.
        assert 0 <= total(cluster, "cache_hits") - 900 * rounds_cached < 600


def test_digests_from_the_version_map_are_no_hits(cluster, bucket):
    before = total(cluster, "cache_hits")
    fill(bucket, LARGE)
    assert all(each.exists for each in bucket.get_many(KEYS).values())
    written = bucket.put_many(dict.fromkeys(KEYS, bytes(LARGE)), overwrite=True)
    assert len(written) == len(list(bucket.scan())) == len(KEYS)
    assert total(cluster, "cache_hits") == before


@pytest.mark.parametrize("first", ["exists", "values", "in_conflict"])
def test_a_result_decodes_its_value_once(cluster, key, first):
    with cluster.client() as kv:
        carts = kv.bucket("carts", codec=dynakv.json_codec)
        carts.put(key, ["milk"])
        found = carts.get(key)
    getattr(found, first)
    found.value.append("eggs")
    twin = copy.deepcopy(found)
    assert found.values[0] is found.value is found.siblings[0].value
    assert twin.value == found.value == ["milk", "eggs"]
    assert twin.value is not found.value


def test_remembered_options_are_still_checked(bucket):
    bucket.get("k", r=1, sloppy=True)
    for wrong in ({"r": True, "sloppy": True}, {"r": 1, "sloppy": 1}, {"r": [1]}):
        with pytest.raises(dynakv.ConfigError):
            bucket.get("k", **wrong)
