"""Range reads of collections, shared by the sync and async clients.

The generators here yield results, and between them the native batches that the caller must wait
for before it continues.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Self, TypeVar, cast

from dynakv import _core
from dynakv._common.arguments import Key, check_number, key_bytes
from dynakv._common.exceptions import (
    ArgumentTypeError,
    DynakvError,
    KeyTooLarge,
)
from dynakv._common.expiry import PERMANENT, Expiry
from dynakv._common.item_keys import (
    LAST_SORT_KEY,
    SORT_KEY_BYTES_MAX,
    KeyName,
    bucket_of,
    encode_partition_key,
    item_key,
    item_keyspace,
)
from dynakv._common.names import name_from
from dynakv._common.options import RequestOptions
from dynakv._common.reading import counted
from dynakv._core import Context
from dynakv._data.conditions import PLAIN
from dynakv._data.connection import Connection, NextTag
from dynakv._data.requests import PART, BucketBase, PutItem, reworded
from dynakv._values.results import GetResult

V = TypeVar("V")

PAGE_SIZE_MAX = 1024  # ScanOptions::range_record_count


def _bound(name: str, key: Key, bytes_max: int) -> bytes:
    encoded = key_bytes(key)
    if len(encoded) > bytes_max:
        raise KeyTooLarge(f"{name} has {len(encoded)} bytes; a sort key has at most {bytes_max}")
    return encoded


@dataclass(frozen=True)
class Range:
    """The sort keys in [start, stop), and how to read them."""

    start: bytes = b""
    stop: bytes | None = None
    reverse: bool = False
    limit: int | None = None
    page_size: int = PART
    key_bytes_max: int = SORT_KEY_BYTES_MAX

    def __post_init__(self) -> None:
        if not isinstance(self.reverse, bool):
            raise ArgumentTypeError(f"reverse is {self.reverse!r}; use True or False")
        if self.limit is not None:
            check_number("limit", self.limit, 0, 1 << 63)
        check_number("page_size", self.page_size, 1, PAGE_SIZE_MAX)

    def within(
        self,
        start: Key | None = None,
        stop: Key | None = None,
        prefix: Key = b"",
        after: Key | None = None,
    ) -> Range:
        """Return the part of the range that meets all of these conditions.

        Examples
        --------
        >>> Range().within(start="a5", prefix="a")
        Range(start=b'a5', stop=b'b', ...)
        """
        first = _bound("prefix", prefix, self.key_bytes_max)
        starts, stops = [self.start, first], [self.stop]
        if stem := first.rstrip(b"\xff"):
            stops.append(stem[:-1] + bytes([stem[-1] + 1]))
        if start is not None:
            starts.append(_bound("start", start, self.key_bytes_max))
        if stop is not None:
            stops.append(_bound("stop", stop, self.key_bytes_max))
        cursor = b"" if after is None else _bound("after", after, self.key_bytes_max)
        if cursor and self.reverse:
            stops.append(cursor)
        elif cursor:
            starts.append(cursor + b"\0")
        end = min((each for each in stops if each is not None), default=None)
        return replace(self, start=max(starts), stop=end)


class CollectionBase(BucketBase[V]):
    """A collection as its requests see it: `_name` is the keyspace, and keys get a prefix."""

    _partition_key: bytes
    _prefix: bytes

    @classmethod
    def _of(cls, bucket: BucketBase[V], partition_key: Key) -> Self:
        collection = cls.__new__(cls)
        collection._become(bucket, bucket._codec)
        collection._name = item_keyspace(bucket._name)
        collection._partition_key = encode_partition_key(partition_key)
        collection._prefix = item_key(collection._partition_key)
        return collection

    @property
    def name(self) -> str:
        """The name of the bucket that holds the collection."""
        return name_from(bucket_of(self._name))

    @property
    def partition_key(self) -> bytes:
        """The key that names the collection and determines its owners."""
        return self._partition_key

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._partition_key!r} of {self.name!r}>"

    def _stored_key(self, key: bytes) -> bytes:
        return self._prefix + key

    def _start_get(self, keys: Sequence[bytes], options: RequestOptions, tag: int) -> _core.Batch:
        return super()._start_get([self._prefix + key for key in keys], options, tag)

    def _start_peek(
        self,
        keys: Sequence[bytes],
        options: RequestOptions,
        tag: int,
        timeout: float | None = None,
    ) -> _core.Batch:
        return super()._start_peek([self._prefix + key for key in keys], options, tag, timeout)

    def _start_put(
        self,
        items: Sequence[PutItem],
        options: RequestOptions,
        tag: int,
        context: Context | None = None,
        condition: int = PLAIN,
        expiry: Expiry = PERMANENT,
        timeout: float | None = None,
    ) -> _core.Batch:
        stored = [cast(PutItem, (self._prefix + item[0], *item[1:])) for item in items]
        return super()._start_put(stored, options, tag, context, condition, expiry, timeout)

    def _start_delete(
        self,
        key: bytes,
        options: RequestOptions,
        tag: int,
        context: Context | None,
        condition: int = PLAIN,
    ) -> _core.Batch:
        return super()._start_delete(self._prefix + key, options, tag, context, condition)

    def _pages(
        self, wanted: Range, options: RequestOptions, next_tag: NextTag
    ) -> Iterator[_core.Batch | list[GetResult[V]]]:
        """Yield the range page by page. The session has not seen these results."""
        start, stop, left = wanted.start, wanted.stop, wanted.limit
        codec, resolver = self._codec, self._resolver
        while left != 0 and (stop is None or start < stop):
            count = wanted.page_size if left is None else min(wanted.page_size, left)
            bounds = (start, stop or b"", wanted.reverse, count)
            terms = (options.read_choices, self._time(options), self._flow().number)
            native = self._connection.native
            batch = native.item_range((self._name, self._prefix), bounds, (*terms, next_tag()))
            yield batch
            items, cursor = batch.take_items()
            page = [GetResult(key, got, codec, resolver) for key, got in items]
            yield page
            if not cursor:
                return
            start, stop = (start, cursor) if wanted.reverse else (cursor, stop)
            left = None if left is None else left - len(page)

    def _items(
        self, wanted: Range, options: RequestOptions, next_tag: NextTag, *, siblings: bool = False
    ) -> Iterator[_core.Batch | GetResult[V]]:
        """Yield the range item by item. The session sees an item only when it is yielded."""
        for step in self._pages(wanted, options, next_tag):
            if not isinstance(step, list):
                yield step
                continue
            for found in step:
                if siblings and not found.in_conflict:
                    continue
                self._hand_over((found,))
                yield found

    def _deletions(
        self, wanted: Range, options: RequestOptions, next_tag: NextTag
    ) -> Iterator[_core.Batch | int]:
        """Delete each page with the contexts that it was read with; yield the count so far."""
        deleted = 0
        wanted = replace(wanted, page_size=min(wanted.page_size, self._connection.window))
        try:
            for step in self._pages(wanted, options, next_tag):
                if not isinstance(step, list):
                    yield step
                elif step:
                    keys, failure = yield from self._delete_unchanged(step, options, next_tag())
                    deleted += len(keys)
                    if failure is not None:
                        raise failure
                    yield deleted
        except DynakvError as error:
            if not deleted:
                raise
            progress = f"{counted(deleted, 'item')} had been deleted; repeat the call for the rest"
            raise reworded(error, f"{error.message}; {progress}") from None


def may_have_items(connection: Connection, bucket: bytes, timeout: float) -> bool:
    """Return False if the bucket is known to have no items; this blocks.

    If the cluster is unavailable, the answer is True, so that the caller's own read reports it.
    """
    native, keyspace, place = connection.native, item_keyspace(bucket), b""
    try:
        while True:
            batch = native.scan((keyspace, b"", place, 1, 0), timeout, 0)
            batch.wait()
            keys, place = batch.take_scan()
            if keys or not place:
                return bool(keys)
    except DynakvError:
        return True


def partition_keys(
    bucket: BucketBase[Any], options: RequestOptions, next_tag: NextTag, after: bytes | None = None
) -> Iterator[_core.Batch | bytes]:
    """Yield the partition key of each collection that has an item."""
    native, keyspace = bucket._connection.native, item_keyspace(bucket._name)
    place = b"" if after is None else _core.place_behind(keyspace, item_key(after, LAST_SORT_KEY))
    while True:
        question = keyspace, b"", place, PART, options._r_number
        batch = native.scan(question, bucket._time(options), next_tag())
        yield batch
        keys, place = batch.take_scan()
        samples = {KeyName.from_stored(keyspace, key).collection or b"": key for key in keys}
        if samples:
            # A scan also lists what only a stale replica has, so one item of each is read. Of a
            # strong collection it may list only the head, which is no item.
            asked = [key for name, key in samples.items() if key != item_key(name)]
            found: dict[bytes, _core.Got | DynakvError] = {}
            if asked:
                choices, timeout = options._of_owners.read_choices, bucket._time(options)
                batch = native.get(keyspace, asked, choices, timeout, 0, next_tag())
                yield batch
                found = dict(zip(asked, batch.take_gets(), strict=True))
            for partition_key, key in samples.items():
                if isinstance(got := found.get(key), DynakvError):
                    raise got
                if GetResult(b"", got, bucket._codec).exists:
                    yield partition_key
                    continue
                collection = CollectionBase._of(bucket, partition_key)
                for step in collection._pages(Range(limit=1), options, next_tag):
                    if not isinstance(step, list):
                        yield step
                    elif step:
                        yield partition_key
        if not place:
            return
        if samples:  # the rest of the last collection, which may be most of the bucket
            end = item_key(next(reversed(samples)), LAST_SORT_KEY)
            place = max(place, _core.place_behind(keyspace, end))
