"""The command line prints stored text as text, and takes scripts and keys as they are."""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess
import sys

import dynakv
import pytest

typer = pytest.importorskip("typer")

from dynakv._common.escapes import quoted  # noqa: E402
from dynakv.cli._operations import _watch  # noqa: E402
from dynakv.cli._shared import _console  # noqa: E402

HOSTILE = "\x1b]0;title\x07\x9b2J\u202e\r"
ODD_KEYS = [
    b"plain",
    b"two\nlines",
    b"two\\nlines",
    b"$'two\\nlines'",
    b"it's $HOME.",
    b"-\xff1",
    b"tab\t",
    "é\u2028".encode(),
]


def assert_harmless(text):
    assert not re.search("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202e]", text), text


def test_markup_and_emoji_names_are_printed_literally(run_cli, kv, key):
    text = "user:id:8 [bold]x[/bold] [/oops] " + "long " * 60 + "end\\"
    assert text in run_cli("get", text, exits=1).stderr
    kv.put(key, text.encode())
    assert text in run_cli("get", key, "--siblings").stdout


def test_no_command_prints_control_characters(run_cli, kv, key):
    bucket = key + HOSTILE
    for value in (HOSTILE.encode(), b"other"):
        kv.session().bucket(bucket).put(HOSTILE, value)
    for words, exits in [
        (["get", HOSTILE], 4),
        (["get", HOSTILE, "--json"], 4),
        (["get", HOSTILE + "?"], 1),
        (["resolve", HOSTILE], 4),
        (["scan", "--values"], 0),
        (["scan", "--json"], 0),
        (["del", "--prefix", ""], 0),
        (["where", HOSTILE], 0),
        (["export"], 0),
        (["import", HOSTILE], 2),
        (["get", "k", HOSTILE], 2),
        (["get", "--" + HOSTILE], 2),
    ]:
        result = run_cli(*words, "--bucket", bucket, exits=exits)
        assert_harmless(result.stdout + result.stderr)
    shown = json.loads(run_cli("scan", "--json", "--bucket", bucket).stdout)
    assert shown["keys"][0]["key"] == HOSTILE
    kv.bucket(bucket).delete(HOSTILE)


def test_the_console_escapes_what_commands_print_directly(capsys):
    _console.console().print(f":id: {HOSTILE}", markup=False)
    assert capsys.readouterr().out.startswith(r":id: \x1b]0;title\x07\xc2\x9b")


@pytest.mark.posix
def test_get_escapes_a_value_only_on_a_terminal(run_cli, kv, key, cluster, monkeypatch):
    from dynakv.cli._requests._data import get

    kv.put(key, b"a\tb\n\x1b[2J")
    assert run_cli("get", key).stdout_bytes == b"a\tb\n\x1b[2J"
    screen, device = os.openpty()
    with open(screen, "rb", 0) as reader, open(device, "w") as terminal:
        monkeypatch.setattr(sys, "stdout", terminal)
        get(key, at=cluster.addresses[0])
        assert reader.readline() + reader.readline() == b"a\tb\r\n\\x1b[2J\r\n"


@pytest.mark.posix
def test_each_key_is_one_line_that_a_shell_reads_back(run_cli, kv, key):
    kv.bucket(key).put_many(dict.fromkeys(ODD_KEYS, b"v"))
    lines = run_cli("scan", "--bucket", key).stdout.splitlines()
    assert len(set(lines)) == len(ODD_KEYS)
    assert {"plain", "two\\nlines", "it's $HOME."} < set(lines)
    for raw in ODD_KEYS:
        if quoted(raw).startswith("$'"):
            assert subprocess.check_output(["bash", "-c", f"printf %s {quoted(raw)}"]) == raw


def test_following_the_hint_shows_each_key_once(run_cli, kv, key):
    keys = [*ODD_KEYS, b"nul\0", b"\0"]
    kv.bucket(key).put_many(dict.fromkeys(keys, b"v"))
    seen, after = [], []
    for _ in keys:
        page = run_cli("scan", "--bucket", key, "--limit", 1, *after)
        seen += page.stdout.splitlines()
        after = shlex.split(page.stderr.partition("go on with")[2])
    assert not after
    assert sorted(seen) == sorted(map(quoted, keys))


def test_null_separated_output_is_raw(run_cli, kv, key):
    kv.bucket(key).put_many(dict.fromkeys(ODD_KEYS, b"\n"))
    for command in (["scan"], ["del", "--prefix", ""]):
        printed = run_cli(*command, "-0", "--bucket", key).stdout_bytes
        assert sorted(printed.split(b"\0")[:-1]) == sorted(ODD_KEYS)
    assert run_cli("scan", "pl", "-0", "--values", "--bucket", key).stdout_bytes == b"plain\0\n\0"
    kv.bucket(key).put(b"a\0b", b"v")
    assert "contains NUL" in run_cli("scan", "-0", "--bucket", key, exits=2).stderr


def test_a_piped_script_runs_as_main(run_cli):
    script = """
import dataclasses, pickle
@dataclasses.dataclass
class Point:
    x: int
if __name__ == "__main__":
    print(pickle.loads(pickle.dumps(Point(1))), Point.__annotations__)
"""
    main = sys.modules["__main__"]
    shown = run_cli("shell", stdin=script.encode("utf-8-sig")).stdout
    assert shown == "Point(x=1) {'x': <class 'int'>}\n"
    assert sys.modules["__main__"] is main


def test_a_failing_script_shows_its_own_error(run_cli):
    failed = run_cli("shell", stdin="\nopen('no such file')", exits=1).stderr
    assert 'File "<stdin>", line 2' in failed
    assert "FileNotFoundError" in failed
    assert "_shell.py" not in failed
    assert "why" in run_cli("shell", stdin="raise SystemExit('why')", exits=1).stderr
    run_cli("shell", stdin="raise SystemExit(7)", exits=7)


@pytest.mark.parametrize("words", [[], ["put"], ["import"], ["cluster", "change"]])
def test_help_shows_no_type_after_flags(run_cli, words):
    shown = run_cli(*words, "--help").stdout
    assert "--help" in shown
    assert "bool" not in shown.lower()


@pytest.mark.durable
def test_top_counts_syncs_only_where_nodes_report_them():
    with dynakv.LocalCluster(1) as own, own.client() as kv:
        before = kv.admin.status()
        kv.put("k", os.urandom(8))
        (after,) = kv.admin.status()
    assert _watch.rates(before, [after], 1.0)[0]["syncs/s"] >= 1
    del after.counters["node.syncs"]
    assert _watch.rates(before, [after], 1.0)[0]["syncs/s"] is None
