"""dynakv changes, and feeds in the other commands."""

import json

import dynakv
import pytest


@pytest.fixture(scope="module")
def cluster():
    with dynakv.LocalCluster(3, storage="memory") as running:
        yield running


@pytest.fixture
def bucket(run_cli, kv, key):
    run_cli("bucket", "create", key, "--feed", "2MiB")
    return kv.bucket(key)


def test_a_cursor_file_continues_the_output(run_cli, bucket, tmp_path):
    command = "changes", "--bucket", bucket.name, "--cursor-file", tmp_path / "cursor"
    bucket.put("a", b"1", w="all")
    assert run_cli(*command).stdout == "reset\nput\ta\t1\n"
    assert run_cli(*command).stdout == ""
    bucket.delete("a", w="all")
    bucket.collection("c").put("i", b"\x1b[2J", w="all")
    deleted, item = sorted(run_cli(*command).stdout.splitlines())
    assert deleted == "del\ta"
    assert item.startswith("put-item\tc\ti\t")
    assert "\x1b" not in item
    assert [path.name for path in tmp_path.iterdir()] == ["cursor"]


@pytest.mark.parametrize("form", ["{}", "\ufeff{}\r\n", " {}\n\n"])
def test_json_has_a_line_for_each_batch(run_cli, bucket, tmp_path, form):
    command = "changes", "--bucket", bucket.name, "--json"
    bucket.put("old", b"", w="all")
    first = [json.loads(line) for line in run_cli(*command, "--no-existing").stdout.splitlines()]
    assert [(it["reset"], it["changes"]) for it in first] == [(True, []), (False, [])]
    bucket.put("k", b"v", w="all")
    (file := tmp_path / "cursor").write_bytes(form.format(first[-1]["cursor"]).encode())
    batch = json.loads(run_cli(*command, "--cursor-file", file).stdout)
    assert batch["changes"] == [{"key": "k", "values": [{"value": "v"}]}]
    assert batch["caught_up"]


def test_an_expired_or_wrong_cursor_is_kept(run_cli, kv, bucket, tmp_path):
    file = tmp_path / "cursor"
    command = "changes", "--bucket", bucket.name, "--cursor-file", file
    run_cli(*command)
    saved = file.read_text()
    kv.admin.clear_bucket(bucket.name)
    assert "has expired" in run_cli(*command, exits=1).stderr
    assert file.read_text() == saved
    assert run_cli(*command, "--restart").stdout == "reset\n"
    file.write_text("my notes")
    assert "malformed" in run_cli(*command, "--restart", exits=2).stderr
    assert file.read_text() == "my notes"
    assert "not a regular file" in run_cli(*command[:-1], tmp_path, exits=2).stderr


def test_status_and_the_list_of_buckets_show_the_feed(run_cli, bucket):
    bucket.put("k", b"", w="all")
    journals = json.loads(run_cli("status", "--json").stdout)["journals"]
    own = [it for it in journals if it["bucket"] == bucket.name]
    assert [(it["node"], it["size"]) for it in own] == [("n0", 11), ("n1", 11), ("n2", 11)]
    assert "reaches back to" in run_cli("status").stdout
    assert "2MiB" in run_cli("bucket", "list").stdout
    run_cli("bucket", "set", bucket.name, "--feed", "off")
    assert "--feed 64MiB" in run_cli("changes", "--bucket", bucket.name, exits=2).stderr
