"""Threads that share counters and a set while the faults happen."""

from __future__ import annotations

import random
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial

import dynakv
from dynakv import _core

from tests.chaos.threaded_load import ThreadedLoad

TYPED_BUCKET = "typed"
COUNTERS = 4
MEMBERS = 64  # of each thread
PAUSE_S = 0.005  # leaves the CPU to the main workload


class _Writer:
    """One thread. All increment the same counters, and each has its own members of the set."""

    def __init__(self, number: int, bucket: dynakv.Bucket[bytes], seed: int) -> None:
        self.acknowledged: Counter[int] = Counter()
        self.in_doubt: Counter[int] = Counter()
        self.present: set[bytes] = set()
        self.absent = {b"%d/%d" % (number, each) for each in range(MEMBERS)}
        self.set_writes = 0
        self.history: list[tuple[str, int, int, int, int | None, int | None]] = []
        self.failure: BaseException | None = None
        self._members = sorted(self.absent)
        self._number = number
        self._bucket = bucket
        self._draw = random.Random(seed * 2003 + number)

    def run(self, halt: threading.Event) -> None:
        try:
            while not halt.wait(PAUSE_S):
                self._increment(self._draw.randrange(COUNTERS))
                if self._members:
                    self._toggle(self._draw.choice(self._members))
        except BaseException as error:
            self.failure = error

    def _increment(self, number: int) -> None:
        key = f"counter/{number}"
        sums: list[int] = []
        called = time.monotonic_ns()
        outcome = _outcome(lambda: sums.append(self._bucket.counter(key).add()))
        if outcome == "acknowledged":
            self.history.append((key, self._number, 1, called, time.monotonic_ns(), sums[0]))
        elif outcome == "in doubt":
            self.history.append((key, self._number, 1, called, None, None))
        self.acknowledged[number] += outcome == "acknowledged"
        self.in_doubt[number] += outcome == "in doubt"

    def _toggle(self, member: bytes) -> None:
        members = self._bucket.set("members")
        adds = member in self.absent
        # Only a strict removal is certain to see the strict add before it.
        outcome = _outcome(partial(members.add if adds else members.remove, member, sloppy=False))
        if outcome == "failed":
            return
        (self.absent if adds else self.present).remove(member)
        if outcome == "in doubt":
            self._members.remove(member)  # either state is correct from now on
        else:
            (self.present if adds else self.absent).add(member)
            self.set_writes += 1


def _outcome(write: Callable[[], object]) -> str:
    try:
        write()
    except dynakv.DynakvError as error:
        if not error.retryable:
            raise
        return "in doubt" if error.in_doubt else "failed"
    return "acknowledged"


class TypedLoad(ThreadedLoad):
    """Two threads for each client; `check` compares the converged cluster with their outcomes."""

    def __init__(self, clients: Sequence[dynakv.Client], seed: int, *, timeout: float) -> None:
        self._writers = [
            _Writer(number, client.bucket(TYPED_BUCKET, timeout=timeout), seed)
            for number, client in enumerate([*clients, *clients])
        ]
        super().__init__(each.run for each in self._writers)

    def increments(self) -> int:
        """Count the acknowledged ones."""
        return sum(writer.acknowledged.total() for writer in self._writers)

    def summary(self) -> str:
        writers = self._writers
        return (
            f"data types: {self.increments():,} increments, "
            f"{sum(w.in_doubt.total() for w in writers):,} in doubt, "
            f"{sum(w.set_writes for w in writers):,} set operations"
        )

    def linearizability(self) -> tuple[str, str]:
        """Return the verdict on the increments, and its explanation. Times are in nanoseconds."""
        return _core.check_counter_history(row for each in self._writers for row in each.history)

    def check(self, client: dynakv.Client) -> list[str]:
        """Return the violations."""
        bucket = client.bucket(TYPED_BUCKET, sloppy=False, timeout=10.0)
        found = [f"a data type writer failed: {w.failure!r}" for w in self._writers if w.failure]
        if not self.increments():
            found.append("no increment was acknowledged")
        for number in range(COUNTERS):
            least = sum(writer.acknowledged[number] for writer in self._writers)
            most = least + sum(writer.in_doubt[number] for writer in self._writers)
            if not least <= (value := bucket.counter(f"counter/{number}").get()) <= most:
                found.append(f"counter {number} is {value}, not between {least} and {most}")
        members = bucket.set("members").get()
        for writer in self._writers:
            found += [f"member {each!r} is lost" for each in sorted(writer.present - members)]
            found += [f"member {each!r} is back" for each in sorted(writer.absent & members)]
        return found
