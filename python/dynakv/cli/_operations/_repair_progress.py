"""What `repair --wait` tells while nodes repair what differs between them."""

from __future__ import annotations

from collections.abc import Sequence

import dynakv
from dynakv._common.clock import monotonic

_EVERY_S = 2.0
_COUNTED_PAIRS_MAX = 32  # to count costs both nodes of a pair up to 128 KB
_TREND_S = 3.0  # a shorter one says nothing
_STALLED_S = 10.0


class Estimate:
    """How long something takes until nothing is left, when it goes on as until now."""

    def __init__(self) -> None:
        self._most: tuple[float, int] | None = None
        self._last: tuple[float, int] = (0.0, 0)

    def seconds_left(self, now: float, left: int) -> float | None:
        """Note how much is left; return the estimate, or None where there is no trend.

        Examples
        --------
        >>> estimate = Estimate()
        >>> [estimate.seconds_left(now, left) for now, left in [(0, 90), (2, 80), (6, 60)]]
        [None, None, 12.0]
        """
        if self._most is None or left >= self._most[1]:
            self._most = self._last = (now, left)
        if left < self._last[1]:
            self._last = (now, left)
        began, most = self._most
        if now - began < _TREND_S or most == left or now - self._last[0] > _STALLED_S:
            return None
        return (now - began) * left / (most - left)


class Progress:
    """What is to be said of pairs of nodes that are not equal yet; it changes every two seconds."""

    def __init__(self, client: dynakv.Client) -> None:
        self._client = client
        self._sent_before: int | None = None
        self._estimate = Estimate()
        self._made_at = float("-inf")
        self._made: list[str] = []

    def details(
        self, statuses: Sequence[dynakv.NodeStatus], left: Sequence[tuple[str, str]]
    ) -> list[str]:
        """Return what is sent and what differs, in words."""
        if not left or monotonic() - self._made_at >= _EVERY_S:
            self._made = self._sent(statuses) + self._differing(left)
            self._made_at = monotonic()
        down = [
            f"this client cannot reach {node.name}"
            if node.seen_by_peers
            else f"{node.name} is down"
            for node in statuses
            if node.state == "down"
        ]
        full = [node.name for node in statuses if left and node.counters.get("node.disk_full")]
        return down + [f"the disk of {name} is full" for name in full] + self._made

    def _sent(self, statuses: Sequence[dynakv.NodeStatus]) -> list[str]:
        total = sum(node.counters.get("anti_entropy_sent", 0) for node in statuses)
        if self._sent_before is None:
            self._sent_before = total
        sent = total - self._sent_before
        return [f"objects sent: {sent:,}"] if sent > 0 else []

    def _differing(self, left: Sequence[tuple[str, str]]) -> list[str]:
        if len(left) > _COUNTED_PAIRS_MAX:
            return []
        try:
            uneven = [self._client.admin.uneven_slots(*pair) for pair in left]
        except dynakv.DynakvError:  # half a count would look like progress
            return []
        seconds = self._estimate.seconds_left(monotonic(), sum(map(len, uneven)))
        slots = set().union(*uneven)
        said = [f"divergent slots: {len(slots):,}"] if slots else []
        return said if seconds is None or not slots else [*said, f"about {seconds:.0f} s left"]
