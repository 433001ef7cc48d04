"""The state of a simulation that only Python has. A snapshot keeps it beside the native log."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from random import Random
from typing import NamedTuple

from dynakv._sim.hosts import Hosts
from dynakv._sim.random_faults import FaultLedger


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

    setup: Setup
    hosts: Hosts
    faults: FaultLedger
    random: Random
    next_number: int = 1
