"""How far each datacenter is behind the others."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from dynakv._common.names import datacenter_of

if TYPE_CHECKING:
    from dynakv import NodeStatus


class Lag(NamedTuple):
    """A lag, which is a lower bound if a member of another datacenter has not answered."""

    seconds: float
    is_lower_bound: bool


def datacenter_lags(nodes: Sequence[NodeStatus]) -> dict[str, Lag]:
    """Return the age in seconds of the oldest write that each datacenter has yet to receive.

    Only nodes that have answered count, and a single datacenter has no entry.
    """
    reported: dict[str, list[float]] = {datacenter_of(node.zone): [] for node in nodes}
    if len(reported) < 2:
        return {}
    for node in nodes:
        for peer in node.peers:
            name = datacenter_of(peer.zone)
            if peer.in_layout and name in reported and name != datacenter_of(node.zone):
                reported[name].append(peer.lag)
    silent = {datacenter_of(node.zone) for node in nodes if node.state != "up"}
    return {
        name: Lag(max(lags, default=0.0), bool(silent - {name}))
        for name, lags in sorted(reported.items())
    }
