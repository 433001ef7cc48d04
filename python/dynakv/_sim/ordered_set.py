"""A set that iterates in insertion order, to replace those that libraries order by address."""

from __future__ import annotations

from collections.abc import Iterator, MutableMapping, MutableSet
from typing import Generic, TypeVar

T = TypeVar("T")


class OrderedSet(MutableSet[T], Generic[T]):
    """The keys of a dict, or of a ``WeakKeyDictionary``."""

    def __init__(self, keys: MutableMapping[T, None]) -> None:
        self._keys = keys

    def __contains__(self, item: object) -> bool:
        return item in self._keys

    def __iter__(self) -> Iterator[T]:
        return iter(list(self._keys))

    def __len__(self) -> int:
        return len(self._keys)

    def add(self, value: T) -> None:
        self._keys[value] = None

    def discard(self, value: T) -> None:
        self._keys.pop(value, None)

    def clear(self) -> None:
        self._keys.clear()
