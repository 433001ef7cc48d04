"""Tables in plain text, and objects that a notebook shows as one."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from html import escape
from itertools import zip_longest
from typing import Any

from dynakv._common.escapes import printable

_ROWS_MAX = 60


class ShownAsTable:
    """IPython and Jupyter show a short table instead of the ``repr``."""

    def _table(self) -> tuple[str, Sequence[str], Sequence[Sequence[object]]]:
        """Return a caption, the heading and the rows."""
        raise NotImplementedError

    def _repr_pretty_(self, printer: Any, _is_cycle: object) -> None:
        caption, heading, rows = self._table()
        printer.text(printable(f"{caption}\n{table(heading, rows)}", keep="\n"))

    def _repr_html_(self) -> str:
        def line(tag: str, cells: Sequence[object]) -> str:
            return "".join(f"<{tag}>{escape(printable(_cell(it)))}</{tag}>" for it in cells)

        caption, heading, rows = self._table()
        lines = [line("th", heading), *(line("td", row) for row in rows[:_ROWS_MAX])]
        if len(rows) > _ROWS_MAX:
            lines.append(line("td", [f"… and {len(rows) - _ROWS_MAX:,} more"]))
        return f"{line('p', [caption])}<table>{''.join(f'<tr>{it}</tr>' for it in lines)}</table>"


def table(
    heading: Sequence[str], rows: Sequence[Sequence[object]], *, limit: int = _ROWS_MAX
) -> str:
    """Return aligned columns; rows beyond the limit are counted, not shown.

    Examples
    --------
    >>> print(table(["node", "slots"], [["n0", 5461], ["n10", 5462]]))
    node  slots
    n0    5461
    n10   5462
    """
    shown = [[_cell(cell) for cell in row] for row in rows[:limit]]
    text = "\n".join(aligned(heading, shown))
    if len(rows) > limit:
        text += f"\n… and {len(rows) - limit:,} more"
    return text


def aligned(
    columns: Sequence[str], rows: Sequence[Sequence[str]], measure: Callable[[str], int] = len
) -> list[str]:
    """Return the lines of a table. A column whose name begins with ``>`` is aligned to the right.

    `measure` returns the width of a cell. A row may lack its last cells.
    """
    lines = [[name.removeprefix(">") for name in columns], *rows]
    widths = [max(map(measure, column)) for column in zip_longest(*lines, fillvalue="")]

    def padded(name: str, width: int, cell: str) -> str:
        padding = " " * (width - measure(cell))
        return padding + cell if name.startswith(">") else cell + padding

    return ["  ".join(map(padded, columns, widths, line)).rstrip(" ") for line in lines]


def _cell(value: object) -> str:
    text = f"{value:.3f}" if isinstance(value, float) else str(value)
    return " ".join(text.split()) if text else "-"
