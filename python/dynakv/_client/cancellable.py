"""Runs a long blocking operation for asyncio, such that cancelling the task stops it."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from typing import TypeVar

from dynakv._backup.stored import OnProgress
from dynakv._data.loop import Wakeup

Result = TypeVar("Result")


async def run_cancellable(
    wakeup: Wakeup, work: Callable[..., Result], on_progress: OnProgress | None
) -> Result:
    """Call ``work(on_progress=...)`` in a thread; once cancelled, it ends at its next report."""
    cancelled = threading.Event()

    def report(stage: str, done: int, total: int | None) -> None:
        if cancelled.is_set():
            raise asyncio.CancelledError
        if on_progress is not None:
            on_progress(stage, done, total)

    try:
        return await wakeup.run_blocking(lambda: work(on_progress=report))
    finally:
        cancelled.set()
