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


def test_a_tombstone_report_finds_an_item(kv, key):
    kv.bucket(key).collection("ann").put("m", b"", w="all")
    report = kv.admin.explain_tombstone("m", bucket=key, collection="ann")
    assert "it has a value" in {reason for _, reason in report.reasons}
