"""Per-node snapshots: too few, damaged ones, and a node that starts in its own."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import dynakv
import pytest


@pytest.fixture(scope="module")
def originals(tmp_path_factory):
    with dynakv.LocalCluster(3, data_dir=tmp_path_factory.mktemp("three")) as cluster:
        kv = cluster.client(options=dynakv.RequestOptions(timeout=30))
        kv.put_many({f"k{i}": b"%d" % i for i in range(200)}, w="all")
        kv.delete("k0", w="all")
        return [Path(path) for _, path in sorted(kv.admin.backup("monday").items())]


@pytest.fixture(params=["current", "earlier release"])
def snapshots(request, originals, tmp_path):
    copies = [shutil.copytree(each, tmp_path / f"n{i}") for i, each in enumerate(originals)]
    for each in copies if request.param == "earlier release" else ():
        (each / "db/DYNAKV-MARK").unlink()
    return copies


def largest(snapshot, pattern):
    return max(snapshot.rglob(pattern), key=lambda each: each.stat().st_size)


def shorten(path):
    os.truncate(path, path.stat().st_size - 20)


def corrupt(path):
    with path.open("r+b") as file:
        file.seek(100)
        file.write(b"\xff" * 8)


@pytest.mark.parametrize(
    ("pattern", "damage"),
    [("*.sst", corrupt), ("*.sst", Path.unlink), ("MANIFEST*", shorten), ("CURRENT", Path.unlink)],
)
def test_intact_replicas_make_up_for_a_damaged_one(snapshots, new_cluster, pattern, damage):
    damage(largest(snapshots[0], pattern))
    _, kv = new_cluster()
    with pytest.raises(dynakv.CorruptionError, match=r"n0 is damaged.*data of n0, n2 is missing"):
        kv.admin.restore(snapshots[:2])
    assert kv.buckets() == []
    report = kv.admin.restore(snapshots)
    assert (report.restored, report.missing) == (199, ())
    assert "n0 is damaged" in report.notes[0]
    assert kv.admin.restore(snapshots[:2], partial=True).unchanged == 199


def test_one_snapshot_given_twice_is_still_too_few(originals, new_cluster):
    _, kv = new_cluster()
    with pytest.raises(dynakv.ConfigError, match="data of n1, n2 is missing"):
        kv.admin.restore([originals[0], originals[0]])
    assert kv.admin.restore(originals[0], partial=True, prefix="k19").restored == 11


def test_a_cluster_starts_in_its_snapshots(snapshots, originals, tmp_path):
    shutil.copy(originals[0].parents[2] / "cluster.json", tmp_path)
    with dynakv.LocalCluster(3, data_dir=tmp_path, accept_backup=True) as cluster:
        assert cluster.client().get("k7", timeout=30).value == b"7"


def test_a_node_refuses_a_truncated_snapshot(snapshots):
    shorten(largest(snapshots[0], "MANIFEST*"))
    config = dynakv.NodeConfig(name="n0", data_dir=snapshots[0], accept_backup=True)
    with pytest.raises(dynakv.CorruptionError, match="lost records"):
        dynakv.Node(config).start()


def test_a_node_that_dies_is_not_waited_for(new_cluster, monkeypatch):
    cluster, kv = new_cluster(2, storage="rocksdb")
    probe = dynakv._admin.snapshots.probe

    def kill_after_the_first(native, members):
        statuses = probe(native, members)
        if cluster.running[1]:
            cluster.kill(1)
        return statuses

    monkeypatch.setattr("dynakv._admin.snapshots.probe", kill_after_the_first)
    with pytest.raises(dynakv.BatchError, match="1 of 2 nodes made no snapshot; n1") as failed:
        kv.admin.backup("monday")
    made = failed.value.results
    assert made["n0"].endswith("monday")
    assert "went down" in str(made["n1"])


def test_verify_bounds_its_list_of_divergent_keys(new_cluster, tmp_path, monkeypatch):
    cluster, kv = new_cluster(2, storage="rocksdb", w=1, data_dir=tmp_path, tls=True)
    cluster.kill(1)
    kv.put_many({f"k{i}": b"v" for i in range(100)})
    cluster.kill(0)
    monkeypatch.setattr("dynakv._admin.verify._UNEVEN_BYTES_MAX", 10_000)
    stages = []
    found = dynakv.verify([tmp_path], on_progress=lambda *each: stages.append(each[:2]))
    assert 0 < len(found.uneven) == 100 - found.uneven_omitted < 100
    assert stages == [("verifying", 64)]
