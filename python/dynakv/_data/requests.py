"""What the sync and async clients share: arguments in, native batches out, and results back."""

from __future__ import annotations

import itertools
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Generic, NoReturn, TypeVar, cast

from dynakv import _core
from dynakv._common.arguments import Key, check_number, checked_value, encode_key
from dynakv._common.exceptions import (
    ArgumentTypeError,
    ConditionFailed,
    ConfigError,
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
    time_left,
)
from dynakv._common.sources import REAL, Sources
from dynakv._core import Context
from dynakv._data import waiting
from dynakv._data.flows import Flow
from dynakv._data.guesses import MissingMethod
from dynakv._data.steps import ALWAYS, Step
from dynakv._values.codecs import Codec
from dynakv._values.results import GetResult, PutResult, Resolver

V = TypeVar("V")
Item = TypeVar("Item")
E = TypeVar("E", bound=DynakvError)

# Many keys go out in parts: results of the first are made while the others are on their way.
PART = 256

PLAIN, OVERWRITE, IF_ABSENT, IF_CONTEXT = range(4)  # see protocol/messages/client/write_kind.h
OPTIONAL_IF_CONTEXT, READ_IF_ABSENT = 4, 5  # see bindings/client/bind_client.cc


# By default an update makes at least so many attempts, and goes on until its timeout.
ATTEMPTS, STRONG_ATTEMPTS = DefaultCount(5), 100
BACKOFF_MAX = 0.2

_SIBLING_REMEDIES = (
    "a put replaces only what its thread, task or session has read, so use update(), put with the "
    "context of a get, put(..., overwrite=True), one client.session() for all writers, or a bucket "
    'without siblings: conflict="crdt" suits a cache, and so does "lww" if its keys are fixed'
)
_SURVIVOR_CAUSES = {
    READ_IF_ABSENT: "this session had not read; pass overwrite=True to remove whatever is stored, "
    "or give each request its own dynakv.session_scope()",
    OVERWRITE: "was written after its read; check the result's survivors and delete again, or use "
    'a bucket with conflict="crdt" for keys that are rewritten without a pause',
}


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
    """

    n: int
    r: str
    w: str
    conflict: str
    sloppy: bool
    read_repair: ReadRepair
    single_partition: bool = False


@dataclass(frozen=True)
class Connection:
    """A native client and what all handles on it have in common."""

    native: _core.Client
    timeout: float
    window: int
    """Most operations that go out together; larger calls are cut."""
    pause: Callable[[float], None] = waiting.pause
    """Lets time pass between two attempts of an update."""
    wall_clock: Callable[[], float] = time.time
    sources: Sources = REAL
    numbers: Iterator[int] = field(default_factory=lambda: itertools.count(1))
    """The IDs of flows and watches."""
    loses_notices: bool = False
    """The network loses single messages, so watchers must also poll."""

    def new_flow(self) -> Flow:
        """Return a flow that has seen nothing."""
        return Flow(self.native.forget_flow, next(self.numbers))

    def now(self) -> float:
        """Return seconds by the steady clock."""
        return self.sources.steady_clock()

    def time_left(self, default: float) -> float:
        """Return the seconds that a request may take; raises when a block's deadline is over."""
        return time_left(default, self.sources.steady_clock)

    def wait_for_change(self, wait: _core.Batch) -> None:
        """Block until the wait of a watch has ended, which may be never."""
        wait.wait()

    def backoff(self, attempt: int) -> float:
        """Return the seconds to wait after a conflict; random, so that rivals separate."""
        return self.sources.random.uniform(0, min(BACKOFF_MAX, 0.005 * 2 ** min(attempt, 6)))

    def __reduce__(self) -> NoReturn:
        raise ArgumentTypeError(
            "a client and its buckets cannot be pickled; connect in the other process, and send "
            "it only keys, values and results"
        )


@dataclass(frozen=True)
class Scan:
    """What all pages of a scan have in common."""

    prefix: bytes
    page_size: int
    options: RequestOptions
    only_siblings: bool = False

    def __post_init__(self) -> None:
        check_number("page_size", self.page_size, 1, PART)


def all_buckets(listed: Iterable[bytes], layout: _core.Layout) -> list[str]:
    """Put together which buckets there are."""
    names = {name_from(name) for name in listed}
    return sorted(names | set(layout.buckets))


def precondition(
    context: Context | None, *, overwrite: bool, if_absent: bool, if_context: bool
) -> int:
    """Choose between the conditions of a put.

    Raises
    ------
    ConfigError
        They contradict each other.
    """
    if context is not None and not isinstance(context, Context):
        raise ArgumentTypeError(
            f"context must be a Context, not {type(context).__name__}; pass result.context, or "
            "Context.from_bytes(token) for a serialized context"
        )
    if overwrite + if_absent + if_context > 1:
        raise ConfigError("overwrite, if_absent and if_context are mutually exclusive; choose one")
    if context is not None and (overwrite or if_absent):
        raise ConfigError(
            "overwrite and if_absent cannot be combined with a context; omit one of them"
        )
    if if_context:
        if context is None:
            raise ConfigError("if_context requires a context; pass context=result.context")
        return IF_CONTEXT
    if overwrite:
        return OVERWRITE
    return IF_ABSENT if if_absent else PLAIN


def context_and_condition(
    context: Context | None,
    if_context: bool | Context,  # noqa: FBT001
    *,
    overwrite: bool = False,
    if_absent: bool = False,
) -> tuple[Context | None, int]:
    """Return what a single write is based on, and its `precondition`."""
    if isinstance(if_context, Context):
        if context is not None:
            raise ConfigError("if_context is a context itself; omit context")
        context, if_context = if_context, True
    elif not isinstance(if_context, int):
        raise ArgumentTypeError(
            f"if_context must be a Context or a bool, not {type(if_context).__name__}; pass "
            "result.context"
        )
    return context, precondition(
        context, overwrite=overwrite, if_absent=if_absent, if_context=if_context
    )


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

    if not TYPE_CHECKING:
        keys = MissingMethod("keys", "iterate over scan(prefix), whose results have a .key")
        ping = MissingMethod("ping", 'to check that requests succeed, call get("any key")')

    def _become(self, other: BucketBase[Any], codec: Codec[V]) -> None:
        """Take over what handles on one connection share."""
        self._connection = other._connection
        self._name = other._name
        self._codec = codec
        self._resolver = other._resolver
        self._options = other._options
        self._flow = other._flow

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

    def _merged(self, options: OptionArguments) -> RequestOptions:
        return self._options.merged(options) if options else self._options

    def _time(self, options: RequestOptions) -> float:
        """Seconds that a request may take; raises when a block's deadline is over."""
        return self._connection.time_left(options.timeout_s or self._connection.timeout)

    def _stored_key(self, key: bytes) -> bytes:
        """Return the key as nodes know it within `_name`."""
        return key

    def _start_get(self, keys: Sequence[bytes], options: RequestOptions, tag: int) -> _core.Batch:
        return self._connection.native.get(
            self._name, keys, options.read_choices, self._time(options), self._flow().number, tag
        )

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

    def _hand_over(self, outcomes: Iterable[GetResult[V] | DynakvError]) -> None:
        """Record that the application receives these results of `_start_peek`."""
        if flow := self._flow().number:
            replies = (each._got for each in outcomes if isinstance(each, GetResult))
            self._connection.native.remember(flow, cast("Iterable[_core.Got]", replies))

    def _item(self, key: bytes, value: V) -> tuple[bytes, bytes]:
        return key, checked_value(self._codec.dump(value, key))

    def _start_put(
        self,
        items: Sequence[tuple[bytes, bytes]],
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

    def _start_scan(self, scan: Scan, place: bytes, tag: int) -> _core.Batch:
        question = (self._name, scan.prefix, place, scan.page_size, scan.options._r_number)
        return self._connection.native.scan(
            question, self._time(scan.options), tag, precedes_gets=True
        )

    def _place_behind(self, key: Key | None) -> bytes:
        """Where a scan begins that goes on behind a key."""
        return b"" if key is None else _core.place_behind(self._name, encode_key(key))

    def _existing(
        self, scan: Scan, keys: Sequence[bytes], batch: _core.Batch
    ) -> Iterable[GetResult[V]]:
        """Give out what a scan has found, without what was deleted meanwhile."""
        for _, got in self._got_many(keys, batch):
            if isinstance(got, DynakvError):
                raise got
            if got.exists and (not scan.only_siblings or got.in_conflict):
                self._hand_over((got,))
                yield got

    def _started_parts(
        self, items: Sequence[Item], start: Callable[[Sequence[Item]], _core.Batch]
    ) -> Generator[tuple[Sequence[Item], _core.Batch], None, None]:
        """Start parts ahead, as many as the window allows, and yield the next to wait for."""
        size = min(PART, self._connection.window)
        started: deque[tuple[Sequence[Item], _core.Batch]] = deque()
        try:
            for first in range(0, len(items), size):
                part = items[first : first + size]
                started.append((part, start(part)))
                is_last = first + size >= len(items)
                while started and (is_last or len(started) * PART >= self._connection.window):
                    yield started[0]
                    started.popleft()
        finally:
            for _, batch in started:  # only after an interruption
                batch.cancel()

    def _got(self, key: bytes, got: _core.Got) -> GetResult[V]:
        return GetResult(key, got, self._codec, self._resolver)

    def _got_many(
        self, keys: Sequence[bytes], batch: _core.Batch
    ) -> Iterable[tuple[bytes, GetResult[V] | DynakvError]]:
        codec, resolver = self._codec, self._resolver
        for key, got in zip(keys, batch.take_gets(), strict=True):
            if isinstance(got, DynakvError):
                yield key, got
            else:
                yield key, GetResult(key, got, codec, resolver)

    def _wrote(self, key: bytes, batch: _core.Batch) -> PutResult:
        try:
            wrote = batch.take_write()
        except DynakvError as error:
            self._explain(key, error)
            raise
        if wrote.has_siblings:
            self._warn_near_limit(key, wrote)
        return PutResult(key, wrote)

    def _delete_condition(self, context: Context | None, condition: int) -> int:
        """An implicit session may be old, so its delete must not rely on having seen no value."""
        is_implicit = context is None and condition == PLAIN and self._flow().is_implicit
        return READ_IF_ABSENT if is_implicit else condition

    def _deleted(self, key: bytes, batch: _core.Batch, condition: int) -> PutResult:
        try:
            result = PutResult(key, batch.take_write())
        except DynakvError as error:
            self._explain(key, error)
            raise
        self._warn_of_survivors(condition, (result,))
        return result

    def _warn_of_survivors(
        self, condition: int, outcomes: Iterable[PutResult | DynakvError]
    ) -> None:
        if condition in _SURVIVOR_CAUSES and any(
            isinstance(each, PutResult) and each.survivors for each in outcomes
        ):
            # The text names no key, so that Python's default filter shows it once for each line.
            cause = _SURVIVOR_CAUSES[condition]
            warn(f"a delete in bucket {self.name!r} left a value that {cause}", SiblingsWarning)

    def _wrote_many(
        self, items: Sequence[tuple[bytes, bytes]], batch: _core.Batch
    ) -> Iterable[PutResult | DynakvError]:
        for (key, _), wrote in zip(items, batch.take_writes(), strict=True):
            if isinstance(wrote, DynakvError):
                self._explain(key, wrote)
                yield wrote
            else:
                yield PutResult(key, wrote)

    def _warn_near_limit(self, key: bytes, wrote: _core.Wrote) -> None:
        """Warn from a quarter of the sibling limit on; older nodes report no count."""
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
