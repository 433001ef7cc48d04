"""A schedule of random faults, one at a time; see `Simulation.start_faults`."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from random import Random
from typing import TYPE_CHECKING, Literal, get_args

from dynakv._common.exceptions import ConfigError

if TYPE_CHECKING:
    from dynakv._sim.sim_faults import SimFaults

FaultKind = Literal["crash", "power loss", "pause", "slow", "partition", "hold"]
KINDS: tuple[FaultKind, ...] = get_args(FaultKind)

_Remedy = Callable[[], None]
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


class RandomFaults:
    """Begins a fault, ends it, waits, and begins the next."""

    def __init__(
        self, sim: SimFaults, kinds: list[FaultKind], longest: float, random: Random
    ) -> None:
        self._sim, self._kinds, self._longest, self._random = sim, kinds, longest, random
        self._remedy: _Remedy | None = None
        self._is_stopped = False
        self._wait_for_next()

    def stop(self) -> None:
        """End the present fault, and begin no other."""
        self._is_stopped = True
        self._end()

    def _span(self, shortest: float, longest: float) -> float:
        """Each order of magnitude is equally likely."""
        return math.exp(self._random.uniform(math.log(shortest), math.log(longest)))

    def _wait_for_next(self) -> None:
        if not self._is_stopped:
            self._sim._schedule_in(self._longest * self._span(_SHORTEST_GAP, 0.5), self._begin)

    def _begin(self) -> None:
        if self._is_stopped:
            return
        seconds = self._longest * self._span(_SHORTEST, 1)
        self._remedy = self._inject(self._random.choice(self._kinds), seconds)
        self._sim._schedule_in(seconds, self._end)

    def _end(self) -> None:
        remedy, self._remedy = self._remedy, None
        if remedy is not None:
            remedy()
        self._wait_for_next()

    def _inject(self, kind: FaultKind, seconds: float) -> _Remedy | None:
        sim, random = self._sim, self._random
        if kind == "partition":
            return self._partition()
        nodes = range(len(sim._hosts.nodes))
        if kind == "hold":
            clients = list(sim._hosts.clients)
            hosts: Sequence[int | str] = clients if clients and random.random() < 0.5 else nodes
            one = random.choice(hosts)
            sides: list[list[int | str]] = [[one], [node for node in nodes if node != one]]
            random.shuffle(sides)
            sim.hold(sides[0], sides[1], seconds)
            return None
        node = random.choice(nodes)
        if sim.nodes[node].state != "running":  # by a fault of the test's own, which must last
            return None
        if kind == "pause":
            sim.pause(node)
            return lambda: sim.resume(node)
        if kind == "slow":
            sim.slow(node, round(self._span(2, _SLOWNESS_MAX)))
            return lambda: sim.slow(node, 1)
        sim.crash(node, lose_unsynced=kind == "power loss")
        return lambda: sim.restart(node)

    def _partition(self) -> _Remedy:
        sim, random = self._sim, self._random
        nodes = range(len(sim._hosts.nodes))
        size = random.randint(1, max(1, (len(nodes) - 1) // 2))
        minority: list[int | str] = [*sorted(random.sample(nodes, size))]
        rest: list[int | str] = [node for node in nodes if node not in minority]
        for client in sim._hosts.clients:
            random.choice((minority, rest)).append(client)
        sim.partition(minority, rest)
        return lambda: sim.mend(minority, rest)
