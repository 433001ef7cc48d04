"""Paired rounds: two sides take turns, so that whatever else the machine does disturbs both."""

from __future__ import annotations

import statistics
import time
from collections.abc import Callable, Iterable
from typing import TypeVar

Figure = TypeVar("Figure")


def alternate(
    ours: Callable[[], Figure], theirs: Callable[[], Figure], rounds: int, *, warm_up: int = 0
) -> tuple[list[Figure], list[Figure]]:
    """Return each side's figures. The first `warm_up` rounds are extra, and not counted."""
    pairs = [(ours(), theirs()) for _ in range(warm_up + rounds)][warm_up:]
    return [pair[0] for pair in pairs], [pair[1] for pair in pairs]


def ratios(ours: Iterable[float], theirs: Iterable[float]) -> list[float]:
    """Return the quotient of each round."""
    return [a / b for a, b in zip(ours, theirs, strict=True)]


def summary(values: list[float], digits: int = 2) -> str:
    """Return the median and the range."""
    median, low, high = (f"{each(values):.{digits}f}" for each in (statistics.median, min, max))
    return f"{median} ({low} to {high})"


def seconds_of(work: Callable[[], object]) -> float:
    begun = time.perf_counter()
    work()
    return time.perf_counter() - begun


def print_rates(
    name: str, ours: Callable[[], object], theirs: Callable[[], object], count: int, rounds: int
) -> None:
    """Print the median rates of two works of `count` operations each, and their ratio."""
    rates = alternate(
        lambda: count / seconds_of(ours), lambda: count / seconds_of(theirs), rounds, warm_up=1
    )
    medians = " ".join(f"{statistics.median(each):>9,.0f} /s" for each in rates)
    print(f"{name:<44}{medians}  {summary(ratios(*rates))}", flush=True)
