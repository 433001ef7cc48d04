"""Finds the largest keys and collections of a bucket."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import NamedTuple

from dynakv import _core
from dynakv._backup.elements import Part
from dynakv._backup.format import Record
from dynakv._common.item_keys import KeyName


class KeySize(NamedTuple):
    """The size of a key or a collection; listed by `Admin.largest_keys`.

    Parameters
    ----------
    key : bytes
        For a collection, its partition key.
    size : int
        The bytes of all its siblings, members, fields or items, in one replica.
    items : int or None
        The number of items of a collection; None for a plain key.
    """

    key: bytes
    size: int
    items: int | None


def sizes_of(records: Iterable[Record], wall_ms: int, *, has_parts: bool) -> Iterator[KeySize]:
    """Yield the size of each key and collection. The records of one must be consecutive."""

    def whole(record: Record) -> tuple[bytes, bool]:
        name = KeyName.from_stored(*record[:2])
        return name.collection or name.key, name.collection is not None

    for (key, is_collection), group in groupby(records, whole):
        size = count = 0
        for _, _, stored in group:
            count += 1
            if has_parts and (part := Part.of(stored)) is not None:
                size += sum(len(name) + len(value) for name, value in part.elements)
            else:
                size += _core.content_bytes(stored, wall_ms)
        yield KeySize(key, size, count if is_collection else None)
