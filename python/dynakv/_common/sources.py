"""The clock and the random numbers of code that is not given a connection.

They are this machine's, except while a simulated connection or `Simulation.run` is calling.
"""

from __future__ import annotations

import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from random import Random, SystemRandom

from dynakv._common.clock import monotonic

Clock = Callable[[], float]


@dataclass(frozen=True)
class Sources:
    """A steady clock and a random number generator."""

    steady_clock: Clock
    random: Random


REAL = Sources(monotonic, SystemRandom())
_current = ContextVar("dynakv_sources", default=REAL)
# With the time at which each was registered.
_virtual_clocks: weakref.WeakKeyDictionary[Clock, float] = weakref.WeakKeyDictionary()
_virtual_clocks_lock = threading.Lock()


@contextmanager
def using(sources: Sources) -> Iterator[None]:
    """Make `sources` those of `steady_now` and `random_bits` in a ``with`` block."""
    token = _current.set(sources)
    try:
        yield
    finally:
        _current.reset(token)


def steady_now() -> float:
    """Return seconds by the current steady clock."""
    return _current.get().steady_clock()


def random_bits(count: int) -> int:
    """Return a number of `count` bits from the current generator."""
    return _current.get().random.getrandbits(count)


def register_virtual_clock(clock: Clock) -> None:
    """Have `steady_clocks` include this clock while it exists."""
    with _virtual_clocks_lock:
        _virtual_clocks[clock] = clock()


def first_reading(clock: Clock) -> float:
    """Return the time at which a virtual clock was registered."""
    return _virtual_clocks[clock]


def steady_clocks() -> list[Clock]:
    """Return the real clock, and that of each simulation."""
    if not _virtual_clocks:
        return [monotonic]
    with _virtual_clocks_lock:
        return [monotonic, *_virtual_clocks]
