"""Collections on the command line, and in exports."""

from __future__ import annotations

import json

import pytest

pytest.importorskip("typer")


def test_items_are_written_listed_and_deleted(run_cli, key):
    where = ["--bucket", key, "--collection", "ann"]
    for name in ("a1", "a2", "b1"):
        run_cli("put", name, f"of {name}", *where)
    assert run_cli("get", "a2", *where).stdout == "of a2"
    run_cli("get", "a2", "--bucket", key, exits=1)
    listed = run_cli("range", "ann", "--bucket", key, "--reverse", "--limit", 2)
    assert listed.stdout.split() == ["b1", "a2"]
    assert "--after 'a2'" in listed.stderr
    rest = run_cli("range", "ann", "--bucket", key, "--reverse", "--after", "a2", "--json")
    assert json.loads(rest.stdout)["items"] == [{"key": "a1", "values": [{"value": "of a1"}]}]
    assert run_cli("collections", "--bucket", key).stdout == "ann\n"
    assert "a value" in run_cli("explain", "get", "b1", *where).stdout
    assert "deleted 2 keys" in run_cli("del", "--prefix", "a", "--yes", *where).stdout
    assert run_cli("range", "ann", "--bucket", key).stdout == "b1\n"
    assert "partition key is empty" in run_cli("range", "", exits=2).stderr


def test_an_export_keeps_items_apart_and_resumes_among_them(run_cli, kv, key, tmp_path):
    bucket = kv.bucket(key)
    bucket.put("m", b"plain")
    bucket.collection(b"\xff").put_many({"m": b"1", b"\xfe": b"2", "z": b"3"})
    for value in (b"a", b"b"):
        kv.session().bucket(key).collection("ann").put("m", value)
    file, partial = tmp_path / "all.jsonl", tmp_path / "all.jsonl.partial"
    run_cli("export", file, "--bucket", key)
    lines = file.read_bytes().splitlines(keepends=True)
    assert [("key" in json.loads(line)) for line in lines] == [True] + [False] * 5
    for kept in (2, 5):
        partial.write_bytes(b"".join(lines[:kept]))
        run_cli("export", file, "--bucket", key, "--continue")
        assert file.read_bytes() == b"".join(lines)

    copy = kv.session().bucket(f"{key}-copy")
    file.write_text(
        "".join(json.dumps(json.loads(x) | {"bucket": copy.name}) + "\n" for x in lines)
    )
    assert "wrote 5 keys" in run_cli("import", file).stdout
    assert [(each.key, each.value) for each in copy.scan()] == [(b"m", b"plain")]
    assert [each.value for each in copy.collection(b"\xff").range()] == [b"1", b"3", b"2"]
    assert sorted(each.raw for each in copy.collection("ann").get("m").siblings) == [b"a", b"b"]
    assert "5 were already present" in run_cli("import", file).stdout


def test_a_table_is_imported_into_collections(run_cli, kv, key, tmp_path):
    file = tmp_path / "mail.csv"
    columns = ["--bucket", key, "--collection-column", "user", "--key-column", "day"]
    file.write_text("user,day,value\nann,2,b\nbob,1,c\n,1,a\n")
    assert "line 4" in run_cli("import", file, *columns, exits=2).stderr
    file.write_text("user,day,value\nann,2,b\nbob,1,c\nann,1,a\n")
    run_cli("import", file, *columns, "--repeated", "error")
    assert [each.value for each in kv.bucket(key).collection("ann").range()] == [b"a", b"b"]
    assert len(run_cli("export", "--bucket", key).stdout.splitlines()) == 3


def test_a_tombstone_report_finds_an_item(kv, key):
    kv.bucket(key).collection("ann").put("m", b"", w="all")
    report = kv.admin.explain_tombstone("m", bucket=key, collection="ann")
    assert "it has a value" in {reason for _, reason in report.reasons}
