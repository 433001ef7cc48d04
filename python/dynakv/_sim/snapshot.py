"""Snapshots of a simulation: the native log of calls, and the state that only Python has."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from random import Random
from typing import TYPE_CHECKING, NamedTuple

from dynakv import _core
from dynakv._sim.hosts import Hosts
from dynakv._sim.random_faults import FaultLedger

if TYPE_CHECKING:
    from dynakv._sim.simulation import Simulation


class Setup(NamedTuple):
    """How a simulation was created."""

    arguments: Mapping[str, object]
    timeout: float
    is_hostile: bool
    zones: tuple[str, ...]
    started: tuple[int, float, int] = (0, 0.0, 0)
    """`Simulation._position` at the end of the constructor."""


class Numbers(Iterator[int]):
    """The IDs of flows, watches and actions; a fork continues them."""

    def __init__(self, first: int) -> None:
        self.upcoming = first

    def __next__(self) -> int:
        self.upcoming += 1
        return self.upcoming - 1


class Face(NamedTuple):
    """What the native simulation does not know."""

    forked_type: type[Simulation]
    setup: Setup
    hosts: Hosts
    faults: FaultLedger
    random: Random
    next_number: int = 1


class Snapshot:
    """A simulation's state, recorded as the calls that led to it; see `Simulation.snapshot`.

    Attributes
    ----------
    now : float
        The virtual time.
    trace_hash : int
    calls : int
        The number of calls that `fork` replays.
    """

    __slots__ = ("_face", "_native")

    def __init__(self, native: _core.SimSnapshot, face: Face) -> None:
        self._native = native
        self._face = face

    @property
    def now(self) -> float:
        return self._native.now

    @property
    def trace_hash(self) -> int:
        return self._native.trace_hash

    @property
    def calls(self) -> int:
        return self._native.calls

    def fork(self) -> Simulation:
        """Return a new, independent simulation in the recorded state.

        It has the same clients and session state; get a client with ``fork.client(name)``. See
        `Simulation.fork`.

        Raises
        ------
        InternalError
            If the replay diverged from the original run, which indicates a bug.
        """
        fork = object.__new__(self._face.forked_type)
        fork._become(self._native.fork(), self._face)
        return fork

    def __repr__(self) -> str:
        nodes = len(self._face.hosts.nodes)
        return f"<Snapshot of {nodes} nodes at {self.now:.3f} s, {self.calls} calls>"
