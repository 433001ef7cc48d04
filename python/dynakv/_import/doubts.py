"""Warns of records that an import reads as documented, but whose author may mean something else."""

from __future__ import annotations

import re
import shlex
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from dynakv._common.escapes import quoted
from dynakv._common.reading import counted
from dynakv._import.backslashes import ESCAPES_ADVICE, looks_escaped
from dynakv._import.conversions import HEXADECIMAL
from dynakv._import.etcd_input import looks_like_etcd
from dynakv._import.table_input import Row

__all__ = ["Doubts"]

_GROUPED_NUMBER = re.compile(r"\+?[1-9][0-9]{0,2}\.[0-9]{3}")
_NUMBER = re.compile(rb"(-)?([0-9]+)(?:\.[0-9]+)?([eE][-+]?[0-9]+)?")
_UNIX_TIME_MIN = 1e9  # the year 2001, or 31 years
_TOTAL = re.compile(rb"(grand |sub)?totals?:?|sum:?|summe:?|gesamt:?", re.IGNORECASE)
_SHOWN_BYTES = 40
_AGAIN = "and import again with --overwrite"


class Doubts:
    """Collects them, so that each kind gets one warning with its first line."""

    def __init__(self) -> None:
        self._examples: dict[str, str] = {}
        self._counts: Counter[str] = Counter()
        self._last_key = 0, b""
        self._number_width: int | None = None

    def check_ttl(self, line: int, text: str, seconds: float, delimiter: str | None) -> None:
        """`delimiter` is that of a table, and None for JSON."""
        if seconds >= _UNIX_TIME_MIN:
            advice = f"if it is a Unix time, give it as ISO 8601 in 'expires_at', {_AGAIN}"
        # Spreadsheets use another delimiter where the comma is the decimal mark.
        elif delimiter not in (None, ",") and _GROUPED_NUMBER.fullmatch(text):
            advice = f"if the point separates thousands, remove it, {_AGAIN}"
        else:
            return
        self._add(
            line, f"the 'ttl' {text[:_SHOWN_BYTES]} is read as {seconds:.15g} seconds", advice
        )

    def check_cell(self, line: int, key: bytes) -> None:
        """Take the key of each row of a table."""
        self._last_key = line, key
        if key != key.strip() or key.startswith(b"\xc2\xa0") or key.endswith(b"\xc2\xa0"):
            shown = key[:_SHOWN_BYTES].decode(errors="replace")
            what = f"the key {shown!r} begins or ends with a space"
            self._add(line, what, "spaces are part of a key")

    def check_sort_key(self, line: int, key: bytes) -> None:
        """Take each sort key that another store may have ordered as a number."""
        if not (number := _NUMBER.fullmatch(key)):
            return
        sign, digits, exponent = number.groups()
        self._number_width = self._number_width or len(digits)
        if sign or exponent or len(digits) != self._number_width:
            what = f"the sort key {quoted(key[:_SHOWN_BYTES])} sorts as text, so 10 precedes 9"
            advice = "for numeric order, delete these items, and import again with --sort-key-width"
            if sign or exponent:
                advice = "for numeric order, convert them to numbers without a sign or an exponent"
            self._add(line, what, advice)

    def check_blob(self, line: int, column: str, cell: str) -> None:
        """Take each cell from cqlsh that becomes a key or a value as it is."""
        if HEXADECIMAL.fullmatch(cell):
            advice = f"to store the bytes of a blob, pass --hex-column {shlex.quote(column)}"
            self._add(line, f"{column!r} is stored as hexadecimal text", advice)

    def check_encoding(self, line: int, fields: Mapping[str, Any]) -> None:
        """Take each object or row, which may be another store's export read without its option."""
        if isinstance(fields, Row):
            if not fields.is_unescaped and any(map(looks_escaped, fields.values())):
                self._add(line, "a cell keeps its backslashes", f"{ESCAPES_ADVICE}, {_AGAIN}")
        elif looks_like_etcd(fields):
            what = "the key and the value look like etcd's Base64, and are not decoded"
            self._add(line, what, "delete these keys, and import again with --format etcd")

    def warnings(self) -> Iterator[str]:
        line, key = self._last_key
        if _TOTAL.fullmatch(key.strip()):
            advice = "if it is a row of totals, delete that key"
            self._add(line, f"the last row is imported as the key {quoted(key)}", advice)
        for advice, example in self._examples.items():
            more = self._counts[advice] - 1
            others = f" (and likewise in {counted(more, 'more record')})" if more else ""
            yield f"{example}{others}; {advice}"

    def _add(self, line: int, what: str, advice: str) -> None:
        self._examples.setdefault(advice, f"line {line}: {what}")
        self._counts[advice] += 1
