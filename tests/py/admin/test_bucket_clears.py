"""Dropping and clearing buckets on real nodes. The simulator covers the races."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import shutil
from types import SimpleNamespace

import dynakv
import pytest
from dynakv.cli._app import app
from typer.testing import CliRunner

pytestmark = pytest.mark.slow


def contents(bucket) -> dict[bytes, bytes]:
    return {found.key: found.value for found in bucket.scan(r="all")}


def counter(node, name: str) -> int:
    return node.status().counters[name]


def test_nothing_returns_from_hints_or_from_a_node_that_was_down():
    with dynakv.LocalCluster(4, buckets={"votes": {"conflict": "lww"}}) as cluster:
        kv = cluster.client()
        votes, other = kv.bucket("votes"), kv.bucket("other")
        votes.put_many({f"k{i}": b"old" for i in range(1500)}, w="all")
        votes.delete("k0")
        cluster.kill(3)
        votes.put_many({f"h{i}": b"hinted" for i in range(50)})
        other.put_many({f"h{i}": b"stays" for i in range(50)})

        assert kv.admin.drop_bucket("votes").pending == ("n3",)
        assert list(kv.admin.bucket_stats()) == kv.buckets() == ["other"]
        kv.admin.create_bucket("votes", n=2, r=1, w=2)
        votes.put_many({"k1": b"new", "h1": b"new"})
        cluster.restart(3)
        cluster.wait_until(lambda: counter(cluster.nodes[3], "keys") < 100)
        cluster.wait_until("hints_drained")
        assert contents(votes) == {b"k1": b"new", b"h1": b"new"}
        assert len(contents(other)) == 50
        assert kv.admin.bucket_stats("votes")["votes"].tombstones == 0


def test_sessions_and_contexts_from_before_are_harmless(cluster, kv, key):
    with cluster.client() as idle:
        bucket = idle.bucket(key)
        old = bucket.put("a", b"old").context
        bucket.put_many({"b": b"old", "c": b"old"})
        unread = bucket.scan()
        next(unread)
        kv.admin.clear_bucket(key)
        assert not bucket.get("a").exists
        list(unread)  # results from before the clear must not enter the session
        assert not any(bucket.get(name).exists for name in "abc")
        kv.bucket(key).put("a", b"new")
        bucket.delete("a", context=old)
        assert contents(bucket) == {b"a": b"new"}


def test_clear_keeps_properties_and_drop_frees_the_name_for_others():
    with dynakv.LocalCluster(3, storage="memory", n=2, buckets={"b": {"n": 3}}) as cluster:

        async def use():
            async with await dynakv.connect_async(cluster.addresses) as kv:
                await kv.bucket("b").put("k", b"1")
                await kv.put("k", b"stays")
                await kv.admin.clear_bucket("b")
                assert (await kv.admin.buckets())["b"].n == 3
                await kv.bucket("b").put("k", b"2")
                await kv.admin.drop_bucket("b")
                assert await kv.admin.buckets() == {}
                layout = await kv.admin.create_bucket("b", conflict="lww", n=3)
                assert layout.coming_properties(b"b").items() >= {"conflict": "lww", "n": 3}.items()
                assert not (await kv.bucket("b").get("k")).exists
                assert (await kv.get("k")).value == b"stays"

        asyncio.run(use())


def test_unreachable_members_that_could_acknowledge_writes_need_force():
    with dynakv.LocalCluster(3, storage="memory", buckets={"b": {"w": 1}}) as cluster:
        kv = cluster.client()
        kv.bucket("b").put("k", b"v", w="all")
        cluster.kill(2)
        with pytest.raises(dynakv.QuorumUnavailable, match=r"nothing was removed.*n2"):
            kv.admin.clear_bucket("b")
        assert kv.bucket("b").get("k").value == b"v"
        assert kv.admin.clear_bucket("b", force=True).pending == ("n2",)
        assert not kv.bucket("b").get("k").exists


def test_the_disk_space_is_freed():
    def stored_bytes() -> int:
        total = 0
        for file in cluster.data_dir.rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                total += file.stat().st_size if file.suffix in (".sst", ".log") else 0
        return total

    with dynakv.LocalCluster(1) as cluster:
        kv = cluster.client()
        kv.bucket("big").put_many({f"k{i}": os.urandom(8000) for i in range(2000)})
        kv.put("k", b"stays")
        cluster.kill(0)
        cluster.restart(0)  # moves the data from the log into a table file
        assert stored_bytes() > 16_000_000
        cluster.client().admin.drop_bucket("big")
        cluster.wait_until(lambda: stored_bytes() < 2_000_000)
        assert kv.get("k").value == b"stays"


@pytest.mark.extended
def test_repeated_drops_are_pruned_and_an_older_snapshot_is_refused(tmp_path):
    with dynakv.LocalCluster(3, durability="os") as cluster:
        kv, idle = cluster.client(), cluster.client()
        idle.bucket("b0").put("k", b"old", w="all")
        cluster.kill(2)
        shutil.copytree(cluster.data_dir / "n2", tmp_path / "snapshot")
        cluster.restart(2)
        cluster.wait_until("ready")
        for i in range(260):
            kv.admin.drop_bucket(f"b{i}")
        assert [bool(kv.layout.cleared_in(b"b%d" % i)) for i in (0, 259)] == [False, True]
        assert not idle.bucket("b0").get("k").exists

        cluster.kill(2)
        shutil.rmtree(cluster.data_dir / "n2")
        shutil.copytree(tmp_path / "snapshot", cluster.data_dir / "n2")
        with contextlib.suppress(dynakv.DynakvError):
            cluster.restart(2, timeout=2)
        cluster.wait_until(lambda: not cluster.running[2])
        with pytest.raises(dynakv.StorageError, match="backup that predates"):
            cluster.nodes[2].stop()
        cluster.wipe(2)
        cluster.restart(2)
        assert not kv.bucket("b0").get("k").exists


def test_only_admins_may_clear():
    with dynakv.LocalCluster(1, storage="memory", tls=True) as cluster:
        admin = cluster.client().admin
        admin.grant("client", "admin")
        admin.grant("app", "read")
        admin.grant("app", "write")
        kv = cluster.client(auth=("app", admin.new_password("app")))
        kv.put("k", b"v")
        for remove in (kv.admin.clear_bucket, kv.admin.drop_bucket):
            with pytest.raises(dynakv.AuthError):
                remove("default")
        assert kv.get("k").value == b"v"


def test_the_commands_need_confirmation(cluster, kv, key, monkeypatch):
    at = ["--at", cluster.addresses[0]]
    kv.bucket(key).put("k", b"v", w="all")
    refused = CliRunner().invoke(app, ["bucket", "drop", key, *at], input="y\n")
    assert (refused.exit_code, "--yes" in refused.output) == (2, True)

    terminal = SimpleNamespace(stdin=SimpleNamespace(isatty=lambda: True))
    monkeypatch.setattr("dynakv.cli._operations._buckets.sys", terminal)
    declined = CliRunner().invoke(app, ["bucket", "clear", key, *at], input="\n")
    assert (declined.exit_code, "about 1 key " in declined.output) == (1, True)
    assert kv.bucket(key).get("k").exists
    assert CliRunner().invoke(app, ["bucket", "clear", key, *at], input="y\n").exit_code == 0
    assert not kv.bucket(key).get("k").exists
    dropped = CliRunner().invoke(app, ["bucket", "drop", key, "--yes", "--json", *at])
    assert json.loads(dropped.stdout).items() >= {"dropped": key}.items()


def test_dropping_a_misspelt_name_warns(cluster, kv, key, run_cli):
    kv.bucket(key).put("k", b"v", w="all")
    command = ("--yes", "--at", cluster.addresses[0])
    assert "has no data" in run_cli("bucket", "drop", f"{key}x", *command).stderr
    assert "has no data" not in run_cli("bucket", "drop", key, *command).stderr
