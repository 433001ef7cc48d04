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
from dynakv._sim.event_loop import LoopOptions, SimLoop, SimulationError, running_sim_loop
from dynakv._sim.ordered_set import OrderedSet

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
        _adapted_anyio(),
        _seeded_random(sources.random.getrandbits(64)),
        _without_automatic_gc(),
        using(sources),
        asyncio.Runner(loop_factory=lambda: SimLoop(options)) as runner,
    ):
        loop = cast(SimLoop, runner.get_loop())
        try:
            return runner.run(main)
        finally:
            loop.cancel_tasks()
            if loop.refusal is not None and not isinstance(sys.exception(), KeyboardInterrupt):
                raise loop.refusal


@functools.cache  # an audit hook cannot be removed
def _forbid_blocking_sockets() -> None:
    def audit(event: str, _: object) -> None:
        if event in _SOCKET_EVENTS and (loop := running_sim_loop()):
            loop.refuse_real_io(f"{event}()")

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
def _adapted_anyio() -> Iterator[None]:
    """Starlette and FastAPI pass each ``def`` endpoint and dependency to anyio's threads.

    anyio also cancels the children of a scope in the order of their addresses.
    """
    try:
        to_thread: Any = importlib.import_module("anyio.to_thread")
        scope: Any = importlib.import_module("anyio._backends._asyncio").CancelScope
    except (ImportError, AttributeError):
        scope = None
    if scope is None:
        yield
        return
    run_in_thread, initialize = to_thread.run_sync, scope.__init__

    async def run_sync(func: Callable[..., Any], *args: Any, **options: Any) -> Any:
        if running_sim_loop() is None:
            return await run_in_thread(func, *args, **options)
        await asyncio.sleep(0)
        return contextvars.copy_context().run(func, *args)

    def initialize_ordered(self: Any, *args: Any, **options: Any) -> None:
        initialize(self, *args, **options)
        if running_sim_loop() and hasattr(self, "_child_scopes"):
            self._child_scopes = OrderedSet({})

    to_thread.run_sync, scope.__init__ = run_sync, initialize_ordered
    try:
        yield
    finally:
        to_thread.run_sync, scope.__init__ = run_in_thread, initialize
