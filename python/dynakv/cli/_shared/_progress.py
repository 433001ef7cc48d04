"""Progress of a long command, on standard error."""

from __future__ import annotations

import math
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Self

from rich import progress as bars

from dynakv._common.clock import monotonic
from dynakv._common.escapes import printable
from dynakv.cli._shared._console import console
from dynakv.cli._shared._output import say

__all__ = ["Progress"]

_BAR_DELAY_S = 0.3
_BAR_INTERVAL_S = 0.1
_LINE_INTERVAL_S = 5.0
_LINE_INTERVAL_MAX_S = 60.0
_TREND_S = 1.0  # an estimate from a shorter time is noise


def _duration(seconds: float) -> str:
    """Return a duration, rounded for reading.

    Examples
    --------
    >>> [_duration(each) for each in (0.2, 75, 3900, 9000)]
    ['1 s', '75 s', '65 min', '2.5 h']
    """
    if seconds < 100:
        return f"{max(seconds, 1):.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 6000 else f"{seconds / 3600:.1f} h"


class Progress:
    """A bar on a terminal, and otherwise a line now and then. A quick command prints nothing.

    Use it in a ``with`` block, and call it with the count so far, as often as is convenient.

    Parameters
    ----------
    action : str
        What the command does, such as "deleting".
    total : int, optional
        It may be an estimate. Without one, or beyond it, the count and the rate are shown.
    unit : str
        What is counted, in the plural.
    hidden : bool
        Show nothing.
    """

    def __init__(
        self,
        action: str,
        total: int | None = None,
        *,
        unit: str = "keys",
        hidden: bool = False,
        clock: Callable[[], float] = monotonic,
    ) -> None:
        self._clock = clock
        self._unit = unit
        self._is_terminal = sys.stderr.isatty() and not console(stderr=True).is_dumb_terminal
        self._interval = _BAR_INTERVAL_S if self._is_terminal else _LINE_INTERVAL_S
        self._due = clock() + (_BAR_DELAY_S if self._is_terminal else _LINE_INTERVAL_S)
        if hidden:
            self._due = math.inf
        self._bar: bars.Progress | None = None
        self._action, self._total = action, total
        self._first: tuple[float, int] | None = None

    def __call__(self, done: int, total: int | None = None) -> None:
        """Report the count so far, and a better total if there is one."""
        now = self._clock()
        self._total = total or self._total
        if self._first is None:  # a resumed command does not begin at zero
            self._first = now, done
        if now < self._due:
            return
        with suppress(OSError):  # the work goes on when standard error is closed or full
            self._show(done, self._describe(done, now - self._first[0], done - self._first[1]))
        if not self._is_terminal:
            self._interval = min(self._interval * 1.5, _LINE_INTERVAL_MAX_S)
        self._due = now + self._interval

    def step(self, action: str, done: int, total: int | None) -> None:
        """Report the progress of a command with several stages; a new `action` starts anew."""
        if action != self._action:
            self._action, self._total, self._first = action, total, None
        self(done, total)

    def end(self) -> None:
        """Remove the bar."""
        if self._bar is not None:
            with suppress(OSError):
                self._bar.stop()
            self._bar = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def _total_for(self, done: int) -> int | None:
        return self._total if self._total and done <= self._total else None

    def _describe(self, done: int, seconds: float, gained: int) -> str:
        total = self._total_for(done)
        text = f"{done:,} {self._unit}"
        if total is not None:
            text = f"{done:,} of {total:,} {self._unit} ({100 * done // total} %)"
        if seconds < _TREND_S or gained <= 0:
            return text
        if total is None:
            return f"{text}, {gained / seconds:,.0f} per second"
        return f"{text}, about {_duration((total - done) * seconds / gained)} left"

    def _show(self, done: int, text: str) -> None:
        if not self._is_terminal:
            say(f"{self._action}: {text}", stderr=True)
            return
        if self._bar is None:
            self._bar = bars.Progress(
                bars.TextColumn("{task.description}", markup=False),
                bars.BarColumn(bar_width=16),
                bars.TextColumn("{task.fields[text]}", markup=False),
                console=console(stderr=True),
                auto_refresh=False,
                transient=True,
                redirect_stdout=False,
                redirect_stderr=False,
            )
            self._bar.add_task("", text="")
            self._bar.start()
            self._bar.console.show_cursor()  # a killed command would leave it hidden
        (task,) = self._bar.tasks
        task.total = self._total_for(done)
        description = printable(self._action)
        self._bar.update(task.id, description=description, completed=done, text=text, refresh=True)
