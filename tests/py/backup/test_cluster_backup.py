"""Writing cluster backups: faults of nodes and places, interruptions, and rivals."""

from __future__ import annotations

import asyncio
import errno
import os
import signal
import stat
import subprocess
import sys
import threading

import dynakv
import pytest
from dynakv._backup import s3 as s3_module
from dynakv._backup import writer


@pytest.mark.extended
def test_a_backup_with_a_node_down_restores_everything(new_cluster, store, content):
    old, kv = new_cluster(3, buckets={"votes": {"conflict": "lww", "read_repair": "off"}})
    kv.put_many({f"k{i}": b"%d" % i for i in range(300)})
    old.kill(2)
    for name in ("votes", "\0", "../up", "a b/ü\n", "x" * 255):
        kv.bucket(name).put_many({b"\0\xff": b"", b"k" * 4096: b"\xfe\n"})
    kv.bucket("documents", codec=dynakv.json_codec).put("d", {"a": 1}, ttl=3600)
    kv.session().put("k1", b"sibling", ttl=7200)
    kv.delete("k2")
    info = kv.admin.backup_to(store, "monday")
    assert (info.state, info.keys, info.warnings) == ("complete", 310, ("n2 was down",))
    assert store.list() == [info] == [store.verify()]

    _, restored = new_cluster(4)
    report = restored.admin.restore(store)
    assert (report, report.restored, report.missing) == (310, 310, ())
    assert content(restored) == content(kv)
    assert restored.admin.buckets() == kv.admin.buckets()
    assert restored.get("k3").siblings[0].written_at == kv.get("k3").siblings[0].written_at


@pytest.mark.extended
def test_without_a_quorum_it_stays_incomplete_and_resumes(new_cluster, tmp_path):
    cluster, kv = new_cluster(3, storage="rocksdb", durability="os")
    kv.put_many({f"k{i}": b"v" for i in range(2000)}, w="all")

    def kill_two(_stage, done, _total):
        for node in (1, 2):
            if done and cluster.running[node]:
                cluster.kill(node)

    with pytest.raises(dynakv.QuorumError, match=r"bucket 'default'.*is incomplete") as failed:
        kv.admin.backup_to(tmp_path, timeout=0.5, on_progress=kill_two)
    assert [each.state for each in dynakv.BackupStore(tmp_path).list()] == ["incomplete"]
    assert cluster.nodes[0].metrics()["node.last_backup_time"] == 0
    cluster.restart(1)
    info = kv.admin.backup_to(tmp_path, failed.value.message.split()[-1], timeout=30)
    assert (info.state, info.keys, info.resumed) == ("complete", 2000, True)
    cluster.kill(0)
    cluster.restart(0)
    recorded = cluster.nodes[0].metrics()["node.last_backup_time"]
    assert recorded == pytest.approx(info.started_at.timestamp(), abs=10)


@pytest.mark.slow
def test_a_bucket_with_weak_quorums_needs_a_majority(new_cluster, tmp_path):
    cluster, kv = new_cluster(3, r=1, w=1)
    kv.put("k", b"v", w="all")
    assert "R + W <= N" in kv.admin.backup_to(tmp_path).warnings[0]
    cluster.kill(1)
    cluster.kill(2)
    with pytest.raises(dynakv.QuorumError):
        kv.admin.backup_to(tmp_path, timeout=0.5)


def test_resuming_keeps_intact_chunks_and_replaces_a_torn_one(filled, tmp_path, interrupt):
    interrupt(filled, tmp_path)
    first, second = sorted(tmp_path.glob("*/chunks/*"))
    second.write_bytes(second.read_bytes()[:50])
    before = first.stat()
    info = filled.admin.backup_to(tmp_path, first.parent.parent.name)
    assert (info.resumed, info.keys) == (True, 710)
    assert (first.stat().st_ino, first.stat().st_mtime_ns) == (before.st_ino, before.st_mtime_ns)
    assert dynakv.BackupStore(tmp_path).verify().state == "complete"


def test_what_is_not_resumed(filled, new_cluster, tmp_path, interrupt):
    interrupt(filled, tmp_path, "first")
    _, other = new_cluster()
    with pytest.raises(dynakv.ConfigError, match="another cluster"):
        other.admin.backup_to(tmp_path, "first")
    assert not other.admin.backup_to(tmp_path).resumed
    with pytest.raises(dynakv.ConfigError, match="exists"):
        filled.admin.backup_to(tmp_path, "first", resume=False)
    assert not filled.admin.backup_to(tmp_path).resumed
    assert filled.admin.backup_to(tmp_path, "first").resumed
    with pytest.raises(dynakv.ConfigError, match="exists"):
        filled.admin.backup_to(tmp_path, "first")
    with pytest.raises(dynakv.ConfigError, match="itself a backup"):
        filled.admin.backup_to(tmp_path / "first")


def test_an_interrupted_command_prints_the_name(filled, run_cli, tmp_path, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(writer, "_save_keys", interrupt)
    at = filled.layout.members[0].address
    said = run_cli("backup", "--to", tmp_path, "--at", at, exits=130).stderr
    assert f"with the name {dynakv.BackupStore(tmp_path).list()[0].name}" in said


KILLED = """
import os, signal, sys, dynakv
from dynakv._backup import s3, storage, writer
writer.CHUNK_BYTES = 1
writes = 0
def counting(write):
    def wrapped(*arguments, **more):
        global writes
        write(*arguments, **more)
        writes += 1
        if writes == int(sys.argv[3]):
            os.kill(os.getpid(), signal.SIGKILL)
    return wrapped
for kind in (storage.Directory, s3.S3Folder):
    kind.write = counting(kind.write)
dynakv.connect(sys.argv[1]).admin.backup_to(sys.argv[2], "b")
"""


@pytest.mark.extended
@pytest.mark.parametrize(
    "writes", [3, *(pytest.param(count, marks=pytest.mark.extended) for count in (1, 2, 4, 5))]
)
def test_a_killed_backup_is_resumed_at_once(filled, new_cluster, store, content, writes):
    arguments = [filled.layout.members[0].address, store.location, str(writes)]
    killed = subprocess.run([sys.executable, "-c", KILLED, *arguments], timeout=120)
    assert killed.returncode == -signal.SIGKILL
    left = [each.state for each in store.list()]
    # In S3, the first write is only the lease.
    assert left == ([] if writes == 1 and store.location.startswith("s3:") else ["incomplete"])
    assert filled.admin.backup_to(store, "b").resumed == bool(left)
    _, restored = new_cluster()
    assert restored.admin.restore(store) == 710
    assert content(restored) == content(filled)


@pytest.mark.extended
def test_two_backups_to_one_place_do_not_mix(filled, store):
    seen = []

    def rival(_stage, done, _total):
        if done and not seen:
            seen.extend(each.state for each in store.list())
            with pytest.raises(dynakv.ConfigError, match="another process is writing"):
                filled.admin.backup_to(store, "slow")
            assert not filled.admin.backup_to(store).resumed
            assert store.prune(keep=1) == []

    filled.admin.backup_to(store, "slow", on_progress=rival)
    assert seen == ["running"]
    checked = [store.verify(each.name) for each in store.list()]
    assert [(each.state, each.keys) for each in checked] == [("complete", 710)] * 2


@pytest.mark.slow
def test_the_lease_of_another_machine_expires(filled, s3, s3_server, interrupt, monkeypatch):
    store = dynakv.BackupStore(s3, s3_client=s3_server.client())
    interrupt(filled, store, "b")
    store._folder.child("b").write("lease.json", b'{"space": "elsewhere", "pid": 1}')
    assert store.list()[0].state == "running"
    monkeypatch.setattr(s3_module, "_LEASE_S", -5.0)
    assert filled.admin.backup_to(store, "b").resumed


@pytest.mark.parametrize(
    ("number", "error"), [(errno.ENOSPC, dynakv.DiskFull), (errno.EROFS, dynakv.StorageError)]
)
def test_a_place_that_stops_taking_writes(filled, tmp_path, monkeypatch, number, error):
    sync = os.fsync

    def failing(descriptor):
        if list(tmp_path.glob("*/chunks/00000001-*")):
            raise OSError(number, os.strerror(number))
        sync(descriptor)

    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", failing)
        with pytest.raises(error, match=f"{os.strerror(number)}.*incomplete"):
            filled.admin.backup_to(tmp_path)
    assert not list(tmp_path.rglob("*.partial"))
    assert filled.admin.backup_to(tmp_path).keys == 710


def test_places_and_names_that_cannot_be_used(filled, tmp_path):
    (tmp_path / "file").touch()
    (tmp_path / "photos").mkdir()
    (tmp_path / "photos/cat.jpg").touch()
    for location, name in [
        (tmp_path / "file", None),
        (tmp_path, "photos"),
        (tmp_path, "../up"),
        (tmp_path, ""),
        ("", None),
        ("ftp://127.0.0.1/x", None),
        ("s3://", None),
        ("s3://key:secret@bucket", None),
    ]:
        with pytest.raises(dynakv.ConfigError) as raised:
            filled.admin.backup_to(location, name)
        assert "secret" not in str(raised.value)
    assert sorted(each.name for each in tmp_path.rglob("*")) == ["cat.jpg", "file", "photos"]


def test_only_the_owner_can_read_a_backup(filled, tmp_path):
    filled.admin.backup_to(tmp_path / "place")
    assert {stat.S_IMODE(each.stat().st_mode) for each in tmp_path.rglob("*")} == {0o700, 0o600}


@pytest.mark.slow
def test_a_missing_bucket_and_wrong_credentials(filled, s3, s3_server, monkeypatch):
    with pytest.raises(dynakv.ConfigError, match="NoSuchBucket"):
        filled.admin.backup_to("s3://no-such-bucket/x")
    if s3_server.checks_credentials:
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "another-dummy-key")
        with pytest.raises(dynakv.AuthError, match="SignatureDoesNotMatch"):
            filled.admin.backup_to(s3)


@pytest.mark.extended
def test_an_endpoint_that_is_no_object_store(filled, s3):
    node = f"http://{filled.layout.members[0].address}"
    with pytest.raises(dynakv.StorageError, match="cannot list s3://backups/"):
        filled.admin.backup_to(dynakv.BackupStore(s3, endpoint_url=node))


def test_s3_without_boto3_names_the_extra(monkeypatch):
    monkeypatch.setitem(sys.modules, "boto3", None)
    with pytest.raises(dynakv.ConfigError, match=r"dynakv\[s3\]"):
        dynakv.BackupStore("s3://backups/x")


def test_asyncio_backs_up_restores_and_cancels(filled, tmp_path):
    begun, cancelled = threading.Event(), threading.Event()

    def hold(*_):
        begun.set()
        assert cancelled.wait(60)

    async def main():
        async with await dynakv.connect_async(filled.layout.members[0].address) as kv:
            await kv.admin.backup_to(tmp_path, "whole")
            await kv.delete("k1")
            report = await kv.admin.restore(tmp_path, name="whole", buckets="default")
            task = asyncio.create_task(kv.admin.backup_to(tmp_path, "half", on_progress=hold))
            await asyncio.to_thread(begun.wait, 60)
            task.cancel()
            await asyncio.wait([task])
            cancelled.set()
            await asyncio.get_running_loop().shutdown_default_executor()
            return report.restored, report.unchanged

    assert asyncio.run(main()) == (1, 699)
    states = [each.state for each in dynakv.BackupStore(tmp_path).list()]
    assert states == ["complete", "incomplete"]
