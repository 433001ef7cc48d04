"""Configuration files and command lines with something wrong in them: always an answer in words.

The C++ side has its own targets (./dev fuzz). Set DYNAKV_NONSENSE to try more, or another seed:

    DYNAKV_NONSENSE=7:5000 .venv/bin/python -m pytest tests/py/data/test_nonsense.py
"""

from __future__ import annotations

import os
import random
from pathlib import Path
from typing import Any

import dynakv
import pytest

testing = pytest.importorskip("typer.testing")
import typer  # noqa: E402
from dynakv.cli._app import app  # noqa: E402

SEED, _, COUNT = os.environ.get("DYNAKV_NONSENSE", "1:100").partition(":")

CONFIG = """\
name = "n1"
listen = "127.0.0.1:7400"
storage = "memory"
n = 3
w = "quorum"
slow_request = 0.5
zone = "dc1/r1"

[members]
n1 = "10.0.0.1:7400"

[buckets.votes]
conflict = "lww"
"""
PIECES = ['"', "=", "[", "]", "\n", "{", "0", "-1", "1e999", "true", "'", "\x00", "é", "name", "n1"]

# They run until they are stopped, or wait for something.
ENDLESS = {"serve", "up", "top", "events", "sim", "repair", "bench"}
WORDS = [
    "",
    "k",
    "--",
    "-",
    "0",
    "-1",
    "nan",
    "a" * 300,
    "é",
    "\x00",
    "\udc80",
    "no/such/file",
    "x:y",
]


def changed(text: str, draw: random.Random) -> str:
    for _ in range(draw.randint(1, 4)):
        at = draw.randrange(len(text))
        text = text[:at] + draw.choice(PIECES) + text[at + draw.randint(0, 5) :]
    return text


@pytest.mark.extended
def test_a_configuration_is_read_or_refused_in_words(tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    read = 0
    for number in range(int(COUNT) * 20):
        text = changed(CONFIG, random.Random(f"{SEED}:{number}"))
        path.write_bytes(text.encode("utf-8", "surrogatepass"))
        try:
            dynakv.NodeConfig.from_toml(path)
            read += 1
        except dynakv.ConfigError:
            continue
        except BaseException:
            print(f"replay: DYNAKV_NONSENSE={SEED}:{number + 1}\n{text}")
            raise
    assert 0 < read < int(COUNT) * 20


def commands(group: Any, words: tuple[str, ...] = ()) -> dict[tuple[str, ...], list[str]]:
    """Return the options of each command, by the words that call it."""
    found = {}
    for name, command in group.commands.items():
        if name in ENDLESS:
            continue
        if hasattr(command, "commands"):
            found |= commands(command, (*words, name))
        else:
            options = [each for one in command.params for each in one.opts if each[:2] == "--"]
            found[*words, name] = [each for each in options if each != "--at"]
    return found


@pytest.mark.extended
def test_a_command_line_ends_with_an_exit_code_of_its_own(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, cluster: dynakv.LocalCluster
) -> None:
    monkeypatch.chdir(tmp_path)
    known = sorted(commands(typer.main.get_command(app)).items())
    runner = testing.CliRunner()
    for number in range(int(COUNT)):
        draw = random.Random(f"{SEED}:{number}")
        words, options = draw.choice(known)
        line = list(words)
        for _ in range(draw.randint(0, 4)):
            line.append(draw.choice([*WORDS, *options]))
        if "--timeout" in options:
            line += ["--timeout", "0.2"]
        result = runner.invoke(app, line, env={"DYNAKV_AT": cluster.addresses[0]})
        # As a shell does, `lock` has two more for a command that it cannot run.
        codes = [*range(5), *((126, 127) if "cannot run" in result.output else ())]
        if result.exit_code not in codes or not isinstance(
            result.exception, SystemExit | type(None)
        ):
            print(f"replay: DYNAKV_NONSENSE={SEED}:{number + 1}")
            raise AssertionError(f"{line} ended so: {result.exception!r}\n{result.output}")
