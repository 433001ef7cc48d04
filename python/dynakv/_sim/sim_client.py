"""Clients and records of a simulation."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Generic, Literal, TypeVar, Unpack

from dynakv import _core
from dynakv._client.async_client import AsyncClient
from dynakv._client.client import Client
from dynakv._common.arguments import Key, Seconds, encode_key
from dynakv._common.exceptions import ConfigError, DynakvError
from dynakv._common.expiry import expiry_of
from dynakv._common.options import OptionArguments
from dynakv._core import Context
from dynakv._data.conditions import context_and_condition
from dynakv._values.results import GetResult, PutResult

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class SimEvent:
    """An event in a simulation's trace.

    Parameters
    ----------
    at : float, seconds
        The virtual time of the event.
    kind : str
        For example "crash", "start", "block" or "heal".
    host, peer : str or None
        The hosts involved: "n0", "n1", … for nodes, or a client's name.
    detail : str
    """

    at: float
    kind: str
    host: str | None
    peer: str | None
    detail: str


@dataclass(frozen=True, slots=True)
class SimNode:
    """The state of a simulated node.

    Parameters
    ----------
    index : int
    name, id : str
    state : "running", "paused" or "down"
    ready : bool
        Whether the node can coordinate writes.
    counters : mapping of str to int
        The node's counters; empty while it is down.
    """

    index: int
    name: str
    id: str
    state: Literal["running", "paused", "down"]
    ready: bool
    counters: Mapping[str, int]


class Pending(Generic[T]):
    """An in-flight request, which completes as virtual time advances."""

    def __init__(self, batch: _core.Batch, take: Callable[[], T]) -> None:
        self._batch = batch
        self._take = take
        self._outcome: T | DynakvError | None = None

    @property
    def done(self) -> bool:
        """Whether the request has completed, successfully or not."""
        return self._outcome is not None or self._batch.done

    def result(self) -> T:
        """Advance virtual time until the request completes, then return or raise its outcome."""
        if self._outcome is None:
            self._batch.wait()
            try:
                self._outcome = self._take()
            except DynakvError as error:
                self._outcome = error
        if isinstance(self._outcome, DynakvError):
            raise self._outcome
        return self._outcome


class SimClient(Client):
    """A client of a simulation; returned by `Simulation.client`.

    It supports every operation of `Client`, and each call advances virtual time until it completes.
    Outside a `session_scope`, a client is a single session, regardless of the calling thread.
    """

    client_name: str

    def start_get(self, key: Key, **options: Unpack[OptionArguments]) -> Pending[GetResult[bytes]]:
        """Start a read without advancing virtual time; see `Bucket.get`."""
        merged = self._merged(options)
        encoded = encode_key(key)
        batch = self._start_get((encoded,), merged, 0)
        return Pending(batch, lambda: self._seen(encoded, batch))

    def start_put(
        self,
        key: Key,
        value: bytes,
        *,
        context: Context | None = None,
        overwrite: bool = False,
        if_absent: bool = False,
        if_context: bool | Context = False,
        ttl: Seconds | None = None,
        expires_at: datetime | None = None,
        **options: Unpack[OptionArguments],
    ) -> Pending[PutResult]:
        """Start a write without advancing virtual time; see `Bucket.put`."""
        context, condition = context_and_condition(
            context, if_context, overwrite=overwrite, if_absent=if_absent
        )
        encoded = encode_key(key)
        items, expiry = (self._item(encoded, value),), expiry_of(ttl, expires_at)
        batch = self._start_put(items, self._merged(options), 0, context, condition, expiry)
        return Pending(batch, lambda: self._wrote(items[0], batch))


class AsyncSimClient(AsyncClient):
    """An asyncio client of a simulation; returned by `Simulation.client_async`.

    It supports the operations of `AsyncClient`, and each task has its own session. Simulated nodes
    have no directories, so they do not answer `AsyncAdmin.backup`; `backup_to` works.
    """

    client_name: str


def check_choice(name: str, value: str, choices: tuple[str, ...]) -> None:
    """Refuse anything but one of the choices."""
    if value not in choices:
        raise ConfigError(f"{name} is {value!r}; use {' or '.join(map(repr, choices))}")


def permille(name: str, chance: float | None) -> int:
    """Return a chance in thousandths; 2 % when none is given."""
    if chance is None:
        return 20
    if not 0 <= chance < 1:
        raise ConfigError(f"{name} is {chance!r}; use 0 or more and less than 1")
    return round(chance * 1000)
