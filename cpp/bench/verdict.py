"""Whether the rounds of a benchmark show that a goal is reached; see verdict.h."""

from __future__ import annotations

import math

RISK_ON_EACH_SIDE = 0.05


def median_interval(values: list[float]) -> tuple[float, float] | None:
    """Return where the median lies with a confidence of 90 %; None for fewer than five values."""
    ordered = sorted(values)
    interval, risk = None, 0.0
    for left_out, low in enumerate(ordered):
        risk += math.comb(len(ordered), left_out) / 2 ** len(ordered)
        if risk > RISK_ON_EACH_SIDE:
            break
        interval = low, ordered[-1 - left_out]
    return interval


def verdict_on(goal: float, interval: tuple[float, float] | None) -> str:
    """Say whether all of the interval is at the goal or above, all of it below, or neither."""
    if interval is None or interval[0] < goal <= interval[1]:
        return "undecided"
    return "reached" if interval[0] >= goal else "not reached"
