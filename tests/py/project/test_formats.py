"""What each release stored opens in this one, whole. ``./dev snapshot REF`` adds a release."""

from __future__ import annotations

import json
import pickle
import tarfile
from collections import Counter
from pathlib import Path

import dynakv
import pytest

from tests.releases import DATA_FILE, FOLDER, data, features, recorded, strong
from tests.resp_client import RespClient

PATIENT = dynakv.RequestOptions(timeout=30)
DELETED = [(b, key) for b in ("default", "likes") for key in ("deleted", "deleted without n2")]
WITH_STRONG_BUCKETS = sorted(set(recorded()) - {"8691680", "f8612e8", "dd24f601"})


def unpack(archive: Path, folder: Path) -> Path:
    careful = {"filter": "data"} if hasattr(tarfile, "data_filter") else {}  # since 3.11.4
    with tarfile.open(archive) as opened:
        opened.extractall(folder, **careful)
    return folder


@pytest.fixture(params=recorded())
def stored(request, tmp_path):
    return unpack(FOLDER / request.param / DATA_FILE, tmp_path)


def assert_whole(kv):
    for bucket, pairs in [*data.FLUSHED.items(), *data.MISSED.items()]:
        got = kv.bucket(bucket).get_many(list(pairs), r="all")
        assert [each.values for each in got.values()] == [[value] for value in pairs.values()]
    assert [kv.get(key).value for key in data.ODD_KEYS] == [b"odd"] * len(data.ODD_KEYS)
    assert kv.get("large").value == data.LARGE
    assert kv.bucket("documents", codec=dynakv.json_codec).get("d").value == data.DOCUMENT
    assert kv.bucket("likes").get("overwritten").values == [b"new"]
    assert kv.get("expires").value == b"later"
    for bucket, key in [*DELETED, ("default", "expired")]:
        assert not kv.bucket(bucket).get(key, r="all").exists
    assert {each.key.decode() for each in kv.bucket("single").scan()} == {
        *data.FLUSHED["single"],
        *data.MISSED["single"],
    }


def test_the_releases_have_snapshots():
    releases = {"8691680", "f8612e8", "dd24f601", "424fa51f", "0502ff45", "573b9b41", "d9923366"}
    assert releases <= set(recorded())


def test_a_cluster_of_each_release_opens_whole(stored):
    addresses = json.loads((stored / "cluster" / "cluster.json").read_text())
    # Without anti-entropy, only the stored hints can give n2 what it has missed.
    with data.open_cluster(stored, anti_entropy=False) as cluster:
        assert cluster.addresses == list(addresses.values())
        expected = json.loads((stored / "placement.json").read_text())
        assert data.placement(cluster.layout()) == expected
        cluster.wait_until("hints_drained")
    assert dynakv.verify([stored / "cluster"]).uneven == []

    with data.open_cluster(stored) as cluster:
        kv = cluster.client(options=PATIENT)
        assert_whole(kv)
        for name, properties in data.BUCKETS.items():
            actual = kv.bucket(name).properties
            for field, value in properties.items():
                assert str(getattr(actual, field)) == str(value)

        # A kept context replaces exactly the values that it had seen.
        for key, survivors in (("read", []), ("written", [b"milk"])):
            assert sorted(kv.get(key).values) == [b"milk", b"tea"]
            context = dynakv.Context.from_bytes((stored / "contexts" / key).read_bytes())
            cluster.client(options=PATIENT).put(key, b"new", context=context, w="all")
            assert sorted(kv.get(key).values) == [*survivors, b"new"]


@pytest.mark.extended
def test_tombstones_of_each_release_are_reaped(stored):
    with data.open_cluster(stored) as cluster:
        admin = cluster.client().admin
        for key in ("deleted", "deleted without n2", "expired"):  # those of lww buckets stay
            cluster.wait_until(lambda k=key: not admin.explain_tombstone(k).holders, timeout=120)
        assert_whole(cluster.client(options=PATIENT))


@pytest.mark.slow
def test_offline_tools_read_each_release_without_changing_it(stored):
    files = [path for path in sorted((stored / "cluster").rglob("*")) if path.is_file()]
    before = [path.read_bytes() for path in files]
    missed = {key.encode() for key in (*data.MISSED["default"], "deleted without n2")}
    assert {each.key for each in dynakv.verify([stored / "cluster"]).uneven} == missed
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        kv = cluster.client(options=PATIENT)
        kv.admin.restore([stored / "cluster"])
        cluster.wait_until("hints_drained")
        assert_whole(kv)
    assert [path.read_bytes() for path in files] == before


@pytest.mark.slow
@pytest.mark.parametrize("source", ["in place", "features", "backups"])
@pytest.mark.parametrize("release", sorted(set(recorded()) - {"8691680", "f8612e8"}))
def test_collections_data_types_and_redis_keys_of_each_release_open(release, source, tmp_path):
    unpack(FOLDER / release / DATA_FILE, tmp_path)
    if source == "in place":
        opened = data.open_features(tmp_path)
    else:
        opened = dynakv.LocalCluster(3, storage="memory", resp=True)
    with opened as cluster:
        kv = cluster.client(options=PATIENT)
        if source != "in place":
            kv.admin.restore([tmp_path / source], timeout=30)
        for tag in ("flushed", "missed"):
            assert features.differences(kv, cluster.resp_addresses[2], tag) == []
        assert kv.bucket(features.TYPED).counter("missed counter").add(5) == 2**62


def assert_strong_data_is_whole(kv, redis_address):
    for tag, sizes in data.STRONG_SIZES.items():
        assert strong.differences(kv, redis_address, tag, sizes) == []
    assert kv.bucket(strong.SINGLE).counter("missed counter").add(5) == 2**62
    with RespClient(redis_address) as redis:
        redis.value("SELECT", strong.DATABASE)
        assert redis.value("DBSIZE") == sum(
            3 + 5 * len(each) for each in data.STRONG_SIZES.values()
        )
        # A stream keeps its last ID, even if that entry was deleted.
        assert redis.value("XADD", "flushed emptied", "7-*", "a", 1) == b"7-8"
        assert redis.value("XADD", "missed 100 stream", "1-*", "a", 1) == b"1-102"
        assert redis.value("RPUSH", f"flushed {strong.LARGE} list", 0) == strong.LARGE + 1


@pytest.mark.parametrize("release", WITH_STRONG_BUCKETS)
def test_strong_buckets_of_each_release_open_in_place(release, tmp_path):
    unpack(FOLDER / release / DATA_FILE, tmp_path)
    kept = json.loads((tmp_path / "strong.json").read_text())
    with data.open_strong(tmp_path) as cluster:
        cluster.kill(0)  # every majority now includes the node that has missed writes
        kv = cluster.client(options=PATIENT)
        assert_strong_data_is_whole(kv, cluster.nodes[2].resp_address)
        for tag in data.STRONG_SIZES:
            assert strong.lock_differences(kv, tag, kept[tag]) == []
        context = dynakv.Context.from_bytes(bytes.fromhex(kept["context"]))
        kv.bucket(strong.KEYED).put("flushed plain", b"new", if_context=context)
        with pytest.raises(dynakv.ConditionFailed):
            kv.bucket(strong.KEYED).put("flushed plain", b"again", if_context=context)


@pytest.mark.parametrize("release", WITH_STRONG_BUCKETS)
def test_pending_garbage_of_each_release_stays_hidden_and_is_collected(release, tmp_path):
    unpack(FOLDER / release / DATA_FILE, tmp_path)
    copies = dynakv._core.StoredCopies(bytes(tmp_path / "strong" / "n0"), 0)
    pages = iter(lambda: copies.next(1000), [])
    live = Counter(bucket[:3] for page in pages for _, bucket, _, digest, _ in page if digest)
    assert all(live[b"db%d" % each] > data.GARBAGE_RECORDS / 2 for each in data.GARBAGE_DATABASES)
    with data.open_strong(tmp_path) as cluster, RespClient(cluster.resp_addresses[2]) as redis:
        admin = cluster.client(options=PATIENT).admin

        def records(database):
            return admin.bucket_stats(f"db{database}")[f"db{database}"].keys

        for database in data.GARBAGE_DATABASES:
            redis.value("SELECT", database)
            assert redis.value("KEYS", "*") == [b"kept"]
            assert redis.value("RPUSH", "garbage", "new") == 1
            cluster.wait_until(lambda n=database: records(n) < 10, timeout=60)
            assert sorted(redis.value("KEYS", "*")) == [b"garbage", b"kept"]
            assert redis.value("LRANGE", "garbage", 0, -1) == [b"new"]


@pytest.mark.slow
@pytest.mark.parametrize("source", ["strong", "strong-backups"])
@pytest.mark.parametrize("release", WITH_STRONG_BUCKETS)
def test_strong_buckets_of_each_release_are_restored(release, source, tmp_path):
    unpack(FOLDER / release / DATA_FILE, tmp_path)
    with dynakv.LocalCluster(3, storage="memory", resp=True) as cluster:
        kv = cluster.client(options=PATIENT)
        kv.admin.restore([tmp_path / source], timeout=30)
        assert_strong_data_is_whole(kv, cluster.resp_addresses[2])
        for database in data.GARBAGE_DATABASES:
            keys = [each.key for each in kv.bucket(f"db{database}").scan()]
            assert keys == ([b"kept"] if source == "strong" else [])


def test_a_pickled_context_of_each_release_loads(stored):
    context = pickle.loads((stored / "pickles" / "Context.pickle").read_bytes())
    assert context == dynakv.Context.from_bytes((stored / "contexts" / "read").read_bytes())


def test_a_single_node_with_a_created_bucket_opens(tmp_path):
    unpack(FOLDER / "0.1.0.tar.xz", tmp_path)
    config = dynakv.NodeConfig(
        name="n1", data_dir=tmp_path / "n1", n=1, r=1, w=1, accept_backup=True
    )
    with dynakv.Node(config) as node:
        node.wait_ready()
        with dynakv.connect(node.address) as kv:
            assert kv.get("one").value == b"value" * 100
            assert sorted(kv.get("both").values) == [b"milk", b"tea"]
            assert not kv.get("gone").exists
            assert kv.get("expires").exists
            assert kv.bucket("likes").get("k").value == b"new"
            assert kv.admin.buckets()["likes"].conflict == "lww"
            context = dynakv.Context.from_bytes((tmp_path / "context").read_bytes())
            kv.put("both", b"milk,tea", context=context)
            assert kv.get("both").value == b"milk,tea"
