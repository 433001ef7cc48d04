"""Deterministic simulation: scripted clusters, and randomized runs checked by an oracle."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal, cast

from dynakv import _core
from dynakv._common.arguments import as_seconds, check_number
from dynakv._common.exceptions import ConfigError
from dynakv._sim.event_loop import SimulationError
from dynakv._sim.replicas import Hint, Replica
from dynakv._sim.sim_client import AsyncSimClient, Pending, SimClient, SimEvent, SimNode
from dynakv._sim.sim_history import History, Operation
from dynakv._sim.simulation import Simulation, Snapshot

__all__ = [
    "AsyncSimClient",
    "Hint",
    "History",
    "Operation",
    "Pending",
    "PlannedFault",
    "PlannedOperation",
    "Replica",
    "SeedIsClean",
    "SeedResult",
    "ShrunkRun",
    "SimClient",
    "SimEvent",
    "SimNode",
    "Simulation",
    "SimulationError",
    "Snapshot",
    "Violation",
    "iter_seeds",
    "replay_command",
    "run_seeds",
    "shrink",
]

_OPERATIONS = 1500  # PlanLimits in sim/plan/plan.h
_LENGTH = 120.0


@dataclass(frozen=True, slots=True)
class Violation:
    """A violation of an invariant.

    Parameters
    ----------
    invariant, detail : str
    at : float, virtual seconds
    """

    invariant: str
    detail: str
    at: float


@dataclass(frozen=True, slots=True)
class PlannedOperation:
    """A client operation in a randomized run.

    Parameters
    ----------
    at : float, virtual seconds
    client : int
    verb : str
        "get", "put", "blind put" (without a context), "delete", "blind delete", "overwrite", "put
        if absent", "put if unchanged", "put after an earlier get" or "delete after an earlier get".
        The last two use the context of a get before the most recent one.
    key : int
        The key's index; `ShrunkRun.table` shows its name and bucket.
    quorum : str
        "default", a number, "quorum" or "all".
    """

    at: float
    client: int
    verb: str
    key: int
    quorum: str

    def __str__(self) -> str:
        quorum = "" if self.quorum == "default" else f" with {self.quorum}"
        return f"{self.verb} k{self.key}{quorum}"


@dataclass(frozen=True, slots=True)
class PlannedFault:
    """A node or network fault in a randomized run.

    Parameters
    ----------
    at : float, virtual seconds
    kind : str
    a, b : int
        Node indices; which of them apply depends on the kind.
    amount : int
        Depends on the kind: for example a slowdown factor, a bit mask of nodes, or milliseconds.
    lasts : float, seconds
    """

    at: float
    kind: str
    a: int
    b: int
    amount: int
    lasts: float

    def __str__(self) -> str:
        side = ", ".join(f"n{i}" for i in range(self.amount.bit_length()) if self.amount >> i & 1)
        if self.kind == "split":
            text = f"split off {side}"
        elif self.kind == "bridge":
            text = f"bridge n{self.a} between {side} and the others"
        elif self.kind == "swizzle":
            text = f"swizzle {side}"
        elif self.kind == "ring":
            text = "ring of majorities"
        elif self.kind in ("one way", "clog", "reset"):
            text = f"{self.kind} n{self.a} to n{self.b}"
        else:
            text = f"{self.kind} n{self.a}"
        if self.kind in _AMOUNTS:
            text += f", {_AMOUNTS[self.kind].format(self.amount)}"
        return text + (f", for {self.lasts:.3f} s" if self.lasts else "")


_AMOUNTS = {
    "slow": "{} times",
    "clock offset": "{:+} ms",
    "clock drift": "{:+} ppm",
    "flap": "every {} ms",
    "restore backup": "{} ms old",
    "damage": "{} objects",
}


@dataclass(frozen=True, slots=True)
class SeedResult:
    """The result of one randomized run.

    Parameters
    ----------
    seed : int
    kind : "clean", "safety", "liveness" or "nondeterminism"
        The kind of violation, or "clean" if there was none.
    setup : str
        A description of the cluster, workload and faults generated from the seed.
    violations : tuple of Violation
    acked_writes, answered_gets, failed_operations, events : int
    virtual_seconds : float
    trace_hash : int
    """

    seed: int
    kind: Literal["clean", "safety", "liveness", "nondeterminism"]
    setup: str
    violations: tuple[Violation, ...]
    acked_writes: int
    answered_gets: int
    failed_operations: int
    events: int
    virtual_seconds: float
    trace_hash: int


@dataclass(frozen=True, slots=True)
class ShrunkRun:
    """A failing run, reduced to the operations and faults that reproduce the failure.

    Parameters
    ----------
    seed : int
    setup : str
        A description of the cluster.
    operations : tuple of PlannedOperation
    faults : tuple of PlannedFault
    violations : tuple of Violation
        The violations in the reduced run.
    original : SeedResult
        The result of the original run.
    runs : int
        The number of runs used for shrinking.
    replay : str
        The command that replays the original run.
    table : str
        A space-time diagram, with time running downwards and one column per client and node.
    """

    seed: int
    setup: str
    operations: tuple[PlannedOperation, ...]
    faults: tuple[PlannedFault, ...]
    violations: tuple[Violation, ...]
    original: SeedResult
    runs: int
    replay: str
    table: str

    def __repr__(self) -> str:
        return (
            f"<ShrunkRun of seed {self.seed}: {len(self.operations)} operations, "
            f"{len(self.faults)} faults, {len(self.violations)} violations>"
        )


class SeedIsClean(ConfigError):
    """Raised by `shrink` if the seed's run does not fail, so there is nothing to shrink.

    Check that ``operations`` and ``length`` match those of the failing run.
    """


def run_seeds(
    first: int, count: int, *, operations: int = _OPERATIONS, length: float = _LENGTH
) -> list[SeedResult]:
    """Run one randomized simulation for each seed from `first` to ``first + count - 1``.

    Each seed generates a cluster, a client workload and a schedule of faults.

    Parameters
    ----------
    first, count : int
    operations : int
        The total number of operations of all clients in a run.
    length : float, virtual seconds
        The period during which operations and faults occur.

    Raises
    ------
    ConfigError
        If an argument is invalid.

    Examples
    --------
    >>> [result.kind for result in run_seeds(1, 2, operations=100, length=20)]
    ['clean', 'clean']
    """
    return list(iter_seeds(first, count, operations=operations, length=length))


def iter_seeds(
    first: int, count: int, *, operations: int = _OPERATIONS, length: float = _LENGTH
) -> Iterator[SeedResult]:
    """Run seeds as `run_seeds` does, yielding each result as it completes."""
    _check_limits(first, count, operations, length)
    seeds = range(first, first + count)
    return (_result(_core.run_seed(seed, operations, length)) for seed in seeds)


def shrink(
    seed: int, *, operations: int = _OPERATIONS, length: float = _LENGTH, runs: int = 400
) -> ShrunkRun:
    """Reduce a failing seed's run to the faults and operations that reproduce the failure.

    Parameters
    ----------
    seed : int
    operations, length
        The same values that were passed to `run_seeds`.
    runs : int
        The maximum number of runs to use.

    Raises
    ------
    SeedIsClean
        If the seed does not fail.
    ConfigError
        If an argument is invalid.
    """
    _check_limits(seed, 1, operations, length)
    check_number("runs", runs, 1, 1_000_000)
    found = _core.shrink_seed(seed, operations, length, runs)
    command = replay_command(seed, operations=operations, length=length)
    if found is None:
        raise SeedIsClean(f"seed {seed} does not fail, so there is nothing to shrink: {command}")
    failing, left, planned, faults, spent, table = found
    return ShrunkRun(
        seed=seed,
        setup=left["setup"],
        operations=tuple(PlannedOperation(*each) for each in planned),
        faults=tuple(PlannedFault(*each) for each in faults),
        violations=_result(left).violations,
        original=_result(failing),
        runs=spent,
        replay=command,
        table=table,
    )


def replay_command(seed: int, *, operations: int = _OPERATIONS, length: float = _LENGTH) -> str:
    """Return the command that replays a seed.

    Examples
    --------
    >>> replay_command(7, length=20.0)
    'dynakv sim run --seed 7 --length 20'
    """
    words = [f"dynakv sim run --seed {seed}"]
    if operations != _OPERATIONS:
        words.append(f"--operations {operations}")
    if length != _LENGTH:
        words.append(f"--length {length:.17g}")
    return " ".join(words)


def _check_limits(first: int, count: int, operations: int, length: float) -> None:
    check_number("first", first, 0, 2**63 - 1)
    check_number("count", count, 0, 2**63 - 1 - first)
    check_number("operations", operations, 1, 1_000_000)
    if as_seconds("length", length) < 3:
        raise ConfigError(
            f"length is {length}; use at least 3 seconds, so that the nodes have time to start"
        )


def _result(fields: _core._SeedFields) -> SeedResult:
    return SeedResult(
        seed=fields["seed"],
        kind=cast(Literal["clean", "safety", "liveness", "nondeterminism"], fields["kind"]),
        setup=fields["setup"],
        violations=tuple(Violation(*each) for each in fields["violations"]),
        acked_writes=fields["acked_writes"],
        answered_gets=fields["answered_gets"],
        failed_operations=fields["failed_operations"],
        events=fields["events"],
        virtual_seconds=fields["virtual_seconds"],
        trace_hash=fields["trace_hash"],
    )
