"""The commands for counters, sets and maps, and their export and import."""

import json

import dynakv
import pytest


@pytest.fixture
def typed(run_cli):
    return lambda *words, **how: run_cli(*words, "--bucket", "typed", **how).stdout


def test_commands(typed, key):
    assert typed("counter", "add", key) == "1\n"
    assert typed("counter", "add", key, "-5") == typed("counter", "get", key) == "-4\n"
    assert typed("set", "add", f"{key}s", "b", "a", "c") == "3\n"
    assert typed("set", "remove", f"{key}s", "c") == "1\n"
    assert typed("set", "get", f"{key}s") == "a\nb\n"
    assert json.loads(typed("get", f"{key}s")) == ["a", "b"]
    assert typed("map", "put", f"{key}m", "city", "Oslo", "x", "y") == "2\n"
    assert "coordinated by" in typed("map", "add", f"{key}m", "visits", "--explain")
    assert typed("map", "remove", f"{key}m", "x") == "1\n"
    assert typed("expire", f"{key}m", "1000") == "1\n"
    shown = json.loads(typed("map", "get", f"{key}m", "--json"))
    assert shown["value"] == [["city", "Oslo"], ["visits", 1]]
    assert 900 < shown["ttl"] <= 1000
    typed("set", "add", key, "m", exits=1)
    typed("map", "put", key, "odd", exits=2)
    typed("expire", f"{key}-missing", "never", exits=1)


def test_export_and_import_keep_types_and_expiry(run_cli, tmp_path):
    buckets = {"t": {"conflict": "crdt"}}
    file = tmp_path / "export.jsonl"
    with dynakv.LocalCluster(1, n=1, storage="memory", buckets=buckets) as cluster:
        at = "--at", cluster.addresses[0]
        bucket = cluster.client().bucket("t")
        bucket.put("plain", b"5")
        bucket.counter("count").add(-(2**63))
        bucket.set("set").add("a", b"\xff")
        bucket.map("map").put({b"\xfe": "7"})
        bucket.map("map").add("n", 7)
        bucket.map("map").expire(1000)

        def contents():
            return {each.key: (each.type, each.data, each.expires_at) for each in bucket.scan()}

        exported = contents()
        run_cli("export", file, *at)
        for key in exported:
            bucket.delete(key)
        for extra in ((), (), ("--overwrite",)):
            run_cli("import", file, *extra, *at)
            assert contents() == exported
        bucket.counter("count").add()
        run_cli("import", file, *at)
        assert bucket.counter("count").get() == 1 - 2**63
    earlier = file.read_text().replace('"bucket_kind": "crdt", ', "")
    assert "needs a crdt bucket" in run_cli("import", stdin=earlier, exits=2).stderr
