"""Async iteration over the results of requests, which continues after a cancelled step.

An async generator ends when it is cancelled. After ``wait_for(anext(results))`` had timed out, the
results would then seem to be complete.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterator
from typing import Any, TypeVar

from dynakv import _core
from dynakv._data.loop import Wakeup

R = TypeVar("R")
Steps = Iterator[_core.Batch | R]


class AsyncResults(AsyncGenerator[R, None]):
    """Waits for each batch among `steps`, and yields the other items.

    After a cancellation, it waits for the same batch again, so the steps must only read.
    `on_cancel` frees what must not outlast a cancelled task.
    """

    def __init__(
        self, wakeup: Wakeup, steps: Steps[R], on_cancel: Callable[[], None] = lambda: None
    ) -> None:
        self._wakeup, self._steps, self._on_cancel = wakeup, steps, on_cancel
        self._batch: _core.Batch | None = None
        self._is_running = False

    async def __anext__(self) -> R:
        self._check_is_idle()
        self._is_running = True
        try:
            while True:
                if self._batch is not None:
                    await self._wakeup.finished(self._batch, cancels=False)
                    self._batch = None
                step = next(self._steps)
                if not isinstance(step, _core.Batch):
                    return step
                self._batch = step
        except StopIteration:
            raise StopAsyncIteration from None
        except asyncio.CancelledError:
            self._on_cancel()
            raise
        except BaseException:
            self._steps, self._batch = self._steps_after_error(), None
            raise
        finally:
            self._is_running = False

    async def asend(self, value: None, /) -> R:
        return await self.__anext__()

    async def athrow(self, kind: Any, error: Any = None, trace: Any = None, /) -> R:
        self._check_is_idle()
        self._end()
        raise error if isinstance(error, BaseException) else kind

    def _steps_after_error(self) -> Steps[R]:
        return iter(())

    def _check_is_idle(self) -> None:
        if self._is_running:
            raise RuntimeError("another task is already waiting for this iterator")

    def _end(self) -> None:
        self._steps, self._batch = iter(()), None  # a generator is closed with its last reference
