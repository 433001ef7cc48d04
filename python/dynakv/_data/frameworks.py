"""Finds the code for which a framework runs a task or a thread job.

A context variable cannot tell which task a thread job belongs to, and every design without this
lookup lost edits of concurrent tasks or made siblings in common programs. asyncio, AnyIO, asgiref,
Starlette and Django have no interface for it, so this module, and no other, reads their private
attributes and local variables. If one is missing, the answer is None, and the task or job gets a
new session, which can add siblings but destroys no value.

A task is recognised by any of the coroutines that it is in, because tracers wrap it in their own.

A thread job is represented by its future if it is AnyIO's, and by the task that awaits it if it is
asgiref's. The job's function stands in if that task is gone, or before asgiref 3.14, which does not
name it.
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import sys
import threading
import time
import weakref
from types import FrameType
from typing import Any, NamedTuple

from dynakv._data.greenlets import current_greenlet_key
from dynakv._data.stacks import frames_of_task, frames_of_threads, name_of, stack

_ANYIO, _ASGIREF = "anyio._backends._asyncio", "asgiref.sync"
_ANYIO_JOBS = ("WorkerThread.run", "WorkerThread._run_job")
# Packages whose middleware and responses run the parts of a request in AnyIO task groups.
_GROUP_OPENERS = {"starlette", "sse_starlette"}
# The other coroutines that frameworks run as tasks for a part of a request. The module alone would
# not do, because an application's own task can run `sync_to_async(f)()` or `run_in_threadpool(f)`.
_FASTAPI_EVENTS = ("fastapi.routing", "_producer")
_DJANGO_REQUEST = ("django.core.handlers.asgi", "process_request")
_DJANGO_SIGNALS = "django.dispatch.dispatcher"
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
    group = _group_of(part)
    host = getattr(group, "_host_task", None)
    if any(_has_opened(call, group) for call in _calls_with_send(host)):
        return host
    for frame in frames_of_task(part):
        name = name_of(frame)
        if name == _FASTAPI_EVENTS:
            return host
        if name == _DJANGO_REQUEST or _runs_receivers(frame):
            return _waiting_task(part)
        if name == (_ASGIREF, "main_wrap"):
            return _caller_of_async_to_sync(frame)
        if name[0] == _DJANGO_SIGNALS and name[1].startswith("asend"):
            break  # this task sends the signal, and may await the receivers itself
    return _thread_of(part.get_loop()) if runs_for_thread(part) else None


def source_of_send(part: object) -> object:
    """Return the task that has passed the ASGI `send` of an HTTP request to this one, if any."""
    if not (sends := [call.f_locals.get("send") for call in _calls_with_send(part)]):
        return None
    starter = getattr(_group_of(part), "_host_task", None) or _waiting_task(part)
    for call in _calls_with_send(starter):
        scope, send = map(call.f_locals.get, ("scope", "send"))
        is_http = isinstance(scope, dict) and scope.get("type") == "http"
        if is_http and callable(send) and any(send is each for each in sends):
            return starter
    return None


def runs_for_thread(task: Any) -> bool:
    """Whether a thread waits for this task, or it runs the input of a prompt."""
    if any("run_until_complete" in getattr(each, "__qualname__", "") for each in _callbacks(task)):
        return True
    # Top-level code with an await in it is a coroutine itself.
    return any(
        function == "<module>" or module.partition(".")[0] in _PROMPTS
        for module, function in map(name_of, frames_of_task(task))
    )


def _asgiref_names_tasks() -> bool:
    return hasattr(sys.modules.get(_ASGIREF), "get_current_task")


def _is_task(candidate: object) -> bool:
    return asyncio.isfuture(candidate) and hasattr(candidate, "get_coro")


def _calls_with_send(task: object) -> list[FrameType]:
    """Return the frames of a task that have a variable with the name of ASGI's `send`."""
    frames = frames_of_task(task) if _is_task(task) else []
    return [it for it in frames if "send" in it.f_code.co_varnames + it.f_code.co_freevars]


def _has_opened(call: FrameType, group: object) -> bool:
    """Whether this is a frame of a framework, and has opened that task group."""
    return name_of(call)[0].partition(".")[0] in _GROUP_OPENERS and any(
        type(each).__module__ == _ANYIO and getattr(each, "cancel_scope", None) is group
        for each in list(call.f_locals.values())
    )


def _runs_receivers(frame: FrameType) -> bool:
    """Whether it runs the receivers of a Django signal that are not async, one after the other."""
    if name_of(frame) != (_ASGIREF, "__call__"):
        return False
    function = getattr(frame.f_locals.get("self"), "func", None)
    return getattr(function, "__qualname__", "").endswith("sync_send") and (
        function.__module__ == _DJANGO_SIGNALS
    )


def _group_of(task: object) -> object:
    """Return the cancel scope of the AnyIO task group that runs a task, if any."""
    state = getattr(sys.modules.get(_ANYIO), "_task_states", {}).get(task)
    scope = getattr(state, "cancel_scope", None)
    while getattr(scope, "_host_task", None) is task:
        scope = getattr(scope, "_parent_scope", None)
    return scope


def _callbacks(future: object) -> list[Any]:
    return [callback for callback, _ in list(getattr(future, "_callbacks", None) or ())]


def _waiting_task(future: object) -> object:
    """Return the task that awaits a future, also through a function or task group of asyncio."""
    for callback in _callbacks(future):
        owner = getattr(callback, "__self__", None)
        if "wakeup" in getattr(callback, "__name__", "") and _is_task(owner):
            return owner
        if isinstance(owner, asyncio.TaskGroup):
            return getattr(owner, "_parent_task", None)
        if task := _waiting_task(_future_completed_by(callback)):
            return task
    return None


def _future_completed_by(callback: Any) -> object:
    """Return the future that a callback of `wait`, `wait_for`, `gather` or `shield` completes."""
    is_partial = isinstance(callback, functools.partial)
    if getattr(callback.func if is_partial else callback, "__module__", None) != "asyncio.tasks":
        return None
    if is_partial:
        return next(iter(callback.args), None)
    captured = inspect.getclosurevars(callback).nonlocals
    return captured.get("waiter", captured.get("outer"))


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


def _task_in_closure(frame: FrameType) -> object:
    """Return the task that a frame's function has captured, by any name and perhaps weakly."""
    captured = map(frame.f_locals.get, frame.f_code.co_freevars)
    referents = (each() if isinstance(each, weakref.ref) else each for each in captured)
    return next(filter(_is_task, referents), None)


def _job_at(innermost: FrameType | None) -> object:
    """Return the job that a frame belongs to. A loop's stack has other frames of these modules."""
    asgiref, anyio = (getattr(sys.modules.get(it), "__dict__", {}) for it in (_ASGIREF, _ANYIO))
    for frame in stack(innermost):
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


def _caller_of_async_to_sync(awaited: FrameType) -> object:
    """Return the job or thread that waits for the coroutine of asgiref that has this frame."""
    for ident, innermost in frames_of_threads().items():
        for frame in stack(innermost):
            is_call = frame.f_code.co_name == "__call__" and name_of(frame)[0] == _ASGIREF
            if is_call and getattr(frame.f_locals.get("awaitable"), "cr_frame", None) is awaited:
                return _job_at(frame) or Thread(ident)
    return None


def _thread_of(loop: asyncio.AbstractEventLoop) -> object:
    """Return the job or thread that runs an event loop."""
    if loop is asyncio._get_running_loop():
        return _job_at(inspect.currentframe()) or Thread(threading.get_ident())
    ident = getattr(loop, "_thread_id", None)
    return ident and (_job_at(frames_of_threads().get(ident)) or Thread(ident))
