"""Deleted keys leave nothing behind, and users can see who keeps a tombstone from going."""

from __future__ import annotations

import asyncio
import json
import shutil
from pathlib import Path
from typing import Any

import dynakv
import pytest

from tests.py.conftest import WaitUntil

typer_testing = pytest.importorskip("typer.testing")
pytest.importorskip("rich")

from dynakv.cli._app import app  # noqa: E402


def explain(at: str, key: str, *options: str) -> Any:
    arguments = ["explain", "tombstone", key, *options]
    result = typer_testing.CliRunner().invoke(app, arguments, env={"DYNAKV_AT": at})
    assert result.exit_code == 0, result.output
    return result.stdout


@pytest.mark.extended
def test_a_member_that_is_away_is_named_and_then_nothing_is_left(
    tmp_path: Path, wait_until: WaitUntil
) -> None:
    with dynakv.LocalCluster(4, data_dir=tmp_path, durability="os") as cluster:
        kv = cluster.client()
        kv.put("k", b"v", w="all")
        stranger = int(kv.layout.walk(b"k")[-1][1:])  # owns nothing of the key
        cluster.kill(stranger)
        kv.delete("k")
        at = cluster.addresses[(stranger + 1) % 4]
        wait_until(lambda: len(kv.admin.explain_tombstone("k").holders) == 3)

        report = kv.admin.explain_tombstone("k")
        assert (f"n{stranger}", "it is not responding, so its state is unknown") in report.reasons
        assert f"n{stranger}" in explain(at, "k")
        said = json.loads(explain(at, "k", "--json"))
        assert sorted(said["holders"]) == sorted(report.holders)

        cluster.restart(stranger)
        wait_until(lambda: not kv.admin.explain_tombstone("k").holders, timeout_s=60)
        assert explain(at, "k") == "no node has a tombstone for this key\n"
        found = dynakv.verify(node.config.data_dir for node in cluster.nodes)
        assert found.keys == 0


def test_a_session_reads_on_after_its_key_was_reaped(tmp_path: Path, wait_until: WaitUntil) -> None:
    with dynakv.LocalCluster(3, data_dir=tmp_path, durability="os") as cluster:
        kv, other = cluster.client(), cluster.client()
        kv.put("k", b"v")
        assert kv.get("k").value == b"v"
        other.delete("k")
        wait_until(lambda: not kv.admin.explain_tombstone("k").holders, timeout_s=60)
        assert kv.get("k").siblings == ()


@pytest.mark.extended
@pytest.mark.parametrize("accepts", [False, True])
def test_an_old_backup_is_refused_unless_all_is_lost(
    tmp_path: Path, wait_until: WaitUntil, *, accepts: bool
) -> None:
    with dynakv.LocalCluster(
        3, data_dir=tmp_path / "cluster", durability="os", accept_backup=accepts
    ) as cluster:
        kv = cluster.client()
        kv.put("k", b"v", w="all")
        directory = cluster.data_dir / "n1"
        cluster.kill(1)
        shutil.copytree(directory, tmp_path / "backup")
        cluster.restart(1)
        kv.delete("k")
        wait_until(lambda: not kv.admin.explain_tombstone("k").holders, timeout_s=60)

        cluster.kill(1)
        shutil.rmtree(directory)
        shutil.copytree(tmp_path / "backup", directory)
        if accepts:
            cluster.restart(1)
        else:
            with pytest.raises(dynakv.DynakvError, match="start the node with an empty directory"):
                cluster.restart(1, timeout=10)
            cluster.wipe(1)  # as the error says
            cluster.restart(1)


def test_asyncio_asks_the_same(cluster: dynakv.LocalCluster) -> None:
    async def ask() -> dynakv.TombstoneReport:
        async with await dynakv.connect_async(cluster.addresses) as kv:
            return await kv.admin.explain_tombstone("never written")

    assert asyncio.run(ask()) == dynakv.TombstoneReport(b"never written", "default", (), ())


def test_registers_keep_theirs() -> None:
    with dynakv.LocalCluster(3, storage="memory", buckets={"r": {"conflict": "lww"}}) as cluster:
        bucket = cluster.client().bucket("r")
        bucket.put("k", b"v", w="all")
        bucket.delete("k")
        reasons = cluster.client().admin.explain_tombstone("k", bucket="r").reasons
        assert "tombstones in an lww bucket are never reaped" in {why for _, why in reasons}


def test_tombstones_count_as_blocked_while_a_member_is_down():
    sim = dynakv.Simulation(nodes=3, seed=1)
    sim.crash(2)
    sim.client().put("k", b"v")
    sim.client().delete("k")
    sim.run_for(60)
    assert sim.metrics["n0"]["tombstones_blocked"] == 1
    sim.restart(2)
    sim.run_for(120)
    assert {it["tombstones_blocked"] for it in sim.metrics.values()} == {0}
