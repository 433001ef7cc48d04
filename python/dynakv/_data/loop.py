"""Waking tasks of an event loop when batches have ended in C++.

The client's one file descriptor becomes readable once for all that ended meanwhile; the loop then
drains the completion queue and wakes the task that waits for each batch.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from typing import TypeVar

from dynakv import _core
from dynakv._common import clock
from dynakv._common.exceptions import ClosedError, ConfigError, RequestTimeout
from dynakv._common.log import log_events
from dynakv._data.readers import add_reader
from dynakv._data.strong_requests import Waits

R = TypeVar("R")

# C++ ends each request at its deadline. Should a wake-up ever be lost, the loop ends it between one
# and two times this much later, so that no task waits for ever.
GRACE_S = 2.0
# So many tasks that wake together ask together. It was quicker than 16 and 32; less was not tried.
CORK_FROM = 4


class Wakeup:
    """Between one native client and the event loop that first uses it."""

    _loop: asyncio.AbstractEventLoop

    def __init__(self, native: _core.Client) -> None:
        self._native = native
        self._is_bound = self._is_closed = False
        #: By tag: what a task waits on, and when that is overdue.
        self._waiting: dict[int, tuple[asyncio.Future[None], float]] = {}
        #: One timer for all of them: asyncio's timers cost more than the rest of a wait.
        self._guard: asyncio.TimerHandle | None = None
        self._tag = 0
        self._generation = _core.fork_generation()

    def bind(self) -> None:
        """Belong to the running loop from now on."""
        if self._is_bound:
            raise ConfigError(
                "this client belongs to another event loop; call connect_async() in the current "
                "loop"
            )
        self._loop, self._is_bound = asyncio.get_running_loop(), True
        if not self._is_closed:
            self._listen()

    def next_tag(self) -> int:
        """Name a batch that is about to be submitted.

        Raises
        ------
        ConfigError
            Another loop is running than the one this client belongs to.
        """
        self._follow_fork()
        if not self._is_bound or asyncio.get_running_loop() is not self._loop:
            self.bind()
        self._tag += 1
        return self._tag

    async def finished(self, batch: _core.Batch, *, cancels: bool = True) -> None:
        """Wait for the end of a batch; by default, cancelling the waiter ends its requests.

        Raises
        ------
        RequestTimeout
            The batch did not end in time; not expected.
        """
        if self._is_closed:  # nobody drains, and the batch has ended already
            if not batch.done:
                raise ClosedError("the client is closed")
            return
        if batch.done:  # it was drained while its task waited for another
            return
        future: asyncio.Future[None] = self._loop.create_future()
        tag = batch.tag
        self._waiting[tag] = future, self._loop.time() + batch.timeout + GRACE_S
        if self._guard is None:
            self._set_guard()
        try:
            await future
        except BaseException:
            if cancels:
                batch.cancel()
            raise
        finally:
            self._waiting.pop(tag, None)

    async def result_of(self, waits: Waits[R]) -> R:
        """Wait for each batch, and return the result."""
        try:
            while True:
                await self.finished(next(waits))
        except StopIteration as end:
            result: R = end.value
            return result
        finally:
            waits.close()

    async def pause(self, seconds: float) -> None:
        """Wait before another attempt, even if a test has frozen the clock of the event loop."""
        if clock.is_patched():
            await asyncio.to_thread(threading.Event().wait, seconds)
        else:
            await asyncio.sleep(seconds)

    async def run_blocking(self, work: Callable[[], R]) -> R:
        """Return the result of work that uses the client's blocking API."""
        return await asyncio.to_thread(work)

    def close(self) -> None:
        """Stop watching and wake everybody. REQUIRES: the native client is closed."""
        if self._is_closed:
            return
        self._is_closed = True
        self._follow_fork()
        if self._guard is not None:
            self._guard.cancel()
        if self._is_bound and not self._loop.is_closed():
            self._stop_listening()
            self.drain()
            for tag in list(self._waiting):
                self._wake(tag, ClosedError("the client was closed", in_doubt=True))

    def _follow_fork(self) -> None:
        """A child must not touch the parent's loop, with which it shares a selector."""
        if self._generation != (generation := _core.fork_generation()):
            self._generation, self._is_bound = generation, False
            self._waiting, self._guard = {}, None

    def _listen(self) -> None:
        self._remove_reader = add_reader(self._loop, self._native.completion_fd, self.drain)

    def _stop_listening(self) -> None:
        self._remove_reader()

    def _set_guard(self) -> None:
        self._guard = self._loop.call_later(GRACE_S, self._end_overdue) if self._waiting else None

    def drain(self) -> None:
        """Wake the tasks whose batches have ended."""
        tags = self._native.drain()
        for tag in tags:
            self._wake(tag, None)
        if len(tags) >= CORK_FROM:
            # These tasks run next, and what they ask then goes out together.
            self._native.set_corked(is_corked=True)
            self._loop.call_soon(lambda: self._native.set_corked(is_corked=False))
        log_events(self._native.take_events())

    def _end_overdue(self) -> None:
        now = self._loop.time()
        for tag in [tag for tag, (_, overdue_at) in self._waiting.items() if overdue_at <= now]:
            self._wake(
                tag,
                RequestTimeout(
                    "the request was still pending long after its deadline", in_doubt=True
                ),
            )
        self._set_guard()

    def _wake(self, tag: int, error: Exception | None) -> None:
        future, _ = self._waiting.get(tag, (None, 0.0))
        if future is None or future.done():  # its task was cancelled
            return
        if error is None:
            future.set_result(None)
        else:
            future.set_exception(error)
