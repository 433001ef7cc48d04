"""Backups in an object store that denies a folder, cuts off downloads, or has a rival writer."""

from __future__ import annotations

import io
from collections import Counter
from types import SimpleNamespace

import dynakv
import pytest
from dynakv._backup import s3 as s3_module

pytestmark = pytest.mark.thorough

RIVAL = b'{"space": "elsewhere", "pid": 1}'


@pytest.fixture
def client(s3_server):
    return s3_server.client()


@pytest.fixture
def store(s3, client):
    return dynakv.BackupStore(s3, s3_client=client)


def refuse(client, operation, is_meant, status, code):
    """Answer some calls as the server would that refuses them."""

    def answer(params, **_):
        if not is_meant(params):
            return None
        reply = {"Error": {"Code": code}, "ResponseMetadata": {"HTTPStatusCode": status}}
        return SimpleNamespace(status_code=status), reply

    client.meta.events.register(f"before-call.s3.{operation}", answer)


@pytest.mark.parametrize(
    ("operation", "status", "code"),
    [
        ("GetObject", 403, "AccessDenied"),
        ("ListObjectsV2", 403, "AccessDenied"),
        ("GetObject", 403, "InvalidObjectState"),  # archived by a lifecycle rule
        ("GetObject", 400, "KMS.DisabledException"),
    ],
)
def test_an_unreadable_folder_stops_no_backup(filled, store, client, operation, status, code):
    for name in ("older", "foreign"):
        filled.admin.backup_to(store, name)
    refuse(client, operation, lambda params: "foreign" in params["url"], status, code)
    assert filled.admin.backup_to(store, "newer").state == "complete"
    assert [each.name for each in store.prune(keep=1)] == ["older"]
    assert filled.admin.restore(store, name="newer").unchanged == 710
    with pytest.raises(dynakv.DynakvError, match=code):  # it might be the newest
        filled.admin.restore(store)


def test_a_failing_server_is_not_taken_for_an_unreadable_folder(filled, store, client):
    filled.admin.backup_to(store, "first")
    refuse(client, "GetObject", lambda params: "first" in params["url"], 503, "SlowDown")
    with pytest.raises(dynakv.StorageError, match="SlowDown"):
        store.prune(keep=1)


def cut_downloads(client, monkeypatch, error, times):
    """Make the body of each chunk fail `times` times in a row; None only ends it early."""
    from botocore.response import StreamingBody

    get, attempts = client.get_object, Counter()

    class Broken(io.BytesIO):
        def read(self, size=None):
            if error is not None:
                raise error
            return super().read(size)

    def get_object(**terms):
        reply = get(**terms)
        attempts[terms["Key"]] += 1
        if "/chunks/" in terms["Key"] and attempts[terms["Key"]] % (times + 1):
            whole = reply["Body"].read()
            reply["Body"] = StreamingBody(Broken(whole[: len(whole) // 2]), len(whole))
        return reply

    monkeypatch.setattr(client, "get_object", get_object)
    monkeypatch.setattr(s3_module, "_BACKOFF_S", 0.0)


@pytest.mark.parametrize("fault", ["short", "reset", "timeout", "tls"])
def test_an_interrupted_download_is_repeated(
    filled, new_cluster, content, store, client, monkeypatch, fault
):
    from urllib3 import exceptions

    errors = {
        "reset": exceptions.ProtocolError("Connection broken"),
        "timeout": exceptions.ReadTimeoutError(None, "/", "Read timed out"),
        "tls": exceptions.SSLError("bad record mac"),
    }
    filled.admin.backup_to(store)
    _, fresh = new_cluster()
    cut_downloads(client, monkeypatch, errors.get(fault), 2)
    assert fresh.admin.restore(store).restored == 710
    assert content(fresh) == content(filled)
    cut_downloads(client, monkeypatch, errors.get(fault), 1000)
    with pytest.raises(dynakv.StorageError, match=r"cannot read s3://.*/chunks/"):
        store.verify()


@pytest.mark.parametrize("conditional", [True, False])
def test_a_backup_that_lost_its_lease_stops(filled, store, client, monkeypatch, conditional):
    if not conditional:
        conditions = {"If-Match", "If-None-Match"}
        refuse(client, "PutObject", lambda p: conditions & set(p["headers"]), 501, "NotImplemented")
    folder = store._folder.child("b")

    def take_over(stage, done, _total):
        if stage == "backing up" and done >= 500:
            # In this order: without conditional writes, a renewal in progress would win.
            folder.write("lease.json", RIVAL)
            monkeypatch.setattr(s3_module, "_RENEWAL_S", 0.0)  # as after a long pause

    with pytest.raises(dynakv.StorageError, match="another process has taken over"):
        filled.admin.backup_to(store, "b", on_progress=take_over)
    assert "manifest.json" not in folder.files()
    assert folder.read("lease.json", 100) == RIVAL


def test_a_renewal_does_not_replace_a_lease_that_was_just_taken(store, client, monkeypatch):
    folder, rival = store._folder.child("b"), store._folder.child("b")
    put = client.put_object

    def put_after_the_rival(**terms):
        monkeypatch.setattr(client, "put_object", put)
        rival.write("lease.json", RIVAL)
        return put(**terms)

    with folder.lock() as is_held:
        assert is_held
        monkeypatch.setattr(client, "put_object", put_after_the_rival)
        monkeypatch.setattr(s3_module, "_RENEWAL_S", 0.0)
        with pytest.raises(dynakv.StorageError, match="another process has taken over"):
            folder.child("chunks").write("file", b"")
    assert rival.read("lease.json", 100) == RIVAL
