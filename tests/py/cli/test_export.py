"""export replaces a file only with a complete export."""

from __future__ import annotations

import errno
import json
import os
import stat

import dynakv
import pytest
from dynakv._system.files import locked

pytest.importorskip("typer")

from dynakv.cli._transfer import _export


@pytest.fixture
def file(tmp_path, kv, key):
    kv.bucket(key).put_many({f"k{n}": b"v" for n in range(10)})
    path = tmp_path / "all.jsonl"
    path.write_text("yesterday\n")
    return path


def keys_in(path):
    return sorted(json.loads(line)["key"] for line in path.read_text().splitlines())


def test_a_misspelt_bucket_is_refused(run_cli, file, key):
    refused = run_cli("export", file, "--bucket", key, "--bucket", f"{key}z", exits=2)
    assert f"no bucket '{key}z'" in refused.stderr
    assert f"did you mean '{key}'" in refused.stderr
    assert file.read_text() == "yesterday\n"
    assert list(file.parent.iterdir()) == [file]


@pytest.mark.parametrize(
    ("error", "exits", "words"),
    [
        (dynakv.QuorumUnavailable("too few owners"), 3, "too few owners"),
        (dynakv.RequestTimeout("no reply"), 1, "dynakv: no reply"),
        (OSError(errno.ENOSPC, "No space left"), 1, "all.jsonl: No space left"),
    ],
)
def test_a_failed_export_keeps_the_old_file_and_can_be_continued(
    run_cli, file, key, monkeypatch, error, exits, words
):
    lines_of, done = _export._lines_of, []

    def failing(bucket, found, **kind):
        if len(done) == 4:
            raise error
        done.append(found.key)
        return lines_of(bucket, found, **kind)

    with monkeypatch.context() as patch:
        patch.setattr(_export, "_lines_of", failing)
        failed = run_cli("export", file, "--bucket", key, exits=exits)
    assert words in failed.stderr
    assert "--continue" in failed.stderr
    assert file.read_text() == "yesterday\n"
    assert "exported 7 keys" in run_cli("export", file, "--bucket", key, "--continue").stderr
    assert keys_in(file) == [f"k{n}" for n in range(10)]
    assert list(file.parent.iterdir()) == [file]


@pytest.mark.parametrize("content", ["yesterday\n", "yesterday"])
def test_another_kind_of_file_is_not_continued(run_cli, file, key, content):
    partial = file.with_name("all.jsonl.partial")
    partial.write_text(content)
    assert "line 1" in run_cli("export", file, "--bucket", key, "--continue", exits=2).stderr
    assert (file.read_text(), partial.read_text()) == ("yesterday\n", content)


def test_an_export_of_other_buckets_is_not_continued(run_cli, file, kv, key):
    kv.bucket(f"a-{key}").put("k", b"v")
    file.with_name("all.jsonl.partial").write_text(run_cli("export", "--bucket", key).stdout)
    for more in ["--bucket", key], []:
        refused = run_cli("export", file, "--continue", "--bucket", f"a-{key}", *more, exits=2)
        assert "other buckets" in refused.stderr
    assert file.read_text() == "yesterday\n"


def test_a_complete_export_is_not_continued(run_cli, file, kv, key):
    run_cli("export", file, "--bucket", key)
    kv.bucket(key).put_many({f"k{n}": b"new" for n in range(10)})
    run_cli("export", file, "--bucket", key, "--continue")
    assert file.read_text().count('"new"') == 10


@pytest.mark.posix
def test_a_new_export_is_private(run_cli, file, key):
    file.unlink()
    run_cli("export", file, "--bucket", key)
    assert stat.S_IMODE(file.stat().st_mode) == 0o600


def test_a_stream_that_is_not_utf8_gets_only_ascii(run_cli, kv, key, monkeypatch):
    kv.bucket(key).put("Zoë", "Malmö 😀".encode())
    monkeypatch.setattr(_export, "writes_utf8", lambda: False)
    line = run_cli("export", "--bucket", key).stdout
    assert line.isascii()
    assert json.loads(line).items() >= {"key": "Zoë", "value": "Malmö 😀"}.items()


KINDS = {name: {"conflict": name} for name in ("siblings", "lww", "crdt", "strong")}
KINDS["database"] = {"conflict": "strong", "single_partition": True}


@pytest.mark.parametrize("default", ["siblings", "lww"])
def test_an_import_creates_the_kind_of_each_bucket_or_refuses(run_cli, default):
    with dynakv.LocalCluster(1, storage="memory", buckets=KINDS) as old:
        for name in KINDS:
            old.client().bucket(name).put("k", b"v")
        lines = run_cli("export", "--at", old.addresses[0]).stdout
    with dynakv.LocalCluster(1, storage="memory", conflict=default) as new:
        kv, command = new.client(), ("import", "--at", new.addresses[0])
        kv.bucket("strong").put("other", b"v")
        assert "name the kind strong" in run_cli(*command, stdin=lines, exits=2).stderr
        assert (kv.buckets(), kv.admin.buckets()) == (["strong"], {})
        kv.admin.drop_bucket("strong")
        run_cli(*command, stdin=lines)
        run_cli(*command, "--bucket", "moved", stdin=lines.splitlines()[0])
        kv = new.client()
        for name, wanted in (KINDS | {"moved": KINDS["crdt"]}).items():
            assert vars(kv.bucket(name).properties).items() >= wanted.items()
            assert kv.bucket(name)["k"] == b"v"


@pytest.mark.posix
def test_links_and_permissions_stay(run_cli, file, key):
    file.chmod(0o640)
    link = file.with_name("latest")
    link.symlink_to(file.name)
    file.with_name("all.jsonl.partial").write_text("left over\n" * 1000)
    run_cli("export", link, "--bucket", key, "--bucket", key)
    assert link.is_symlink()
    assert stat.S_IMODE(file.stat().st_mode) == 0o640
    assert len(keys_in(file)) == 10


@pytest.mark.posix
def test_a_named_pipe_is_written_and_not_replaced(run_cli, file, key):
    pipe = file.with_name("pipe")
    os.mkfifo(pipe)
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        run_cli("export", pipe, "--bucket", key)
        assert reader.read().count(b"\n") == 10
    assert pipe.is_fifo()


def test_two_exports_do_not_share_a_file(run_cli, file, key):
    partial = file.with_name("all.jsonl.partial")
    with partial.open("w") as other, locked(partial, other.fileno()):
        assert "another process" in run_cli("export", file, "--bucket", key, exits=2).stderr
    assert file.read_text() == "yesterday\n"


def test_any_bytes_survive_export_and_import(run_cli, kv, key):
    content = {b"\xff\0": bytes(range(256)), "a\u2028b\x85".encode(): b"", b" 1": b"null"}
    kv.bucket(key).put_many(content)
    lines = run_cli("export", "--bucket", key).stdout
    assert len(lines.splitlines()) == 3
    run_cli("import", stdin=lines.replace(f'"{key}"', f'"{key}-copy"'))
    assert {each.key: each.value for each in kv.bucket(f"{key}-copy").scan()} == content
