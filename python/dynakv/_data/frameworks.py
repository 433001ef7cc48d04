"""Finds the code for which a framework runs a task or a thread job.

asyncio, AnyIO, asgiref, Starlette and Django have no interface for that, so this module, and no
other, reads their private attributes and local variables. If one is missing, the answer is None,
and the task or job gets a new session, which can add siblings but destroys no value.

A thread job is represented by its future if it is AnyIO's, and by the task that awaits it if it is
asgiref's. The job's function stands in if that task is gone, or before asgiref 3.14, which does not
name it.
"""

from __future__ import annotations

import asyncio
import gc
import inspect
import sys
import threading
import time
import weakref
from collections.abc import Iterator
from types import FrameType
from typing import Any, NamedTuple

from dynakv._data.greenlets import current_greenlet_key

_ANYIO, _ASGIREF = "anyio._backends._asyncio", "asgiref.sync"
_ANYIO_JOBS = ("WorkerThread.run", "WorkerThread._run_job")
# The coroutines that frameworks run as tasks for a part of a request. The module alone would not
# do, because an application's own task can run `sync_to_async(f)()` or `run_in_threadpool(f)`.
_IN_TASK_GROUP = {
    ("starlette.middleware.base", "coro"),
    ("starlette.responses", "wrap"),
    ("fastapi.routing", "_producer"),
}
_DJANGO_REQUEST = ("django.core.handlers.asgi", "process_request")
# Packages that make a task of each cell, known by where the tasks' coroutines come from.
_PROMPTS = {"ipykernel", "IPython"}
_POLL_SECONDS, _POLLS_MAX = 0.0005, 4000


class Thread(NamedTuple):
    """A thread that runs no job."""

    ident: int


def current_job() -> object:
    """Return the job that this thread runs, if any and unless it runs an event loop."""
    if asyncio._get_running_loop() is not None:
        return None
    if (asgiref := sys.modules.get(_ASGIREF)) is not None:
        # asgiref would name the same task for all greenlets of a job's thread.
        if not _asgiref_names_tasks() or current_greenlet_key():
            return _job_at(inspect.currentframe())
        if (task := asgiref.get_current_task()) is not None:
            return task
        # A job can outlive its task. Threads that have never run a job are spared the search.
        if hasattr(getattr(asgiref.SyncToAsync, "threadlocal", None), "current_task"):
            return _job_at(inspect.currentframe())
    is_worker = type(threading.current_thread()).__module__ == _ANYIO
    return _job_at(inspect.currentframe()) if is_worker else None


def is_unnamed(job: object) -> bool:
    """Whether this job is of an asgiref release that does not name the task which awaits it."""
    return not asyncio.isfuture(job) and not _asgiref_names_tasks()


def origin_of(part: object) -> object:
    """Return the task, job or `Thread` whose session a task or job continues, if any."""
    if not asyncio.isfuture(part):
        return None
    if not _is_task(part):
        return _task_of_job(part)
    frame = _frame_of(part)
    name = _name_of(frame)
    if frame is None:
        return None
    if name in _IN_TASK_GROUP:
        return _host_of(part)
    if name == _DJANGO_REQUEST or _runs_receivers(frame):
        return _waiting_task(part)
    if name == (_ASGIREF, "main_wrap"):
        return _caller_of_async_to_sync(_coroutine_of(part))
    if name == (_ASGIREF, "new_loop_wrap"):
        return _caller_of_async_to_sync(frame.f_locals.get("awaitable"))
    return _thread_of(part.get_loop()) if runs_for_thread(part) else None


def runs_for_thread(task: Any) -> bool:
    """Whether a thread waits for this task, or it runs the input of a prompt."""
    if any("run_until_complete" in getattr(each, "__qualname__", "") for each in _callbacks(task)):
        return True
    # Top-level code with an await in it is a coroutine itself.
    module, function = _name_of(_frame_of(task))
    return function == "<module>" or module.partition(".")[0] in _PROMPTS


def _asgiref_names_tasks() -> bool:
    return hasattr(sys.modules.get(_ASGIREF), "get_current_task")


def _is_task(candidate: object) -> bool:
    return asyncio.isfuture(candidate) and hasattr(candidate, "get_coro")


def _name_of(frame: FrameType | None) -> tuple[str, str]:
    return (
        ("", "") if frame is None else (str(frame.f_globals.get("__name__")), frame.f_code.co_name)
    )


def _coroutine_of(task: Any) -> object:
    """Return a task's coroutine, without the wrapper that AnyIO gives it."""
    coroutine = task.get_coro()
    frame = getattr(coroutine, "cr_frame", None)
    if frame is not None and _name_of(frame) == ("anyio._core._tasks", "_run_coro"):
        return getattr(frame.f_locals.get("self"), "_coro", None)
    return coroutine


def _frame_of(task: Any) -> FrameType | None:
    return getattr(_coroutine_of(task), "cr_frame", None)


def _runs_receivers(frame: FrameType) -> bool:
    """Whether it runs the receivers of a Django signal that are not async, one after the other."""
    if _name_of(frame) != (_ASGIREF, "__call__"):
        return False
    function = getattr(frame.f_locals.get("self"), "func", None)
    return getattr(function, "__qualname__", "").endswith("sync_send") and (
        function.__module__ == "django.dispatch.dispatcher"
    )


def _host_of(task: object) -> object:
    """Return the task that has opened the AnyIO task group of this one."""
    state = getattr(sys.modules.get(_ANYIO), "_task_states", {}).get(task)
    scope = getattr(state, "cancel_scope", None)
    while getattr(scope, "_host_task", None) is task:
        scope = getattr(scope, "_parent_scope", None)
    return getattr(scope, "_host_task", None)


def _callbacks(future: object) -> list[Any]:
    return [callback for callback, _ in list(getattr(future, "_callbacks", None) or ())]


def _waiting_task(future: object) -> object:
    """Return the task that awaits a future, also through `asyncio.wait` or `asyncio.gather`."""
    for callback in _callbacks(future):
        if "wakeup" in getattr(callback, "__name__", "") and _is_task(callback.__self__):
            return callback.__self__
        if getattr(callback, "__module__", None) == "asyncio.tasks":
            outer = inspect.getclosurevars(callback).nonlocals
            if task := _waiting_task(outer.get("waiter", outer.get("outer"))):
                return task
    return None


def _task_of_job(future: asyncio.Future[Any]) -> object:
    """Return the task that awaits an AnyIO job. The job can begin before that task is suspended."""
    loop = future.get_loop()
    running = asyncio.current_task(loop)
    for _ in range(_POLLS_MAX):
        has_yielded = running is None or asyncio.current_task(loop) is not running
        if (task := _waiting_task(future)) or has_yielded:
            return task
        time.sleep(_POLL_SECONDS)
    return None


def _stack(frame: FrameType | None) -> Iterator[FrameType]:
    while frame is not None:
        yield frame
        frame = frame.f_back


def _task_in_closure(frame: FrameType) -> object:
    """Return the task that a frame's function has captured, by any name and perhaps weakly."""
    captured = map(frame.f_locals.get, frame.f_code.co_freevars)
    referents = (each() if isinstance(each, weakref.ref) else each for each in captured)
    return next(filter(_is_task, referents), None)


def _job_at(innermost: FrameType | None) -> object:
    """Return the job that a frame belongs to. A loop's stack has other frames of these modules."""
    asgiref, anyio = (getattr(sys.modules.get(it), "__dict__", {}) for it in (_ASGIREF, _ANYIO))
    for frame in _stack(innermost):
        if frame.f_globals is asgiref:
            knows_task = frame.f_code.co_name == "run_child" and _asgiref_names_tasks()
            if knows_task and (task := _task_in_closure(frame)):
                return task
            if frame.f_code.co_name == "thread_handler":
                return frame.f_locals.get("func")
        elif frame.f_globals is anyio and frame.f_code.co_qualname in _ANYIO_JOBS:
            future = frame.f_locals.get("future")
            return future if asyncio.isfuture(future) else None
    return None


def _stacks() -> dict[int, FrameType]:
    # Before Python 3.11.9, a garbage collection inside this call can deadlock.
    pauses_collector = sys.version_info < (3, 11, 9) and gc.isenabled()
    if pauses_collector:
        gc.disable()
    try:
        return sys._current_frames()
    finally:
        if pauses_collector:
            gc.enable()


def _caller_of_async_to_sync(coroutine: object) -> object:
    """Return the job or thread that waits for this coroutine of asgiref."""
    if coroutine is None:
        return None
    for ident, innermost in _stacks().items():
        for frame in _stack(innermost):
            is_call = frame.f_code.co_name == "__call__" and _name_of(frame)[0] == _ASGIREF
            if is_call and frame.f_locals.get("awaitable") is coroutine:
                return _job_at(frame) or Thread(ident)
    return None


def _thread_of(loop: asyncio.AbstractEventLoop) -> object:
    """Return the job or thread that runs an event loop."""
    if loop is asyncio._get_running_loop():
        return _job_at(inspect.currentframe()) or Thread(threading.get_ident())
    ident = getattr(loop, "_thread_id", None)
    return ident and (_job_at(_stacks().get(ident)) or Thread(ident))
