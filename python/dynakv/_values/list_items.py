"""Recognises the items of a list that an update has changed.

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
_Mark = tuple[str, bytes]


def origins_of_items(
    converter: Converter, lists: Sequence[Stored], new: list[Any], same: list[Stored | None]
) -> list[Stored | None]:
    """Return the old item that each new one continues, given those that are the same object."""
    found, taken = list(same), set(same)
    paired = (it.parts for it in lists if isinstance(it.data, list) and not it.is_unpaired)
    left = [old for parts in paired for old in (parts or {}).values() if old not in taken]
    equal: dict[object, list[Stored]] = defaultdict(list)
    for old in reversed(left):
        equal[_form(old.path[0], old.written)].append(old)
    for index, item in enumerate(new):
        if found[index] is None and (olds := equal.get(_form(index, item))):
            found[index] = olds.pop()
    taken = set(found)
    records = _Records(converter, [old for old in left if old not in taken])
    return [old or records.take(item) for old, item in zip(found, new, strict=True)]


def _form(index: object, item: Any) -> object:
    """A record that equals one at another index can do so by chance."""
    return documents.write(item), isinstance(item, dict) and index


def _marks(item: Any) -> list[_Mark]:
    pairs = item.items() if isinstance(item, dict) else ()
    return [(key, documents.write(part)) for key, part in pairs]


class _Records:
    """Finds a record by its first field, if that is unique and no other field points elsewhere."""

    def __init__(self, converter: Converter, olds: list[Stored]) -> None:
        self._converter = converter
        marks = [(mark, old) for old in olds for mark in _marks(old.written)]
        counts = Counter(mark for mark, _ in marks)
        self._by_mark = {mark: old for mark, old in marks if counts[mark] == 1}
        self._left = set(olds)

    def take(self, item: Any) -> Stored | None:
        if not self._left:
            return None
        keys = {mark[0]: self._by_mark[mark] for mark in _marks(item) if mark in self._by_mark}
        if len(olds := set(keys.values())) != 1 or (old := olds.pop()) not in self._left:
            return None
        fields = self._converter.fields(old.value)
        if (fields[0].written if fields else next(iter(old.written))) not in keys:
            return None
        self._left.remove(old)
        return old
