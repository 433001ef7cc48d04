"""Web sessions shared by all servers of a FastAPI or Starlette application.

    app.add_middleware(SharedSessions, contact_points="10.0.0.1:7400")

`request.state.session` is then a dict. It expires one day after its last change. A request stores
only the fields that it has changed, so concurrent requests keep each other's changes. `clear()`
ends the session, and a concurrent request does not bring it back; later fields get a new session.
"""

from __future__ import annotations

import json
import secrets
from datetime import timedelta
from typing import Any

import dynakv
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp

COOKIE = "session"
ID_LENGTH = 32
# Only the request that creates a session writes this field. Without it, a key holds at most what
# another request has written while the session ended.
ISSUED = "_issued"


class Session(dict[str, Any]):
    """Remembers that it was cleared, even if it gets new fields afterwards."""

    was_cleared = False

    def clear(self) -> None:
        self.was_cleared = True
        super().clear()


class SharedSessions(BaseHTTPMiddleware):
    """Loads the session before each request, and saves its changes afterwards."""

    def __init__(
        self,
        app: ASGIApp,
        contact_points: str | list[str],
        lifetime: timedelta = timedelta(days=1),
    ) -> None:
        super().__init__(app)
        self._contact_points = contact_points
        self._lifetime = lifetime
        self._sessions: dynakv.AsyncBucket[bytes] | None = None

    async def _map(self, name: str) -> dynakv.AsyncMap[str, Any]:
        if self._sessions is None:  # connect lazily, once the event loop is running
            client = await dynakv.connect_async(self._contact_points)
            await client.admin.create_bucket("web_sessions", conflict="crdt", exist_ok=True)
            # A sloppy read could miss a logout.
            self._sessions = client.bucket("web_sessions", conflict="crdt", sloppy=False)
        return self._sessions.map(name, codec=dynakv.json_codec)

    async def dispatch(self, request: Request, answer: RequestResponseEndpoint) -> Response:
        name = request.cookies.get(COOKIE, "")
        stored = await (await self._map(name)).get() if len(name) == ID_LENGTH else {}
        if not stored.pop(ISSUED, False):
            name, stored = "", {}  # never adopt an ID that was not issued, or that has ended
        before = {field: json.dumps(value) for field, value in stored.items()}
        request.state.session = session = Session(stored)
        response = await answer(request)
        after = request.state.session
        if name and (session.was_cleared or after is not session or not after):
            await (await self._map(name)).delete()
            response.delete_cookie(COOKIE)
            name, before = "", {}
        changed = {field: it for field, it in after.items() if json.dumps(it) != before.get(field)}
        removed = before.keys() - after.keys()
        if changed or removed:
            if not name:
                name, changed[ISSUED] = secrets.token_hex(ID_LENGTH // 2), True
            fields = await self._map(name)
            await fields.remove(*removed)
            await fields.put(changed, ttl=self._lifetime)
            response.set_cookie(COOKIE, name, httponly=True, samesite="lax")
        return response
