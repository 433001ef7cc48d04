"""Optimistic transactions on one strong partition, for the blocking and the asyncio client."""

from __future__ import annotations

import asyncio
import inspect
from collections import defaultdict
from collections.abc import (
    AsyncIterator,
    Awaitable,
    Callable,
    Generator,
    Iterable,
    Iterator,
)
from datetime import datetime
from typing import Any, Generic, TypeVar, cast, overload

from dynakv import _core
from dynakv._common.arguments import (
    Key,
    Seconds,
    check_number,
)
from dynakv._common.exceptions import (
    ArgumentTypeError,
    ConditionFailed,
)
from dynakv._common.options import RequestOptions
from dynakv._common.reading import counted
from dynakv._data.async_results import AsyncResults
from dynakv._data.attempt import Attempt
from dynakv._data.changes import (
    AsyncChange,
    Deletion,
    UpdateTtl,
    refuse_coroutine,
)
from dynakv._data.connection import no_tag
from dynakv._data.loop import Wakeup
from dynakv._data.ranges import Range
from dynakv._data.requests import PART, BucketBase
from dynakv._data.strong_requests import waited
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult

V = TypeVar("V")
D = TypeVar("D")
R = TypeVar("R")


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

    def get_many(self, keys: Iterable[Key]) -> KeyDict[GetResult[V]]:
        """Read several items as `get` does, in one round trip.

        A second one validates them if another client writes to the partition at that moment.
        """
        return waited(self._attempt.get_many(keys))

    def update(
        self, key: Key, fn: Callable[[V | None], V | Deletion], *, ttl: UpdateTtl = "keep"
    ) -> GetResult[V]:
        """Read an item, and write what `fn` makes of its value; see `Bucket.update`."""
        old, buffer = self._attempt.changing(self.get(key), ttl)
        refuse_coroutine(value := fn(old))
        return buffer(value)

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
        # Concurrent updates of one item would otherwise start from the same value.
        self._updating: defaultdict[bytes, asyncio.Lock] = defaultdict(asyncio.Lock)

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

    async def get_many(self, keys: Iterable[Key]) -> KeyDict[GetResult[V]]:
        """Read several items in one round trip; see `Transaction.get_many`."""
        return await self._wakeup.result_of(self._attempt.get_many(keys))

    async def update(
        self, key: Key, fn: AsyncChange[V], *, ttl: UpdateTtl = "keep"
    ) -> GetResult[V]:
        """Read an item, and write what `fn`, which may be async, makes of its value."""
        async with self._updating[self._attempt.encoded(key)]:
            old, buffer = self._attempt.changing(await self.get(key), ttl)
            value = fn(old)
            return buffer(
                cast("V | Deletion", await value if inspect.isawaitable(value) else value)
            )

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
