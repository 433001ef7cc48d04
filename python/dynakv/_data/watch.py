"""What a watcher does between two reads; protocol/client/watch_table.h decides when to wake it."""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from collections.abc import Generator
from typing import Any, Generic, TypeVar

from dynakv import _core
from dynakv._common.arguments import Key, Seconds, as_seconds, encode_key
from dynakv._common.exceptions import DynakvError
from dynakv._common.expiry import NEVER
from dynakv._common.lifecycle import check_not_forked
from dynakv._common.log import log_warning
from dynakv._common.options import RequestOptions
from dynakv._data.async_results import AsyncResults
from dynakv._data.connection import Connection, NextTag, no_tag
from dynakv._data.loop import Wakeup
from dynakv._data.requests import BucketBase
from dynakv._data.strong_requests import Waits
from dynakv._values.results import GetResult

V = TypeVar("V")
R = TypeVar("R")

_MILLISECOND = 0.001


class Following(ABC, Generic[R]):
    """An iteration that alternates between reads and waits for the nodes' notices.

    `close` may run in another thread. It sets its flag before it ends the pending batch, and the
    iteration starts a batch before it checks the flag, so one of them ends that batch.
    """

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self._id = 0
        self._generation = _core.fork_generation()
        self._read: _core.Batch | None = None
        self._is_closed = False

    @abstractmethod
    def steps(self, next_tag: NextTag) -> Generator[_core.Batch | R, None, None]:
        """Yield each result, and between them the batches that the caller must wait for."""

    def close(self) -> None:
        """End the iteration, and the batch for which it waits."""
        self._is_closed = True
        if (read := self._read) is not None:
            read.cancel()
        self._end_wait()

    def unregister(self) -> None:
        """Remove the registrations, and end the present wait. The next one registers again."""
        self._end_wait()
        self._id = 0

    def _end_wait(self) -> None:
        if watch_id := self._id:
            _core.end_watch(self.connection.native, watch_id)

    def _finished(self, read: _core.Batch) -> Waits[bool]:
        """Wait for the read. Return False after `close`."""
        self._read = read
        if not self._is_closed:
            yield read
        self._read = None
        return not self._is_closed

    def _notified(
        self, name: tuple[bytes, bytes | None], interval: float, seconds: float, tag: int
    ) -> Waits[None]:
        """Wait for a notice about a key, or without one about a feed, for at most `seconds`."""
        check_not_forked(self._generation)
        self._id = self._id or next(self.connection.numbers)
        timeout = self.connection.time_left(seconds)
        wait = self._id, *name, interval, 0.0 if timeout == math.inf else timeout
        batch = _core.await_change(self.connection.native, wait, tag)
        if not self._is_closed:
            yield batch


class Watch(Following[GetResult[V]], Generic[V]):
    """The state of one iteration over a key."""

    def __init__(
        self, bucket: BucketBase[V], key: Key, every: Seconds, options: RequestOptions
    ) -> None:
        super().__init__(bucket._connection)
        self._bucket, self._key, self._options = bucket, encode_key(key), options
        self._interval = as_seconds("every", every)
        self._version: object = None
        self._is_failing = False

    def steps(self, next_tag: NextTag) -> Generator[_core.Batch | GetResult[V], None, None]:
        """Yield each new state, and between them the batches that the caller must wait for."""
        try:
            while not self._is_closed:
                found = yield from self._reading(next_tag())
                if found is not None and self._is_new(found):
                    yield found
                if not self._is_closed:
                    yield from self._waiting(found, next_tag())
        finally:
            self.unregister()

    def _reading(self, tag: int) -> Waits[GetResult[V] | None]:
        """Return None during an outage, and after `close`."""
        bucket = self._bucket
        batch = bucket._start_peek((self._key,), self._options, tag)
        if not (yield from self._finished(batch)):
            return None
        try:
            found = bucket._got(self._key, batch.take_get())
        except DynakvError as error:
            if not error.retryable:
                raise
            if not self._is_failing:
                log_warning(f"a watch in bucket {bucket.name!r} waits for the cluster: {error}")
            self._is_failing = True
            return None
        self._is_failing = False
        bucket._hand_over((found,))
        return found

    def _is_new(self, found: GetResult[Any]) -> bool:
        """Whether the result differs from the previous one."""
        # The context would miss deletes and expiry.
        version = frozenset(each.dot for each in found.siblings), found.exists and found._typed
        previous, self._version = self._version, version
        return version != previous

    def _waiting(self, found: GetResult[Any] | None, tag: int) -> Waits[None]:
        """Wait until `found` may be out of date."""
        valid_for = self._interval if found is None else self._valid_for(found)
        name = self._bucket._name, self._bucket._stored_key(self._key)
        yield from self._notified(name, self._interval, valid_for, tag)

    def _valid_for(self, found: GetResult[Any]) -> float:
        """Return the seconds after which a read is needed even if no owner reports a change."""
        # A read that fallbacks answered may have missed what the owners already hold.
        is_reliable = found.strict and not self.connection.loses_notices
        seconds = math.inf if is_reliable else self._interval
        expiry_ms = min({each._expires_at_ms for each in found.siblings} - {NEVER}, default=None)
        if expiry_ms is None:
            return seconds
        if expiry_ms <= found._read_at_ms:  # the node's clock is behind
            return min(seconds, self._interval)
        left = expiry_ms / 1000 - self.connection.wall_clock()
        return min(seconds, max(left, 0) + _MILLISECOND)


class Changes(Generator[R, None, None]):
    """The iterator of a watch or feed. Unlike a generator, it can be closed while it waits."""

    def __init__(self, watch: Following[R]) -> None:
        self._watch, self._steps = watch, watch.steps(no_tag)

    def send(self, value: None, /) -> R:
        while isinstance(step := next(self._steps), _core.Batch):
            try:
                self._watch.connection.wait_for_change(step)
            except BaseException:
                self.close()
                raise
        return step

    def throw(self, kind: Any, error: Any = None, trace: Any = None, /) -> R:
        self._watch.close()
        raise error if isinstance(error, BaseException) else kind


class AsyncChanges(AsyncResults[R]):
    """The iterator of an async watch or feed."""

    def __init__(self, watch: Following[R], wakeup: Wakeup) -> None:
        super().__init__(wakeup, watch.steps(wakeup.next_tag), on_cancel=watch.unregister)
        self._watch = watch

    async def aclose(self) -> None:
        self._watch.close()
