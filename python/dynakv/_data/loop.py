"""Waking tasks of an event loop when batches have ended in C++.

The client's one file descriptor becomes readable once for all that ended meanwhile; the loop then
drains the completion queue and wakes the task that waits for each batch.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from typing import TypeVar

from dynakv import _core
from dynakv._common.exceptions import ClosedError, ConfigError, RequestTimeout
from dynakv._data.strong_requests import Waits

R = TypeVar("R")

# C++ ends each request at its deadline. Should a wake-up ever be lost, the loop ends it between one
# and two times this much later, so that no task waits for ever.
GRACE_S = 2.0
# So many tasks that wake together ask together. It was quicker than 16 and 32; less was not tried.
CORK_FROM = 4


class Wakeup:
    """Between one native client and the event loop that it was made in."""

    def __init__(self, native: _core.Client) -> None:
        self._native = native
        self._loop = asyncio.get_running_loop()
        #: By tag: what a task waits on, and when that is overdue.
        self._waiting: dict[int, tuple[asyncio.Future[None], float]] = {}
        #: One timer for all of them: asyncio's timers cost more than the rest of a wait.
        self._guard: asyncio.TimerHandle | None = None
        self._tag = 0
        self._fd = native.completion_fd
        self._loop.add_reader(self._fd, self._drain)

    def next_tag(self) -> int:
        """Name a batch that is about to be submitted.

        Raises
        ------
        ConfigError
            Another loop is running than the one this client belongs to.
        """
        if asyncio.get_running_loop() is not self._loop:
            raise ConfigError(
                "this client belongs to another event loop; call connect_async() in the current "
                "loop"
            )
        self._tag += 1
        return self._tag

    async def finished(self, batch: _core.Batch) -> None:
        """Wait for the end of a batch; cancelling the waiter ends the batch's requests.

        Raises
        ------
        RequestTimeout
            The batch did not end in time; not expected.
        """
        if self._fd < 0:  # closed: nobody drains, and the batch has ended already
            if not batch.done:
                raise ClosedError("the client is closed")
            return
        if batch.done:  # it was drained while its task waited for another
            return
        future: asyncio.Future[None] = self._loop.create_future()
        tag = batch.tag
        self._waiting[tag] = future, self._loop.time() + batch.timeout + GRACE_S
        if self._guard is None:
            self._guard = self._loop.call_later(GRACE_S, self._end_overdue)
        try:
            await future
        except BaseException:
            batch.cancel()
            raise
        finally:
            self._waiting.pop(tag, None)

    async def results_of(self, steps: Iterator[_core.Batch | R]) -> AsyncIterator[R]:
        """Wait for each batch among the steps, and yield the results."""
        for step in steps:
            if isinstance(step, _core.Batch):
                await self.finished(step)
            else:
                yield step

    async def result_of(self, waits: Waits[R]) -> R:
        """Wait for each batch, and return the result."""
        try:
            while True:
                await self.finished(next(waits))
        except StopIteration as end:
            result: R = end.value
            return result

    def close(self) -> None:
        """Stop watching and wake everybody. REQUIRES: the native client is closed."""
        if self._fd < 0:
            return
        if self._guard is not None:
            self._guard.cancel()
        if not self._loop.is_closed():
            self._loop.remove_reader(self._fd)
            self._drain()
            for tag in list(self._waiting):
                self._wake(tag, ClosedError("the client was closed", in_doubt=True))
        self._fd = -1

    def _drain(self) -> None:
        tags = self._native.drain()
        for tag in tags:
            self._wake(tag, None)
        if len(tags) >= CORK_FROM:
            # These tasks run next, and what they ask then goes out together.
            self._native.set_corked(is_corked=True)
            self._loop.call_soon(lambda: self._native.set_corked(is_corked=False))

    def _end_overdue(self) -> None:
        now = self._loop.time()
        for tag in [tag for tag, (_, overdue_at) in self._waiting.items() if overdue_at <= now]:
            self._wake(
                tag,
                RequestTimeout(
                    "the request was still pending long after its deadline", in_doubt=True
                ),
            )
        self._guard = self._loop.call_later(GRACE_S, self._end_overdue) if self._waiting else None

    def _wake(self, tag: int, error: Exception | None) -> None:
        future, _ = self._waiting.get(tag, (None, 0.0))
        if future is None or future.done():  # its task was cancelled
            return
        if error is None:
            future.set_result(None)
        else:
            future.set_exception(error)
