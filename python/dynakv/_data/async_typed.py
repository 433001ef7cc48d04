"""Asyncio handles on the counters, sets and maps of a ``crdt`` or ``strong`` bucket."""

from __future__ import annotations

from datetime import datetime
from typing import Any, Unpack, cast

from dynakv._common.arguments import Key, Seconds
from dynakv._common.options import OptionArguments
from dynakv._data import steps
from dynakv._data.loop import Wakeup
from dynakv._data.requests import BucketBase
from dynakv._data.typed import TypedKey
from dynakv._values.results import GetResult


class _Awaitable(TypedKey[BucketBase[Any]]):
    def __init__(self, bucket: BucketBase[Any], key: Key, wakeup: Wakeup) -> None:
        super().__init__(bucket, key)
        self._wakeup = wakeup

    async def _read(self, options: OptionArguments) -> GetResult[Any]:
        batch = self._start_read(options, self._wakeup.next_tag())
        await self._wakeup.finished(batch)
        return self._found(batch)

    async def _write(self, what: list[steps.Step], options: OptionArguments) -> int:
        if not what:
            return 0
        batch = self._start_write(what, options, self._wakeup.next_tag())
        await self._wakeup.finished(batch)
        return self._sum_of(batch)

    async def expire(
        self, ttl: Seconds | datetime | None, **options: Unpack[OptionArguments]
    ) -> bool:
        """Set the key's expiry, and return whether the key exists; see `Counter.expire`."""
        return bool(await self._write(steps.expire(ttl), options))

    async def ttl(self, **options: Unpack[OptionArguments]) -> float | None:
        """Return the seconds until the key expires; None if it is permanent or does not exist."""
        return (await self._read(options)).ttl

    async def delete(self, **options: Unpack[OptionArguments]) -> bool:
        """Delete the key, whatever its type, and return whether it existed."""
        return bool(await self._write(steps.clear(), options))


class AsyncCounter(_Awaitable):
    """A `Counter` for asyncio; returned by `AsyncBucket.counter`."""

    _type = "counter"

    async def add(self, amount: int = 1, **options: Unpack[OptionArguments]) -> int:
        """Add `amount`, and return the new value; see `Counter.add`."""
        return await self._write(steps.increment(amount), options)

    async def get(self, **options: Unpack[OptionArguments]) -> int:
        """Return the value; 0 if the key does not exist."""
        return cast(int, self._content(await self._read(options), 0))


class AsyncSet(_Awaitable):
    """A `Set` for asyncio; returned by `AsyncBucket.set`."""

    _type = "set"

    async def add(self, *members: Key, **options: Unpack[OptionArguments]) -> int:
        """Add the members, and return how many were new; see `Set.add`."""
        return await self._write(steps.add_members(members), options)

    async def remove(self, *members: Key, **options: Unpack[OptionArguments]) -> int:
        """Remove the members, and return how many were present."""
        return await self._write(steps.remove_members(members), options)

    async def get(self, **options: Unpack[OptionArguments]) -> frozenset[bytes]:
        """Return the members; none if the key does not exist."""
        return cast("frozenset[bytes]", self._content(await self._read(options), frozenset()))


class AsyncMap(_Awaitable):
    """A `Map` for asyncio; returned by `AsyncBucket.map`."""

    _type = "map"

    async def put(self, fields: steps.Fields, **options: Unpack[OptionArguments]) -> int:
        """Set these fields, and return how many were new; see `Map.put`."""
        return await self._write(steps.put_fields(fields), options)

    async def add(self, field: Key, amount: int = 1, **options: Unpack[OptionArguments]) -> int:
        """Add `amount` to a field, and return the field's new value; see `Map.add`."""
        return await self._write(steps.increment_field(field, amount), options)

    async def remove(self, *fields: Key, **options: Unpack[OptionArguments]) -> int:
        """Remove the fields, and return how many were present."""
        return await self._write(steps.remove_fields(fields), options)

    async def get(self, **options: Unpack[OptionArguments]) -> dict[bytes, bytes | int]:
        """Return the fields in byte order, counters as int; none if the key does not exist."""
        return cast("dict[bytes, bytes | int]", self._content(await self._read(options), {}))
