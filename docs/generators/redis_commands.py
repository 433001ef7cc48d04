"""The commands of the Redis protocol, from the table that the server runs them by."""

from __future__ import annotations

import re
from itertools import groupby

from generators.markdown import table
from generators.sources import source

_COMMAND = re.compile(
    r'\{"(\w+)", "([\w ]+)", -?\d+, k\w+, ([\w |]+),\s+(?:\w+|\{[\w, |]+\})(?:,\s+"(.*)")?\},'
)
_SUBCOMMAND_RIGHT = re.compile(r'\{"(\w+)", "([\w-]+)", -?\d+, k\w+, Right::(\w+)\}')
_COMBINATION = re.compile(r"constexpr unsigned (k\w+) = (.*);")
# The first that applies, as in Command::right().
_RIGHTS = {
    "script": {"kScript", "kManagesScripts"},
    "write": {"kWrite", "kPublishes"},
    "read": {"kRead", "kListens"},
}
_FLAGS = {
    "kBlocking": "blocking",
    "kStrongOnly": "**strong**",
    "kNoScript": "noscript",
    "kNoAuth": "no_auth",
}
_REFUSED = re.compile(r'\{((?:\s*"[^"]*")+),\s+"([^"]*)"\},')


def _names(names: list[str]) -> str:
    return ", ".join(f"`{name.upper()}`" for name in names)


def _expanded(flags: str, combinations: dict[str, str]) -> set[str]:
    return {
        flag
        for name in flags.split(" | ")
        for flag in (
            _expanded(combinations[name], combinations) if name in combinations else [name]
        )
    }


def commands() -> list[tuple[str, str, str, str, str]]:
    """Return the name, group, rights, flags and note of each command."""
    text = source("node/resp/command_table.cc")
    combinations = dict(_COMBINATION.findall(text))
    subcommands = _SUBCOMMAND_RIGHT.findall(text)
    rows = []
    for name, group, written, note in _COMMAND.findall(text):
        flags = _expanded(written, combinations)
        own = next((right for right, causes in _RIGHTS.items() if flags & causes), "")
        rights = [own + " to every database" * ("kAllDatabases" in flags)] if own else []
        rights += [
            f"{word.upper()}: {right}" + " to all buckets" * (right != "admin")
            for command, word, right in subcommands
            if command == name
        ]
        words = ", ".join(word for flag, word in _FLAGS.items() if flag in flags)
        rows.append((name, group, "; ".join(rights), words, note))
    return rows


def render() -> str:
    rows = []
    for group, members in groupby(commands(), key=lambda row: row[1]):
        alike: dict[tuple[str, ...], list[str]] = {}
        for name, _, *details in members:
            alike.setdefault(tuple(details), []).append(name)
        ordered = sorted(alike.items(), key=lambda row: bool(row[0][-1]))
        rows += [(group.title(), _names(names), *details) for details, names in ordered]
    refusals = _REFUSED.findall(source("node/resp/command_table.cc").partition("kRefused[]")[2])
    refused = [(_names(re.findall(r"\w+", names)), reason) for names, reason in refusals]
    return (
        f"## Supported ({len(commands())})\n\n"
        + table(("Group", "Commands", "Right", "Flags", "Note"), rows)
        + "\n## Refused\n\n"
        + table(("Commands", "Reason in the error"), refused)
    )
