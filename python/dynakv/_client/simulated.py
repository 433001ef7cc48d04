"""How `connect` and `connect_async` find the simulation whose event loop is running."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from dynakv._client.async_client import AsyncClient
    from dynakv._client.client import Client
    from dynakv._client.opening import Terms


class Connector(Protocol):
    """Creates the clients of a simulation."""

    def connect(self, terms: Terms) -> Client: ...
    async def connect_async(self, terms: Terms) -> AsyncClient: ...


def running_connector() -> Connector | None:
    """Return the simulation's connector, if this code runs in `Simulation.run`."""
    return getattr(asyncio._get_running_loop(), "dynakv_connector", None)
