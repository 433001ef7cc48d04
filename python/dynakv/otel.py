"""OpenTelemetry spans for the operations of all clients; it needs ``dynakv[otel]``.

Spans follow the semantic conventions for database clients. They name the operation and the bucket,
but no key, value or password. For the same reason, they have an error's type but not its message.
"""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Iterator, Sized
from contextlib import contextmanager
from typing import Any

import dynakv
from dynakv._data.async_results import AsyncResults
from dynakv._data.flows import mark_async

try:
    from opentelemetry import trace
except ModuleNotFoundError as _error:
    _error.add_note('dynakv.otel needs an extra: pip install "dynakv[otel]"')
    raise

__all__ = ["instrument", "uninstrument"]

_OF_KEYS = "get put delete update patch touch get_many put_many delete_many scan transact"
_OF_TYPES = "get add expire ttl delete"
# For each class and its async twin: the prefix of its operations' names, and its methods.
_METHODS = {
    "Client": ("", "buckets"),
    "Bucket": ("", f"{_OF_KEYS} collections find"),
    "Collection": ("", f"{_OF_KEYS} range delete_range"),
    "Counter": ("counter.", _OF_TYPES),
    "Set": ("set.", f"{_OF_TYPES} remove contains size"),
    "Map": ("map.", f"{_OF_TYPES} put remove contains size"),
    "Lock": ("lock.", "acquire extend release locked"),
}
_ITERATORS = ("scan", "range", "collections", "find")

# Each class and method that is wrapped, and the class's own definition if it had one.
_wrapped: list[tuple[type, str, object]] = []


def instrument(tracer_provider: trace.TracerProvider | None = None) -> None:
    """Record a span for each operation from now on, by default with the global provider.

    It wraps the methods of the client's classes, so a program that does not call it pays nothing.
    The span of a scan, range or query lasts until its iteration ends. Administration has no spans.
    """
    uninstrument()
    tracer = trace.get_tracer("dynakv", dynakv.__version__, tracer_provider)
    for kind, (prefix, methods) in _METHODS.items():
        for cls in getattr(dynakv, kind), getattr(dynakv, f"Async{kind}"):
            for method in methods.split():
                _wrap(cls, method, _Operation(tracer, prefix + method))
    for cls in dynakv.Bucket, dynakv.Collection, dynakv.AsyncBucket, dynakv.AsyncCollection:
        _wrap(cls, "_confirmed_get", _Operation(tracer, "get"))
    _wrap(dynakv.Lock, "__exit__", _Operation(tracer, "lock.release"))
    _wrap(dynakv.AsyncLock, "__aexit__", _Operation(tracer, "lock.release"))


def uninstrument() -> None:
    """Stop recording spans."""
    while _wrapped:
        cls, method, own = _wrapped.pop()
        if own is None:
            delattr(cls, method)
        else:
            setattr(cls, method, own)


def _note_size(span: trace.Span, results: Sized) -> None:
    if len(results) != 1:
        span.set_attribute("db.operation.batch.size", len(results))


def _note_error(span: trace.Span, error: Exception) -> None:
    span.set_status(trace.StatusCode.ERROR)
    if isinstance(error, dynakv.BatchError) and isinstance(error.__cause__, Exception):
        _note_size(span, error._results)  # reading `results` would affect the session
        error = error.__cause__
    span.set_attribute("error.type", type(error).__qualname__)
    if isinstance(error, dynakv.DynakvError):
        span.set_attribute("db.response.status_code", error.code)


class _Operation:
    """Creates the spans of one method."""

    def __init__(self, tracer: trace.Tracer, name: str) -> None:
        self._tracer, self._name = tracer, name

    @contextmanager
    def _span(self, handle: Any) -> Iterator[trace.Span]:
        name = self._name
        attributes = {"db.system.name": "dynakv", "db.operation.name": name}
        if name != "buckets":
            bucket = attributes["db.collection.name"] = str(getattr(handle, "_bucket", handle).name)
            name += f" {bucket}"
        span = self._tracer.start_span(name, kind=trace.SpanKind.CLIENT, attributes=attributes)
        try:
            yield span
        except Exception as error:
            _note_error(span, error)
            raise
        finally:
            span.end()

    def call(self, method: Callable[..., Any], handle: Any, /, *args: Any, **named: Any) -> Any:
        with self._span(handle) as span, _as_current(span):
            return self._noted(span, method(handle, *args, **named))

    def start(self, method: Callable[..., Any], handle: Any, /, *args: Any, **named: Any) -> Any:
        # The session is that of the caller, whichever task awaits the result.
        bound = handle._in_current_flow() if hasattr(handle, "_in_current_flow") else handle

        async def run() -> Any:
            with self._span(handle) as span, _as_current(span):
                return self._noted(span, await method(bound, *args, **named))

        return run()

    def iterate(self, method: Callable[..., Any], handle: Any, /, *args: Any, **named: Any) -> Any:
        def traced(steps: Iterator[Any]) -> Iterator[Any]:
            with self._span(handle):
                yield from steps

        results = method(handle, *args, **named)
        if not isinstance(results, (AsyncResults, dynakv.Matches)):
            return traced(results)
        results._steps = traced(results._steps)
        return results

    def _noted(self, span: trace.Span, result: Any) -> Any:
        """A `put_many` returns the conditions that were not met."""
        if self._name.endswith("_many"):
            _note_size(span, result)
            if error := next((each for each in result if isinstance(each, Exception)), None):
                _note_error(span, error)
        return result


_as_current = functools.partial(
    trace.use_span, record_exception=False, set_status_on_exception=False
)


def _wrap(cls: type, name: str, operation: _Operation) -> None:
    method = getattr(cls, name)
    is_async = inspect.iscoroutinefunction(method)
    run = operation.start if is_async else operation.call
    if name in _ITERATORS:
        run = operation.iterate

    @functools.wraps(method)
    def wrapper(*args: Any, **named: Any) -> Any:
        return run(method, *args, **named)

    if is_async:
        mark_async(wrapper)
    _wrapped.append((cls, name, vars(cls).get(name)))
    setattr(cls, name, wrapper)
