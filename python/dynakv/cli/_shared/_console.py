"""Styled output, with control characters escaped. Rich takes long to import."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Any

from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

from dynakv._common.escapes import printable
from dynakv._common.tables import aligned

__all__ = ["console", "make_table"]

_PIPE_COLUMNS = 160


class _Console(Console):
    """Escapes the control characters of every string that it prints."""

    def render_str(self, text: str, **options: Any) -> Text:
        return super().render_str(printable(text, keep="\n"), **options)


def console(*, stderr: bool = False) -> Console:
    """Return a console; in a pipe its lines are not cut to the width of a terminal."""
    stream = sys.stderr if stderr else sys.stdout
    columns = None if stream.isatty() else _PIPE_COLUMNS
    return _Console(file=stream, width=columns, highlight=False, emoji=False, soft_wrap=True)


def make_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> Text:
    """Return rows as a table; a column whose name begins with ``>`` is aligned to the right.

    No cell is cut or folded to fit a terminal, so that keys and values can be copied.
    """
    cells = [[printable(cell) for cell in row] for row in rows]
    header, *lines = aligned([printable(name) for name in columns], cells, cell_len)
    return Text.assemble((header, "bold"), *(f"\n{line}" for line in lines))
