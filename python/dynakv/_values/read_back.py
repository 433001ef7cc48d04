"""Compares a value with what is read back from its stored form.

A record's own equality may ignore fields, and two times that differ only in their kind of time zone
are unequal while the clocks go back. So neither is trusted.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterable, Mapping, Sequence, Set
from datetime import datetime
from itertools import accumulate, chain
from typing import Any

from dynakv._values.records import (
    COLUMN_LENGTH_MIN,
    SCALARS,
    columns_of,
    excluded_fields,
    fields_of,
)


def first_difference(given: Any, read: Any) -> str | None:
    """Return the path of a difference, such as ".lines[2].price"; None if there is none."""
    if type(given) in SCALARS and given == read:
        return None
    if isinstance(given, (list, tuple)) and isinstance(read, (list, tuple)):
        if len(given) != len(read):
            return ""
        found = _in_column(given, read)
        return found and f"[{found[0]}]{found[1]}"
    if (ours := fields_of(given)) is not None:
        theirs = fields_of(read)
        if theirs is None or (type(given) is not type(read) and given != read):
            return ""
        # A class that neither stores nor compares a field does not count it as part of the value.
        if (excluded := excluded_fields(type(given))) and given == read:
            ours, theirs = (
                {k: v for k, v in it.items() if k not in excluded} for it in (ours, theirs)
            )
        return _in_parts(ours, theirs, ".{}")
    if isinstance(given, Mapping) and isinstance(read, Mapping):
        return _in_parts(_by_key(given.items()), _by_key(read.items()), "[{!r}]")
    if isinstance(given, Set) and isinstance(read, Set):
        return _in_parts(_by_key((it, it) for it in given), _by_key((it, it) for it in read), "")
    has_equality = any("__eq__" in vars(each) for each in type(given).__mro__[:-1])
    if type(given) is type(read) and not has_equality and (ours := _attributes(given)):
        return None if given is read else _in_parts(ours, _attributes(read), ".{}")
    return None if _are_equal(_comparable(given), _comparable(read)) else ""


def _in_parts(ours: dict[Any, Any], theirs: dict[Any, Any], step: str) -> str | None:
    if ours.keys() != theirs.keys():
        lost = [key for key in ours if key not in theirs and isinstance(key, str)]
        return step.format(lost[0]) if lost else ""
    found = _in_column(list(ours.values()), list(map(theirs.__getitem__, ours)))
    return found and step.format(list(ours)[found[0]]) + found[1]


def _in_column(ours: Sequence[Any], theirs: Sequence[Any]) -> tuple[int, str] | None:
    """Compare equally many values; return the index of one that differs, and the path in it.

    Values of one class are taken apart together, so that the loops over them run in C.
    """
    kinds = set(map(type, ours))
    if kinds <= SCALARS and ours == theirs:
        return None
    if len(ours) >= COLUMN_LENGTH_MIN and len(kinds.union(map(type, theirs))) == 1:
        (kind,) = kinds
        if kind in (list, tuple) and list(map(len, ours)) == list(map(len, theirs)):
            return _in_lists(ours, theirs)
        given, read = columns_of(ours), columns_of(theirs)
        if given and read and given.keys() == read.keys() and not excluded_fields(kind):
            for name, column in given.items():
                if found := _in_column(column, read[name]):
                    return found[0], (f"[{name!r}]" if kind is dict else f".{name}") + found[1]
            return None
    for index, part in enumerate(ours):
        if (path := first_difference(part, theirs[index])) is not None:
            return index, path
    return None


def _in_lists(ours: Sequence[Any], theirs: Sequence[Any]) -> tuple[int, str] | None:
    found = _in_column(list(chain.from_iterable(ours)), list(chain.from_iterable(theirs)))
    if found is None:
        return None
    starts = [0, *accumulate(map(len, ours))]
    index = bisect(starts, found[0]) - 1
    return index, f"[{found[0] - starts[index]}]{found[1]}"


def _attributes(value: object) -> dict[str, Any]:
    state: Any = object.__getstate__(value)
    in_dict, in_slots = state if isinstance(state, tuple) else (state, {})
    return {**(in_dict or {}), **in_slots}


def _by_key(items: Iterable[tuple[Any, Any]]) -> dict[Any, Any]:
    return {_comparable(key): value for key, value in items}


def _comparable(value: Any) -> Any:
    """Return an aware time as its instant, in a form that cannot overflow."""
    if isinstance(value, datetime) and (offset := value.utcoffset()) is not None:
        return datetime, value.replace(tzinfo=None) - datetime.min - offset
    return value


def _are_equal(given: Any, read: Any) -> bool:
    if getattr(given, "shape", ()) != getattr(read, "shape", ()):  # `==` would broadcast them
        return False
    outcome = given == read
    if hasattr(outcome, "all"):  # an array
        return bool((outcome | ((given != given) & (read != read))).all())
    return bool(outcome or (given != given and read != read))  # NaN
