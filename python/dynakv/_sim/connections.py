"""Creates the blocking and asyncio clients of a simulation."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from dynakv import _core
from dynakv._admin.bucket_changes import ask_any_node
from dynakv._client.opening import Terms
from dynakv._client.simulated import running_connector
from dynakv._common.exceptions import DynakvError, NoNodesAvailable
from dynakv._common.options import native_attempts
from dynakv._common.sources import Sources
from dynakv._data.connection import Connection
from dynakv._data.flows import Flow
from dynakv._data.scopes import is_in_scope
from dynakv._sim.event_loop import SimulationError, SimWakeup, running_sim_loop
from dynakv._sim.face import Numbers, Setup
from dynakv._sim.hosts import Hosts
from dynakv._sim.sim_client import AsyncSimClient, SimClient

_CONNECT_TIME = 0.02  # virtual seconds in which a new client has dialled
# A client of `Simulation.client` is one session. Its number is beyond those of other flows.
_FLOW_NUMBER = 1 << 62


class _World(Protocol):
    """What clients need of their simulation."""

    _native: _core.Simulation
    _hosts: Hosts
    _setup: Setup
    _sources: Sources
    _numbers: Numbers

    def _pause(self, seconds: float) -> None: ...
    def run_until(self, condition: Callable[[], object], *, timeout: float) -> bool: ...


@dataclass(frozen=True, kw_only=True)
class _SimConnection(Connection):
    """A blocking call keeps the event loop from checking its limits, so this does it."""

    sim: _World

    def time_left(self, default: float) -> float:
        _check_limits()
        return super().time_left(default)

    def wait_for_change(self, wait: _core.Batch) -> None:
        while not self.sim.run_until(lambda: wait.done, timeout=1):
            _check_limits()


def _check_limits() -> None:
    if loop := running_sim_loop():
        loop.check_limits()


class Connections:
    """The `Connector` of a simulation."""

    def __init__(self, simulation: _World) -> None:
        self._sim = simulation
        self.named: dict[str, SimClient] = {}

    def client(self, name: str, prefer: str) -> SimClient:
        """See `Simulation.client`."""
        if name not in self.named:
            is_new = name not in self._sim._hosts.clients
            client = self.named[name] = self._blocking(name, Terms(prefer=prefer))
            scoped, own = client._flow, Flow(lambda _: None, _FLOW_NUMBER, is_implicit=True)
            client._flow = lambda: scoped() if is_in_scope() else own
            if is_new:
                self._sim._pause(_CONNECT_TIME)
        return self.named[name]

    async def client_async(self, name: str, terms: Terms) -> AsyncSimClient:
        """See `Simulation.client_async`."""
        if running_connector() is not self:
            raise SimulationError(
                "a simulation's async clients need its own event loop; use sim.run(main()), or the "
                "pytest fixture dynakv_async_sim"
            )
        is_new = name not in self._sim._hosts.clients
        client = AsyncSimClient()
        self._set_up(client, name, terms)
        client._wakeup = SimWakeup(client._connection.native)
        client._wakeup.bind()
        if is_new:
            await asyncio.sleep(_CONNECT_TIME)
        return client

    def connect(self, terms: Terms) -> SimClient:
        """Do what `dynakv.connect` does, with a new client."""
        terms.check_preference(self._sim._native.layout)
        client = self._blocking(self._unused_name(), terms)
        end = self._sim._native.now + terms.connect_timeout
        while terms.waits:
            self._sim._pause(_CONNECT_TIME)
            batch = ask_any_node(client._connection.native, terms.connect_timeout, 0)
            batch.wait()
            if self._has_connected(batch, end):
                break
        return client

    async def connect_async(self, terms: Terms) -> AsyncSimClient:
        """Do what `dynakv.connect_async` does, with a new client."""
        terms.check_preference(self._sim._native.layout)
        end = self._sim._native.now + terms.connect_timeout
        client = await self.client_async(self._unused_name(), terms)
        native, wakeup = client._connection.native, client._wakeup
        while terms.waits:
            batch = ask_any_node(native, terms.connect_timeout, wakeup.next_tag())
            await wakeup.finished(batch)
            if self._has_connected(batch, end):
                break
            await asyncio.sleep(_CONNECT_TIME)
        return client

    def _has_connected(self, batch: _core.Batch, end: float) -> bool:
        (answer,) = batch.take_statuses()
        if isinstance(answer, DynakvError) and self._sim._native.now >= end:
            raise NoNodesAvailable(f"no simulated node responded in time: {answer.message}")
        return not isinstance(answer, DynakvError)

    def _unused_name(self) -> str:
        names = (f"app{number}" for number in itertools.count(1))
        return next(name for name in names if name not in self._sim._hosts.clients)

    def _blocking(self, name: str, terms: Terms) -> SimClient:
        client = SimClient()
        self._set_up(client, name, terms)
        return client

    def _set_up(self, client: SimClient | AsyncSimClient, name: str, terms: Terms) -> None:
        sim = self._sim
        if name in sim._hosts.clients:
            index = list(sim._hosts.clients).index(name)
        else:
            policy = terms.retry
            retry = (native_attempts(policy.attempts), policy.pause_s) if policy else None
            index = sim._native.add_client(terms.prefer or "", retry)
            sim._hosts.add_client(name)
        connection = _SimConnection(
            sim._native.client(index),
            terms.options.timeout_s or sim._setup.timeout,
            terms.window,
            pause=sim._pause,
            sources=sim._sources,
            numbers=sim._numbers,
            loses_notices=sim._setup.is_hostile,
            sim=sim,
        )
        terms.set_up(client, connection)
        client._is_owner = True
        client.client_name = name
