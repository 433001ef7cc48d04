"""Relates the parts of a decoded value to the JSON that it was read from.

A class does not write what it has read: it has other names for aliased fields, adds defaults, drops
the fields that it does not know, and has its own form for a number or a time.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import Any

from dynakv._values import documents
from dynakv._values.converter import Converter
from dynakv._values.records import Path, is_struct, positions_of, unwrapped

ABSENT: Any = object()


@dataclass(eq=False, slots=True)
class Stored:
    """One part of a value."""

    converter: Converter
    # As it was decoded; None if it cannot be found.
    value: Any
    # As it is stored.
    data: Any
    # As a put would write it; `ABSENT` if a put would leave it out.
    written: Any
    # Its place in the whole value, such as ".lines[].price".
    label: str = ""
    # Its place in the stored form of its parent.
    path: Path = ()
    # Its stored parts, by the keys or indexes that a put would give them. None if it has no parts,
    # if the two forms have different shapes, or while it is closed.
    parts: dict[Any, Stored] | None = None
    # It is stored as a put would write it, and its parts have not been needed so far.
    is_closed: bool = False
    # Its items cannot be paired with the decoded ones, so one of those stands for all. That is so
    # in a set, and in a list that a validator has sorted or filtered.
    is_unpaired: bool = False
    # What is stored here and is no part of the value.
    unknown: dict[Any, Any] = field(default_factory=dict)
    # The names of a record's fields that a put would write, but that are not stored.
    defaulted: set[str] = field(default_factory=set)
    # The names of a record's fields, by the keys or indexes that a put would give them.
    names: dict[Any, str] = field(default_factory=dict)

    def walk(self) -> list[Stored]:
        """Return it and its parts at every depth, except those within closed ones."""
        found = [self]
        for part in self.parts.values() if self.parts else ():
            found += part.walk() if part.parts else (part,)
        return found

    def open(self) -> None:
        """Find its parts. The value must not have been changed."""
        if self.is_closed:
            self.is_closed = False
            _add_parts(self)

    def foreign(self) -> str:
        """Return the unknown fields of this part and of all within it, for comparisons."""
        return documents.identity([part.unknown for part in self.walk() if part.unknown])


def read(converter: Converter, value: Any, raw: bytes, written: bytes) -> Stored:
    """Return the tree of a value that was read from `raw`, and that a put writes as `written`."""
    data = documents.parse(raw)
    root = Stored(
        converter, unwrapped(value), data, data if written == raw else documents.parse(written)
    )
    _add_parts(root)
    return root


def open_for_rewrite(olds: Sequence[Stored]) -> None:
    """Open all parts if a record within a closed one may be confused with another, or renamed."""
    inner = [part for old in olds for part in old.walk()[1:]]
    has_aliases = any(part.path != (key,) for it in (*olds, *inner) for key, part in _items(it))
    has_aliases = has_aliases or any(old.converter.unaliased for old in olds)
    if len(olds) > 1 or has_aliases or any(part.unknown for part in inner):
        for old in olds:
            _open_all(old)


def _items(whole: Stored) -> Iterable[tuple[Any, Stored]]:
    return whole.parts.items() if whole.parts else ()


def _open_all(whole: Stored) -> None:
    whole.open()
    for _, part in _items(whole):
        _open_all(part)


def is_positional(value: Any) -> bool:
    """Whether the items of its array are fields."""
    if is_struct(type(value)):
        return bool(value.__struct_config__.array_like)
    return isinstance(value, tuple) and hasattr(value, "_fields")


def parts_of(converter: Converter, value: Any, written: Any) -> dict[Any, Any]:
    """Like `Converter.parts`, for JSON whose sets are sorted. One member stands for all."""
    parts = converter.parts(value, written)
    is_set = isinstance(value, Set) and isinstance(written, list)
    return dict.fromkeys(parts, _any_of(parts)) if is_set else parts


def _any_of(items: dict[Any, Any]) -> Any:
    return next(iter(items.values())) if len(set(map(type, items.values()))) == 1 else None


def _add_parts(whole: Stored) -> None:
    value, data, written = whole.value, whole.data, whole.written
    if type(data) is not type(written) or not isinstance(data, (dict, list)):
        return
    values = parts_of(whole.converter, value, written)
    if isinstance(data, dict):
        _pair(whole, values, data, written)
        return
    data, written = dict(enumerate(data)), dict(enumerate(written))
    if is_positional(value) or (len(data) == len(written) and not isinstance(value, Set)):
        _pair(whole, values, data, written)
        if is_positional(value) or not _is_reordered(whole):
            return
    whole.is_unpaired = True
    stand_ins = dict.fromkeys(data, _any_of(values)), dict.fromkeys(data, written.get(0))
    _pair(whole, stand_ins[0], data, stand_ins[1])


def _is_reordered(whole: Stored) -> bool:
    """Whether an item has been read with a value that is stored in another."""
    pairs = {
        (leaf.label, leaf.data, leaf.written)
        for item in (whole.parts or {}).values()
        for leaf in (item.parts.values() if item.parts else [item])
        if leaf.data != leaf.written and isinstance(leaf.data, (str, bytes))
        if isinstance(leaf.written, (str, bytes))
    }
    return bool({(it[0], it[1]) for it in pairs} & {(it[0], it[2]) for it in pairs})


def _pair(
    whole: Stored, values: dict[Any, Any], data: dict[Any, Any], written: dict[Any, Any]
) -> None:
    converter, value = whole.converter, whole.value
    fields = converter.fields(value) if isinstance(whole.data, dict) else ()
    places: dict[Any, tuple[Path, ...]] = {key: ((key,),) for key in written}
    if fields:
        places |= {each.written: each.paths for each in fields}
    elif isinstance(value, Mapping) and len(data) == len(written) and data.keys() != written.keys():
        # Keys such as times have several forms.
        places = {key: ((its,),) for key, its in zip(written, data, strict=True)}
    whole.parts = {}
    for key, paths in places.items():
        for path in paths:
            if (found := _find(data, path)) is not ABSENT:
                label = whole.label + (f".{key}" if isinstance(key, str) else "[]")
                its = written.get(key, ABSENT)
                part = Stored(converter, values.get(key), found, its, label, path)
                if isinstance(found, (dict, list)):
                    part.is_closed = found == its
                    if not part.is_closed:
                        _add_parts(part)
                whole.parts[key] = part
                break
    names: dict[Any, str] = {each.written: each.name for each in fields}
    if is_struct(type(value)) and is_positional(value):
        names = positions_of(value)
    whole.names = names
    whole.defaulted = {names[key] for key in written.keys() - whole.parts.keys() if key in names}
    known = {part.path[0] for part in whole.parts.values()}
    whole.unknown = {key: each for key, each in data.items() if key not in known}


def _find(data: Any, path: Path) -> Any:
    for step in path:
        if not isinstance(data, (dict, list)):
            return ABSENT
        try:
            data = data[step]  # type: ignore[index]
        except (LookupError, TypeError):
            return ABSENT
    return data
