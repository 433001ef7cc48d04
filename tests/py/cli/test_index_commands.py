"""dynakv index and dynakv find."""

import json

import dynakv
import pytest


@pytest.fixture(scope="module")
def cluster():
    with dynakv.LocalCluster(3, storage="memory") as running:
        yield running


@pytest.fixture
def find(run_cli, key, tmp_path):
    """Return ``find(*arguments)`` for a bucket of imported rows."""
    rows = [
        {"id": "a", "zip": "1234", "total": "10.10", "at": "2030-01-01 10:00:00+01:00", "n": 1},
        {"id": "b", "zip": "1234", "total": "9.5", "at": "2030-01-01T09:30:00Z", "n": -2},
        {"id": "c", "zip": "x\x1b[2J", "total": "100", "at": "2029-12-31", "n": 3},
    ]
    (path := tmp_path / "rows.jsonl").write_text("\n".join(map(json.dumps, rows)))
    run_cli("import", path, "--bucket", key, "--key-column", "id", "--whole-record")
    for index in "zip,at:time", "total:decimal", "n":
        assert "is ready" in run_cli("index", "create", key, index).stdout
    return lambda *arguments, **terms: run_cli("find", "--bucket", key, *arguments, **terms)


def test_values_are_json_or_else_text(find):
    assert find("zip,at:time", '"1234"', "--start", "2030-01-01T09:15").stdout == "b\n"
    assert find("total:decimal", "10.1").stdout == "a\n"
    assert find("total:decimal", "--stop", "100", "--reverse").stdout == "a\nb\n"
    assert find("n", "--", "-2").stdout == "b\n"
    assert find("zip,at:time", "--prefix", "12").stdout == "a\nb\n"
    assert "\x1b" not in find("zip,at:time", "--prefix", "x", "--values").stdout


def test_a_number_that_is_stored_as_text_fails_and_shows_the_quoting(find):
    assert """write '"1234"'""" in find("zip,at:time", "1234", exits=2).stderr
    assert find("zip,at:time", "4321").stdout == ""


def test_a_limit_prints_the_option_that_continues(find):
    first = find("n", "--limit", "2")
    assert first.stdout == "b\na\n"
    rest = json.loads(find("n", first.stderr.split()[-1], "--json").stdout)
    assert ([each["key"] for each in rest["matches"]], "after" in rest) == (["c"], False)


def test_indexes_are_listed_and_dropped(run_cli, find, key):
    assert "check its spelling" in run_cli("index", "create", key, "zpi").stderr
    run_cli("index", "drop", key, "zip,at:time")
    listed = json.loads(run_cli("index", "list", key, "--json").stdout)["indexes"]
    assert [each["index"] for each in listed] == ["total:decimal", "n", "zpi"]
    assert "no index" in run_cli("index", "drop", key, "zip", exits=2).stderr
    assert "dynakv index create" in find("zip", exits=2).stderr
    assert len(json.loads(run_cli("status", "--json").stdout)["indexes"]) >= 9


def test_status_shows_corrupt_and_unbuilt_indexes(run_cli, key, monkeypatch):
    run_cli("index", "create", key, "n")
    parts = (
        dynakv.IndexStatus("b", "n", "n0", slots_unbuilt=0, corrupt=True),
        dynakv.IndexStatus("b", "n", "n1", slots_unbuilt=1234, corrupt=False),
    )
    activity = dynakv.Activity((), (), indexes=parts)
    monkeypatch.setattr(dynakv.Admin, "activity", lambda *_, **__: activity)
    warnings = json.loads(run_cli("status", "--json").stdout)["warnings"]
    assert [each for each in warnings if "index" in each] == [
        "on n0, the index 'n' of bucket b is corrupt; drop it and create it again"
    ]
    assert "1,234" in run_cli("status").stdout
