"""Which flow of control a request belongs to: a thread, greenlet or task, or a session.

The client in C++ remembers per flow what it saw of each key (protocol/client/).
A flow's memory ends with its thread, greenlet or task.

One person's code is one flow, whatever runs it, or two puts in a row would become siblings:

- A verb belongs to the flow that calls it. `asyncio.gather`, `shield` and `create_task`, and
  `wait_for` before Python 3.12, run the verb's coroutine in a task of its own, which is no flow.
- The task that a thread waits for, as in `asyncio.run`, counts as the thread. Test cases run their
  set-up and their test in two such tasks.
- So does the task of a prompt. Jupyter's kernel makes a task of each cell, and the prompts of
  IPython and ``python -m asyncio`` one of each input that awaits.

A task that runs a coroutine of the user's is a flow of its own. So is each greenlet, except for the
main greenlet of a thread, which counts as the thread.
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import sys
import weakref
from collections.abc import Callable, Coroutine
from types import FunctionType
from typing import Any, Concatenate, ParamSpec, Protocol, Self, TypeVar, cast

from dynakv._data.greenlets import GreenletKey, current_greenlet_key, native_thread_local, runs_task

P = ParamSpec("P")
R = TypeVar("R")

_running_loop = asyncio._get_running_loop


# Packages that make a task of each cell, known by where the tasks' coroutines come from.
_PROMPTS = {"ipykernel", "IPython"}


def _is_of_prompt(task: asyncio.Task[object]) -> bool:
    """Whether the task runs what somebody typed at a prompt, and not a coroutine of theirs."""
    frame = getattr(task.get_coro(), "cr_frame", None)
    if frame is None:
        return False
    # Top-level code with an await in it is such a coroutine itself.
    is_input = frame.f_code.co_name == "<module>"
    return is_input or str(frame.f_globals.get("__name__")).partition(".")[0] in _PROMPTS


def _is_of_thread(task: asyncio.Task[object]) -> bool:
    """Whether the thread waits for this task: then the loop has left a callback at its end."""
    callbacks = getattr(task, "_callbacks", None) or ()
    return any("run_until_complete" in getattr(each, "__qualname__", "") for each, _ in callbacks)


class Flow:
    """One flow's number; what is remembered under it goes when this object goes."""

    __slots__ = ("__weakref__", "_forget", "number")

    def __init__(self, forget: Callable[[int], None], number: int) -> None:
        self.number = number  # 0 means: no flow
        self._forget = forget

    def __call__(self) -> Flow:
        """Return itself: a handle that always has this flow asks it which one is current."""
        return self

    def forget(self) -> None:
        """Forget what the flow saw."""
        self._forget(self.number)

    def __del__(self) -> None:
        self._forget(self.number)


class ImplicitFlows:
    """The flows of a client's threads, greenlets and tasks."""

    def __init__(self, new_flow: Callable[[], Flow]) -> None:
        self._new_flow = new_flow
        self._of_thread = native_thread_local()
        self._of_greenlet: weakref.WeakKeyDictionary[GreenletKey, Flow] = (
            weakref.WeakKeyDictionary()
        )
        self._of_task: weakref.WeakKeyDictionary[asyncio.Task[object], Flow] = (
            weakref.WeakKeyDictionary()
        )

    def current(self) -> Flow:
        """Return the current flow."""
        task = None if _running_loop() is None else asyncio.current_task()
        if task is None or not runs_task():
            return self._flow_outside_tasks()
        flow = self._of_task.get(task)
        if flow is None:
            is_thread = _is_of_thread(task) or _is_of_prompt(task)
            flow = self._flow_outside_tasks() if is_thread else self._new_flow()
            self._of_task[task] = flow
        return flow

    def _flow_outside_tasks(self) -> Flow:
        flow: Flow | None
        key = current_greenlet_key()
        if key is None:
            flow = getattr(self._of_thread, "flow", None)
            if flow is None:
                flow = self._of_thread.flow = self._new_flow()
            return flow
        flow = self._of_greenlet.get(key)
        if flow is None:
            flow = self._of_greenlet[key] = self._new_flow()
        return flow


NO_FLOW = Flow(lambda _: None, 0)


def no_flow() -> Flow:
    """Return the flow of which nothing is remembered."""
    return NO_FLOW


class HasFlow(Protocol):
    """A handle whose requests belong to a flow."""

    def _in_current_flow(self) -> Self: ...


S = TypeVar("S", bound=HasFlow)


def of_caller(
    verb: Callable[Concatenate[S, P], Coroutine[Any, Any, R]],
) -> Callable[Concatenate[S, P], Coroutine[Any, Any, R]]:
    """Have an async verb belong to the flow that calls it, whatever task runs its coroutine."""

    @functools.wraps(verb)
    def call(self: S, /, *args: P.args, **kwargs: P.kwargs) -> Coroutine[Any, Any, R]:
        return verb(self._in_current_flow(), *args, **kwargs)

    mark_async(call)
    return call


def mark_async(call: Callable[..., Coroutine[Any, Any, Any]]) -> None:
    """Make a function that returns a coroutine look async to frameworks and mocks."""
    if sys.version_info >= (3, 12):
        inspect.markcoroutinefunction(call)
    else:
        call._is_coroutine = asyncio.coroutines._is_coroutine  # type: ignore[attr-defined]
        # inspect.iscoroutinefunction() reads only this flag, and Python 3.11 does not act on it.
        function = cast(FunctionType, call)
        flags = function.__code__.co_flags | inspect.CO_COROUTINE
        function.__code__ = function.__code__.replace(co_flags=flags)
