"""How `connect` and `connect_async` find the simulation whose event loop is running."""

from __future__ import annotations

import asyncio
from typing import Any, Protocol, TypeVar

from dynakv._client.opening import Terms

Blocking_co = TypeVar("Blocking_co", covariant=True)
Async_co = TypeVar("Async_co", covariant=True)


class Connector(Protocol[Blocking_co, Async_co]):
    """Creates the clients of a simulation."""

    def connect(self, terms: Terms) -> Blocking_co: ...
    async def connect_async(self, terms: Terms) -> Async_co: ...


def running_connector() -> Connector[Any, Any] | None:
    """Return the simulation's connector, if this code runs in `Simulation.run`."""
    return getattr(asyncio._get_running_loop(), "dynakv_connector", None)
