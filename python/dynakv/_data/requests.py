"""What the sync and async clients share: arguments in, native batches out, and results back."""

from __future__ import annotations

import weakref
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast

from dynakv import _core
from dynakv._common.arguments import Key, checked_value, encode_key
from dynakv._common.exceptions import (
    ClosedError,
    ConditionFailed,
    DynakvError,
    SiblingsWarning,
    TooManySiblings,
)
from dynakv._common.expiry import PERMANENT, Expiry
from dynakv._common.log import warn
from dynakv._common.names import name_bytes, name_from
from dynakv._common.options import (
    DefaultCount,
    OptionArguments,
    ReadRepair,
    RequestOptions,
)
from dynakv._core import Context
from dynakv._data.conditions import EMPTY_KEY, PLAIN
from dynakv._data.connection import Connection, NextTag
from dynakv._data.flows import Flow
from dynakv._data.guesses import MissingMethod
from dynakv._data.steps import ALWAYS, Step
from dynakv._data.strong_requests import Waits
from dynakv._values.by_field import ByField
from dynakv._values.classes import keeps_unknown_fields
from dynakv._values.codecs import Codec, bytes_codec, str_codec
from dynakv._values.read_memory import SessionKey, Versions, read_memory
from dynakv._values.results import GetResult, PutResult, Resolver
from dynakv._values.stamping import NOTHING_FOUND, Stamper

V = TypeVar("V")
Item = TypeVar("Item")
R = TypeVar("R")
E = TypeVar("E", bound=DynakvError)

# A key, an encoded value and, if it has any, its stamps.
PutItem = tuple[bytes, bytes] | tuple[bytes, bytes, bytes]

# Many keys go out in parts: results of the first are made while the others are on their way.
PART = 256


# By default an update makes at least so many attempts, and goes on until its timeout.
ATTEMPTS, STRONG_ATTEMPTS = DefaultCount(5), 100

_SIBLING_REMEDIES = (
    "a put replaces only what its thread, task or session has read, so use update(), put with the "
    "context of a get, put(..., overwrite=True), one client.session() for all writers, or a bucket "
    'without siblings: conflict="crdt" suits a cache'
)


@dataclass(frozen=True)
class BucketProperties:
    """The replication and conflict settings of a bucket.

    Parameters
    ----------
    n : int
        The replication factor: the number of replicas of each key.
    r, w : str
        The read and write quorums: a number, "quorum" or "all".
    conflict : str
        "siblings" keeps all concurrent values. "lww" (last write wins) keeps the value with the
        latest timestamp and discards the others. "crdt" holds counters, sets, maps and plain
        values, which the nodes merge. "strong" holds the same types and makes every operation
        linearizable, by strict majorities whatever `r`, `w` and `sloppy` say.
    sloppy : bool
        Whether fallback nodes count towards R and W in place of owners that are down.
    read_repair : "off", "background" or "blocking"
        When a read updates stale replicas: never, after it replies, or before it replies.
    single_partition : bool
        Whether a strong bucket is one partition, so that a transaction can span all its keys.
    feed : str
        The size of the change feed's journal on each node, from "1MiB" to "64GiB", or "off".
    """

    n: int
    r: str
    w: str
    conflict: str
    sloppy: bool
    read_repair: ReadRepair
    single_partition: bool = False
    feed: str = "off"


def all_buckets(listed: Iterable[bytes], layout: _core.Layout) -> list[str]:
    """Put together which buckets there are."""
    names = {name_from(name) for name in listed}
    return sorted(names | set(layout.buckets))


def reworded(error: E, message: str) -> E:
    """Return the same error with another message."""
    error.message, error.args = message, (message,)
    return error


class BucketBase(Generic[V]):
    """A bucket as its requests see it: names, defaults, and the flow they belong to."""

    _connection: Connection
    _name: bytes
    _codec: Codec[V]
    _resolver: Resolver[V] | None
    _options: RequestOptions
    _flow: Callable[[], Flow]
    _keeps_fields = False
    # Whether its puts depend on the values that they replace; see continuing.py.
    _continues = False
    # The checks of its arguments that wait for the client's first layout.
    _unchecked: list[Callable[[], None]] | None = None

    if not TYPE_CHECKING:
        keys = MissingMethod("keys", "iterate over scan(prefix), whose results have a .key")
        ping = MissingMethod("ping", 'to check that requests succeed, call get("any key")')

    def _become(self, other: BucketBase[Any], codec: Codec[V]) -> None:
        """Take over what handles on one connection share."""
        self._connection = other._connection
        self._name = other._name
        self._codec = codec
        self._options = other._options
        self._flow = other._flow
        self._keeps_fields = keeps_unknown_fields(codec)
        self._unchecked = other._unchecked
        self._use_resolver(other._resolver)

    def _use_resolver(self, resolver: Resolver[V] | None) -> None:
        self._resolver = resolver
        self._continues = self._keeps_fields or self._would_stamp(resolver)

    def _would_stamp(self, resolver: Resolver[V] | None) -> bool:
        return isinstance(resolver, ByField) and self._codec not in (bytes_codec, str_codec)

    def _stamper(self, resolver: Resolver[V] | None) -> Stamper | None:
        """Return what stamps a write with this resolver; None if it gets no stamps."""
        if not self._would_stamp(resolver) or (
            self._connection.native.has_layout and not self._keeps_siblings
        ):
            return None
        return Stamper(self._codec, cast(ByField, resolver), self._connection.fine_clock())

    def _check_with_layout(self, check: Callable[[], None]) -> None:
        """Run a check now or, without a layout, before the first request that has one."""
        if self._connection.native.has_layout:
            check()
        else:
            self._unchecked = [*(self._unchecked or ()), check]

    @property
    def name(self) -> str:
        """The bucket's name."""
        return name_from(self._name)

    @property
    def codec(self) -> Codec[V]:
        """The codec that encodes and decodes the bucket's values."""
        return self._codec

    @property
    def properties(self) -> BucketProperties:
        """The bucket's properties, according to the client's cached layout."""
        return BucketProperties(**self._connection.native.layout().properties(self._name))

    @property
    def _keeps_siblings(self) -> bool:
        return bool(
            self._connection.native.layout().properties(self._name)["conflict"] == "siblings"
        )

    def _merged(self, options: OptionArguments) -> RequestOptions:
        return self._options.merged(options) if options else self._options

    def _time(self, options: RequestOptions) -> float:
        """Seconds that a request may take; raises when a block's deadline is over."""
        if self._unchecked and self._connection.native.has_layout:
            for check in list(self._unchecked):
                check()
            self._unchecked.clear()
        return self._connection.time_left(options.timeout_s or self._connection.timeout)

    def _stored_key(self, key: bytes) -> bytes:
        """Return the key as nodes know it within `_name`."""
        return key

    def _start_get(self, keys: Sequence[bytes], options: RequestOptions, tag: int) -> _core.Batch:
        flow = self._reading_flow(self._flow())
        return self._connection.native.get(
            self._name, keys, options.read_choices, self._time(options), flow, tag
        )

    def _reading_flow(self, flow: Flow) -> int:
        """Return the number of a flow that is about to see values; see `Flow.unnoted`."""
        if flow.number and self._name not in self._connection.record_keyspaces:
            flow.unnoted.add(self._name)
        return flow.number

    def _start_peek(
        self,
        keys: Sequence[bytes],
        options: RequestOptions,
        tag: int,
        timeout: float | None = None,
    ) -> _core.Batch:
        """Start reads whose results the session has not seen until they pass `_hand_over`."""
        return self._connection.native.peek(
            self._name,
            keys,
            options.read_choices,
            timeout or self._time(options),
            self._flow().number,
            tag,
        )

    def _peek_many(
        self, keys: Sequence[bytes], options: RequestOptions, next_tag: NextTag
    ) -> Waits[list[GetResult[V] | DynakvError]]:
        timeout = self._time(options)
        return self._in_parts(
            keys, lambda part: self._start_peek(part, options, next_tag(), timeout), self._got_many
        )

    def _hand_over(
        self, outcomes: Iterable[GetResult[V] | DynakvError], flow: Flow | None = None
    ) -> None:
        """Record that the application receives these results of `_start_peek`."""
        flow = flow or self._flow()
        if flow.number:
            results = [each for each in outcomes if isinstance(each, GetResult)]
            replies = cast("list[_core.Got]", [each._got for each in results])
            self._connection.native.remember(self._reading_flow(flow), replies)
            for each in results if self._has_records else ():
                self._note_read(each, flow)

    @property
    def _has_records(self) -> bool:
        return self._name in self._connection.record_keyspaces

    def _session_key(self, flow: Flow, key: bytes) -> SessionKey:
        return SessionKey(weakref.ref(flow), flow.number, self._name, self._stored_key(key))

    def _note_seen(self, key: bytes, versions: Versions | None, flow: Flow | None = None) -> None:
        """Record the values that the session's next put continues; see continuing.py."""
        if self._has_records and (flow := flow or self._flow()).number:
            read_memory().note(self._session_key(flow, key), versions)

    def _note_read(self, found: GetResult[V], flow: Flow | None = None) -> None:
        if found._has_sessions:
            nothing = NOTHING_FOUND if self._name in self._connection.stamped_keyspaces else ()
            self._note_seen(found.key, found._versions or nothing, flow)

    def _note_written(self, item: PutItem, wrote: PutResult, *, is_completed: bool) -> Versions:
        """Return a put's value. With `is_completed`, it may have unknown fields or stamps."""
        versions = ((item[1], item[2] if len(item) == 3 else b"", 0, wrote.dot, None),)
        is_needed = self._name in self._connection.stamped_keyspaces or is_completed
        self._note_seen(item[0], versions if is_needed and self._keeps_siblings else ())
        return versions

    def _item(self, key: bytes, value: V) -> tuple[bytes, bytes]:
        return key, checked_value(self._codec.dump(value, key))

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
        return self._connection.native.put(
            self._name,
            items,
            name_bytes(self._codec.content_type),
            options.write_choices,
            timeout or self._time(options),
            self._flow().number,
            tag,
            context,
            condition,
            expiry.ttl_from(self._connection.wall_clock) if expiry.at_ms else expiry.ttl,
            expiry.at_ms,
        )

    def _start_delete(
        self,
        key: bytes,
        options: RequestOptions,
        tag: int,
        context: Context | None,
        condition: int = PLAIN,
    ) -> _core.Batch:
        return self._connection.native.delete(
            self._name,
            key,
            options.write_choices,
            self._time(options),
            self._flow().number,
            tag,
            context,
            condition,
        )

    def _start_operate(
        self,
        key: bytes,
        steps: list[Step],
        options: RequestOptions,
        tag: int,
        condition: int = ALWAYS,
    ) -> _core.Batch:
        terms = options.write_choices, self._time(options), 0, tag, condition
        return self._connection.native.operate((self._name, self._stored_key(key)), steps, terms)

    def _place_behind(self, key: Key | None) -> bytes:
        """Where a scan begins that goes on behind a key. An empty cursor is the beginning."""
        encoded = b"" if key is None else encode_key(key)
        return _core.place_behind(self._name, encoded) if encoded else b""

    def _in_parts(
        self,
        items: Sequence[Item],
        start: Callable[[Sequence[Item]], _core.Batch],
        take: Callable[[Sequence[Item], _core.Batch], Iterable[R | DynakvError]],
    ) -> Waits[list[R | DynakvError]]:
        """Return the outcome of each item. As many parts as the window allows are in flight."""
        size = min(PART, self._connection.window)
        started: deque[tuple[Sequence[Item], _core.Batch]] = deque()
        outcomes: list[R | DynakvError] = []
        unsent: list[DynakvError] = []
        try:
            for first in range(0, len(items), size):
                part = items[first : first + size]
                try:
                    started.append((part, start(part)))
                except ClosedError as error:
                    if not first:
                        raise
                    unsent += [error] * len(part)
                is_last = first + size >= len(items)
                while started and (is_last or len(started) * PART >= self._connection.window):
                    yield started[0][1]
                    outcomes += take(*started.popleft())
        finally:
            for _, batch in started:  # only after an interruption
                batch.cancel()
        return outcomes + unsent

    def _got(self, key: bytes, got: _core.Got) -> GetResult[V]:
        return GetResult(key, got, self._codec, self._resolver)

    def _seen(self, key: bytes, batch: _core.Batch) -> GetResult[V]:
        """Return the result of `_start_get`."""
        found = GetResult(key, batch.take_get(), self._codec, self._resolver)
        if self._name in self._connection.record_keyspaces:
            self._note_read(found)
        return found

    def _got_many(
        self, keys: Sequence[bytes], batch: _core.Batch
    ) -> Iterable[GetResult[V] | DynakvError]:
        codec, resolver = self._codec, self._resolver
        for key, got in zip(keys, batch.take_gets(), strict=True):
            yield got if isinstance(got, DynakvError) else GetResult(key, got, codec, resolver)

    def _wrote(self, item: PutItem, batch: _core.Batch, *, is_completed: bool = False) -> PutResult:
        """Return the result of a put; see `_note_written`."""
        key = item[0]
        try:
            wrote = batch.take_write()
        except DynakvError as error:
            self._explain(key, error)
            raise
        result = PutResult(key, wrote)
        if self._name in self._connection.record_keyspaces:
            versions = self._note_written(item, result, is_completed=is_completed)
            read_memory().note(bytes(wrote.context), versions)
        if wrote.has_siblings:
            self._warn_near_limit(key, wrote)
        return result

    def _delete_condition(self, context: Context | None, condition: int) -> int:
        """Only a context or an explicit session states which values the caller means."""
        if context is not None or condition != PLAIN:
            return condition
        flow = self._flow()
        return EMPTY_KEY if flow.is_implicit or not flow.number else PLAIN

    def _deleted(self, key: bytes, batch: _core.Batch) -> PutResult:
        (outcome,) = self._deleted_many((key,), batch)
        if isinstance(outcome, DynakvError):
            raise outcome
        return outcome

    def _deleted_many(
        self, keys: Sequence[bytes], batch: _core.Batch
    ) -> Iterable[PutResult | DynakvError]:
        for key, wrote in zip(keys, batch.take_writes(), strict=True):
            if isinstance(wrote, DynakvError):
                self._explain(key, wrote)
            if not isinstance(wrote, DynakvError) or wrote.in_doubt:
                self._note_seen(key, None if isinstance(wrote, DynakvError) else ())
            yield wrote if isinstance(wrote, DynakvError) else PutResult(key, wrote)

    def _delete_unchanged(
        self, results: Sequence[GetResult[V]], options: RequestOptions, tag: int
    ) -> Waits[tuple[list[bytes], DynakvError | None]]:
        """Delete the values that were read. Return the deleted keys, and the gravest error."""
        items = [(self._stored_key(each.key), each.context) for each in results]
        terms = options.write_choices, self._time(options), self._flow().number, tag
        yield (batch := self._connection.native.delete_many(self._name, items, terms))
        outcomes = list(self._deleted_many([each.key for each in results], batch))
        # In a strong bucket, a key that has changed since the read fails the condition, and stays.
        errors = [it for it in outcomes if not isinstance(it, (PutResult, ConditionFailed))]
        deleted = [it.key for it in outcomes if isinstance(it, PutResult) and not it.survivors]
        return deleted, max(errors, key=lambda error: error.in_doubt, default=None)

    def _wrote_many(
        self, items: Sequence[PutItem], batch: _core.Batch
    ) -> Iterable[PutResult | DynakvError]:
        for item, wrote in zip(items, batch.take_writes(), strict=True):
            key = item[0]
            if isinstance(wrote, DynakvError):
                self._explain(key, wrote)
                yield wrote
            else:
                yield PutResult(key, wrote)

    def _warn_near_limit(self, key: bytes, wrote: _core.Wrote) -> None:
        """Warn from a quarter of the sibling limit on."""
        limit = wrote.sibling_count_max
        threshold = max(limit // 4, 2)
        if wrote.sibling_count >= threshold:
            # The text has no exact count, so that Python's default filter shows it once per key.
            warn(
                f"key {key!r} has {threshold} or more siblings, and puts fail beyond {limit}; "
                + _SIBLING_REMEDIES,
                SiblingsWarning,
            )

    def _warn_of_siblings(
        self, condition: int, outcomes: Sequence[PutResult | DynakvError]
    ) -> None:
        """Tell whoever called a put_many that it left siblings where a plain load seldom should."""
        if condition != PLAIN:
            return
        count = sum(isinstance(each, PutResult) and each._has_siblings for each in outcomes)
        if count and self.properties.conflict != "lww":
            warn(
                f"{count} of {len(outcomes)} items became siblings of values that this session "
                "had not read, or whose contexts are no longer cached; to reload data, use "
                "put_many(..., overwrite=True)",
                SiblingsWarning,
            )

    def _explain(self, key: bytes, error: DynakvError) -> None:
        """Complete the error of a put: what its condition met, or how to avoid siblings."""
        if isinstance(error, ConditionFailed) and isinstance(error.result, _core.Got):
            error.result = GetResult(key, error.result, self._codec, self._resolver)
        elif isinstance(error, TooManySiblings):
            reworded(error, f"{error.message.partition(';')[0]}; {_SIBLING_REMEDIES}")
