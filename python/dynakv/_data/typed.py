"""Blocking handles on the counters, sets and maps of a ``crdt`` or ``strong`` bucket."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Any, ClassVar, Generic, TypeVar, Unpack, cast

from dynakv._common.arguments import Key, Seconds, encode_key, key_bytes
from dynakv._common.exceptions import ConfigError, WrongType
from dynakv._common.names import name_from
from dynakv._common.options import OptionArguments
from dynakv._data import steps
from dynakv._data.requests import BucketBase
from dynakv._values.results import GetResult, PutResult

if TYPE_CHECKING:
    from dynakv import _core

B = TypeVar("B", bound=BucketBase[Any])


class TypedKey(Generic[B]):
    """What the blocking and the asyncio handles share."""

    _type: ClassVar[str]

    def __init__(self, bucket: B, key: Key) -> None:
        self._bucket = bucket
        self._key = encode_key(key)
        self._last_write: PutResult | None = None

    @property
    def key(self) -> bytes:
        """The key's name."""
        return self._key

    @property
    def last_write(self) -> PutResult | None:
        """The details of this handle's last successful write, such as its ``explain`` trace."""
        return self._last_write

    def _start_read(self, options: OptionArguments, tag: int) -> _core.Batch:
        return self._bucket._start_get((self._key,), self._bucket._merged(options), tag)

    def _start_write(
        self, what: list[steps.Step], options: OptionArguments, tag: int
    ) -> _core.Batch:
        return self._bucket._start_operate(self._key, what, self._bucket._merged(options), tag)

    def _sum_of(self, batch: _core.Batch) -> int:
        wrote = batch.take_write()
        self._last_write = PutResult(self._key, wrote)
        return sum(wrote.results)

    def _found(self, batch: _core.Batch) -> GetResult[Any]:
        found = self._bucket._got(self._key, batch.take_get())
        if found._typed is None and (conflict := self._bucket.properties.conflict) not in (
            "crdt",
            "strong",
        ):
            raise ConfigError(
                f"bucket {self._bucket.name!r} has conflict={conflict!r}; counters, sets and maps "
                "need a bucket that was created with conflict='crdt' or 'strong'"
            )
        return found

    def _content(self, found: GetResult[Any], empty: object) -> Any:
        kind, content, _ = found._typed or (None, None, 0)
        if kind is None:
            return empty
        if kind == self._type:
            return content
        may_be_number = (kind, self._type) == ("value", "counter")
        if may_be_number and (number := _as_integer(cast(bytes, content))) is not None:
            return number
        held = "plain value" if kind == "value" else kind
        raise WrongType(
            f"key {name_from(key_bytes(self._key))!r} holds a {held}, not a {self._type}"
        )

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._key!r} in {self._bucket!r}>"


def _as_integer(text: bytes) -> int | None:
    """Return the number if the nodes accept the text as one: 64 bits in the shortest form."""
    if len(text) > 20 or not text.removeprefix(b"-").isdigit():
        return None
    number = int(text)
    return number if b"%d" % number == text and -(1 << 63) <= number < 1 << 63 else None


class _Blocking(TypedKey[BucketBase[Any]]):
    def _read(self, options: OptionArguments) -> GetResult[Any]:
        batch = self._start_read(options, 0)
        batch.wait()
        return self._found(batch)

    def _write(self, what: list[steps.Step], options: OptionArguments) -> int:
        if not what:
            return 0
        batch = self._start_write(what, options, 0)
        batch.wait()
        return self._sum_of(batch)

    def expire(self, ttl: Seconds | datetime | None, **options: Unpack[OptionArguments]) -> bool:
        """Set the expiry of the whole key, and return whether the key exists.

        Later additions and increments keep the expiry. Of concurrent expiries, the latest wins.

        Parameters
        ----------
        ttl : float, seconds, timedelta, datetime or None
            The time until the key expires, or the timezone-aware time at which it does. None makes
            the key permanent.
        """
        return bool(self._write(steps.expire(ttl), options))

    def ttl(self, **options: Unpack[OptionArguments]) -> float | None:
        """Return the seconds until the key expires; None if it is permanent or does not exist."""
        return self._read(options).ttl

    def delete(self, **options: Unpack[OptionArguments]) -> bool:
        """Delete the key, whatever its type, and return whether it existed.

        Concurrent additions and increments survive.
        """
        return bool(self._write(steps.clear(), options))


class Counter(_Blocking):
    """A signed 64-bit counter whose concurrent increments add up; returned by `Bucket.counter`.

    Every operation accepts the fields of `RequestOptions` as keyword arguments. `add` and `get`
    raise `WrongType` if the key holds a set, a map, or a plain value that is not a decimal integer.

    Examples
    --------
    >>> _ = kv.admin.create_bucket("views", conflict="crdt")
    >>> views = kv.bucket("views").counter("home")
    >>> views.add(), views.add(10), views.get()
    (1, 11, 11)
    """

    _type = "counter"

    def add(self, amount: int = 1, **options: Unpack[OptionArguments]) -> int:
        """Add `amount`, which may be negative, and return the new value.

        In a healthy cluster, concurrent calls are applied one at a time and return distinct values.
        The client never retries an increment that may have been applied: it raises an error with
        ``in_doubt`` set, and repeating the call may then count the increment twice. In a
        ``strong`` bucket the client retries until the timeout, and the increment counts once.

        Raises
        ------
        CounterOverflow
            If the result does not fit a signed 64-bit integer.
        """
        return self._write(steps.increment(amount), options)

    def get(self, **options: Unpack[OptionArguments]) -> int:
        """Return the value; 0 if the key does not exist."""
        return cast(int, self._content(self._read(options), 0))


class Set(_Blocking):
    """A set of byte strings in which an add wins over a concurrent removal; see `Bucket.set`.

    Members are str or bytes. A set holds at most 10,000 members and 1 MiB, and ceases to exist with
    its last member. Every operation accepts the fields of `RequestOptions` as keyword arguments.
    `add`, `remove` and `get` raise `WrongType` if the key holds another type.

    Examples
    --------
    >>> _ = kv.admin.create_bucket("photos", conflict="crdt")
    >>> tags = kv.bucket("photos").set("17:tags")
    >>> tags.add("sea", "sun"), tags.remove("sun"), tags.get()
    (2, 1, frozenset({b'sea'}))
    """

    _type = "set"

    def add(self, *members: Key, **options: Unpack[OptionArguments]) -> int:
        """Add all members or none, and return how many were new.

        Raises
        ------
        ValueTooLarge
            If the set would exceed its limits.
        """
        return self._write(steps.add_members(members), options)

    def remove(self, *members: Key, **options: Unpack[OptionArguments]) -> int:
        """Remove the members, and return how many were present."""
        return self._write(steps.remove_members(members), options)

    def get(self, **options: Unpack[OptionArguments]) -> frozenset[bytes]:
        """Return the members; none if the key does not exist."""
        return cast("frozenset[bytes]", self._content(self._read(options), frozenset()))


class Map(_Blocking):
    """Fields that hold values or counters and merge independently; returned by `Bucket.map`.

    Fields and values are str or bytes. A map holds at most 10,000 fields and 1 MiB, and ceases to
    exist with its last field. Every operation accepts the fields of `RequestOptions` as keyword
    arguments. `put`, `add`, `remove` and `get` raise `WrongType` if the key holds another type.

    Examples
    --------
    >>> _ = kv.admin.create_bucket("profiles", conflict="crdt")
    >>> ann = kv.bucket("profiles").map("ann")
    >>> ann.put({"city": "Oslo"}), ann.add("visits", 3), ann.get()
    (1, 3, {b'city': b'Oslo', b'visits': 3})
    """

    _type = "map"

    def put(self, fields: steps.Fields, **options: Unpack[OptionArguments]) -> int:
        """Set all these fields or none, keep the others, and return how many were new.

        Of concurrent values for one field, the one with the latest timestamp wins.

        Raises
        ------
        ValueTooLarge
            If the map would exceed its limits.
        """
        return self._write(steps.put_fields(fields), options)

    def add(self, field: Key, amount: int = 1, **options: Unpack[OptionArguments]) -> int:
        """Add `amount` to a field as `Counter.add` does, and return the field's new value."""
        return self._write(steps.increment_field(field, amount), options)

    def remove(self, *fields: Key, **options: Unpack[OptionArguments]) -> int:
        """Remove the fields, and return how many were present. Concurrent writes survive."""
        return self._write(steps.remove_fields(fields), options)

    def get(self, **options: Unpack[OptionArguments]) -> dict[bytes, bytes | int]:
        """Return the fields in byte order, counters as int; none if the key does not exist."""
        return cast("dict[bytes, bytes | int]", self._content(self._read(options), {}))
