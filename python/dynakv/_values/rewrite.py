"""Builds the JSON that replaces a stored value: what was stored, with only the caller's changes.

Each part of the new value has *origins*: the parts of the old siblings that it continues. The
origin of a record is the same object if there is one, and otherwise what was stored in its place.
If it equals a record that is missing from another place, it may have moved, so it has no origin.
"""

from __future__ import annotations

import copy
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence, Set
from typing import Any

from dynakv._values import documents
from dynakv._values.converter import Converter
from dynakv._values.list_items import origins_of_items
from dynakv._values.records import Field, Path, unwrapped
from dynakv._values.stored import ABSENT, Stored, is_positional, parts_of


class Rewrite:
    """One attempt to store a new value in the form of the old ones.

    Attributes
    ----------
    omits_aliases : bool
        Whether it has written a field as a put does, for lack of a stored alias to go by.
    """

    def __init__(
        self, converter: Converter, olds: Sequence[Stored], *, keeps_unknown: bool, is_fresh: bool
    ) -> None:
        """Take the siblings from the newest to the oldest. With `is_fresh`, reuse only names."""
        self.omits_aliases = False
        self._converter = converter
        self._keeps_unknown = keeps_unknown
        self._olds = [] if is_fresh else olds
        self._every = [part for old in olds for part in old.walk()]
        # Only unknown fields, and other siblings, can change a part that the caller has left alone.
        self._is_simple = len(olds) == 1 and not any(it.unknown for it in self._every[1:])
        self._has_nothing_to_move = all(it.data == it.written for it in self._every[1:])
        self._same: dict[int, Stored] = {}
        self._names: dict[int, Path] = {}  # by the identity of a Field
        self._uses_aliases = False
        self._kept: set[Stored] = set()
        self._new_types: set[type] = set()
        # The old parts that are found for certain, and the records that are known only by place.
        self._unchanged: set[Stored] = set()
        self._changed: list[tuple[Any, Stored]] = []
        for old in reversed(self._olds):
            self._note_objects(old)
        for old in reversed(self._every):
            self._note_names(old)

    def of(self, value: Any, written: bytes) -> bytes:
        """Return what to store for a value that a put would write like this."""
        return documents.write(self._part(unwrapped(value), documents.parse(written), self._olds))

    def lost_fields(self) -> list[str]:
        """Name the unknown fields that were dropped, except with a record that was removed."""
        lost = [it for it in self._every if it not in self._kept]
        lost = [it for it in lost if type(it.value) in self._new_types]
        return _names(self._converter, [*lost, *self._perhaps_moved()])

    def _perhaps_moved(self) -> Iterator[Stored]:
        """Yield the parts of the records that a changed one may be instead of its origin."""
        missing: dict[tuple[type, str], dict[str, Stored]] = defaultdict(dict)
        types = {type(origin.value) for _, origin in self._changed}
        for old in self._every:
            if old not in self._unchanged and type(old.value) in types and old.parts:
                missing[type(old.value), documents.identity(old.written)][old.foreign()] = old
        for new, origin in self._changed:
            equal = missing.get((type(origin.value), documents.identity(new)), {})
            if other := next((equal[it] for it in equal if it != origin.foreign()), None):
                yield from (*other.walk(), *origin.walk())

    def _note_objects(self, old: Stored) -> None:
        if old.parts is None and not old.is_closed:
            return
        is_record = isinstance(old.data, dict) or is_positional(old.value)
        if isinstance(old.value, (list, Set)) or (is_record and old.value is not None):
            self._same[id(old.value)] = old
        for part in old.parts.values() if old.parts and not old.is_unpaired else ():
            self._note_objects(part)

    def _note_names(self, old: Stored) -> None:
        if not old.parts:
            return
        for field in self._converter.fields(old.value):
            if (part := old.parts.get(field.written)) and len(part.path) == 1:
                self._names[id(field)] = part.path
                self._uses_aliases = self._uses_aliases or part.path != (field.written,)

    def _part(self, value: Any, new: Any, origins: Sequence[Stored]) -> Any:
        if (same := self._same.get(id(value))) is not None:
            equal = [it for it in origins if it is not same and it.written == same.written]
            origins = [same, *equal] if same in origins else [same]
            self._unchanged.add(same)
        self._unchanged.update(it for it in origins if it.parts and it.written == new)
        for origin in origins:
            is_whole = self._is_simple and origin.label
            if (is_whole or origin.parts is None or origin.is_unpaired) and _is_same(
                origin.written, new
            ):
                self._kept.update(parts := origin.walk())
                self._unchanged.update(parts)
                return origin.data
        if not isinstance(new, (dict, list)):
            return new
        if any(origin.is_closed for origin in origins):
            if self._has_nothing_to_move:
                return new
            origins = []
        values = parts_of(self._converter, value, new)
        if isinstance(new, list) and not is_positional(value):
            known = [self._same.get(id(values.get(at))) for at in range(len(new))]
            lists = [] if isinstance(value, Set) else origins
            olds = origins_of_items(self._converter, lists, new, known)
            return [self._part(values.get(at), new[at], its) for at, its in enumerate(olds)]
        origins = [
            it for it in origins if type(it.value) is type(value) and type(it.data) is type(new)
        ]
        if not origins:
            self._new_types.add(type(value))
        elif origins[0].label and self._unchanged.isdisjoint(origins):
            self._changed.append((new, origins[0]))
        if isinstance(new, dict):
            return self._object(value, values, new, origins)
        items = self._object(None, values, dict(enumerate(new)), origins)
        return list(items.values())

    def _object(
        self, value: Any, values: dict[Any, Any], new: dict[Any, Any], origins: Sequence[Stored]
    ) -> dict[Any, Any]:
        fields = {field.written: field for field in self._converter.fields(value)}
        made: dict[Any, Any] = {}
        for key in [*new, *(key for key in fields if key not in new)]:
            holders = [(it, it.parts[key]) for it in origins if it.parts and key in it.parts]
            if key not in new:
                if holders and holders[0][1].written is ABSENT:  # a default that a put omits
                    _place(made, holders[0][1].path, holders[0][1].data, holders[0][0])
            elif holders:
                part = self._part(values.get(key), new[key], [it for _, it in holders])
                _place(made, holders[0][1].path, part, holders[0][0])
            elif key not in fields:
                made[key] = self._part(values.get(key), new[key], [])
            elif not _stays_absent(fields[key], values.get(key), new[key], origins):
                made[self._name_of(fields[key])] = self._part(values.get(key), new[key], [])
        for origin in origins if self._keeps_unknown else ():
            self._kept.add(origin)
            left_out = made.keys() | self._converter.computed(value)  # those would be stale
            made |= {key: it for key, it in origin.unknown.items() if key not in left_out}
        if fields and origins:  # the order of a record's fields is no part of its value
            return {key: made[key] for key in origins[0].data if key in made} | made
        return made

    def _name_of(self, field: Field) -> str | int:
        """Return the key of a field that was not stored in its record."""
        if id(field) in self._names:
            return self._names[id(field)][0]
        if self._uses_aliases and len(field.paths[0]) == 1:
            return field.paths[0][0]
        self.omits_aliases = self.omits_aliases or field.is_unaliased
        return field.written


def unknown_fields(converter: Converter, olds: Sequence[Stored]) -> list[str]:
    """Name what is stored in these values, and is neither read nor computed by their class."""
    return _names(converter, (part for old in olds for part in old.walk()))


def _names(converter: Converter, parts: Iterable[Stored]) -> list[str]:
    names = {
        f"{part.label}.{key}".removeprefix(".")
        for part in parts
        if part.unknown
        for key in part.unknown.keys() - converter.computed(part.value)
    }
    return sorted(names)


def _is_same(old: Any, new: Any) -> bool:
    """Unlike equality, this respects the order of keys."""
    if old is ABSENT or old != new:
        return False
    return not isinstance(new, (dict, list)) or documents.identity(old) == documents.identity(new)


def _stays_absent(field: Field, value: Any, new: Any, origins: Sequence[Stored]) -> bool:
    """Whether a field that was not stored still has the default that every read gives it."""
    if not origins or type(value) is not type(field.default):
        return False
    is_default = value is field.default or (value == field.default) is True
    return is_default and _is_same(origins[0].written.get(field.written, ABSENT), new)


def _place(made: dict[Any, Any], path: Path, part: Any, origin: Stored) -> None:
    """Put a part where it was stored. A longer path leads through data that stays as it is."""
    at: Any = made
    if len(path) > 1 and path[0] not in made:
        made[path[0]] = copy.deepcopy(origin.data[path[0]])
    for step in path[:-1]:
        at = at[step]
    at[path[-1]] = part
