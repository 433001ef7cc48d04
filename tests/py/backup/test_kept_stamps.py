"""Backups, copies and exports keep field stamps."""

import json

import dynakv
import pytest
from dynakv.resolvers import by_field

MERGED = {"city": "Rome", "phone": "2", "age": 3}


def people(kv, name="people"):
    return kv.session().bucket(name, codec=dynakv.json_codec, resolver=by_field({}))


def write_conflicts(kv, name="people"):
    """Give a key and an item siblings that only their stamps can merge, one of them without any."""
    for within in (lambda it: it, lambda it: it.collection("friends")):
        one, two, three = (within(people(kv, name)) for _ in range(3))
        blind = within(kv.session().bucket(name, codec=dynakv.json_codec))
        one.put("ann", {"city": "Oslo", "phone": "1", "nick": "a"})
        two.get("ann"), three.get("ann")
        blind.put("ann", {"city": "Zug", "age": 3})
        one.put("ann", {"city": "Rome", "phone": "1"})
        two.put("ann", {"city": "Oslo", "phone": "2", "nick": "a"})
        three.put("ann", {"city": "Rome", "phone": "1"})
    assert_merges(kv, name)


def assert_merges(kv, name="people"):
    assert people(kv, name)["ann"] == people(kv, name).collection("friends")["ann"] == MERGED
    assert len(people(kv, name).get("ann").siblings) == 3


def version_of(file):
    return json.loads(file.read_bytes())["version"]


def test_a_backup_keeps_them_in_a_format_of_its_own(new_cluster, tmp_path):
    _, kv = new_cluster()
    kv.put("plain", b"value")
    kv.admin.backup_to(tmp_path, "before")
    write_conflicts(kv)
    kv.admin.backup_to(tmp_path, "after")
    assert version_of(tmp_path / "before" / "manifest.json") == 1
    assert version_of(tmp_path / "after" / "manifest.json") == 4
    _, restored = new_cluster()
    assert restored.admin.restore(tmp_path / "after").restored == 3
    assert_merges(restored)
    assert restored.admin.restore(tmp_path / "after").restored == 0


def test_an_interrupted_backup_has_that_format_too(filled, store, interrupt):
    write_conflicts(filled, "a")
    interrupt(filled, store, "monday")
    folder = store._folder.child("monday")
    assert json.loads(folder.read("started.json", 1 << 20))["version"] == 4
    assert filled.admin.backup_to(store, "monday").resumed
    assert json.loads(folder.read("manifest.json", 1 << 20))["version"] == 4


@pytest.mark.parametrize("kind", ["lww", "crdt", "strong"])
def test_a_copy_keeps_them_unless_its_target_has_no_siblings(new_cluster, kind):
    _, kv = new_cluster(buckets={"other": {"conflict": kind}})
    write_conflicts(kv)
    kv.admin.copy_bucket("people", "copy")
    assert_merges(kv, "copy")
    people(kv, "single").put("ann", MERGED)
    kv.admin.copy_bucket("single", "other")
    (copied,) = people(kv, "other").get("ann").siblings
    assert (copied.value, copied.content_type, copied._stamps) == (MERGED, "application/json", b"")


def test_an_export_keeps_them(run_cli, kv, key, tmp_path):
    write_conflicts(kv, key)
    file = tmp_path / "all.jsonl"
    run_cli("export", file, "--bucket", key)
    lines = [json.loads(line) | {"bucket": f"{key}-copy"} for line in file.read_text().splitlines()]
    file.write_text("".join(json.dumps(line) + "\n" for line in lines))
    assert "wrote 2 keys" in run_cli("import", file).stdout
    assert_merges(kv, f"{key}-copy")
    run_cli("import", file)
    assert_merges(kv, f"{key}-copy")
