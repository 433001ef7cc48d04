"""How people read names, bytes and counts."""

from __future__ import annotations

import re

__all__ = ["by_name", "counted", "readable", "readable_size"]


def by_name(name: str) -> list[tuple[int, str]]:
    """Return a sort key that puts n10 after n9.

    Examples
    --------
    >>> sorted(["n10", "n9", "a"], key=by_name)
    ['a', 'n9', 'n10']
    """
    parts = re.findall(r"[0-9]+|[^0-9]+", name)
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in parts]


def counted(count: int, noun: str) -> str:
    """Return a number with its noun.

    Examples
    --------
    >>> counted(1, "node"), counted(16384, "slot")
    ('1 node', '16,384 slots')
    """
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def readable_size(size: int) -> str:
    """Return a number of bytes in decimal units.

    Examples
    --------
    >>> readable_size(999), readable_size(1_500_000), readable_size(3 * 10**15)
    ('999 bytes', '1.5 MB', '3,000.0 TB')
    """
    for power, unit in ((12, "TB"), (9, "GB"), (6, "MB"), (3, "kB")):
        if size >= 10**power:
            return f"{size / 10**power:,.1f} {unit}"
    return counted(size, "byte")


def readable(raw: bytes) -> str:
    """Return bytes as text where they are, and escaped where they are not."""
    return raw.decode(errors="backslashreplace")
