"""Durations on the command line: seconds, or numbers with units."""

from __future__ import annotations

import re
from contextlib import suppress

import typer

__all__ = ["parse_duration"]

_UNIT_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
_PART = r"([0-9]+(?:\.[0-9]+)?)(ms|s|m|h|d)"


def parse_duration(text: str) -> float:
    """Return the seconds in "90", "5m" or "1h30m"."""
    with suppress(ValueError):
        return float(text)
    if not re.fullmatch(f"(?:{_PART})+", text):
        raise typer.BadParameter(
            f"invalid duration {text!r}; use seconds, or units as in 250ms, 90s, 5m, 1h30m or 7d"
        )
    return sum(float(number) * _UNIT_SECONDS[unit] for number, unit in re.findall(_PART, text))
