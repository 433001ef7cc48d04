"""The CPU time of a feature against that of a baseline, which does about the same work plainly."""

from __future__ import annotations

import resource
import statistics
import time
from collections.abc import Callable
from dataclasses import dataclass, field

import dynakv
from paired import alternate, ratios

Work = Callable[[], object]

ROUND_S = 0.05
_CPU_CLOCK = 2


@dataclass
class Costs:
    """Prints one row for each comparison, and keeps its ratio."""

    cluster: dynakv.LocalCluster
    rounds: int
    found: dict[str, float] = field(default_factory=dict)

    def used(self) -> float:
        """Return the CPU time of the nodes, of this process, and of the commands that it ran."""
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        # As clock_getcpuclockid(3) computes it, which Python lacks.
        clocks = (~node.pid << 3 | _CPU_CLOCK for node in self.cluster.nodes)
        nodes: float = sum(map(time.clock_gettime, clocks))
        return nodes + time.process_time() + ended.ru_utime + ended.ru_stime

    def of(self, work: Work) -> float:
        """Return the milliseconds of one call."""
        before, end, calls = self.used(), time.monotonic() + ROUND_S, 0
        while not calls or time.monotonic() < end:
            work()
            calls += 1
        return (self.used() - before) / calls * 1000

    def compare(self, name: str, work: Work, baseline_name: str, baseline: Work) -> None:
        """Measure both in turns."""
        ours, theirs = alternate(
            lambda: self.of(work), lambda: self.of(baseline), self.rounds, warm_up=1
        )
        self.report(name, ours, baseline_name, theirs)

    def report(self, name: str, ours: list[float], baseline_name: str, theirs: list[float]) -> None:
        """Print the median cost and the median ratio."""
        ratio = self.found[name] = statistics.median(ratios(ours, theirs))
        print(
            f"{name:<46}{statistics.median(ours):9.2f} ms {ratio:6.1f} x  {baseline_name}",
            flush=True,
        )
