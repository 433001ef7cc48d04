r"""Backslash escapes in the cells of a table.

cqlsh escapes text twice. It first writes a line break as \n and a backslash as \\. Its CSV writer
then puts a backslash before each quote and, since Python 3.10, before each backslash.
"""

from __future__ import annotations

import re
from enum import Enum, auto

from dynakv._import.text_input import LineError

__all__ = ["ESCAPES_ADVICE", "Escapes", "for_csv_reader", "looks_escaped", "unescaped"]

ESCAPES_ADVICE = (
    "if backslashes are escapes, pass --format cqlsh for Cassandra's COPY TO, or else "
    "--backslash-escapes"
)
_ESCAPE = re.compile(r"\\(x[0-9a-fA-F]{2}|.?)")
_CHARACTERS = {"\\": "\\", "n": "\n", "r": "\r", "t": "\t"}
_TYPICAL_ESCAPE = re.compile(r'\\"|\\\\(?:[nrt]|\\\\)')
_TSV_ESCAPE = re.compile(r"\\[\\nrt]|^\\N$")  # as MySQL and PostgreSQL write them
_BARE_QUOTE = re.compile(r'(?<!\\)"')


class Escapes(Enum):
    """How often the text of a cell was escaped."""

    ONCE = auto()
    TWICE = auto()


def _unknown(line: int, sequence: str, escapes: Escapes) -> LineError:
    advice = (
        "write a backslash as \\\\, or omit --backslash-escapes"
        if escapes is Escapes.ONCE
        else "if the text is escaped only once, pass --backslash-escapes instead of --format cqlsh"
    )
    return LineError(line, f"unexpected escape sequence {sequence.strip()}; {advice}")


def for_csv_reader(line: int, text: str, delimiter: str, escapes: Escapes) -> str:
    """Return a line in the twice-escaped form, of which `csv.reader` removes the outer level."""

    def convert(found: re.Match[str]) -> str:
        if found[1] in ('"', delimiter):
            return found[0]
        if escapes is Escapes.ONCE:
            return found[0].replace("\\", "\\\\")
        if found[1] != "\\":  # the reader would drop the backslash silently
            raise _unknown(line, found[0], escapes)
        return found[0]

    return _ESCAPE.sub(convert, text)


def unescaped(line: int, cell: str, escapes: Escapes) -> str:
    """Remove the inner level of escapes. A null becomes empty, as in a CSV file."""
    if cell == "\\N" and escapes is Escapes.ONCE:
        return ""

    def convert(found: re.Match[str]) -> str:
        if len(found[1]) > 1:
            return chr(int(found[1][1:], 16))
        if found[1] not in _CHARACTERS:
            raise _unknown(line, found[0], escapes)
        return _CHARACTERS[found[1]]

    return _ESCAPE.sub(convert, cell)


def looks_escaped(cell: str, delimiter: str) -> bool:
    """Return whether a cell has escapes like those of a database. JSON also has bare quotes."""
    if delimiter == "\t" and _TSV_ESCAPE.search(cell):
        return True
    return "\\" in cell and bool(_TYPICAL_ESCAPE.search(cell)) and not _BARE_QUOTE.search(cell)
