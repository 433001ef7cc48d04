"""What all handles of one client share."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import NoReturn

from dynakv import _core
from dynakv._common.exceptions import ArgumentTypeError, DynakvError
from dynakv._common.options import time_left
from dynakv._common.sources import REAL, Sources
from dynakv._data import waiting
from dynakv._data.flows import Flow
from dynakv._data.strong_requests import Waits, waited

# Names a batch for an event loop; 0 for a blocking call.
NextTag = Callable[[], int]

# In place of a node's ID: any node that the client can reach.
ANY_NODE = "0" * 32
# The cluster's time, as a client knows it, is behind by the delay of a reply.
_CLOCKS_AGREE_S = 1.0
BACKOFF_MAX = 0.2


def no_tag() -> int:
    return 0


@dataclass(frozen=True)
class Connection:
    """A native client and what all handles on it have in common."""

    native: _core.Client
    timeout: float
    window: int
    """Most operations that go out together; larger calls are cut."""
    pause: Callable[[float], None] = waiting.pause
    """Lets time pass between two attempts of an update."""
    sources: Sources = REAL
    numbers: Iterator[int] = field(default_factory=lambda: itertools.count(1))
    """The IDs of flows and watches."""
    loses_notices: bool = False
    """The network loses single messages, so watchers must also poll."""
    record_keyspaces: set[bytes] = field(default_factory=set)
    """The keyspaces that have had a handle whose puts continue what was read."""
    stamped_keyspaces: set[bytes] = field(default_factory=set)
    """Those of them that have had a handle that writes stamps."""

    def new_flow(self) -> Flow:
        """Return a flow that has seen nothing."""
        return Flow(self.native.forget_flow, next(self.numbers))

    def now(self) -> float:
        """Return seconds by the steady clock."""
        return self.sources.steady_clock()

    def wall_clock(self) -> float:
        """Return the cluster's time as Unix seconds."""
        return self.native.cluster_time_ms() / 1000

    def fine_clock(self) -> float:
        """The same to the microsecond, if this machine's clock agrees with the cluster's."""
        cluster = self.wall_clock()
        own = time.time() if self.sources is REAL else cluster
        return own if abs(own - cluster) < _CLOCKS_AGREE_S else cluster

    def first_contact(self, timeout: float, next_tag: NextTag) -> Waits[None]:
        """Wait for the layout, which a client lacks until it has reached a node."""
        if not self.native.has_layout:
            yield (batch := self.native.status([ANY_NODE], b"", b"", timeout, next_tag()))
            (answer,) = batch.take_statuses()
            if isinstance(answer, DynakvError):
                raise answer

    def layout(self) -> _core.Layout:
        """Return the cached layout; this blocks until there is one."""
        waited(self.first_contact(self.timeout, no_tag))
        return self.native.layout()

    def state(self) -> str:
        """Describe it for a repr."""
        if self.native.closed or not self.native.has_layout:
            return "closed" if self.native.closed else "connecting"
        return f"{len(self.native.layout().members)} members"

    def time_left(self, default: float) -> float:
        """Return the seconds that a request may take; raises when a block's deadline is over."""
        return time_left(default, self.sources.steady_clock)

    def wait_for_change(self, wait: _core.Batch) -> None:
        """Block until the wait of a watch has ended, which may be never."""
        wait.wait()

    def backoff(self, attempt: int) -> float:
        """Return the seconds to wait after a conflict; random, so that rivals separate."""
        return self.sources.random.uniform(0, min(BACKOFF_MAX, 0.005 * 2 ** min(attempt, 6)))

    def __reduce__(self) -> NoReturn:
        raise ArgumentTypeError(
            "a client and its buckets cannot be pickled; connect in the other process, and send "
            "it only keys, values and results"
        )
