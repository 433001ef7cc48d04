"""What commands print.

Results go to standard output, everything else to standard error. With ``--json`` standard output is
one JSON object in any case: the result, or ``{"error": …}``. Everything printed through this
module has its control characters escaped.
"""

from __future__ import annotations

import codecs
import io
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from dynakv import (
    ConfigError,
)
from dynakv._common.escapes import json_text, printable, quoted

__all__ = [
    "drop_output",
    "open_streams",
    "print_data",
    "print_fields",
    "print_table",
    "say",
    "unheard_is_fine",
    "writes_utf8",
]


def open_streams() -> None:
    """Have a standard stream that is closed fail when it is used, like one that is full.

    Python leaves ``None`` in its place, and what is printed vanishes without a word. Errors have
    nowhere to go when standard error is closed; those do vanish.
    """
    for name, number, flags in (
        ("stdin", 0, os.O_WRONLY),
        ("stdout", 1, os.O_RDONLY),
        ("stderr", 2, os.O_WRONLY),
    ):
        if getattr(sys, name) is None:
            opened = os.open(os.devnull, flags)
            if opened != number:
                os.dup2(opened, number)
                os.close(opened)
            mode = "r" if name == "stdin" else "w"
            setattr(sys, name, open(number, mode, encoding="utf-8", closefd=False))  # noqa: SIM115
    if isinstance(sys.stdout, io.TextIOWrapper) and not writes_utf8():
        sys.stdout.reconfigure(errors="backslashreplace")


def writes_utf8() -> bool:
    """Return whether standard output can show every character."""
    return codecs.lookup(sys.stdout.encoding or "utf-8").name == "utf-8"


def drop_output() -> None:
    """Let what is left for standard output go nowhere: it has failed, and would again at exit."""
    nowhere = os.open(os.devnull, os.O_WRONLY)
    os.dup2(nowhere, 1)
    os.close(nowhere)


@contextmanager
def unheard_is_fine() -> Iterator[None]:
    """For what a server says of itself: it goes on when nobody can read it."""
    try:
        yield
    except (OSError, SystemExit):  # the latter is how rich leaves a closed pipe
        drop_output()


def say(text: str, *, stderr: bool = False) -> None:
    """Print a line of prose."""
    print(printable(text, keep="\n"), file=sys.stderr if stderr else sys.stdout, flush=True)


def print_data(data: Any) -> None:
    """Print one JSON object."""
    print(json_text(data, indent=2, ascii_only=not writes_utf8()), flush=True)


def print_fields(*fields: bytes, null: bool = False) -> None:
    """Print keys or values as one tab-separated line or, with `null`, raw and NUL-terminated.

    Raises
    ------
    ConfigError
        With `null`, a field contains NUL, so that the reader would take it for two.
    """
    if not null or sys.stdout.isatty():
        print(*map(quoted, fields), sep="\t")
        return
    if any(b"\0" in field for field in fields):
        raise ConfigError(
            f"-0 cannot print {quoted(fields[0])}: the key or its value contains NUL; use --json"
        )
    sys.stdout.buffer.write(b"".join(field + b"\0" for field in fields))


def print_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    """Print `make_table`."""
    from dynakv.cli._shared._console import console, make_table

    console().print(make_table(columns, rows))
