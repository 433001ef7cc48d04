"""What the nodes report about their clocks, each finding with its remedy."""

from __future__ import annotations

from collections.abc import Sequence

from dynakv._admin.mismatches import Mismatch
from dynakv._common.reading import by_name
from dynakv._server.status import NodeStatus

# A reported skew includes the delay of a message.
_SKEW_MS_MAX = 2000


def wrong_clocks(statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    """Return a finding for each node whose clock is outvoted, or else one if the clocks differ."""
    found = [
        Mismatch(
            f"the clock of {status.name} is {error_ms / 1000:,.0f} s {words} the cluster's time, "
            "which that node uses for TTLs and locks instead",
            "check NTP on its machine",
        )
        for status in sorted(statuses, key=lambda status: by_name(status.name))
        for counter, words in (("clock_ahead_ms", "ahead of"), ("clock_behind_ms", "behind"))
        if (error_ms := status.counters.get(counter, 0))
    ]
    # The wrong clock may belong to an older release, or there may be no majority.
    skew_ms = max((status.counters.get("clock_skew_ms", 0) for status in statuses), default=0)
    if not found and skew_ms > _SKEW_MS_MAX:
        problem = f"the members' clocks differ by up to {skew_ms / 1000:,.0f} s"
        found.append(Mismatch(problem, "check NTP on all machines"))
    return found
