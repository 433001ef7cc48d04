"""Builds the site: ``./dev docs``. Warnings are errors, and nothing is fetched.

The pages lie in ``docs``. Those on commands and metrics are written here, by the program and by a
node that runs, so that they cannot be out of date.
"""

from __future__ import annotations

import re
import shutil
import sys
import urllib.request
from pathlib import Path
from typing import Any

import dynakv
import typer
from dynakv.cli._app import app as commands
from sphinx.cmd.build import main as sphinx

HERE = Path(__file__).resolve().parent
BUILD = HERE.parent / "build" / "docs"
# Links to files that are no pages lead to the source tree, which a reader of the site may not have.
ABOVE = re.compile(r"\[([^\]]+)\]\((?:\.\./)+([A-Z]+\.md)\)")


def describe(command: Any, name: str) -> str:
    """Write a command and its options, or a group of commands, as Markdown."""
    if hasattr(command, "commands"):
        return "\n".join(
            describe(each, f"{name} {word}") for word, each in command.commands.items()
        )
    places = [
        each.metavar or each.name.upper()
        for each in command.params
        if each.param_type_name == "argument"
    ]
    lines = [f"## `{' '.join([name, *places])}`", "", (command.help or "").strip(), ""]
    for option in command.params:
        if option.param_type_name == "option" and option.help and not option.hidden:
            lines.append(f"- `{', '.join(option.opts)}`: {option.help}")
    return "\n".join([*lines, ""])


def metrics() -> str:
    """Ask a node for the metrics that it has."""
    with dynakv.LocalCluster(1, http="127.0.0.1:0") as cluster:
        node = cluster.nodes[0]
        assert isinstance(node, dynakv.Node)
        with urllib.request.urlopen(f"http://{node.http_address}/metrics") as page:
            text = page.read().decode()
    kinds = dict(re.findall(r"^# TYPE (\S+) (\S+)", text, re.M))
    rows = [
        f"| `{n}` | {kinds[n]} | {h} |" for n, h in re.findall(r"^# HELP (\S+) (.*)", text, re.M)
    ]
    return "\n".join(["| name | kind | what it counts |", "|---|---|---|", *rows, ""])


def main() -> int:
    source = BUILD / "source"
    shutil.rmtree(BUILD, ignore_errors=True)
    shutil.copytree(HERE, source, ignore=shutil.ignore_patterns("build.py", "__pycache__"))
    for page in source.rglob("*.md"):
        page.write_text(ABOVE.sub(r"\1", page.read_text()))
    program = typer.main.get_command(commands)
    pages = {
        "commands": "# The command line\n\nEach command also takes `--help`.\n\n"
        + describe(program, "dynakv"),
        "metrics": "# Metrics\n\nWhat a node shows at `/metrics`.\n\n" + metrics(),
    }
    for name, text in pages.items():
        (source / "reference" / f"{name}.md").write_text(text)
    return sphinx(["-W", "--keep-going", "-q", "-b", "html", str(source), str(BUILD / "html")])


if __name__ == "__main__":
    sys.exit(main())
