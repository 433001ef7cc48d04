"""Operations on buckets and collections for asyncio."""

from __future__ import annotations

from collections.abc import (
    AsyncGenerator,
    AsyncIterator,
    Awaitable,
    Callable,
    Iterable,
    Mapping,
)
from datetime import datetime
from functools import partial
from typing import Any, Never, Self, TypeVar, Unpack, overload

from dynakv import _core
from dynakv._common.arguments import Key, Seconds, encode_key
from dynakv._common.exceptions import ConditionFailed, DynakvError
from dynakv._common.expiry import expiry_of
from dynakv._common.options import OptionArguments
from dynakv._core import Context
from dynakv._data import many
from dynakv._data.async_results import AsyncResults
from dynakv._data.async_typed import AsyncCounter, AsyncMap, AsyncSet
from dynakv._data.changes import AsyncChange, UpdateTtl
from dynakv._data.conditions import context_and_condition, precondition
from dynakv._data.continuing import completed_item
from dynakv._data.feed import FEED_LIMIT, Feed, FeedTerms
from dynakv._data.flows import of_caller
from dynakv._data.guesses import refuse_default, refuse_value
from dynakv._data.locks import AsyncLock
from dynakv._data.loop import Wakeup
from dynakv._data.matches import AsyncMatches, Query, Wanted
from dynakv._data.patch import Patch
from dynakv._data.ranges import CollectionBase, Range, partition_keys
from dynakv._data.requests import ATTEMPTS, PART, STRONG_ATTEMPTS, BucketBase
from dynakv._data.scans import Scan, scan_steps
from dynakv._data.transactions import AsyncTransaction, transact_async
from dynakv._data.typed_base import touch
from dynakv._data.update import Update
from dynakv._data.watch import AsyncChanges, Watch
from dynakv._values.change_batch import ChangeBatch
from dynakv._values.codecs import Codec
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult, PutResult, Resolver
from dynakv._values.terms import Term

V = TypeVar("V")
D = TypeVar("D")
R = TypeVar("R")


class AsyncKeyOperations(BucketBase[V]):
    """The asyncio operations that buckets and collections have in common."""

    _wakeup: Wakeup

    def with_options(self, **options: Unpack[OptionArguments]) -> Self:
        """Return a handle with different default options that shares the same connections."""
        derived = type(self).__new__(type(self))
        derived.__dict__.update(self.__dict__)
        derived._options = self._merged(options)
        return derived

    def _in_current_flow(self) -> Self:
        flow = self._flow()
        if flow is self._flow:
            return self
        handle = type(self).__new__(type(self))
        handle.__dict__.update(self.__dict__)
        handle._flow = flow
        return handle

    @of_caller
    async def get(
        self, key: Key, *_default: Never, **options: Unpack[OptionArguments]
    ) -> GetResult[V]:
        """Read a key; see `Bucket.get`."""
        if _default or "default" in options:
            refuse_default()
        merged = self._merged(options)
        encoded = encode_key(key)
        batch = self._start_get((encoded,), merged, self._wakeup.next_tag())
        await self._wakeup.finished(batch)
        return self._seen(encoded, batch)

    async def _confirmed_get(self, key: Key, **options: Unpack[OptionArguments]) -> GetResult[V]:
        merged = self._merged(options)._confirming
        encoded = encode_key(key)
        batch = self._start_get((encoded,), merged, self._wakeup.next_tag())
        await self._wakeup.finished(batch)
        return self._seen(encoded, batch)

    @overload
    async def get_value(
        self,
        key: Key,
        default: None = None,
        *,
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> V | None: ...
    @overload
    async def get_value(
        self,
        key: Key,
        default: D,
        *,
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> V | D: ...
    @of_caller  # type: ignore[misc]  # its parameters are those of the overloads
    async def get_value(
        self,
        key: Key,
        default: D | None = None,
        *,
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> V | D | None:
        """Return a key's value, or `default` if it has none; see `Bucket.get_value`."""
        found = await self._confirmed_get(key, **options)
        return found.resolve(resolver).value if found.exists else default

    @of_caller
    async def put(
        self,
        key: Key,
        value: V,
        *,
        context: Context | None = None,
        overwrite: bool = False,
        if_absent: bool = False,
        if_context: bool | Context = False,
        ttl: Seconds | None = None,
        expires_at: datetime | None = None,
        **options: Unpack[OptionArguments],
    ) -> PutResult:
        """Write a value; see `Bucket.put`."""
        context, condition = context_and_condition(
            context, if_context, overwrite=overwrite, if_absent=if_absent
        )
        encoded = encode_key(key)
        item, expiry = self._item(encoded, value), expiry_of(ttl, expires_at)
        wakeup, merged, completed = self._wakeup, self._merged(options), None
        if self._continues:
            completing = completed_item(self, item, (context, condition), merged, wakeup.next_tag)
            completed = await wakeup.result_of(completing)
        items = (completed or item,)
        batch = self._start_put(items, merged, wakeup.next_tag(), context, condition, expiry)
        await wakeup.finished(batch)
        return self._wrote(items[0], batch, is_completed=completed is not None)

    @of_caller
    async def delete(
        self,
        key: Key,
        *,
        context: Context | None = None,
        overwrite: bool = False,
        if_context: bool | Context = False,
        **options: Unpack[OptionArguments],
    ) -> PutResult:
        """Delete a key; see `Bucket.delete`."""
        context, condition = context_and_condition(context, if_context, overwrite=overwrite)
        condition = self._delete_condition(context, condition)
        encoded = encode_key(key)
        tag = self._wakeup.next_tag()
        batch = self._start_delete(encoded, self._merged(options), tag, context, condition)
        await self._wakeup.finished(batch)
        return self._deleted(encoded, batch)

    @of_caller
    async def update(
        self,
        key: Key,
        fn: AsyncChange[V],
        *,
        resolver: Resolver[V] | None = None,
        attempts: int = ATTEMPTS,
        ttl: UpdateTtl = "keep",
        allow_stale: bool = False,
        **options: Unpack[OptionArguments],
    ) -> GetResult[V]:
        """Read a key, apply `fn`, which may be async, and write the result; see `Bucket.update`."""
        update = Update(
            self,
            key,
            options,
            resolver=resolver,
            attempts=attempts,
            ttl=ttl,
            allow_stale=allow_stale,
        )
        return await self._run(update, fn)

    @of_caller
    async def patch(
        self,
        key: Key,
        fields: Mapping[str, Any],
        *,
        resolver: Resolver[V] | None = None,
        attempts: int = ATTEMPTS,
        ttl: UpdateTtl = "keep",
        allow_stale: bool = False,
        **options: Unpack[OptionArguments],
    ) -> GetResult[V]:
        """Set some fields of a record; see `Bucket.patch`."""
        patch = Patch(
            self,
            key,
            fields,
            options,
            resolver=resolver,
            attempts=attempts,
            ttl=ttl,
            allow_stale=allow_stale,
        )
        return await self._run(patch, patch.change)

    async def touch(
        self, key: Key, ttl: Seconds | datetime | None, **options: Unpack[OptionArguments]
    ) -> bool:
        """Set the expiry of a key, and return whether it exists; see `Bucket.touch`."""
        wakeup = self._wakeup
        return await wakeup.result_of(
            touch(self, key, ttl, self._merged(options), wakeup.next_tag())
        )

    async def _run(self, update: Update[V], fn: AsyncChange[V]) -> GetResult[V]:
        tag = self._wakeup.next_tag

        async def finished(batch: _core.Batch) -> _core.Batch:
            await self._wakeup.finished(batch)
            return batch

        while True:
            if not update.take(partial(update.got, await finished(update.start_read(tag())))):
                continue
            if not await update.apply_async(fn):
                return update.found
            try:
                return update.result(update.wrote(await finished(update.start_write(tag()))))
            except DynakvError as error:
                if (pause := update.pause_after(error)) is not None:
                    await self._wakeup.pause(pause)
                elif update.may_add_sibling(error):
                    write = await finished(update.start_write(tag(), as_sibling=True))
                    return update.result(update.wrote(write))
                else:
                    raise

    def counter(self, key: Key) -> AsyncCounter:
        """Return a handle on the counter under a key; see `Bucket.counter`."""
        return AsyncCounter(self, key, self._wakeup)

    @overload
    def set(self, key: Key, *, codec: None = None) -> AsyncSet[bytes]: ...
    @overload
    def set(self, key: Key, *, codec: Codec[D]) -> AsyncSet[D]: ...
    def set(
        self, key: Key, *_value: object, codec: Codec[Any] | None = None, **_named: object
    ) -> AsyncSet[Any]:
        """Return a handle on the set under a key; see `Bucket.set`."""
        if _value or _named:
            refuse_value()
        return AsyncSet(self, key, self._wakeup, codec)

    @overload
    def map(self, key: Key, *, codec: None = None) -> AsyncMap[bytes, bytes]: ...
    @overload
    def map(self, key: Key, *, codec: Codec[D]) -> AsyncMap[str, D]: ...
    def map(self, key: Key, *, codec: Codec[Any] | None = None) -> AsyncMap[Any, Any]:
        """Return a handle on the map under a key; see `Bucket.map`."""
        return AsyncMap(self, key, self._wakeup, codec)

    def watch(
        self, key: Key, *, every: Seconds = 0.5, **options: Unpack[OptionArguments]
    ) -> AsyncGenerator[GetResult[V], None]:
        """Yield each new state of a key, with ``async for``; see `Bucket.watch`.

        The watch continues after a timeout or cancellation of ``anext``. Its ``aclose`` ends the
        iteration, also in another task that is waiting.
        """
        watch = Watch(self._in_current_flow(), key, every, self._merged(options))
        return AsyncChanges(watch, self._wakeup)

    @of_caller
    async def get_many(
        self, keys: Iterable[Key], **options: Unpack[OptionArguments]
    ) -> KeyDict[GetResult[V]]:
        """Read multiple keys; see `Bucket.get_many`."""
        wakeup = self._wakeup
        return await wakeup.result_of(
            many.get_many(self, keys, self._merged(options), wakeup.next_tag)
        )

    @of_caller
    async def put_many(
        self,
        items: Mapping[str, V] | Mapping[bytes, V] | Iterable[tuple[Key, V]],
        *,
        overwrite: bool = False,
        if_absent: bool = False,
        ttl: Seconds | None = None,
        expires_at: datetime | None = None,
        **options: Unpack[OptionArguments],
    ) -> list[PutResult | ConditionFailed]:
        """Write multiple values, not atomically; see `Bucket.put_many`."""
        condition = precondition(None, overwrite=overwrite, if_absent=if_absent, if_context=False)
        terms = many.PutTerms(condition, expiry_of(ttl, expires_at), self._merged(options))
        return await self._wakeup.result_of(
            many.put_many(self, items, terms, self._wakeup.next_tag)
        )

    @of_caller
    async def delete_many(
        self, keys: Iterable[Key], *, overwrite: bool = False, **options: Unpack[OptionArguments]
    ) -> KeyDict[PutResult]:
        """Delete multiple keys, not atomically; see `Bucket.delete_many`."""
        merged, wakeup = self._merged(options), self._wakeup
        deleting = many.delete_many(self, keys, merged, wakeup.next_tag, overwrite=overwrite)
        return await wakeup.result_of(deleting)

    def scan(
        self,
        prefix: Key = b"",
        *,
        after: Key | None = None,
        page_size: int = PART,
        siblings: bool = False,
        **options: Unpack[OptionArguments],
    ) -> AsyncIterator[GetResult[V]]:
        """Iterate over the bucket's keys and values, with ``async for``; see `Bucket.scan`."""
        merged = self._merged(options)
        bucket = self._in_current_flow()
        scan = Scan(encode_key(prefix), page_size, merged, only_siblings=siblings)
        steps = scan_steps(bucket, scan, self._place_behind(after), self._wakeup.next_tag)
        return AsyncResults(self._wakeup, steps)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r}>"


class AsyncBucket(AsyncKeyOperations[V]):
    """An asyncio handle on a bucket, a namespace of keys; returned by `AsyncClient.bucket`.

    Use it only from the client's event loop. Operations have the same semantics as those of
    `Bucket`. A cancelled read has no effect, and a cancelled write may or may not be applied.
    Cancellation does not affect other requests.
    """

    def collection(self, partition_key: Key) -> AsyncCollection[V]:
        """Return a handle on a collection; see `Bucket.collection`."""
        collection = AsyncCollection._of(self, partition_key)
        collection._wakeup = self._wakeup
        return collection

    def find(
        self,
        index: str,
        /,
        *equal: Term,
        start: Term = None,
        stop: Term = None,
        prefix: str | None = None,
        after: str | None = None,
        reverse: bool = False,
        limit: int | None = None,
        page_size: int = PART,
        **options: Unpack[OptionArguments],
    ) -> AsyncMatches[V]:
        """Iterate over the records that match, with ``async for``; see `Bucket.find`."""
        wanted = Wanted(index, equal, start, stop, prefix, after, reverse, limit, page_size)
        query = Query(self._in_current_flow(), wanted, self._merged(options))
        return AsyncMatches(query, self._wakeup)

    def changes(
        self,
        cursor: str | None = None,
        *,
        existing: bool = True,
        follow: bool = True,
        restart: bool = False,
        limit: int = FEED_LIMIT,
        timeout: Seconds | None = None,
    ) -> AsyncGenerator[ChangeBatch[V], None]:
        """Yield the bucket's changes in batches, with ``async for``; see `Bucket.changes`.

        The feed continues after a timeout or cancellation of ``anext``. Its ``aclose`` ends the
        iteration, also in another task that is waiting.
        """
        terms = FeedTerms(existing, follow, restart, limit, timeout)
        return AsyncChanges(Feed(self, cursor, terms), self._wakeup)

    def lock(
        self,
        name: Key,
        *,
        ttl: Seconds = 30.0,
        wait: Seconds | None = None,
        **options: Unpack[OptionArguments],
    ) -> AsyncLock:
        """Return a handle on a lock, for ``async with``; see `Bucket.lock`."""
        lock = AsyncLock(self, name, (ttl, wait), self._merged(options))
        lock._wakeup = self._wakeup
        return lock

    async def transact(
        self,
        fn: Callable[[AsyncTransaction[V]], Awaitable[R]],
        *,
        attempts: int = STRONG_ATTEMPTS,
        **options: Unpack[OptionArguments],
    ) -> R:
        """Run a transaction on the keys of a single-partition bucket; see `Collection.transact`."""
        return await transact_async(self, fn, attempts, self._merged(options), self._wakeup)

    def collections(self, **options: Unpack[OptionArguments]) -> AsyncIterator[bytes]:
        """Iterate over the partition keys, with ``async for``; see `Bucket.collections`."""
        return AsyncResults(
            self._wakeup, partition_keys(self, self._merged(options), self._wakeup.next_tag)
        )


class AsyncCollection(CollectionBase[V], AsyncKeyOperations[V]):
    """An asyncio handle on the items of one partition key; see `Collection`."""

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
        **options: Unpack[OptionArguments],
    ) -> AsyncIterator[GetResult[V]]:
        """Iterate over items in order, with ``async for``; see `Collection.range`."""
        wanted = Range(reverse=reverse, limit=limit, page_size=page_size)
        wanted = wanted.within(start, stop, prefix, after)
        merged, next_tag = self._merged(options), self._wakeup.next_tag
        return AsyncResults(self._wakeup, self._in_current_flow()._items(wanted, merged, next_tag))

    async def transact(
        self,
        fn: Callable[[AsyncTransaction[V]], Awaitable[R]],
        *,
        attempts: int = STRONG_ATTEMPTS,
        **options: Unpack[OptionArguments],
    ) -> R:
        """Run an async function as a transaction; see `Collection.transact`."""
        return await transact_async(self, fn, attempts, self._merged(options), self._wakeup)

    @of_caller
    async def delete_range(
        self,
        start: Key | None = None,
        stop: Key | None = None,
        *,
        prefix: Key = b"",
        **options: Unpack[OptionArguments],
    ) -> int:
        """Delete the items of a range, and return their number; see `Collection.delete_range`."""
        wanted = Range().within(start, stop, prefix)
        count = 0
        for step in self._deletions(wanted, self._merged(options), self._wakeup.next_tag):
            if isinstance(step, int):
                count = step
            else:
                await self._wakeup.finished(step)
        return count

    def scan(
        self,
        prefix: Key = b"",
        *,
        after: Key | None = None,
        page_size: int = PART,
        siblings: bool = False,
        **options: Unpack[OptionArguments],
    ) -> AsyncIterator[GetResult[V]]:
        """Iterate over the items in ascending order; see `Collection.scan`."""
        wanted = Range(page_size=page_size).within(prefix=prefix, after=after)
        merged, next_tag = self._merged(options), self._wakeup.next_tag
        steps = self._in_current_flow()._items(wanted, merged, next_tag, siblings=siblings)
        return AsyncResults(self._wakeup, steps)
