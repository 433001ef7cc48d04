"""The meaning of a restore: for keys, beside concurrent writes, and for settings."""

from __future__ import annotations

import json
import os
import pickle
from dataclasses import replace

import dynakv
import pytest
from dynakv._backup.largest_values import put_largest
from dynakv._backup.requests import Requests
from dynakv._backup.stored import StoredBackup

KINDS = pytest.mark.parametrize("conflict", ["siblings", "lww"])


def counts(report):
    return report.restored, report.unchanged, report.skipped, report.expired


def values(kv, *keys):
    return [sorted(kv.session().get(key, r="all").values) for key in keys]


@KINDS
def test_keys_without_a_value_come_back_and_overwrite_rolls_back(new_cluster, tmp_path, conflict):
    _, kv = new_cluster(3, conflict=conflict)
    keys = ["same", "deleted", "changed", "rewritten", "ttl"]
    kv.put_many(dict.fromkeys(keys, b"old"))
    kv.admin.backup_to(tmp_path)
    kv.delete("deleted")
    kv.delete("rewritten")
    kv.put_many(dict.fromkeys(["changed", "rewritten", "later"], b"new"))
    kv.put("ttl", b"old", ttl=3600)

    assert counts(kv.admin.restore(tmp_path, dry_run=True)) == (1, 1, 3, 0)
    assert values(kv, "deleted") == [[]]
    report = kv.admin.restore(tmp_path)
    assert counts(report) == (1, 1, 3, 0)
    assert {key for _, key in report.skipped_keys} == {b"changed", b"rewritten", b"ttl"}
    assert values(kv, *keys) == [[b"old"], [b"old"], [b"new"], [b"new"], [b"old"]]
    assert kv.get("deleted").value == b"old", "the session that deleted it sees it too"
    assert counts(kv.admin.restore(tmp_path)) == (0, 2, 3, 0)

    assert counts(kv.admin.restore(tmp_path, overwrite=True, prefix="ch")) == (1, 0, 0, 0)
    assert counts(kv.admin.restore(tmp_path, overwrite=True)) == (2, 3, 0, 0)
    assert values(kv, *keys, "later") == [[b"old"]] * 5 + [[b"new"]]
    assert kv.get("ttl").expires_at is None
    kv.delete("deleted")
    assert counts(kv.admin.restore(tmp_path)) == (1, 4, 0, 0)
    kv.put("deleted", b"newest", context=kv.get("deleted").context)
    assert values(kv, "deleted") == [[b"newest"]]


def test_reaped_tombstones_make_no_difference(new_cluster, tmp_path):
    cluster, kv = new_cluster(3)
    keys = ["reaped", "rewritten", "fresh"]
    kv.put_many(dict.fromkeys(keys, b"old"), w="all")
    kv.admin.backup_to(tmp_path)
    for key in keys[:2]:
        kv.delete(key, w="all")
    cluster.wait_until(lambda: not any(kv.admin.explain_tombstone(k).holders for k in keys[:2]))
    cluster.client(via=1).put("rewritten", b"new", w="all")
    kv.delete("fresh")
    assert counts(kv.admin.restore(tmp_path)) == (2, 0, 1, 0)
    assert values(kv, *keys) == [[b"old"], [b"new"], [b"old"]]
    assert kv.get("reaped").value == b"old"


def before_the_first_merge(monkeypatch, action):
    merge, actions = Requests.merge, [action]

    def delayed(self, records):
        while actions:
            actions.pop()()
        return merge(self, records)

    monkeypatch.setattr(Requests, "merge", delayed)


@KINDS
@pytest.mark.parametrize("overwrite", [False, True])
def test_a_write_between_read_and_merge_wins(
    new_cluster, tmp_path, monkeypatch, conflict, overwrite
):
    _, kv = new_cluster(3, conflict=conflict)
    kv.put("k", b"old")
    kv.session().put("k", b"sibling")
    kv.admin.backup_to(tmp_path)
    kv.put("k", b"between", overwrite=True)
    if not overwrite:
        kv.delete("k")
    before_the_first_merge(monkeypatch, lambda: kv.put("k", b"new", overwrite=True))
    report = kv.admin.restore(tmp_path, overwrite=overwrite)
    assert values(kv, "k") == [[b"new"]]
    assert conflict == "lww" or counts(report) == (0, 0, 1, 0)


def test_an_interrupted_restore_leaves_no_siblings(filled, new_cluster, tmp_path, monkeypatch):
    filled.admin.backup_to(tmp_path)
    _, kv = new_cluster()
    newer = {f"k{i}": b"new" for i in range(700)}
    before_the_first_merge(monkeypatch, lambda: kv.put_many(newer))

    def interrupt(_done):
        if kv.get("k0").exists:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        kv.admin.restore(tmp_path, progress=interrupt)
    assert [found.values for found in kv.scan()] == [[b"new"]] * 700


def test_a_client_with_a_low_limit_of_requests(filled, new_cluster, tmp_path, content):
    filled.admin.backup_to(tmp_path)
    cluster, kv = new_cluster()
    cluster.client(max_in_flight=20).admin.restore(tmp_path)
    assert content(kv) == content(filled)


def test_two_restores_at_once_leave_the_value(new_cluster, tmp_path, monkeypatch):
    _, kv = new_cluster()
    kv.put("k", b"old")
    kv.admin.backup_to(tmp_path)
    rivals = []
    for _ in range(6):  # the random actors decide which restore gives way
        kv.delete("k", context=kv.get("k").context)
        with monkeypatch.context() as patch:
            before_the_first_merge(patch, lambda: rivals.append(kv.admin.restore(tmp_path)))
            kv.admin.restore(tmp_path)
        assert values(kv, "k") == [[b"old"]]
    assert [rival.restored for rival in rivals] == [1] * 6


def test_expired_values_do_not_return(new_cluster, tmp_path, wait_until):
    _, kv = new_cluster()
    kv.put("mixed", b"stays")
    kv.session().put_many({"gone": b"x"}, ttl=1)
    kv.session().put("mixed", b"goes", ttl=1)
    saved = kv.admin.backup_to(tmp_path).keys  # 1 on a very slow machine
    wait_until(lambda: values(kv, "gone", "mixed") == [[], [b"stays"]])
    _, new = new_cluster()
    assert counts(new.admin.restore(tmp_path)) == (1, 0, 0, saved - 1)
    assert values(new, "gone", "mixed") == [[], [b"stays"]]


def test_large_siblings_exceed_the_limit_of_a_put(new_cluster, tmp_path, content):
    _, kv = new_cluster()
    for _ in range(8):
        kv.session().put("large", os.urandom(1 << 20))
    kv.admin.backup_to(tmp_path)
    _, new = new_cluster(value_bytes_max=1024)
    assert new.admin.restore(tmp_path).restored == 1
    assert content(new) == content(kv)


@pytest.mark.slow
@KINDS
def test_a_value_of_the_largest_size(new_cluster, tmp_path, content, monkeypatch, conflict):
    _, kv = new_cluster(value_bytes_max=16 << 20, conflict=conflict)
    texts = kv.bucket("default", codec=dynakv.str_codec)
    texts.put("largest", "x" * (16 << 20), ttl=3600)
    before = content(kv)
    kv.admin.backup_to(tmp_path)
    kv.put("largest", b"newer")
    assert counts(kv.admin.restore(tmp_path, overwrite=True, timeout=60)) == (1, 0, 0, 0)
    assert content(kv) == before

    def after_a_write(*arguments):
        kv.put("largest", b"concurrent", overwrite=True)
        return put_largest(*arguments)

    kv.delete("largest", context=kv.get("largest").context)
    monkeypatch.setattr("dynakv._backup.key_restore.put_largest", after_a_write)
    assert counts(kv.admin.restore(tmp_path, timeout=60)) == (0, 0, 1, 0)
    assert values(kv, "largest") == [[b"concurrent"]]


@pytest.mark.extended
def test_an_empty_cluster_gets_defaults_and_properties(new_cluster, tmp_path):
    buckets = {"fast": {"n": 3, "r": 1, "w": 1}, "wide": {"n": 4, "r": 2, "w": 3}}
    _, old = new_cluster(4, n=2, r=1, w=2, sloppy=False, buckets=buckets)
    old.put("k", b"v")
    old.admin.backup_to(tmp_path)
    _, kv = new_cluster(3)
    assert kv.admin.restore(tmp_path, dry_run=True).restored == 1
    assert kv.layout.version == 1
    report = kv.admin.restore(tmp_path)
    assert kv.properties == old.properties
    assert kv.bucket("fast").properties == old.bucket("fast").properties
    capped = replace(old.bucket("wide").properties, n=3, r="quorum", w="quorum")
    assert kv.bucket("wide").properties == capped
    assert "bucket 'wide' differ from the backup: n=3 instead of 4" in report.notes[-1]


def test_a_cluster_in_use_keeps_its_settings(new_cluster, tmp_path):
    _, old = new_cluster(read_repair="off", conflict="lww", buckets={"own": {"sloppy": False}})
    for name in ("own", "plain"):
        old.bucket(name).put("k", b"v")
    old.admin.backup_to(tmp_path)
    _, kv = new_cluster(buckets={"own": {"conflict": "lww"}})
    kv.put("k", b"mine")
    before = kv.properties, kv.bucket("own").properties
    report = kv.admin.restore(tmp_path)
    assert (kv.properties, kv.bucket("own").properties) == before
    assert kv.bucket("plain").properties == old.bucket("plain").properties
    assert (report.restored, sum("differ from" in note for note in report.notes)) == (2, 2)


def test_the_backup_of_a_single_node_takes_no_replicas_away(filled, new_cluster, tmp_path):
    filled.admin.backup_to(tmp_path)
    _, kv = new_cluster(3)
    assert "n=3 instead of 1" in kv.admin.restore(tmp_path).notes[1]
    assert kv.properties.n == 3


def test_another_conflict_is_refused_before_any_write(filled, new_cluster, tmp_path):
    filled.admin.backup_to(tmp_path)
    _, kv = new_cluster()
    kv.bucket("votes").put("mine", b"v")
    with pytest.raises(dynakv.ConfigError, match="'votes' has conflict='lww' in the backup"):
        kv.admin.restore(tmp_path)
    assert kv.buckets() == ["votes"]
    assert kv.admin.restore(tmp_path, buckets=["default"]).restored == 700


def test_users_and_rights(new_cluster, tmp_path):
    old, kv = new_cluster(tls=True)
    kv.admin.grant("client", "admin")
    for user, right in (("root", "admin"), ("shop", "write")):
        kv.admin.grant(user, right)
    shop, root = ((user, kv.admin.new_password(user)) for user in ("shop", "root"))
    admin = old.client(auth=root).admin
    admin.remove_user("client")
    with pytest.raises(dynakv.AuthError, match="shop"):
        old.client(auth=shop).admin.backup_to(tmp_path)
    assert not list(tmp_path.iterdir())
    admin.backup_to(tmp_path)
    with pytest.raises(dynakv.AuthError):
        old.client(auth=shop).admin.restore(tmp_path)
    assert admin.restore(tmp_path).users == "unchanged"

    _, without_tls = new_cluster()
    with pytest.raises(dynakv.ConfigError, match=r"no TLS.*--no-users"):
        without_tls.admin.restore(tmp_path)
    new, kv = new_cluster(tls=True)
    assert kv.admin.restore(tmp_path, users=False).users == "not restored"
    assert kv.admin.restore(tmp_path, dry_run=True).users == "restored"
    assert kv.admin.users() == {}
    assert "no longer an admin; these are: root" in kv.admin.restore(tmp_path).notes[-1]
    assert kv.admin.users() == admin.users()
    new.client(auth=shop).put("k", b"the password still works")

    admin.remove_user("shop")
    assert "users of its own" in admin.restore(tmp_path).notes[-1]
    assert list(admin.users()) == ["root"]


def test_the_report_is_still_a_number(filled, tmp_path):
    filled.admin.backup_to(tmp_path)
    seen = []
    report = filled.admin.restore([tmp_path], progress=seen.append)
    assert (f"{report}", json.dumps(report), report + 1, seen[-1]) == ("710", "710", 711, 710)
    assert vars(pickle.loads(pickle.dumps(report))) == vars(report)


def test_a_restore_of_one_key_reads_few_chunks(new_cluster, tmp_path, monkeypatch):
    _, kv = new_cluster()
    kv.put_many({f"k{i}": b"%d" % i for i in range(6000)})
    for name in range(12):
        kv.collection(f"c{name}").put_many({str(i): b"item" for i in range(500)})
    kv.admin.backup_to(tmp_path)
    read, content = set(), StoredBackup._content
    monkeypatch.setattr(
        StoredBackup, "_content", lambda it, file: read.add(file) or content(it, file)
    )
    chunk_count = len(list(tmp_path.glob("*/chunks/*")))
    _, target = new_cluster()
    for key in [*(f"k{i}" for i in range(0, 6000, 400)), *(f"c{i}" for i in range(0, 12, 3))]:
        read.clear()
        report = target.admin.restore(tmp_path, buckets="default", keys=key)
        assert report.restored == (1 if key.startswith("k") else 500)
        assert len(read) < chunk_count / 2
