"""A schedule of random faults, one at a time; see `Simulation.start_faults`."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from random import Random
from typing import Literal, NamedTuple, get_args

from dynakv import _core
from dynakv._common.exceptions import ConfigError
from dynakv._sim.hosts import Hosts

FaultKind = Literal["crash", "power loss", "pause", "slow", "partition", "hold"]
KINDS: tuple[FaultKind, ...] = get_args(FaultKind)

# The shortest fault and the shortest gap, as parts of the longest fault. Requests take about a
# millisecond, so even a short test meets a fault.
_SHORTEST, _SHORTEST_GAP = 1e-3, 1e-4
_SLOWNESS_MAX = 1000


def checked_kinds(kinds: FaultKind | Iterable[FaultKind]) -> list[FaultKind]:
    """Return the kinds in a fixed order, or raise `ConfigError`."""
    given = [kinds] if isinstance(kinds, str) or not isinstance(kinds, Iterable) else list(kinds)
    if not given or any(kind not in KINDS for kind in given):
        raise ConfigError(f"the faults are {kinds!r}; use some of {', '.join(map(repr, KINDS))}")
    return [kind for kind in KINDS if kind in given]


class Fault(NamedTuple):
    """A lasting fault of a host, or of the link from it to `peer`."""

    kind: Literal["down", "paused", "slow", "blocked"]
    host: int
    peer: int = -1


@dataclass
class FaultLedger:
    """The faults in effect. The end of a random one must leave those of the test."""

    own: set[Fault] = field(default_factory=set)
    random: list[Fault] = field(default_factory=list)

    def end_random(self, native: _core.Simulation) -> None:
        ending, self.random = self.random, []
        for kind, host, peer in ending:
            if kind == "blocked":
                self._unblock(native, host, peer)
            elif Fault(kind, host) in self.own:
                continue
            elif kind == "slow":
                native.slow(host, 1)
            else:
                (native.restart if kind == "down" else native.resume)(host)

    def _unblock(self, native: _core.Simulation, one: int, other: int) -> None:
        ways = [way for way in ((one, other), (other, one)) if Fault("blocked", *way) in self.own]
        if len(ways) < 2:
            native.mend([one], [other])
        if len(ways) == 1:
            native.partition([ways[0][0]], [ways[0][1]], True)  # noqa: FBT003


class Victim(NamedTuple):
    """The parts of a simulation that random faults use."""

    native: _core.Simulation
    hosts: Hosts
    faults: FaultLedger
    schedule_in: Callable[[float, Callable[[], object]], None]


class RandomFaults:
    """Begins a fault, ends it, waits, and begins the next, until `is_stopped` is set."""

    def __init__(self, sim: Victim, kinds: list[FaultKind], longest: float, random: Random) -> None:
        self._sim, self._kinds, self._longest, self._random = sim, kinds, longest, random
        self.is_stopped = False
        self._end()

    def _span(self, shortest: float, longest: float) -> float:
        """Each order of magnitude is equally likely."""
        return math.exp(self._random.uniform(math.log(shortest), math.log(longest)))

    def _begin(self) -> None:
        if not self.is_stopped:
            seconds = self._longest * self._span(_SHORTEST, 1)
            self._sim.faults.random = self._inject(self._random.choice(self._kinds), seconds)
            self._sim.schedule_in(seconds, self._end)

    def _end(self) -> None:
        if not self.is_stopped:
            self._sim.faults.end_random(self._sim.native)
            self._sim.schedule_in(self._longest * self._span(_SHORTEST_GAP, 0.5), self._begin)

    def _inject(self, kind: FaultKind, seconds: float) -> list[Fault]:
        native, random, nodes = self._sim.native, self._random, self._sim.hosts.nodes
        clients = list(self._sim.hosts.clients.values())
        if kind == "partition":
            minority = random.sample(nodes, random.randint(1, max(1, (len(nodes) - 1) // 2)))
            rest = [node for node in nodes if node not in minority]
            for client in clients:
                random.choice((minority, rest)).append(client)
            native.partition(minority, rest, False)  # noqa: FBT003
            return [Fault("blocked", one, other) for one in minority for other in rest]
        if kind == "hold":
            one = random.choice(clients if clients and random.random() < 0.5 else nodes)
            is_sender = random.random() < 0.5
            for node in (node for node in nodes if node != one):
                native.hold(*((one, node) if is_sender else (node, one)), seconds)
            return []
        node = random.choice(nodes)
        if any(fault.host == node and fault.kind != "blocked" for fault in self._sim.faults.own):
            return []
        if kind == "pause":
            native.pause(node)
            return [Fault("paused", node)]
        if kind == "slow":
            native.slow(node, round(self._span(2, _SLOWNESS_MAX)))
            return [Fault("slow", node)]
        native.crash(node, kind == "power loss")
        return [Fault("down", node)]
