"""Session scopes, in which each of the application's threads and tasks is a new caller.

Web frameworks run parts of a request as tasks and thread jobs of their own. Such a part is the same
caller as the code for which it runs (frameworks.py).
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import threading
import weakref
from collections.abc import Awaitable, Callable
from contextlib import suppress
from contextvars import ContextVar, Token
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Never, TypeVar, cast

from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._data import frameworks
from dynakv._data.callers import current_caller, current_task
from dynakv._data.greenlets import Caller, current_greenlet_key

F = TypeVar("F", bound=Callable[..., Any])


class Scope:
    """The callers of one scope."""

    def __init__(self) -> None:
        self.root = Caller()
        # By task or job.
        self.callers: weakref.WeakKeyDictionary[object, Caller] = weakref.WeakKeyDictionary()
        # The tasks that have called the `send` of the scope's HTTP request.
        self.senders: weakref.WeakSet[object] = weakref.WeakSet()
        # By origin, the last task that has continued its session to send a response.
        self._responders: weakref.WeakKeyDictionary[object, weakref.ref[Any]] = (
            weakref.WeakKeyDictionary()
        )

    def origin_of_responder(self, part: object) -> object:
        """Return the task or root for which a task sends a response, if it does.

        Only one such task at a time qualifies. Concurrent ones would replace each other's edits.
        """
        origin = frameworks.source_of_send(part) or (self.root if part in self.senders else None)
        if origin is None:
            return None
        own = weakref.ref(part)
        last = self._responders.setdefault(origin, own)()
        if last is not None and last is not part and not last.done():
            return None
        self._responders[origin] = own
        return origin

    def enter(self) -> Token[_Mark | None]:
        """Make the present caller the scope's root, until `leave`."""
        task = current_task()
        if (part := task or frameworks.current_job()) is not None:
            self.callers[part] = self.root
        is_thread = part is None if task is None else frameworks.runs_for_thread(task)
        thread = threading.get_ident() if is_thread else None
        return _mark.set(_Mark(self, _place() if part is None else None, thread))

    @staticmethod
    def leave(token: Token[_Mark | None]) -> None:
        _mark.reset(token)


class _Mark(NamedTuple):
    scope: Scope
    # Unless a task or a job is the root: the `_place` that is.
    entered_at: object
    # The thread that is the root, or whose main task is.
    thread: int | None

    def caller_of(self, part: object) -> Caller:
        """Return the caller of a task, a job, a thread or the root; a new one for None."""
        if part is None:
            return Caller()
        if part is self.scope.root:
            return self.scope.root
        if isinstance(part, frameworks.Thread):
            is_root = part.ident == self.thread
            return self.scope.root if is_root else _guest((self.scope, part.ident, None)).caller
        callers = self.scope.callers
        if (caller := callers.get(part)) is None:
            if frameworks.is_unnamed(part):
                raise ConfigError(
                    "this release of asgiref does not name the task that awaits a sync_to_async "
                    "call, so the call cannot continue its session; install asgiref 3.14 or later"
                )
            origin = frameworks.origin_of(part) or self.scope.origin_of_responder(part)
            caller = callers.setdefault(part, self.caller_of(origin))
        return caller


@dataclass
class _Guest:
    """The caller of another thread or greenlet. It is new in each copy of the context."""

    # A scope, a thread, and perhaps a greenlet.
    place: object
    caller: Caller = field(default_factory=Caller)
    # It can be used only in the context of the guest itself. None until that has had a request.
    token: Token[None] | None = None


_mark: ContextVar[_Mark | None] = ContextVar("dynakv_scope", default=None)
_last_guest: ContextVar[_Guest | None] = ContextVar("dynakv_guest", default=None)
_probe: ContextVar[None] = ContextVar("dynakv_probe")


def _place() -> object:
    """Identify code that belongs to no task or job. A loop's callbacks are not their thread."""
    return current_caller(None), asyncio._get_running_loop()


def _guest(place: object) -> _Guest:
    guest = _last_guest.get()
    if guest is None or guest.place != place:
        _last_guest.set(guest := _Guest(place))
    return guest


def _present_guest(scope: Scope) -> Caller:
    guest = _guest((scope, threading.get_ident(), current_greenlet_key()))
    try:
        if guest.token is not None:
            _probe.reset(guest.token)
    except ValueError:  # a later job of the same pool thread has inherited it
        _last_guest.set(guest := _Guest(guest.place))
    guest.token = _probe.set(None)
    return guest.caller


def noting_senders(send: Callable[[Any], Awaitable[None]]) -> Callable[[Any], Awaitable[None]]:
    """Wrap the ASGI `send` of the present scope's request, to record the tasks that call it."""
    mark = _mark.get()
    assert mark is not None
    senders = mark.scope.senders

    async def note_and_send(message: Any) -> None:
        if (task := current_task()) is not None:
            senders.add(task)
        await send(message)

    return note_and_send


def is_in_scope() -> bool:
    """Whether this code runs inside a scope."""
    return _mark.get() is not None


def scoped_caller() -> Caller:
    """Return the caller whose implicit sessions this code uses."""
    task, mark = current_task(), _mark.get()
    if mark is None:
        return current_caller(task)
    # Under async_to_sync, the jobs of all tasks run on the thread that has entered the scope.
    if (part := task or frameworks.current_job()) is not None:
        return mark.caller_of(part)
    return mark.scope.root if _place() == mark.entered_at else _present_guest(mark.scope)


class session_scope:  # noqa: N801  (used like a function)
    """Start new implicit sessions for a ``with`` block, or for each call of a decorated function.

    Use it around a request or a job whose thread also runs others; `dynakv.middleware` does so
    for web applications. It applies to all clients, and the earlier sessions continue afterwards.
    A task or thread that the application starts inside the scope has a separate session. The tasks
    and worker threads of FastAPI, Starlette and Django share that of the code which started them,
    and so does the task that sends the response.

    Examples
    --------
    >>> @dynakv.session_scope()
    ... def revoke(token):
    ...     kv.delete(token)
    >>> with dynakv.session_scope():
    ...     kv.put("token", b"ann")
    PutResult(...)
    >>> revoke("token")
    >>> "token" in kv
    False
    """

    def __init__(self, *_function: Never) -> None:
        if _function:
            raise ArgumentTypeError("session_scope takes no arguments; write @session_scope()")
        self._token: Token[_Mark | None] | None = None

    def __enter__(self) -> None:
        if self._token is not None:
            raise ConfigError("this scope is in use; call session_scope() for each with block")
        self._token = Scope().enter()

    def __exit__(self, kind: object, *_: object) -> None:
        token, self._token = self._token, None
        assert token is not None
        try:
            Scope.leave(token)
        except ValueError:
            if kind is not GeneratorExit:  # the garbage collector closes an abandoned coroutine
                raise ConfigError(
                    "a session scope must end in the task or thread job in which it began; in a "
                    "web application, use dynakv.middleware"
                ) from None

    def __call__(self, function: F) -> F:
        """Decorate a function, which may be async."""
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise ArgumentTypeError(
                "session_scope cannot decorate a generator; iterate over it in a with block"
            )

        def call(*args: Any, **kwargs: Any) -> Any:
            with session_scope():
                return function(*args, **kwargs)

        async def call_async(*args: Any, **kwargs: Any) -> Any:
            with session_scope():
                return await function(*args, **kwargs)

        wrapper = call_async if inspect.iscoroutinefunction(function) else call
        with suppress(ValueError):  # Celery checks arguments without following __wrapped__
            vars(wrapper)["__signature__"] = inspect.signature(function)
        return cast(F, functools.wraps(function)(wrapper))
