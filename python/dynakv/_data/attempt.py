"""The reads and buffered writes of one run of a transaction's function."""

from __future__ import annotations

import heapq
import math
from collections.abc import (
    Callable,
    Iterable,
    Iterator,
    Sequence,
)
from dataclasses import replace
from datetime import datetime
from operator import attrgetter
from typing import Generic, TypeVar, cast

from dynakv import _core
from dynakv._common.arguments import (
    KEY_BYTES_MAX,
    Key,
    Seconds,
    checked_value,
    encode_key,
)
from dynakv._common.exceptions import (
    ConditionFailed,
    ConfigError,
    DynakvError,
    ValueTooLarge,
)
from dynakv._common.expiry import Expiry, expiry_of
from dynakv._common.item_keys import encode_sort_key
from dynakv._common.names import name_bytes
from dynakv._common.options import RequestOptions
from dynakv._common.portable import PortableGot
from dynakv._data.changes import (
    DELETE,
    Deletion,
    UpdateTtl,
    is_change,
    new_expiry,
)
from dynakv._data.connection import NextTag
from dynakv._data.many import iterated_keys
from dynakv._data.ranges import Range
from dynakv._data.requests import BucketBase
from dynakv._data.strong_requests import ITEMS_MAX, Page, Request, Waits, Write
from dynakv._values.batches import ResultDict
from dynakv._values.classes import for_update, with_unknown_fields
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult

V = TypeVar("V")

# With more checks than this, a read first asks whether the partition has changed at all.
_CHECKS_SENT_AT_ONCE = 16


class Attempt(Generic[V]):
    """What one run of a transaction's function has read and written."""

    def __init__(self, keys: BucketBase[V], options: RequestOptions, next_tag: NextTag) -> None:
        self._keys, self._options, self._next_tag = keys, options, next_tag
        self._target = keys._name, keys._stored_key(b"")
        self._state = 0
        self._checks: list[tuple[bytes, int]] = []
        self._range_checks: list[tuple[bytes, bytes, int]] = []
        self._found: dict[bytes, _core.Got] = {}
        # What ranges have returned, if a put may keep its unknown fields.
        self._listed: dict[bytes, _core.Got] = {}
        self._writes: dict[bytes, Write] = {}
        self.is_over = False
        #: Kept, because the function may catch it.
        self.conflict: ConditionFailed | None = None

    def get(self, key: Key) -> Waits[GetResult[V]]:
        """Read an item, at most once."""
        encoded = self.encoded(key)
        yield from self._fetch([encoded])
        return self._known(encoded)

    def get_many(self, keys: Iterable[Key]) -> Waits[KeyDict[GetResult[V]]]:
        """Read items together, each at most once."""
        self._check_open()
        encoded = dict.fromkeys(map(self.encoded, iterated_keys(keys)))
        yield from self._fetch(encoded)
        return ResultDict({key: self._known(key) for key in encoded})

    def changing(
        self, found: GetResult[V], ttl: UpdateTtl
    ) -> tuple[V | None, Callable[[V | Deletion], GetResult[V]]]:
        """Return the argument of an update's function, and what buffers that function's result."""
        expiry = new_expiry(ttl) or Expiry(at_ms=found._expires_at_ms)
        old = found.siblings[0].value if found.exists else None
        codec = for_update(self._keys._codec, found.siblings, old)

        def buffer(value: V | Deletion) -> GetResult[V]:
            self._check_open()
            if not is_change(found, old, value):
                return found
            if value is DELETE:
                self.delete(found.key)
            else:
                self._buffer(found.key, checked_value(codec.dump(value, found.key)), expiry)
            return self._known(found.key)

        return old, buffer

    def put(self, key: Key, value: V, ttl: Seconds | None, expires_at: datetime | None) -> None:
        """Buffer a write."""
        encoded, raw = self._keys._item(self.encoded(key), value)
        if self._keys._keeps_fields and (olds := self._old_values(encoded)):
            raw = checked_value(with_unknown_fields(self._keys._codec, encoded, raw, olds) or raw)
        self._buffer(encoded, raw, expiry_of(ttl, expires_at))

    def delete(self, key: Key) -> None:
        """Buffer a delete."""
        encoded = self.encoded(key)
        self._writes[encoded] = Write(encoded, is_delete=True)

    def unbounded(self, *, reverse: bool, limit: int | None, page_size: int) -> Range:
        """Return the range of all keys."""
        whole = Range(reverse=reverse, limit=limit, page_size=page_size)
        return whole if self._target[1] else replace(whole, key_bytes_max=KEY_BYTES_MAX)

    def range(self, wanted: Range) -> Iterator[_core.Batch | GetResult[V]]:
        """Yield the range, with the writes that were buffered when each page was read."""
        start, stop, left, reverse = wanted.start, wanted.stop, wanted.limit, wanted.reverse
        while left != 0 and (stop is None or start < stop):
            count = wanted.page_size if left is None else min(wanted.page_size, left)
            (page,) = yield from self._read([Request(range=(start, stop or b"", reverse, count))])
            first, end = (page.next or start, stop) if reverse else (start, page.next or stop)
            self._range_checks.append((first, end or b"", page.digest))
            if self._keys._keeps_fields:
                self._listed.update((key, got) for key, _, got in page.items)
            items = self._with_own_writes(page, first, end, reverse=reverse)[:left]
            yield from items
            if not page.next:
                return
            start, stop = (start, page.next) if reverse else (page.next, stop)
            left = None if left is None else left - len(items)

    def commit(self) -> Waits[None]:
        """Apply the writes. Without any, the last read has validated all the others."""
        if self.conflict is not None:
            raise self.conflict
        if self._writes:
            writes = list(self._writes.values())
            yield from self._send([Request(0, self._checks, self._range_checks, writes)])

    def _buffer(self, key: bytes, raw: bytes, expiry: Expiry) -> None:
        content_type = name_bytes(self._keys._codec.content_type)
        ttl_ms = math.ceil(expiry.ttl * 1000)
        stored = raw, content_type, ttl_ms, expiry.at_ms
        self._writes[key] = Write(key, False, *stored)  # noqa: FBT003

    def _fetch(self, keys: Iterable[bytes]) -> Waits[None]:
        unread = [key for key in keys if key not in self._writes and key not in self._found]
        if not unread:
            return
        if len(unread) > ITEMS_MAX:
            raise ValueTooLarge(f"a transaction can read at most {ITEMS_MAX:,} items")
        pages = yield from self._read([Request(read=key) for key in unread])
        items = [
            page.items[0] if page.items else (key, 0, self._absent(key))
            for key, page in zip(unread, pages, strict=True)
        ]
        self._checks += [(key, version) for key, version, _ in items]
        if len(pages) > 1 and not all(page.state == pages[0].state != 0 for page in pages):
            # A write has come between the reads, so the function must wait for their validation.
            self._state = 0
            yield from self._read([Request(read=unread[0])])
        self._found.update((key, got) for key, _, got in items)

    def _known(self, key: bytes) -> GetResult[V]:
        write = self._writes.get(key)
        return self._keys._got(key, self._found[key]) if write is None else self._own(write)

    def _old_values(self, key: bytes) -> list[bytes]:
        """Return what the transaction has read or written of a key."""
        if (write := self._writes.get(key)) is not None:
            return [] if write.is_delete else [write.value]
        got = self._found.get(key) or self._listed.get(key)
        return [] if got is None else [each[0] for each in self._keys._got(key, got)._versions]

    def encoded(self, key: Key) -> bytes:
        self._check_open()
        encoded = encode_sort_key(key) if self._target[1] else encode_key(key)
        if not encoded:
            raise ConfigError("a key must not be empty")
        return encoded

    def _check_open(self) -> None:
        if self.is_over:
            raise ConfigError(
                "the transaction has ended; use it, and the iterators of its ranges, only within "
                "the function that was passed to transact"
            )

    def _absent(self, key: bytes) -> _core.Got:
        return _core.absent_got((self._keys._name, self._keys._stored_key(key)))

    def _own(self, write: Write) -> GetResult[V]:
        absent = self._keys._got(write.key, self._absent(write.key))
        now_ms = round(self._keys._connection.wall_clock() * 1000)
        at_ms = now_ms + write.ttl_ms if write.ttl_ms else write.expires_at_ms
        if write.is_delete or 0 < at_ms <= now_ms:
            return absent
        when = PortableGot([], [], all_answered=False, strict=True, explain=None, read_at_ms=now_ms)
        value = self._keys._codec.load(write.value, write.key)
        own = GetResult._made(absent, value, write.value, absent.context, when, at_ms)
        own.siblings[0]._codec = self._keys._codec  # so that an update finds its unknown fields
        return own

    def _with_own_writes(
        self, page: Page, first: bytes, end: bytes | None, *, reverse: bool
    ) -> list[GetResult[V]]:
        stored = [
            self._keys._got(key, got) for key, _, got in page.items if key not in self._writes
        ]
        own = [
            found
            for key, write in self._writes.items()
            if first <= key and (end is None or key < end) and (found := self._own(write)).exists
        ]
        by_key = attrgetter("key")
        own.sort(key=by_key, reverse=reverse)
        return list(heapq.merge(stored, own, key=by_key, reverse=reverse))

    def _read(self, requests: Sequence[Request]) -> Waits[list[Page]]:
        """Return their pages. All earlier reads are valid in the state of the first one."""
        self._check_open()
        if self.conflict is not None:
            raise self.conflict
        count = len(self._checks) + len(self._range_checks)
        if self._state and _CHECKS_SENT_AT_ONCE < count < ITEMS_MAX and len(requests) == 1:
            state = self._state
            pages = yield from self._pages(requests)
            if pages[0].state == state == self._state:
                return pages
        while True:
            count = len(self._checks) + len(self._range_checks)
            checked = requests[0]._replace(checks=self._checks, range_checks=self._range_checks)
            pages = yield from self._pages([checked, *requests[1:]])
            # Otherwise a concurrent task's read has ended meanwhile, and was not validated.
            if count == len(self._checks) + len(self._range_checks):
                self._state = pages[0].state
                return pages

    def _pages(self, requests: Sequence[Request]) -> Waits[list[Page]]:
        return [Page.of(each, self._target) for each in (yield from self._send(requests))]

    def _send(self, requests: Sequence[Request]) -> Waits[list[_core.Wrote]]:
        native, timeout = self._keys._connection.native, self._keys._time(self._options)

        def start(part: Sequence[Request]) -> _core.Batch:
            targeted = [(self._target, each) for each in part]
            return _core.transact(native, targeted, (timeout, self._next_tag()))

        replies = yield from self._keys._in_parts(requests, start, lambda _, it: it.take_writes())
        for reply in replies:
            if isinstance(reply, ConditionFailed):
                reply.result, self.conflict = None, reply
            if isinstance(reply, DynakvError):
                raise reply
        return cast("list[_core.Wrote]", replies)
