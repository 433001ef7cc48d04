"""The decisions of `update`, for the blocking and the asyncio client; they make the requests."""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import Generic, Literal, TypedDict, TypeVar, cast

from dynakv._common.arguments import Seconds, check_number
from dynakv._common.exceptions import (
    ArgumentTypeError,
    ConditionFailed,
    DynakvError,
    QuorumTimeout,
    QuorumUnavailable,
)
from dynakv._common.expiry import NEVER, expiry_of
from dynakv._common.portable import PortableGot
from dynakv._common.sources import using
from dynakv._core import Context
from dynakv._data.requests import ATTEMPTS, STRONG_ATTEMPTS, BucketBase
from dynakv._values.results import GetResult, PutResult, Resolver

V = TypeVar("V")
UpdateTtl = Seconds | Literal["keep"] | None


class PutArguments(TypedDict, total=False):
    """The keywords with which an update writes over what it found."""

    context: Context
    ttl: float | None
    expires_at: datetime | None


class Update(Generic[V]):
    """The attempts of one update."""

    value: V
    _found: GetResult[V]

    def __init__(
        self, bucket: BucketBase[V], resolver: Resolver[V] | None, attempts: int, ttl: UpdateTtl
    ) -> None:
        check_number("attempts", attempts, 1, 1_000_000)
        if isinstance(ttl, str) and ttl != "keep":
            raise ArgumentTypeError(f'ttl is {ttl!r}; use seconds, a timedelta, None or "keep"')
        self._expiry = None if isinstance(ttl, str) else expiry_of(ttl, None)
        self._bucket = bucket
        self._resolver = resolver
        self._attempts = attempts
        self._attempt = 0

    def apply(self, fn: Callable[[V | None], V], found: GetResult[V]) -> PutArguments:
        """Begin an attempt, which writes `value`."""
        with using(self._bucket._connection.sources):
            value = fn(self._value_of(found))
        if inspect.iscoroutine(value):
            value.close()
            raise ArgumentTypeError("an async function needs the update of connect_async()")
        return self._begin(found, value)

    async def apply_async(
        self, fn: Callable[[V | None], V | Awaitable[V]], found: GetResult[V]
    ) -> PutArguments:
        """The same for a function that may be async."""
        value = fn(self._value_of(found))
        return self._begin(found, cast(V, await value if inspect.isawaitable(value) else value))

    def _value_of(self, found: GetResult[V]) -> V | None:
        return found.resolve(self._resolver).value if found.exists else None

    def _begin(self, found: GetResult[V], value: V) -> PutArguments:
        self._attempt += 1
        self._found, self.value = found, value
        if self._expiry is None:
            return {"context": found.context, "expires_at": found.expires_at}
        return {"context": found.context, "ttl": self._expiry.ttl or None}

    def pause_after(self, error: DynakvError) -> float | None:
        """Return the seconds before the next attempt; None if none follows this error."""
        is_repeated = not self._is_last() and isinstance(error, ConditionFailed)
        return self._bucket._connection.backoff(self._attempt) if is_repeated else None

    def may_add_sibling(self, error: DynakvError) -> bool:
        """Whether the last attempt may write without the condition that has failed."""
        has_resolver = (self._resolver or self._bucket._resolver) is not None
        if (
            not self._is_last()
            or not has_resolver
            or self._bucket.properties.conflict != "siblings"
        ):
            return False
        if isinstance(error, (QuorumUnavailable, QuorumTimeout)):
            return not error.in_doubt  # a sloppy write needs no owners
        if not isinstance(error, ConditionFailed) or not isinstance(error.result, GetResult):
            return False
        # Without a concurrent value, the conflict was a delete, which a sibling would undo.
        read = {each.dot for each in self._found.siblings}
        return any(each.dot not in read for each in error.result.siblings)

    def result(self, wrote: PutResult) -> GetResult[V]:
        found, expiry = self._found, self._expiry
        if expiry is None:
            at_ms = found._expires_at_ms
        else:  # an estimate: the coordinator's clock sets the stored time
            at_ms = found._read_at_ms + round(expiry.ttl * 1000) if expiry.ttl else NEVER
        raw = self._bucket._codec.dump(self.value, found.key)
        when = PortableGot(
            [], [], all_answered=False, strict=False, explain=None, read_at_ms=found._read_at_ms
        )
        return GetResult._made(found, self.value, raw, wrote.context, when, at_ms)

    def _is_last(self) -> bool:
        # The bucket's kind is known only after a reply has brought the layout.
        is_raised = self._attempts is ATTEMPTS and self._bucket.properties.conflict == "strong"
        return self._attempt >= (STRONG_ATTEMPTS if is_raised else self._attempts)
