"""The rows of a CSV or TSV file, one at a time, by the names in its header.

`csv.Sniffer` is not used, because its guesses strip apostrophes from keys.
"""

from __future__ import annotations

import csv
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, zip_longest

from dynakv._common.arguments import VALUE_BYTES_MAX
from dynakv._import.backslashes import (
    ESCAPES_ADVICE,
    Escapes,
    for_csv_reader,
    looks_escaped,
    unescaped,
)
from dynakv._import.doubts import Doubts
from dynakv._import.json_input import BLANK
from dynakv._import.text_input import LineError

__all__ = ["DELIMITERS", "Row", "TableFormat", "table_rows"]

DELIMITERS = ",\t;|"
_TITLE_LINES_MAX = 100
_TITLE_CHARS_MAX = 1 << 16
_LINE_END = re.compile("[\r\n]")
_CELL_CHARS_MAX = 2 * VALUE_BYTES_MAX  # room for the largest value in Base64
_LINE_CHARS_MAX = 2 * _CELL_CHARS_MAX


@dataclass(frozen=True)
class TableFormat:
    """How to split a file into cells, and how to recognise its header."""

    delimiters: str
    """The candidates; the header decides."""
    quotes: bool
    escapes: Escapes | None
    missing: Callable[[Sequence[str]], Sequence[str]]
    """Given a line's cells, returns the required columns that are not among them."""
    notify: Callable[[str], None]
    """Is told of each line that is skipped."""
    doubts: Doubts


class Row(dict[str, str]):
    """The cells of a row by the names of their columns."""

    delimiter: str
    is_unescaped: bool


@dataclass(frozen=True)
class _Header:
    line: int
    delimiter: str
    cells: list[str]
    columns: list[str]
    """Includes the empty cells at its end, and has a name for each."""
    is_padded: bool
    """Spaces surround some of its names."""


def _lines(pieces: Iterator[str]) -> Iterator[str]:
    number, size, parts = 1, 0, []
    for piece in pieces:
        parts.append(piece)
        size += len(piece)
        if size > _LINE_CHARS_MAX:
            raise LineError(number, "the line is too long; a value has at most 16 MiB")
        if piece.endswith(("\n", "\r")):
            yield "".join(parts)
            number, size, parts = number + 1, 0, []
    if parts:
        yield "".join(parts)


def _names(cells: Sequence[str]) -> list[str]:
    """Return a header's cells without padding, and without the empty ones at its end."""
    names = [cell.strip(BLANK + "\xa0") for cell in cells]
    while names and not names[-1]:
        names.pop()
    return names


def _cells(line: str, delimiter: str) -> list[str]:
    try:
        return next(csv.reader([line.strip("\r\n\ufeff")], delimiter=delimiter), [])
    except csv.Error:
        return []


def _is_padded(cells: Sequence[str]) -> bool:
    return any(cell != cell.strip(" \t\xa0") for cell in cells)


def _note_rows_above(lines: Sequence[str], header: _Header, doubts: Doubts) -> None:
    for number, line in enumerate(lines, 1):
        cells = _cells(line, header.delimiter)
        if max(2, len(header.cells)) <= len(_names(cells)) <= len(
            header.columns
        ) and not _is_padded(cells):
            what = "this line has as many cells as the header below it, and would be skipped"
            doubts.add(number, what, "if it is a row, move the header to the top")


def _repeats_header(line: int, cells: Sequence[str], names: Sequence[str]) -> bool:
    """`names` are the header's in lower case. A byte order mark hides the first cell's quotes."""
    if len(cells) != len(names) or cells[0].strip('"').lower() not in names:
        return False
    given = [cell.strip('"').lower() for cell in cells]
    if given != names and sorted(given) == sorted(names):
        raise LineError(
            line, "this header has another order of columns; import each file by its name"
        )
    return given == names


def _find_header(lines: Iterator[str], form: TableFormat) -> _Header | None:
    """Consume lines up to the first that has the required columns; None for a blank file."""
    best: tuple[tuple[int, int], _Header] | None = None
    above: list[str] = []
    for number, line in enumerate(islice(lines, _TITLE_LINES_MAX), 1):
        for delimiter in form.delimiters:
            cells = _cells(line, delimiter)
            names = _names(cells)
            columns = [
                it or f"column {at}" for it, at in zip_longest(names, range(1, len(cells) + 1))
            ]
            header = _Header(number, delimiter, names, columns, _is_padded(cells))
            rank = -len(form.missing(columns)), len(header.cells)
            if header.cells and (best is None or rank > best[0]):
                best = rank, header
        if best is not None and not form.missing(best[1].columns):
            _note_rows_above(above, best[1], form.doubts)
            return best[1]
        above.append(line[:_TITLE_CHARS_MAX])
    if best is None:
        if any(line.strip(BLANK + form.delimiters) for line in lines):
            raise LineError(1, f"there is no header in the first {_TITLE_LINES_MAX} lines")
        return None
    cells = best[1].columns
    raise LineError(
        best[1].line,
        f"expected a CSV or TSV header, but found no column "
        f"{' or '.join(map(repr, form.missing(cells)))} among "
        f"{', '.join(repr(cell[:40]) for cell in cells[:20])}; add a header line, name the columns "
        "with --key-column and --value-column, or the separator with --delimiter",
    )


def _rows(
    lines: Iterator[str], header: _Header, form: TableFormat
) -> Iterator[tuple[int, list[str]]]:
    if escapes := form.escapes:
        lines = (
            for_csv_reader(number, line, header.delimiter, escapes)
            for number, line in enumerate(lines, header.line + 1)
        )
    reader = csv.reader(
        lines,
        delimiter=header.delimiter,
        quoting=csv.QUOTE_MINIMAL if form.quotes else csv.QUOTE_NONE,
        escapechar="\\" if escapes else None,
        strict=True,
    )
    while True:
        number = header.line + reader.line_num + 1
        try:
            cells = next(reader, None)
        except csv.Error as error:
            if "field limit" in str(error):
                raise LineError(number, "a cell is too large, or a quote is not closed") from None
            is_open = "end of data" in str(error)
            cause = "a quote is never closed" if is_open else "text follows a closing quote"
            advice = (
                'write a quote inside a cell as \\"'
                if escapes
                else f'write a quote inside a cell as "", or pass --no-quotes; {ESCAPES_ADVICE}'
            )
            raise LineError(number, f"{cause}; {advice}") from None
        if cells is None:
            return
        if escapes:
            cells = [unescaped(number, cell, escapes) for cell in cells]
        _note_doubts(number, cells, header, form)
        yield number, cells


def _note_doubts(line: int, cells: list[str], header: _Header, form: TableFormat) -> None:
    if header.is_padded and _is_padded(cells):
        what = "spaces surround a cell, as in the header, and would be stored"
        form.doubts.add(line, what, "if they only align the columns, remove them")
    has_backslash = "\\" in "".join(cells)
    if (
        has_backslash
        and not form.escapes
        and any(looks_escaped(cell, header.delimiter) for cell in cells)
    ):
        form.doubts.add(line, "a cell would keep its backslashes", ESCAPES_ADVICE)
    # Databases write such formats without quoting, so a cell may begin with a literal quote.
    may_be_unquoted = header.delimiter not in ",;" and not form.escapes
    if may_be_unquoted and any(header.delimiter in it and _LINE_END.search(it) for it in cells):
        what = "a quoted cell spans lines that look like rows"
        form.doubts.add(line, what, "if quotes are ordinary text, pass --no-quotes")


def table_rows(pieces: Iterator[str], form: TableFormat) -> Iterator[tuple[int, Row]]:
    """Yield each row with the number of its first line.

    Lines above the header, empty rows and repetitions of the header are skipped. A column without
    a name is called by its position, as in "column 1", and its empty cells are omitted.

    Raises
    ------
    LineError
        There is no header, or a row does not fit it.
    """
    csv.field_size_limit(_CELL_CHARS_MAX)
    lines = _lines(pieces)
    header = _find_header(lines, form)
    if header is None:
        return
    names, columns = header.cells, header.columns
    unnamed, lower_names = set(columns) - set(names), [name.lower() for name in names]
    if twice := [name for name, count in Counter(columns).items() if count > 1]:
        raise LineError(header.line, f"the header has the column {twice[0]!r} twice")
    if header.line > 1:
        form.notify(f"the header is in line {header.line}; skipped the lines above it")
    for number, cells in _rows(lines, header, form):
        trimmed = _names(cells)
        if not trimmed:
            continue
        if _repeats_header(number, trimmed, lower_names):
            if len(names) > 1:
                form.notify(f"skipped line {number}, which repeats the header")
                continue
            form.doubts.add(number, "this row equals the header", "if it is a header, remove it")
        if len(cells) < len(names) or len(trimmed) > len(columns):
            may_be_escaped = not form.escapes and any("\\" in cell for cell in cells)
            raise LineError(
                number,
                f"the header in line {header.line} has {len(names)} columns, but this row has "
                f"{len(cells)}: {header.delimiter.join(cells)[:60]!r}; remove the row if it is not "
                f"data, and quote cells that contain {header.delimiter!r} or a line break"
                + (f"; {ESCAPES_ADVICE}" if may_be_escaped else ""),
            )
        row = Row(zip(columns, cells, strict=False))
        for name in unnamed:
            if row.get(name) == "":
                del row[name]
        row.delimiter = header.delimiter
        row.is_unescaped = form.escapes is not None
        yield number, row
