"""Lists the frames that threads and tasks execute."""

from __future__ import annotations

import asyncio
import gc
import inspect
import sys
from collections.abc import Iterator
from itertools import takewhile
from types import AsyncGeneratorType, CoroutineType, FrameType, FunctionType, ModuleType
from typing import Any

_RUNNING = object()
_ATTEMPTS_MAX = 10
# From the generator of an __await__ method to its object, that object's dict, and the coroutine.
_PROXY_DEPTH_MAX = 3


def name_of(frame: FrameType) -> tuple[str, str]:
    """Return the names of a frame's module and function."""
    return str(frame.f_globals.get("__name__")), frame.f_code.co_name


def stack(frame: FrameType | None) -> Iterator[FrameType]:
    """Yield a frame and its callers."""
    while frame is not None:
        yield frame
        frame = frame.f_back


def frames_of_threads() -> dict[int, FrameType]:
    """Return the innermost frame of each thread."""
    # Before Python 3.11.9, a garbage collection inside this call can deadlock.
    pauses_collector = sys.version_info < (3, 11, 9) and gc.isenabled()
    if pauses_collector:
        gc.disable()
    try:
        return sys._current_frames()
    finally:
        if pauses_collector:
            gc.enable()


def frames_of_task(task: Any) -> list[FrameType]:
    """Return the frames of the coroutines that a task is in, the outermost first.

    Tracers wrap a task's coroutine in others, so the first frame does not identify the task.
    Another thread can resume or suspend the task during this call.
    """
    frames: list[FrameType] = []
    coroutine, attempts = _driven_by(task.get_coro()), 0
    while (frame := getattr(coroutine, "cr_frame", None)) is not None and frame not in frames:
        if (awaited := _awaited_by(coroutine)) is not _RUNNING:
            frames.append(frame)
            coroutine = awaited
        elif running := _running_from(frame):
            return frames + running
        elif (attempts := attempts + 1) == _ATTEMPTS_MAX:
            frames.append(frame)
    return frames


def _awaited_by(coroutine: Any) -> object:
    """Return the next coroutine of a suspended task, None at the end, or `_RUNNING`."""
    # Before Python 3.13, it is unsafe to ask a running frame what it awaits. No thread switch
    # happens within one of these conditional expressions.
    awaited = _RUNNING if coroutine.cr_running else coroutine.cr_await
    while awaited is not _RUNNING and inspect.isasyncgen(awaited := _driven_by(awaited)):
        awaited = _RUNNING if coroutine.cr_running else awaited.ag_await
    return awaited


def _driven_by(awaitable: object) -> object:
    """Return the coroutine or async generator that an awaitable is, or is a proxy of."""
    level = [awaitable]
    for _ in range(_PROXY_DEPTH_MAX + 1):
        for each in level:
            if type(each) in (CoroutineType, AsyncGeneratorType):
                return each
        level = gc.get_referents(*filter(_may_be_proxy, level))
    return None


def _may_be_proxy(candidate: object) -> bool:
    return not issubclass(type(candidate), (asyncio.Future, type, ModuleType, FunctionType))


def _running_from(outermost: FrameType) -> list[FrameType]:
    """Return a running coroutine's frame and those of its callees, unless it has been suspended."""
    for innermost in _running_frames(sys._getframe(1)):
        frames = []
        for frame in stack(innermost):
            frames.append(frame)
            if frame is outermost:
                # An eager task starts on the stack of the task that creates it.
                own = takewhile(lambda it: name_of(it)[0] != "asyncio.base_events", frames[::-1])
                return [it for it in own if it.f_code.co_flags & inspect.CO_COROUTINE]
    return []


def _running_frames(here: FrameType) -> Iterator[FrameType | None]:
    yield here
    # SQLAlchemy runs a task's synchronous calls in a greenlet, which has a stack of its own.
    greenlet = getattr(sys.modules.get("greenlet"), "getcurrent", lambda: None)()
    while (greenlet := getattr(greenlet, "parent", None)) is not None:
        yield greenlet.gr_frame
    yield from frames_of_threads().values()
