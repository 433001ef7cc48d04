"""How a cluster is, in the words of a node's page (node/http/live_page_health.cc)."""

from __future__ import annotations

import math
import time
from collections.abc import Sequence

from dynakv._admin.clock_health import wrong_clocks
from dynakv._admin.sick_nodes import symptoms
from dynakv._common.reading import by_name
from dynakv._common.tables import ShownAsTable
from dynakv._server.status import NodeStatus, state_in_words

_CERTIFICATE_S_MIN = 14 * 86_400
_FAULTS = ("node.corrupt_files", "node.disk_full", "node.store_background_errors")


def _is_degraded(node: NodeStatus) -> bool:
    if node.state == "down":
        return not node.seen_by_peers
    members = (peer for peer in node.peers if peer.in_layout)
    if any(peer.state != "alive" or not peer.connected for peer in members):
        return True
    return not node.ready or any(node.counters.get(name) for name in _FAULTS)


def _needs_attention(node: NodeStatus) -> bool:
    expiry = node.counters.get("node.certificate_expiry") or math.inf
    is_short = bool(node.counters.get("node.disk_low")) or expiry - time.time() < _CERTIFICATE_S_MIN
    return is_short or node.recovering or node.seen_by_peers


def verdict(nodes: Sequence[NodeStatus], *, has_warnings: bool = False) -> str:
    """Return a sentence on the cluster's health, and one that counts the nodes that are up."""
    if any(map(_is_degraded, nodes)):
        words = "is degraded"
    elif (
        has_warnings
        or any(symptoms(nodes).values())
        or any(map(_needs_attention, nodes))
        or wrong_clocks(nodes)
    ):
        words = "needs attention"
    else:
        words = "is healthy"
    up = sum(node.state == "up" or node.seen_by_peers for node in nodes)
    return f"The cluster {words}. {up} of {len(nodes)} nodes are up"


class Statuses(ShownAsTable, list[NodeStatus]):
    """The list that `Admin.status` returns."""

    def _table(self) -> tuple[str, Sequence[str], Sequence[Sequence[object]]]:
        symptom = symptoms(self)
        rows = [
            [it.name, it.address, it.zone, state_in_words(it, symptom[it.id]), it.hints_pending]
            for it in sorted(self, key=lambda node: by_name(node.name))
        ]
        return f"{verdict(self)}.", ["node", "address", "zone", "state", "hints"], rows
