"""Runs an application's coroutine in a `SimLoop`, shielded from what would vary between runs."""

from __future__ import annotations

import asyncio
import contextvars
import functools
import gc
import importlib
import random
import sys
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any, TypeVar, cast

from dynakv._common.sources import Sources, using
from dynakv._sim.event_loop import LoopOptions, SimLoop, SimulationError, refuse_real_io

R = TypeVar("R")

_SOCKET_EVENTS = frozenset({"socket.bind", "socket.connect", "socket.getaddrinfo"})


def run_application(main: Coroutine[Any, Any, R], options: LoopOptions, sources: Sources) -> R:
    """See `Simulation.run`."""
    running = asyncio._get_running_loop()
    if running is None:
        return _run(main, options, sources)
    if isinstance(running, SimLoop):
        raise SimulationError("Simulation.run is already running; await the coroutine instead")
    # A thread can run only one loop, and a notebook's has its own.
    with ThreadPoolExecutor(1, "dynakv simulation") as thread:
        try:
            call = functools.partial(_run, main, options, sources)
            return thread.submit(contextvars.copy_context().run, call).result()
        finally:
            options.interrupted.set()


def _run(main: Coroutine[Any, Any, R], options: LoopOptions, sources: Sources) -> R:
    _forbid_blocking_sockets()
    with (
        _inline_anyio_threads(),
        _seeded_random(sources.random.getrandbits(64)),
        _without_automatic_gc(),
        using(sources),
        asyncio.Runner(loop_factory=lambda: SimLoop(options)) as runner,
    ):
        try:
            return runner.run(main)
        finally:
            cast(SimLoop, runner.get_loop()).cancel_tasks()


def _is_simulating() -> bool:
    return isinstance(asyncio._get_running_loop(), SimLoop)


@functools.cache  # an audit hook cannot be removed
def _forbid_blocking_sockets() -> None:
    def audit(event: str, _: object) -> None:
        if event in _SOCKET_EVENTS and _is_simulating():
            refuse_real_io(f"{event}()")

    sys.addaudithook(audit)


@contextmanager
def _seeded_random(seed: int) -> Iterator[None]:
    state = random.getstate()
    random.seed(seed)
    try:
        yield
    finally:
        random.setstate(state)


@contextmanager
def _without_automatic_gc() -> Iterator[None]:
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


@contextmanager
def _inline_anyio_threads() -> Iterator[None]:
    """Starlette and FastAPI pass each ``def`` endpoint and dependency to anyio's threads."""
    try:
        to_thread: Any = importlib.import_module("anyio.to_thread")
    except ImportError:
        to_thread = None
    if to_thread is None:
        yield
        return
    original = to_thread.run_sync

    async def run_sync(func: Callable[..., Any], *args: Any, **options: Any) -> Any:
        if not _is_simulating():
            return await original(func, *args, **options)
        await asyncio.sleep(0)
        return contextvars.copy_context().run(func, *args)

    to_thread.run_sync = run_sync
    try:
        yield
    finally:
        to_thread.run_sync = original
