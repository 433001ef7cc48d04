"""What the demo shows, as lines of text."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence

from dynakv._common.tables import aligned

__all__ = ["Screen", "SilentScreen", "make_screen"]


class Screen:
    """Where the demo writes to."""

    def __init__(self, write: Callable[[str], object] | None = None) -> None:
        self._write = write or (lambda line: print(line, flush=True))

    def stage(self, title: str) -> None:
        """Begin a part of the story."""
        self._write("")
        self._write(f"== {title}")

    def say(self, text: str = "") -> None:
        """Print one line of prose."""
        self._write(f"   {text}".rstrip())

    def event(self, text: str) -> None:
        """Print something that happened to the cluster."""
        self._write(f" > {text}")

    def table(self, columns: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
        """Print rows; a column whose name begins with ``>`` is aligned to the right."""
        for line in aligned(columns, rows):
            self.say(line)

    def verdict(self, text: str, detail: str, *, ok: bool) -> None:
        """Print one claim and whether it held."""
        self._write(f" {'ok  ' if ok else 'FAIL'} {text}: {detail}")


class SilentScreen(Screen):
    """Only what went wrong, on standard error; for ``--json``."""

    def __init__(self) -> None:
        super().__init__(lambda line: None)

    def verdict(self, text: str, detail: str, *, ok: bool) -> None:
        if not ok:
            print(f"FAIL {text}: {detail}", file=sys.stderr)


class QuietScreen(SilentScreen):
    """Only the verdicts; for ``--quiet``."""

    def verdict(self, text: str, detail: str, *, ok: bool) -> None:
        Screen().verdict(text, detail, ok=ok)


def make_screen(*, quiet: bool = False, silent: bool = False) -> Screen:
    """Return the screen for these options."""
    if silent:
        return SilentScreen()
    return QuietScreen() if quiet else Screen()
