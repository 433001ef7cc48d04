"""Threads that share counters and a set while the faults happen."""

from __future__ import annotations

import random
import threading
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial

import dynakv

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
        self.failure: BaseException | None = None
        self._members = sorted(self.absent)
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
        outcome = _outcome(self._bucket.counter(f"counter/{number}").add)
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


class TypedLoad:
    """Two threads for each client; `check` compares the converged cluster with their outcomes."""

    def __init__(self, clients: Sequence[dynakv.Client], seed: int, *, timeout: float) -> None:
        self._halt = threading.Event()
        self._writers = [
            _Writer(number, client.bucket(TYPED_BUCKET, timeout=timeout), seed)
            for number, client in enumerate([*clients, *clients])
        ]
        self._threads = [
            threading.Thread(target=writer.run, args=[self._halt], daemon=True)
            for writer in self._writers
        ]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def halt(self) -> None:
        self._halt.set()

    def join(self, timeout: float) -> None:
        for thread in self._threads:
            thread.join(timeout)

    def summary(self) -> str:
        writers = self._writers
        return (
            f"data types: {sum(w.acknowledged.total() for w in writers):,} increments, "
            f"{sum(w.in_doubt.total() for w in writers):,} in doubt, "
            f"{sum(w.set_writes for w in writers):,} set operations"
        )

    def check(self, client: dynakv.Client) -> list[str]:
        """Return the violations."""
        bucket = client.bucket(TYPED_BUCKET, sloppy=False, timeout=10.0)
        found = [f"a data type writer failed: {w.failure!r}" for w in self._writers if w.failure]
        if not any(writer.acknowledged.total() for writer in self._writers):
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
