"""Which flow of control a request belongs to: a thread, greenlet or task, or a session.

The client in C++ remembers per flow what it saw of each key (protocol/client/).
The memory of an implicit flow ends with its caller (callers.py, scopes.py).

An operation belongs to the flow that calls it. `asyncio.gather`, `shield` and `create_task`, and
`wait_for` before Python 3.12, run its coroutine in a task of its own, which is no flow.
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

from dynakv._data.greenlets import Caller
from dynakv._data.scopes import scoped_caller

P = ParamSpec("P")
R = TypeVar("R")


class Flow:
    """One flow's number; what is remembered under it goes when this object goes."""

    __slots__ = ("__weakref__", "_forget", "is_implicit", "number", "unnoted")

    def __init__(
        self, forget: Callable[[int], None], number: int, *, is_implicit: bool = False
    ) -> None:
        self.is_implicit = is_implicit
        self.number = number  # 0 means: no flow
        self._forget = forget
        # The keyspaces that it has read before they were among the `record_keyspaces`.
        self.unnoted: set[bytes] = set()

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
        self._flows: weakref.WeakKeyDictionary[Caller, Flow] = weakref.WeakKeyDictionary()

    def current(self) -> Flow:
        """Return the current flow."""
        caller = scoped_caller()
        flow = self._flows.get(caller)
        if flow is None:
            flow = self._flows[caller] = self._new_flow()
            flow.is_implicit = True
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
