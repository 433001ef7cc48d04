"""The decisions of `update`, for the blocking and the asyncio client; they await its requests."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Generic, TypeVar, cast

from dynakv import _core
from dynakv._common.arguments import Key, check_number, checked_value, encode_key
from dynakv._common.exceptions import (
    ArgumentTypeError,
    ConditionFailed,
    ConfigError,
    DynakvError,
    QuorumTimeout,
    QuorumUnavailable,
    RequestTimeout,
    StaleError,
)
from dynakv._common.expiry import NEVER, expiry_of
from dynakv._common.options import OptionArguments
from dynakv._common.portable import PortableGot
from dynakv._common.sources import using
from dynakv._data.changes import (
    DELETE,
    AsyncChange,
    Change,
    Deletion,
    UpdateTtl,
    is_change,
    new_expiry,
    refuse_coroutine,
)
from dynakv._data.conditions import IF_CONTEXT, OPTIONAL_IF_CONTEXT, PLAIN
from dynakv._data.connection import BACKOFF_MAX
from dynakv._data.requests import ATTEMPTS, STRONG_ATTEMPTS, BucketBase, PutItem
from dynakv._values.by_field import ByField
from dynakv._values.classes import for_update
from dynakv._values.codecs import Codec
from dynakv._values.items import merge_items
from dynakv._values.results import GetResult, PutResult, Resolver
from dynakv._values.siblings import Sibling
from dynakv._values.stamping import NOTHING_FOUND, Base, Stamper
from dynakv.resolvers import merge_counters, union

V = TypeVar("V")

# With `allow_stale`, the read waits for owners during this share of the timeout.
_STALE_READ_SHARE = 0.5
_BUILT_IN = union.__module__, ByField.__module__


def _without_replicas(read_at_ms: int, *, strict: bool = False) -> PortableGot:
    return PortableGot(
        [], [], all_answered=False, strict=strict, explain=None, read_at_ms=read_at_ms
    )


class Update(Generic[V]):
    """The attempts of one update."""

    value: V | Deletion
    found: GetResult[V]
    _old: V | None
    _codec: Codec[V]
    _item: PutItem
    _may_skip_condition: bool

    def __init__(
        self,
        bucket: BucketBase[V],
        key: Key,
        options: OptionArguments,
        *,
        resolver: Resolver[V] | None,
        attempts: int,
        ttl: UpdateTtl,
        allow_stale: bool,
    ) -> None:
        check_number("attempts", attempts, 1, 1_000_000)
        if not isinstance(allow_stale, bool):
            raise ArgumentTypeError(f"allow_stale is {allow_stale!r}; use True or False")
        self._expiry = new_expiry(ttl)
        self._bucket = bucket
        self._options = bucket._merged(options)
        self._key = encode_key(key)
        self._resolver = resolver or bucket._resolver
        self._allows_stale = allow_stale
        self._reads_one_owner = allow_stale or self._resolver in (union, merge_items)
        self._attempts = attempts
        self._attempt = 0
        self._leaves_session = False
        self._deadline = bucket._connection.now() + bucket._time(self._options)

    def start_read(self, tag: int) -> _core.Batch:
        options = self._options if self._reads_one_owner else self._options._of_owners
        if self._allows_stale:
            options = replace(options, timeout=self._bucket._time(options) * _STALE_READ_SHARE)
        if self._leaves_session:
            bucket = self._bucket
            keys, timeout = (bucket._stored_key(self._key),), bucket._time(options)
            return bucket._connection.native.get(
                bucket._name, keys, options.read_choices, timeout, 0, tag
            )
        return self._bucket._start_get((self._key,), options, tag)

    def got(self, read: _core.Batch) -> GetResult[V]:
        return self._bucket._seen(self._key, read)

    def take(self, read: Callable[[], GetResult[V]]) -> bool:
        """Keep the result of a read. Return False if another read is needed."""
        try:
            self.found = read()
        except (QuorumUnavailable, QuorumTimeout, RequestTimeout, StaleError) as error:
            if not self._allows_stale:
                raise
            # Otherwise each update would add a sibling to the hints of the previous ones.
            if isinstance(error, StaleError) and not self._leaves_session:
                self._leaves_session = True
                return False
            self.found = self._absent()
        if self._allows_stale and not self._bucket._keeps_siblings:
            raise ConfigError(
                'allow_stale needs a bucket with conflict="siblings"; elsewhere the write would '
                "replace the value that it has not read"
            )
        return True

    def apply(self, fn: Change[V]) -> bool:
        """Begin an attempt. Return False if there is nothing to write."""
        with using(self._bucket._connection.sources):
            value = fn(self._old_value())
        refuse_coroutine(value)
        return self._begin(value)

    async def apply_async(self, fn: AsyncChange[V]) -> bool:
        """The same for a function that may be async."""
        value = fn(self._old_value())
        return self._begin(
            cast("V | Deletion", await value if inspect.isawaitable(value) else value)
        )

    def _old_value(self) -> V | None:
        found = self.found
        self._old = found.resolve(self._resolver).value if found.exists else None
        self._codec = for_update(self._bucket._codec, found.siblings, self._old)
        return self._old

    def _absent(self) -> GetResult[V]:
        bucket = self._bucket
        now_ms = round(bucket._connection.wall_clock() * 1000)
        context = _core.empty_context(bucket._name, bucket._stored_key(self._key))
        return self._without_value(_without_replicas(now_ms), context)

    def _without_value(self, got: PortableGot, context: _core.Context) -> GetResult[V]:
        absent = GetResult(self._key, got, self._bucket._codec, self._bucket._resolver)
        absent._context = context
        return absent

    def _begin(self, value: V | Deletion) -> bool:
        if not is_change(self.found, self._old, value):
            return False
        self._attempt += 1
        self.value = value
        if value is DELETE:
            self._may_skip_condition = False
            return True
        raw, stamps = self._codec.dump(value, self._key), b""
        if stamper := self._stamper():
            base = Base(self.found._versions or NOTHING_FOUND)
            raw, stamps = stamper.stamped(self._key, raw, base)
        self._item = self._key, checked_value(raw), stamps
        is_safe = self._allows_stale or self._loses_nothing()
        self._may_skip_condition = is_safe and self._bucket._keeps_siblings
        return True

    def _stamper(self) -> Stamper | None:
        return self._bucket._stamper(self._resolver)

    def _may_yield_early(self) -> bool:
        """Whether a conflict may end in a sibling before the timeout."""
        if self._allows_stale or self._resolver is not union or not self._may_skip_condition:
            return self._may_skip_condition
        # A union would bring back what the function has removed. It may have changed its argument.
        load = cast("Codec[Iterable[object]]", self._bucket._codec).load
        old = [item for each in self.found.siblings for item in load(each.raw, self._key)]
        new = list(cast("Iterable[object]", self.value))
        return len(union([Sibling(new), Sibling(old)])) == len(union([Sibling(new)]))

    def _loses_nothing(self) -> bool:
        """Whether the resolver will keep all of a value that the read has missed."""
        if not self.found.answered:
            return False
        if self._resolver is union:  # of two dicts, it keeps only one value for each key
            return isinstance(self.value, (list, tuple, set, frozenset))
        return self._resolver is merge_items

    def start_write(self, tag: int, *, as_sibling: bool = False) -> _core.Batch:
        found = self.found
        if self.value is DELETE:
            return self._bucket._start_delete(
                self._key, self._options, tag, found.context, IF_CONTEXT
            )
        condition = OPTIONAL_IF_CONTEXT if self._may_skip_condition else IF_CONTEXT
        if as_sibling or isinstance(found._got, PortableGot):
            condition = PLAIN
        expiry = expiry_of(None, found.expires_at) if self._expiry is None else self._expiry
        items = (self._item,)
        return self._bucket._start_put(items, self._options, tag, found.context, condition, expiry)

    def pause_after(self, error: DynakvError) -> float | None:
        """Return the seconds before the next attempt; None if none follows this error."""
        is_conflict = isinstance(error, ConditionFailed) and not error.in_doubt
        is_repeated = is_conflict and not self._is_last()
        return self._bucket._connection.backoff(self._attempt) if is_repeated else None

    def may_add_sibling(self, error: DynakvError) -> bool:
        """Whether the value may be written without the condition that has failed."""
        if self.value is DELETE:
            return False
        may_be_stale = self._reads_one_owner and not self.found.strict
        is_last_resort = self._is_last() and self._resolver is not None and not may_be_stale
        if not self._may_skip_condition and not (is_last_resort and self._bucket._keeps_siblings):
            return False
        if isinstance(error, (QuorumUnavailable, QuorumTimeout)):
            return not error.in_doubt  # a sloppy write needs no owners
        if not isinstance(error, ConditionFailed) or not isinstance(error.result, GetResult):
            return False
        if self._attempts is ATTEMPTS and self._resolver_may_drop_edit():
            return False
        # Without a concurrent value, the conflict was a delete, which a sibling would undo.
        read = {each.dot for each in self.found.siblings}
        return any(each.dot not in read for each in error.result.siblings)

    def _resolver_may_drop_edit(self) -> bool:
        """The application's own resolver is trusted to merge; most built-in ones only choose."""
        is_built_in = getattr(self._resolver, "__module__", None) in _BUILT_IN
        return is_built_in and self._resolver is not merge_counters and not self._may_yield_early()

    def wrote(self, write: _core.Batch) -> PutResult:
        if self.value is DELETE:
            return self._bucket._deleted(self._key, write)
        return self._bucket._wrote(self._item, write, is_completed=True)

    def result(self, wrote: PutResult) -> GetResult[V]:
        found, expiry = self.found, self._expiry
        when = _without_replicas(found._read_at_ms, strict=found.strict and wrote.strict)
        if self.value is DELETE:
            return self._without_value(when, wrote.context)
        if expiry is None:
            at_ms = found._expires_at_ms
        else:  # an estimate: the coordinator's clock sets the stored time
            at_ms = found._read_at_ms + round(expiry.ttl * 1000) if expiry.ttl else NEVER
        return GetResult._made(found, self.value, self._item[1], wrote.context, when, at_ms)

    def _is_last(self) -> bool:
        if self._attempts is not ATTEMPTS:
            return self._attempt >= self._attempts
        # The bucket's kind is known only after a reply has brought the layout.
        is_strong = self._bucket.properties.conflict == "strong"
        if self._attempt < (STRONG_ATTEMPTS if is_strong else ATTEMPTS):
            return False
        # Each conflict means that a rival has succeeded, so it is worth going on.
        is_late = self._bucket._connection.now() + 2 * BACKOFF_MAX >= self._deadline
        return is_late or self._may_yield_early()
