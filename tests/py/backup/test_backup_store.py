"""Stored backups: damage of every kind, the choice among several, and pruning."""

from __future__ import annotations

import gzip
import json
import shutil
from pathlib import Path

import dynakv
import pytest

SAMPLE = Path(__file__).parent / "testdata" / "format-1"


def chunk(backup, index=1):
    return sorted(backup.glob("chunks/*"))[index]


def truncate(path):
    path.write_bytes(path.read_bytes()[:-9])


def flip(path):
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


def swap(one, other):
    first, second = one.read_bytes(), other.read_bytes()
    one.write_bytes(second)
    other.write_bytes(first)


def replace(path, old, new):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


M = "manifest.json"
# name: what is done to a backup b beside another one, what the error says, the keys that survive
DAMAGE = {
    "truncated chunk": (lambda b, _: truncate(chunk(b)), "00000001-.* has .* bytes", 454),
    "corrupt chunk": (lambda b, _: flip(chunk(b)), "00000001-.* checksum", 454),
    "missing chunk": (lambda b, _: chunk(b).unlink(), "missing .256 keys of bucket 'default'", 454),
    "swapped chunks": (lambda b, _: swap(chunk(b, 0), chunk(b)), "00000000-.*00000001-", 198),
    "foreign chunk": (lambda b, other: shutil.copy(chunk(other), chunk(b)), "00000001-", 454),
    "truncated manifest": (lambda b, _: truncate(b / M), "manifest.json is truncated", 710),
    "edited manifest": (lambda b, _: replace(b / M, '"lww"', '"siblings"'), "checksum", 710),
    "foreign manifest": (lambda b, other: shutil.copy(other / M, b), "another backup", 710),
    "early manifest": (lambda b, _: shutil.copy(b / "started.json", b / M), "unfinished", 710),
    "other JSON": (lambda b, _: (b / M).write_text("[1]"), "malformed", 710),
}


@pytest.mark.parametrize("name", DAMAGE)
def test_damage_is_named_and_nothing_is_restored(filled, new_cluster, tmp_path, name):
    damage, message, surviving = DAMAGE[name]
    for each in ("older", "newer"):
        filled.admin.backup_to(tmp_path, each)
    damage(tmp_path / "newer", tmp_path / "older")
    assert dynakv.BackupStore(tmp_path).verify().state == "damaged"
    _, kv = new_cluster()
    with pytest.raises(dynakv.CorruptionError, match=message):
        kv.admin.restore(tmp_path)
    assert kv.buckets() == []
    report = kv.admin.restore(tmp_path / "newer", partial=True)
    assert (report.restored, bool(report.missing)) == (surviving, True)


def test_damage_in_another_bucket_does_not_matter(filled, tmp_path):
    filled.admin.backup_to(tmp_path, "b")
    chunk(tmp_path / "b").unlink()
    report = filled.admin.restore(tmp_path, buckets=["votes"])
    assert (report.unchanged, report.missing) == (10, ())


def test_an_unfinished_backup_needs_partial(filled, new_cluster, tmp_path, interrupt):
    filled.admin.backup_to(tmp_path, "whole")
    interrupt(filled, tmp_path, "half")
    _, kv = new_cluster()
    with pytest.raises(dynakv.ConfigError, match=r"after 512 keys.* missing: 'default', 'votes'"):
        kv.admin.restore(tmp_path, name="half")
    assert kv.admin.restore(tmp_path, name="half", partial=True).restored == 512
    report = kv.admin.restore(tmp_path)
    assert (report.restored, report.unchanged) == (198, 512)
    assert "the newer backup half is unfinished, and was not used" in report.notes


def test_a_newer_format_is_refused_and_never_pruned(filled, tmp_path):
    for each in ("future", "present"):
        filled.admin.backup_to(tmp_path, each)
    replace(tmp_path / "future" / M, '"version": 1', '"version": 5')
    store = dynakv.BackupStore(tmp_path)
    assert [each.state for each in store.list()] == ["unsupported", "complete"]
    with pytest.raises(dynakv.VersionMismatch, match="format 5"):
        filled.admin.restore(store, name="future", partial=True)
    assert store.prune(keep=1) == []


def test_an_ambiguous_or_absent_backup_is_not_guessed(filled, new_cluster, tmp_path):
    with pytest.raises(dynakv.ConfigError, match="no backup in"):
        filled.admin.restore(tmp_path)
    filled.admin.backup_to(tmp_path, "old")
    new_cluster()[1].admin.backup_to(tmp_path, "new")
    with pytest.raises(dynakv.ConfigError, match=r"several clusters.*: new, old"):
        filled.admin.restore(tmp_path)
    with pytest.raises(dynakv.ConfigError, match="no backup 'odl'"):
        filled.admin.restore(tmp_path, name="odl")
    with pytest.raises(dynakv.ConfigError, match="no bucket 'vote'"):
        filled.admin.restore(tmp_path, name="old", buckets=["vote"])
    assert dynakv.BackupStore(tmp_path).prune(keep=1) == []


@pytest.mark.extended
def test_prune_deletes_only_its_own_obsolete_files(filled, store, interrupt):
    filled.admin.backup_to(store, "1")
    interrupt(filled, store, "2")
    for name in "34":
        filled.admin.backup_to(store, name)
    interrupt(filled, store, "5")
    root = store._folder
    foreign = [root, root.child("web"), root.child("1"), root.child("1").child("chunks")]
    names = ["README", M, "notes.txt", "00000000-mine.gz"]
    for folder, name in zip(foreign, names, strict=True):
        folder.write(name, b"{}")

    assert store.prune(keep=1, older_than=30 * 86400) == []
    assert [each.name for each in store.prune(keep=1, dry_run=True)] == ["1", "2", "3"]
    assert [each.name for each in store.prune(keep=2)] == ["1", "2"]
    assert [each.name for each in store.prune(older_than=1e-6)] == ["3"]
    assert [each.name for each in store.list()] == ["4", "5"]
    assert [list(folder.files()) for folder in foreign] == [[name] for name in names]
    assert sorted(root.folders()) == ["1", "4", "5", "web"]
    for wrong in ({}, {"keep": 0}, {"older_than": -1}):
        with pytest.raises(dynakv.ConfigError):
            store.prune(**wrong)


def test_prune_keeps_the_last_backup_that_is_intact(filled, tmp_path):
    for name in "123":
        filled.admin.backup_to(tmp_path, name)
    flip(chunk(tmp_path / "3"))
    (tmp_path / "latest").symlink_to("2")
    store = dynakv.BackupStore(tmp_path)
    with pytest.raises(dynakv.CorruptionError, match="No older one was deleted"):
        store.prune(keep=1)
    chunk(tmp_path / "3").unlink()
    assert [each.name for each in store.prune(keep=1)] == ["1"]
    assert store.verify("2").state == "complete"


def test_a_folder_that_cannot_be_read_is_not_passed_over(filled, tmp_path, monkeypatch):
    for name in ("older", "denied"):
        filled.admin.backup_to(tmp_path, name)
    stat = Path.stat

    def denying(path, **more):
        if path.parent.name == "denied":
            raise PermissionError(13, "Permission denied")
        return stat(path, **more)

    monkeypatch.setattr(Path, "stat", denying)
    with pytest.raises(dynakv.StorageError, match="Permission denied"):
        filled.admin.restore(tmp_path)
    assert filled.admin.backup_to(tmp_path).state == "complete"


def test_the_sample_of_format_1_restores(new_cluster):
    _, kv = new_cluster(3, tls=True)
    report = kv.admin.restore(SAMPLE)
    assert (report.restored, report.expired, report.users) == (5, 1, "restored")
    assert sorted(kv.get("cart").values) == [b"milk", b"tea"]
    assert kv.get(b"\0\xff").value == b"binary"
    assert kv.get("expires").expires_at.isoformat() == "2100-01-01T00:00:00+00:00"
    assert kv.bucket("documents").get("d").siblings[0].content_type == "application/json"
    assert kv.bucket("votes").get("v").value == b"yes"
    assert kv.admin.buckets()["votes"].conflict == "lww"
    assert kv.properties.read_repair == "blocking"
    assert kv.admin.users()["shop"] == (("write", "cart*"),)


def test_chunks_are_gzip_files_as_documented(filled, tmp_path):
    filled.admin.backup_to(tmp_path, "new")
    for backup, keys in ((SAMPLE, 6), (tmp_path / "new", 710)):
        manifest = json.loads((backup / M).read_text())["backup"]
        assert sum(entry["keys"] for entry in manifest["chunks"]) == keys
        for entry in manifest["chunks"]:
            chunk_bytes = gzip.decompress((backup / "chunks" / entry["file"]).read_bytes())
            header = json.loads(chunk_bytes.split(b"\n")[0])
            assert (header["backup"], header["keys"]) == (manifest["id"], entry["keys"])
