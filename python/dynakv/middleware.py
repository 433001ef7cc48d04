"""Middleware that runs each web request in its own `dynakv.session_scope`."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any, TypeVar

from dynakv._data.scopes import Scope, noting_senders, session_scope

__all__ = ["ASGIMiddleware", "WSGIMiddleware"]

_R = TypeVar("_R")


class ASGIMiddleware:
    """Wraps an ASGI application. A WebSocket connection is one scope.

    With FastAPI or Starlette, call ``app.add_middleware(ASGIMiddleware)`` after you have added all
    other middleware, so that the scope includes them.
    """

    def __init__(self, app: Callable[[Any, Any, Any], Awaitable[None]]) -> None:
        self.app = app

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        with session_scope():
            if scope["type"] == "http":  # on a WebSocket, the application's own tasks send too
                send = noting_senders(send)
            await self.app(scope, receive, send)


class WSGIMiddleware:
    """Wraps a WSGI application. The scope includes the generation of a streamed response.

    With Flask, set ``app.wsgi_app = WSGIMiddleware(app.wsgi_app)``.
    """

    def __init__(self, app: Callable[[Any, Any], Iterable[bytes]]) -> None:
        self.app = app

    def __call__(self, environ: Any, start_response: Any) -> Iterable[bytes]:
        scope = Scope()
        body = _call_in(scope, self.app, environ, start_response)
        # The server takes a length from a list, and sends a file with sendfile().
        is_file = type(body) is environ.get("wsgi.file_wrapper") or hasattr(body, "fileno")
        return body if is_file or type(body) in (list, tuple) else _Body(scope, body)


def _call_in(scope: Scope, function: Callable[..., _R], *arguments: object) -> _R:
    token = scope.enter()
    try:
        return function(*arguments)
    finally:
        scope.leave(token)


class _Body:
    def __init__(self, scope: Scope, body: Iterable[bytes]) -> None:
        self._scope, self._body = scope, body

    def __iter__(self) -> Iterator[bytes]:
        chunks: Iterator[bytes] = _call_in(self._scope, lambda: iter(self._body))
        # StopIteration ends this iterator too.
        return iter(lambda: _call_in(self._scope, chunks.__next__), object())

    def close(self) -> None:
        if hasattr(self._body, "close"):
            _call_in(self._scope, self._body.close)
