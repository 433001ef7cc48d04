"""Formatting of docstrings, numbers and tables as Markdown, independent of the locale."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

_CODE = re.compile(r"(`[^`]+`)")
_SPECIAL = re.compile(r"[\\*<\[]|(?<!\w)_")


def prose(text: str) -> str:
    """Return plain or reStructuredText prose as one line of Markdown."""
    parts = _CODE.split(" ".join(text.replace("``", "`").split()))
    parts[::2] = [_SPECIAL.sub(r"\\\g<0>", part) for part in parts[::2]]
    return "".join(parts)


def table(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table whose cells are Markdown."""

    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |\n"

    return line(heading) + "|" + "---|" * len(heading) + "\n" + "".join(map(line, rows))


def count(number: float) -> str:
    """Return a number with thousands separators."""
    return f"{int(number):,}" if number == int(number) else str(number)


def size(number: float) -> str:
    """Return a number of bytes in the largest binary unit that divides it."""
    for unit, bytes_in_unit in (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)):
        if number % bytes_in_unit == 0:
            return f"{count(number / bytes_in_unit)} {unit}"
    return f"{count(number)} bytes"


def duration(seconds: float) -> str:
    """Return a number of seconds in the largest unit that divides it."""
    for unit, seconds_in_unit in (("years", 365 * 86400), ("h", 3600), ("s", 1)):
        if seconds % seconds_in_unit == 0:
            return f"{count(seconds / seconds_in_unit)} {unit}"
    return f"{count(round(seconds * 1000))} ms"
