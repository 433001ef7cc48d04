"""Bucket statistics in Python, on the command line and in the metrics; scans for siblings."""

from __future__ import annotations

import asyncio
import json
import re
import urllib.request

import dynakv
import pytest
from dynakv.cli._app import app
from typer.testing import CliRunner

pytestmark = pytest.mark.thorough


def fill(cluster: dynakv.LocalCluster, name: str) -> None:
    """Leave 200 keys, of which 3 have siblings."""
    with cluster.client(sessions=False) as kv:
        bucket = kv.bucket(name, w="all")
        bucket.put_many({f"k{i}": b"v" * 1000 for i in range(200)})
        for i in range(3):
            bucket.put(f"k{i}", b"other")


def figures(kv: dynakv.Client, name: str) -> tuple[int, int, int, float]:
    stats = kv.admin.bucket_stats()[name]
    return stats.keys, stats.tombstones, stats.keys_with_siblings, stats.coverage


def test_each_key_counts_once_through_an_outage_a_restart_and_a_move():
    with dynakv.LocalCluster(4, buckets={"votes": {"conflict": "lww", "n": 2}}) as cluster:
        kv = cluster.client()
        fill(cluster, "carts")
        fill(cluster, "votes")
        for i in range(10):
            kv.bucket("votes").delete(f"k{i}", w="all")

        def check() -> None:
            assert figures(kv, "carts") == (200, 0, 3, 1.0)
            assert figures(kv, "votes") == (190, 10, 0, 1.0)

        check()
        assert 200_000 < kv.admin.bucket_stats()["carts"].bytes < 220_000
        cluster.kill(1)
        check()
        cluster.restart(1)
        cluster.wait_until("ready")
        cluster.wait_until(lambda: all(each.state == "up" for each in kv.admin.status()))
        cluster.kill(2)
        cluster.wait_until(lambda: figures(kv, "votes")[3] == 1.0)
        check()
        cluster.restart(2)
        cluster.wait_until("ready")
        kv.admin.commit(kv.admin.plan(capacity={"n0": 2}))
        assert figures(kv, "carts")[0] == 200
        cluster.wait_until("rebalanced")
        check()


def test_a_large_store_has_its_counts_and_trees_as_soon_as_it_restarts():
    with dynakv.LocalCluster(2, n=2) as cluster:
        bucket = cluster.client().bucket("large", timeout=60)
        # Small objects would take long to count; the large ones pass the size from which they
        # are saved.
        bucket.put_many({f"small{i}": b"v" for i in range(20_000)})
        for i in range(130):
            bucket.put(f"k{i}", bytes(2**20 - 100))
        cluster.restart(0)
        bucket.put_many({f"later{i}": b"v" for i in range(500)})
        cluster.kill(0)
        cluster.restart(0)
        assert cluster.nodes[0].status().counters["slots_uncounted"] == 0
        assert figures(cluster.client(), "large") == (20_630, 0, 0, 1.0)
        waited = CliRunner().invoke(app, ["repair", "--wait", "--at", cluster.addresses[0]])
        assert waited.exit_code == 0, waited.output


def test_a_bucket_without_reachable_owners_is_extrapolated():
    with dynakv.LocalCluster(3, storage="memory", n=1, r=1, w=1) as cluster:
        kv = cluster.client()
        kv.bucket("single").put_many({f"k{i}": b"v" for i in range(900)})
        cluster.kill(2)
        stats = kv.admin.bucket_stats("single")["single"]
        assert 0.6 < stats.coverage < 0.7
        assert 800 < stats.keys < 1000


def test_the_command_line_lists_sizes_and_siblings(cluster, key):
    fill(cluster, key)

    def run(*words: str) -> str:
        result = CliRunner().invoke(app, [*words, "--at", cluster.addresses[0]])
        assert result.exit_code == 0, result.output
        return result.stdout

    stats = json.loads(run("bucket", "list", "--json"))["stats"][key]
    assert (stats["keys"], stats["keys_with_siblings"]) == (200, 3)
    assert re.search(rf"{key} .* 200 +2\d\d\.\d kB +0 +3", run("bucket", "list"))
    assert sorted(run("scan", "--siblings", "--bucket", key).split()) == ["k0", "k1", "k2"]


def test_asyncio_has_statistics_and_scans_for_siblings(cluster, key):
    fill(cluster, key)

    async def look():
        async with await dynakv.connect_async(cluster.addresses) as kv:
            found = [each.key async for each in kv.bucket(key).scan(siblings=True)]
            return sorted(found), await kv.admin.bucket_stats(key)

    found, stats = asyncio.run(look())
    assert found == [b"k0", b"k1", b"k2"]
    assert {name: each.keys for name, each in stats.items()} == {key: 200}


def test_metrics_name_a_bounded_number_of_buckets():
    with dynakv.LocalCluster(1, storage="memory", http="127.0.0.1:0") as cluster:
        kv = cluster.client(sessions=False)
        for i in range(100):
            kv.bucket(f"b{i}").put("k", b"v" * (500 + i))
        for _ in range(2):
            kv.bucket('odd"\n').put("k", b"v")
        with urllib.request.urlopen(f"http://{cluster.nodes[0].http_address}/metrics") as page:
            lines = page.read().decode().splitlines()
    assert sum(line.startswith("dynakv_bucket_keys{") for line in lines) == 26
    assert 'dynakv_bucket_keys{bucket="b99"} 1' in lines
    assert r'dynakv_bucket_keys_with_siblings{bucket="odd\"\\x0a"} 1' in lines
    assert "dynakv_keys 101" in lines
