"""Optimistic transactions on one strong partition, for the blocking and the asyncio client."""

from __future__ import annotations

import heapq
import inspect
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterator
from dataclasses import replace
from datetime import datetime
from operator import attrgetter
from typing import Any, Generic, TypeVar, cast, overload

from dynakv import _core
from dynakv._common.arguments import (
    KEY_BYTES_MAX,
    Key,
    Seconds,
    check_number,
    checked_value,
    encode_key,
)
from dynakv._common.exceptions import ArgumentTypeError, ConditionFailed, ConfigError
from dynakv._common.expiry import expiry_of
from dynakv._common.item_keys import encode_sort_key
from dynakv._common.names import name_bytes
from dynakv._common.options import RequestOptions
from dynakv._common.portable import PortableGot
from dynakv._common.reading import counted
from dynakv._data.async_results import AsyncResults
from dynakv._data.connection import NextTag, no_tag
from dynakv._data.loop import Wakeup
from dynakv._data.ranges import Range
from dynakv._data.requests import PART, BucketBase
from dynakv._data.strong_requests import ITEMS_MAX, Page, Request, Waits, Write, waited
from dynakv._values.classes import with_unknown_fields
from dynakv._values.read_memory import Raws
from dynakv._values.results import GetResult

V = TypeVar("V")
D = TypeVar("D")
R = TypeVar("R")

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
        encoded = self._encoded(key)
        if encoded in self._writes:
            return self._own(self._writes[encoded])
        if encoded not in self._found:
            page = yield from self._read(Request(read=encoded))
            _, version, got = page.items[0] if page.items else (b"", 0, self._absent(encoded))
            self._checks.append((encoded, version))
            self._found[encoded] = got
        return self._keys._got(encoded, self._found[encoded])

    def put(self, key: Key, value: V, ttl: Seconds | None, expires_at: datetime | None) -> None:
        """Buffer a write."""
        encoded, raw = self._keys._item(self._encoded(key), value)
        if self._keys._keeps_fields and (olds := self._old_values(encoded)):
            raw = checked_value(with_unknown_fields(self._keys._codec, encoded, raw, olds) or raw)
        seconds, at_ms = expiry_of(ttl, expires_at)
        content_type = name_bytes(self._keys._codec.content_type)
        ttl_ms = math.ceil(seconds * 1000)
        write = Write(encoded, False, raw, content_type, ttl_ms, at_ms)  # noqa: FBT003
        self._writes[encoded] = write

    def delete(self, key: Key) -> None:
        """Buffer a delete."""
        encoded = self._encoded(key)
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
            page = yield from self._read(Request(range=(start, stop or b"", reverse, count)))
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
            yield from self._send(Request(0, self._checks, self._range_checks, writes))

    def _old_values(self, key: bytes) -> Raws:
        """Return what the transaction has read or written of a key."""
        if (write := self._writes.get(key)) is not None:
            return () if write.is_delete else (write.value,)
        got = self._found.get(key) or self._listed.get(key)
        return () if got is None else self._keys._got(key, got)._raws

    def _encoded(self, key: Key) -> bytes:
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
        return GetResult._made(absent, value, write.value, absent.context, when, at_ms)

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

    def _read(self, request: Request) -> Waits[Page]:
        self._check_open()
        if self.conflict is not None:
            raise self.conflict
        count = len(self._checks) + len(self._range_checks)
        if self._state and _CHECKS_SENT_AT_ONCE < count < ITEMS_MAX:
            state = self._state
            page = Page.of((yield from self._send(request)), self._target)
            if page.state == state == self._state:
                return page
        while True:
            count = len(self._checks) + len(self._range_checks)
            checked = request._replace(checks=self._checks, range_checks=self._range_checks)
            page = Page.of((yield from self._send(checked)), self._target)
            # Otherwise a concurrent task's read has ended meanwhile, and was not validated.
            if count == len(self._checks) + len(self._range_checks):
                self._state = page.state
                return page

    def _send(self, request: Request) -> Waits[_core.Wrote]:
        terms = self._keys._time(self._options), self._next_tag()
        batch = _core.transact(self._keys._connection.native, [(self._target, request)], terms)
        yield batch
        try:
            return batch.take_write()
        except ConditionFailed as error:
            error.result, self.conflict = None, error
            raise


class Transaction(Generic[V]):
    """The reads and writes of one transaction; passed to the function of `Collection.transact`.

    All reads see one state of the partition, together with the transaction's own writes. Writes
    are sent when the function returns. The object must not be used after that, or by other threads.
    """

    def __init__(self, attempt: Attempt[V]) -> None:
        self._attempt = attempt

    def get(self, key: Key) -> GetResult[V]:
        """Read an item; the transaction commits only if it is unchanged, or still absent."""
        return waited(self._attempt.get(key))

    @overload
    def get_value(self, key: Key, default: None = None) -> V | None: ...
    @overload
    def get_value(self, key: Key, default: D) -> V | D: ...
    def get_value(self, key: Key, default: D | None = None) -> V | D | None:
        """Return an item's value, or `default` if it has none; see `get`."""
        found = self.get(key)
        return found.value if found.exists else default

    def put(
        self, key: Key, value: V, *, ttl: Seconds | None = None, expires_at: datetime | None = None
    ) -> None:
        """Write an item when the transaction commits; see `Bucket.put` for the expiry."""
        self._attempt.put(key, value, ttl, expires_at)

    def delete(self, key: Key) -> None:
        """Delete an item when the transaction commits."""
        self._attempt.delete(key)

    def range(
        self,
        start: Key | None = None,
        stop: Key | None = None,
        *,
        prefix: Key = b"",
        after: Key | None = None,
        reverse: bool = False,
        limit: int | None = None,
        page_size: int = PART,
    ) -> Iterator[GetResult[V]]:
        """Iterate over items, with the arguments of `Collection.range`.

        The transaction commits only if no item was added, changed or deleted in the pages that
        were read. Give a `limit` to read no further than needed.
        """
        wanted = self._attempt.unbounded(reverse=reverse, limit=limit, page_size=page_size)
        return self._items(wanted.within(start, stop, prefix, after))

    def _items(self, wanted: Range) -> Iterator[GetResult[V]]:
        for step in self._attempt.range(wanted):
            if isinstance(step, _core.Batch):
                step.wait()
            else:
                yield step


class _Buffered:
    """The result of a write that has been buffered: awaiting it is allowed, and not needed."""

    def __await__(self) -> Generator[Any, None, None]:
        yield from ()


class AsyncTransaction(Generic[V]):
    """A `Transaction` for asyncio. Reads are awaited; awaiting `put` and `delete` is optional."""

    def __init__(self, attempt: Attempt[V], wakeup: Wakeup) -> None:
        self._attempt, self._wakeup = attempt, wakeup

    async def get(self, key: Key) -> GetResult[V]:
        """Read an item; see `Transaction.get`."""
        return await self._wakeup.result_of(self._attempt.get(key))

    @overload
    async def get_value(self, key: Key, default: None = None) -> V | None: ...
    @overload
    async def get_value(self, key: Key, default: D) -> V | D: ...
    async def get_value(self, key: Key, default: D | None = None) -> V | D | None:
        """Return an item's value, or `default` if it has none; see `Transaction.get`."""
        found = await self.get(key)
        return found.value if found.exists else default

    def put(
        self, key: Key, value: V, *, ttl: Seconds | None = None, expires_at: datetime | None = None
    ) -> Awaitable[None]:
        """Write an item when the transaction commits; see `Transaction.put`."""
        self._attempt.put(key, value, ttl, expires_at)
        return _Buffered()

    def delete(self, key: Key) -> Awaitable[None]:
        """Delete an item when the transaction commits."""
        self._attempt.delete(key)
        return _Buffered()

    def range(
        self,
        start: Key | None = None,
        stop: Key | None = None,
        *,
        prefix: Key = b"",
        after: Key | None = None,
        reverse: bool = False,
        limit: int | None = None,
        page_size: int = PART,
    ) -> AsyncIterator[GetResult[V]]:
        """Iterate over items, with ``async for``; see `Transaction.range`."""
        wanted = self._attempt.unbounded(reverse=reverse, limit=limit, page_size=page_size)
        return AsyncResults(
            self._wakeup, self._attempt.range(wanted.within(start, stop, prefix, after))
        )


def _check_arguments(fn: object, attempts: int) -> None:
    if not callable(fn):
        raise ArgumentTypeError(f"transact takes a function, not {type(fn).__name__}")
    check_number("attempts", attempts, 1, 1_000_000)


def _exhausted(conflict: ConditionFailed | None, attempts: int) -> ConditionFailed:
    reason = conflict.message if conflict is not None else ""
    return ConditionFailed(
        f"the transaction conflicted in {counted(attempts, 'attempt')}: {reason}"
    )


def _check_result(result: object) -> None:
    """Refuse the result of a function whose body has not run."""
    if inspect.iscoroutine(result):
        result.close()
        raise ArgumentTypeError("an async function needs the transact of connect_async()")
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise ArgumentTypeError(
            "a transaction cannot return a generator, which would run after it; return a list"
        )


def transact(
    keys: BucketBase[V], fn: Callable[[Transaction[V]], R], attempts: int, options: RequestOptions
) -> R:
    """Run `fn` until it commits; see `Collection.transact`."""
    _check_arguments(fn, attempts)
    for number in range(1, attempts + 1):
        attempt = Attempt(keys, options, no_tag)
        try:
            result = fn(Transaction(attempt))
            _check_result(result)
            waited(attempt.commit())
        except Exception:
            if attempt.conflict is None:
                raise
        else:
            return result
        finally:
            attempt.is_over = True
        if number < attempts:
            keys._connection.pause(keys._connection.backoff(number))
    raise _exhausted(attempt.conflict, attempts)


async def transact_async(
    keys: BucketBase[V],
    fn: Callable[[AsyncTransaction[V]], Awaitable[R]],
    attempts: int,
    options: RequestOptions,
    wakeup: Wakeup,
) -> R:
    """Run `fn` until it commits; see `AsyncCollection.transact`."""
    _check_arguments(fn, attempts)
    for number in range(1, attempts + 1):
        attempt = Attempt(keys, options, wakeup.next_tag)
        try:
            called: object = fn(AsyncTransaction(attempt, wakeup))
            result = await called if inspect.isawaitable(called) else called
            _check_result(result)
            await wakeup.result_of(attempt.commit())
        except Exception:
            if attempt.conflict is None:
                raise
        else:
            return cast(R, result)
        finally:
            attempt.is_over = True
        if number < attempts:
            await wakeup.pause(keys._connection.backoff(number))
    raise _exhausted(attempt.conflict, attempts)
