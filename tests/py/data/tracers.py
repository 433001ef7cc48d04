"""The ways in which tracers wrap the coroutine of each task."""

from __future__ import annotations

import asyncio
import warnings
from collections.abc import Callable, Coroutine, Generator, Iterator
from contextlib import contextmanager
from typing import Any
from unittest import mock

import pytest

AnyCoroutine = Coroutine[Any, Any, Any]


def in_closure(coroutine: AnyCoroutine) -> AnyCoroutine:
    """The form of Sentry and ddtrace."""

    async def traced() -> Any:
        return await coroutine

    return traced()


async def in_argument(coroutine: AnyCoroutine) -> Any:
    """The form of OpenTelemetry."""
    return await coroutine


class Proxy(Coroutine[Any, Any, Any]):
    """A wrapper that is no native coroutine."""

    def __init__(self, coroutine: AnyCoroutine) -> None:
        self._coroutine = coroutine

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._coroutine, name)

    def __await__(self) -> Generator[Any, Any, Any]:
        return (yield from self._coroutine.__await__())


_WRAPPERS: dict[str, Callable[[AnyCoroutine], AnyCoroutine]] = {
    "closure": in_closure,
    "proxy": Proxy,
    "nested": lambda it: in_argument(Proxy(in_closure(in_argument(it)))),
}
TRACERS = [
    "none",
    "closure",
    *(pytest.param(it, marks=pytest.mark.slow) for it in ("proxy", "nested", "sentry", "otel")),
]


async def _factory_of_sentry() -> Any:
    pytest.importorskip("sentry_sdk.integrations.asyncio").patch_asyncio()
    return asyncio.get_running_loop().get_task_factory()


@contextmanager
def _in_each_loop(factory: Any) -> Iterator[None]:
    initialise = asyncio.BaseEventLoop.__init__

    def with_factory(loop: asyncio.BaseEventLoop) -> None:
        initialise(loop)
        loop.set_task_factory(factory)

    with mock.patch.object(asyncio.BaseEventLoop, "__init__", with_factory):
        yield


@contextmanager
def tracing(name: str) -> Iterator[None]:
    """Wrap the tasks of all new event loops, including their main tasks."""
    if name == "none":
        yield
        return

    def factory(loop: Any, coroutine: AnyCoroutine, **options: Any) -> asyncio.Task[Any]:
        return asyncio.Task(_WRAPPERS[name](coroutine), loop=loop, **options)

    with warnings.catch_warnings():
        # A wrapper that is cancelled before its start does not await its coroutine.
        warnings.filterwarnings("ignore", "coroutine .* was never awaited")
        if name != "otel":
            with _in_each_loop(asyncio.run(_factory_of_sentry()) if name == "sentry" else factory):
                yield
            return
        otel = pytest.importorskip("opentelemetry.instrumentation.asyncio").AsyncioInstrumentor()
        otel.instrument()
        try:
            yield
        finally:
            otel.uninstrument()
