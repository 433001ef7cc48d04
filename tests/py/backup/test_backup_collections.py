"""Collections in cluster backups and snapshots."""

from __future__ import annotations

import json

import pytest

ITEMS = {b"%04d" % i: b"%d" % i for i in range(700)}


def items_in(kv, bucket, partition_key):
    collection = kv.session().bucket(bucket).collection(partition_key)
    return {each.key: each.value for each in collection.range()}


def test_a_backup_resumes_within_a_collection(new_cluster, interrupt, tmp_path):
    _, kv = new_cluster()
    kv.bucket("mail").collection("ann").put_many(ITEMS)
    kv.bucket("mail").put("ann", b"plain")
    kv.bucket("mailer").collection("bob").put("only", b"item")
    interrupt(kv, tmp_path, "monday")
    info = kv.admin.backup_to(tmp_path, "monday")
    assert (info.resumed, info.keys) == (True, 702)
    assert json.loads((tmp_path / "monday/manifest.json").read_text())["version"] == 2
    _, other = new_cluster(3)
    assert other.admin.restore(tmp_path).restored == 702
    assert items_in(other, "mail", "ann") == ITEMS
    assert items_in(other, "mailer", "bob") == {b"only": b"item"}
    assert other.bucket("mail").get("ann").value == b"plain"


@pytest.mark.parametrize("kind", ["backup", "snapshot"])
def test_a_restore_selects_collections_and_keeps_newer_items(new_cluster, tmp_path, kind):
    _, kv = new_cluster(storage="rocksdb", data_dir=tmp_path / "data")
    for bucket, partition_key in [("mail", "ann"), ("mail", "bob"), ("other", "ann")]:
        kv.bucket(bucket).collection(partition_key).put_many({"a": b"1", "b": b"2"})
    saved = kv.admin.backup().values() if kind == "snapshot" else tmp_path / "safe"
    if kind == "backup":
        kv.admin.backup_to(saved)
    for bucket, partition_key in [("mail", "ann"), ("mail", "bob"), ("other", "ann")]:
        kv.bucket(bucket).collection(partition_key).delete_range()
    kv.bucket("mail").collection("ann").put("b", b"newer")
    report = kv.admin.restore(saved, buckets="mail", prefix="an")
    assert (report.restored, report.skipped_items) == (1, ((b"mail", b"ann", b"b"),))
    assert items_in(kv, "mail", "ann") == {b"a": b"1", b"b": b"newer"}
    assert items_in(kv, "mail", "bob") == items_in(kv, "other", "ann") == {}
