"""Compares a value with what is read back from its stored form.

A record's own equality may ignore fields, and two times that differ only in their kind of time zone
are unequal while the clocks go back. So neither is trusted.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Set
from datetime import datetime
from typing import Any

from dynakv._values.records import excluded_fields, fields_of

_SCALARS = frozenset({str, int, float, bool, bytes, type(None)})


def first_difference(given: Any, read: Any) -> str | None:
    """Return the path of the first difference, such as ".lines[2].price"; None if there is none."""
    if type(given) in _SCALARS and given == read:
        return None
    if (ours := fields_of(given)) is not None:
        theirs = fields_of(read)
        if theirs is None or (type(given) is not type(read) and given != read):
            return ""
        # A class that neither stores nor compares a field does not count it as part of the value.
        if (excluded := excluded_fields(given)) and given == read:
            ours, theirs = (
                {k: v for k, v in it.items() if k not in excluded} for it in (ours, theirs)
            )
        return _in_parts(ours, theirs, ".{}")
    if isinstance(given, Mapping) and isinstance(read, Mapping):
        return _in_parts(_by_key(given.items()), _by_key(read.items()), "[{!r}]")
    if isinstance(given, Set) and isinstance(read, Set):
        return _in_parts(_by_key((it, it) for it in given), _by_key((it, it) for it in read), "")
    if isinstance(given, (list, tuple)) and isinstance(read, (list, tuple)):
        return _in_parts(dict(enumerate(given)), dict(enumerate(read)), "[{}]")
    has_equality = any("__eq__" in vars(each) for each in type(given).__mro__[:-1])
    if type(given) is type(read) and not has_equality and (ours := _attributes(given)):
        return None if given is read else _in_parts(ours, _attributes(read), ".{}")
    return None if _are_equal(_comparable(given), _comparable(read)) else ""


def _in_parts(ours: dict[Any, Any], theirs: dict[Any, Any], step: str) -> str | None:
    if _SCALARS.issuperset(map(type, ours.values())) and ours == theirs:  # much faster
        return None
    if ours.keys() != theirs.keys():
        lost = [key for key in ours if key not in theirs and isinstance(key, str)]
        return step.format(lost[0]) if lost else ""
    for key, part in ours.items():
        if (rest := first_difference(part, theirs[key])) is not None:
            return step.format(key) + rest
    return None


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
