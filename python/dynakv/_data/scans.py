"""Scans of a bucket, shared by the sync and async clients.

The generators here yield results, and between them the native batches that the caller must wait
for before it continues.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TypeVar

from dynakv import _core
from dynakv._common.arguments import check_number
from dynakv._common.exceptions import DynakvError
from dynakv._common.item_keys import KeyName, is_item_keyspace, item_keyspace
from dynakv._common.options import RequestOptions
from dynakv._data.connection import NextTag
from dynakv._data.requests import PART, BucketBase
from dynakv._values.results import GetResult

V = TypeVar("V")


@dataclass(frozen=True)
class Scan:
    """What all pages of a scan have in common."""

    prefix: bytes
    page_size: int
    options: RequestOptions
    only_siblings: bool = False
    collection_prefix: bytes = b""

    def __post_init__(self) -> None:
        check_number("page_size", self.page_size, 1, PART)


def items_of(bucket: BucketBase[V]) -> BucketBase[V]:
    """Return a handle on the items of all collections, under their stored keys."""
    items: BucketBase[V] = BucketBase.__new__(BucketBase)
    items._become(bucket, bucket._codec)
    items._name = item_keyspace(bucket._name)
    return items


def scan_steps(
    bucket: BucketBase[V], scan: Scan, place: bytes, next_tag: NextTag
) -> Iterator[_core.Batch | GetResult[V]]:
    """Yield the keys from a cursor on. A search for siblings goes on to the collections."""
    yield from _keyspace_steps(bucket, scan, place, next_tag)
    if not scan.only_siblings or bucket.properties.conflict != "siblings":
        return
    items, of_items = items_of(bucket), replace(scan, prefix=b"", collection_prefix=scan.prefix)
    for step in _keyspace_steps(items, of_items, b"", next_tag):
        if isinstance(step, GetResult):
            _, collection, sort_key = KeyName.from_stored(items._name, step.key)
            step = GetResult(sort_key, step._got, bucket._codec, bucket._resolver)
            step._collection = collection
        yield step


def _keyspace_steps(
    keyspace: BucketBase[V], scan: Scan, place: bytes, next_tag: NextTag
) -> Iterator[_core.Batch | GetResult[V]]:
    name, options = keyspace._name, scan.options
    while True:
        question = name, scan.prefix, place, scan.page_size, options._r_number
        page = keyspace._connection.native.scan(
            question,
            keyspace._time(options),
            next_tag(),
            precedes_gets=not scan.only_siblings,
            omits_plain=scan.only_siblings,
        )
        yield page
        keys, place = page.take_scan()
        if is_item_keyspace(name):
            names = ((key, KeyName.from_stored(name, key).collection or b"") for key in keys)
            keys = [key for key, within in names if within.startswith(scan.collection_prefix)]
        if keys:
            values = keyspace._start_peek(keys, options._of_owners, next_tag())
            yield values
            for got in keyspace._got_many(keys, values):
                if isinstance(got, DynakvError):
                    raise got
                if got.in_conflict if scan.only_siblings else got.exists:
                    keyspace._hand_over((got,))
                    yield got
        if not place:
            return
