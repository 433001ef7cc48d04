"""Backups of counters, sets and maps."""


def content(kv):
    return {each.key: (each.type, each.data, each.expires_at) for each in kv.bucket("t").scan()}


def test_data_types_are_restored_exactly_once(new_cluster, tmp_path):
    _, kv = new_cluster(3, buckets={"t": {"conflict": "crdt"}})
    bucket = kv.bucket("t")
    bucket.put("plain", b"7")
    bucket.put("count", b"40")
    bucket.counter("count").add(2)
    bucket.set("set").add("a", "b")
    bucket.map("map").put({"city": "Oslo"})
    bucket.map("map").add("visits", 3)
    bucket.map("map").expire(3600)
    bucket.counter("deleted").add()
    bucket.counter("deleted").delete()
    saved = content(kv)
    kv.admin.backup_to(tmp_path)

    _, other = new_cluster(3)
    assert other.admin.restore(tmp_path).restored == 4
    assert other.admin.restore(tmp_path).unchanged == 4
    assert content(other) == saved
    assert other.bucket("t").counter("count").add() == 43

    bucket.counter("count").add(100)
    bucket.set("set").delete()
    report = kv.admin.restore(tmp_path)
    assert (report.restored, report.unchanged, report.skipped) == (1, 2, 1)
    assert bucket.counter("count").get() == 142
    assert kv.admin.restore(tmp_path, overwrite=True).restored == 1
    assert content(kv) == saved
    assert bucket.counter("count").add() == 43
