"""Recognises the items of a list that a write has changed.

A wrong guess would give one record the unknown fields of another, so a doubtful item counts as new.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Any

from dynakv._values import documents
from dynakv._values.converter import Converter
from dynakv._values.stored import Stored

# A key of a record, and its value.
_Mark = tuple[str, str]


def origins_of_items(
    converter: Converter, lists: Sequence[Stored], new: list[Any], same: list[Stored | None]
) -> list[list[Stored]]:
    """Return the old items that each new one continues, at most one from each sibling's list.

    `same` has those that are the same object.
    """
    paired = [it.parts for it in lists if isinstance(it.data, list) and not it.is_unpaired]
    columns = [_origins_in(converter, list((it or {}).values()), new, same) for it in paired]
    origins = []
    for at, item in enumerate(new):
        olds = [old for column in columns if (old := column[at]) and old is not same[at]]
        if (known := same[at]) is not None:
            origins.append([known, *(old for old in olds if old.written == known.written)])
        else:
            origins.append([old for old in olds if old.written == item] or olds)
    return origins


def _origins_in(
    converter: Converter, olds: list[Stored], new: list[Any], same: list[Stored | None]
) -> list[Stored | None]:
    own, taken = set(olds), set(same)
    found = [old if old in own else None for old in same]
    left = [old for old in olds if old not in taken]
    equal: dict[object, list[Stored]] = defaultdict(list)
    for old in reversed(left):
        equal[_form(old.path[0], old.written)].append(old)
    for at, item in enumerate(new):
        if found[at] is None and (candidates := equal.get(_form(at, item))):
            found[at] = candidates.pop()
    taken = set(found)
    if rest := [old for old in left if old not in taken]:
        unmatched = {at: item for at, item in enumerate(new) if found[at] is None}
        for at, old in _Records(converter, rest).match(unmatched).items():
            found[at] = old
        twins = _confused_twins(left, found)
        return [None if old in twins else old for old in found]
    return found


def _confused_twins(olds: list[Stored], found: list[Stored | None]) -> set[Stored]:
    """Return the items that differ only in unknown fields, unless all are found in their order."""
    groups: dict[str, list[Stored]] = defaultdict(list)
    for old in olds:
        groups[documents.identity(old.written)].append(old)
    places = {old: at for at, old in enumerate(found)}
    twins: set[Stored] = set()
    for first, *others in groups.values():
        order = [places.get(old, -1) for old in (first, *others)]
        is_clear = -1 not in order and order == sorted(order)
        if not is_clear and any(old.foreign() != first.foreign() for old in others):
            twins.update((first, *others))
    return twins


def _form(index: object, item: Any) -> object:
    """A record that equals one at another index can do so by chance."""
    return documents.identity(item), isinstance(item, dict) and index


def _marks(item: Any) -> list[_Mark]:
    pairs = item.items() if isinstance(item, dict) else ()
    return [(key, documents.identity(part)) for key, part in pairs]


class _Records:
    """Finds a record by its first field, if that is unique and no other field points elsewhere."""

    def __init__(self, converter: Converter, olds: list[Stored]) -> None:
        self._converter = converter
        marks = [(mark, old) for old in olds for mark in _marks(old.written)]
        counts = Counter(mark for mark, _ in marks)
        self._by_mark = {mark: old for mark, old in marks if counts[mark] == 1}

    def match(self, items: dict[int, Any]) -> dict[int, Stored]:
        """Return the old records by the new indexes. Of several claims, only an equal item wins."""
        claims: dict[Stored, list[int]] = defaultdict(list)
        for at, item in items.items():
            if old := self._claimed_by(item):
                claims[old].append(at)
        found = {}
        for old, indexes in claims.items():
            best = [at for at in indexes if items[at] == old.written][:1] or indexes
            if len(best) == 1:
                found[best[0]] = old
        return found

    def _claimed_by(self, item: Any) -> Stored | None:
        keys = {mark[0]: self._by_mark[mark] for mark in _marks(item) if mark in self._by_mark}
        if len(olds := set(keys.values())) != 1:
            return None
        old = olds.pop()
        fields = self._converter.fields(old.value)
        return old if (fields[0].written if fields else next(iter(old.written))) in keys else None
