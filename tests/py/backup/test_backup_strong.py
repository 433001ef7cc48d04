"""Strong buckets in backups, snapshots and exports."""

import dynakv
import pytest

pytestmark = pytest.mark.slow

ACCOUNTS = [b"%04d" % number for number in range(2500)]


def create_buckets(kv):
    kv.admin.create_bucket("strong", conflict="strong")
    kv.admin.create_bucket("single", conflict="strong", single_partition=True)
    kv.bucket("singles").put("between its two keyspaces", b"1")


def contents(kv):
    found = {}
    for name in ("strong", "single"):
        bucket = kv.bucket(name)
        for collection in [None, *bucket.collections()]:
            for each in (bucket.collection(collection) if collection else bucket).scan():
                found[name, collection, each.key] = each.type, each.data, each.expires_at
    return found


@pytest.mark.parametrize("kind", ["backup", "snapshot", "export"])
def test_every_type_is_restored(new_cluster, run_cli, tmp_path, kind):
    cluster, kv = new_cluster(storage="rocksdb", data_dir=tmp_path / "data")
    create_buckets(kv)
    for bucket in (kv.bucket("strong"), kv.bucket("single")):
        bucket.lock("held", ttl=1000).acquire()
        for keys in (bucket, bucket.collection("held"), bucket.collection("other")):
            keys.put("plain", b"\xff", ttl=1000)
            keys.counter("counter").add(5)
            keys.set("set").add("a", "b")
            keys.map("map").put({"a": "1"})
            keys.put("deleted", b"1")
            keys.delete("deleted")
    saved = contents(kv)
    assert len(saved) == 24
    other_cluster, other = new_cluster(3)
    if kind == "export":
        create_buckets(other)
        run_cli("export", tmp_path / "file", "--at", cluster.addresses[0])
        run_cli("import", tmp_path / "file", "--at", other_cluster.addresses[0])
    else:
        source = kv.admin.backup().values() if kind == "snapshot" else tmp_path / "safe"
        if kind == "backup":
            assert kv.admin.backup_to(source).keys == 25
        assert other.admin.restore(source).restored == 25
        other.bucket("single").put("plain", b"newer")
        again = other.admin.restore(source)
        assert (again.unchanged, again.skipped_keys) == (24, ((b"single", b"plain"),))
        assert other.admin.restore(source, overwrite=True).restored == 1
    assert contents(other) == saved
    assert other.bucket("single").properties.single_partition
    assert not other.bucket("strong").lock("held").locked()


@pytest.mark.parametrize("stops_at", [None, 1500, 2600, 4000])
def test_each_partition_is_saved_in_one_state(new_cluster, tmp_path, stops_at):
    _, kv = new_cluster()
    create_buckets(kv)
    single, bank = kv.bucket("single"), kv.bucket("strong").collection("bank")
    for keys in (single, bank):
        keys.put_many(dict.fromkeys(ACCOUNTS, b"0"))
    single.collection("c").put("copy", b"0")
    stops = [stops_at] if stops_at else []

    def mark_both_ends(tx):
        number = b"%d" % (int(tx.get_value(ACCOUNTS[0])) + 1)
        tx.put(ACCOUNTS[0], number)
        tx.put(ACCOUNTS[-1], number)
        return number

    def write_meanwhile(_stage, done, _total):
        bank.transact(mark_both_ends)
        single.collection("c").put("copy", single.transact(mark_both_ends))
        if stops and done >= stops[0]:
            raise dynakv.RequestTimeout(f"interrupted at {stops.pop()}")

    if stops_at:
        with pytest.raises(dynakv.RequestTimeout):
            kv.admin.backup_to(tmp_path, "monday", on_progress=write_meanwhile)
    assert kv.admin.backup_to(tmp_path, "monday", on_progress=write_meanwhile).keys == 5002
    _, other = new_cluster()
    other.admin.restore(tmp_path)
    single, bank = other.bucket("single"), other.bucket("strong").collection("bank")
    assert single[ACCOUNTS[0]] == single[ACCOUNTS[-1]] == single.collection("c")["copy"] != b"0"
    assert bank[ACCOUNTS[0]] == bank[ACCOUNTS[-1]] != b"0"
