"""What the nodes report about sick nodes, each finding with its remedy."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from dynakv._admin.mismatches import Mismatch
from dynakv._common.reading import by_name
from dynakv._server.status import NodeStatus, Symptom

# A node's own diagnosis comes first, since it explains what the others observe.
_FINDINGS: dict[Symptom, tuple[str, str]] = {
    "hung disk": ("has a disk that does not respond", "check the disk, or stop the node"),
    "slow disk": ("has a disk that is much slower than the others", "check the disk and its load"),
    "isolated": ("reaches no other member", "check the other members, its firewall and its DNS"),
    "slow": ("answers much more slowly than the others", "check its CPU load and its network"),
    "unresponsive": ("is connected but does not answer", "check its process, links and MTU"),
}


def symptoms(statuses: Sequence[NodeStatus]) -> dict[str, Symptom]:
    """Return the most specific symptom that any node reports for each member, by ID."""
    seen: defaultdict[str, set[Symptom]] = defaultdict(set)
    several_are_up = sum(node.state == "up" for node in statuses) > 1
    for node in statuses:
        if several_are_up or node.symptom != "isolated":
            seen[node.id].add(node.symptom)
        # To a node that is cut off, the healthy ones seem unresponsive.
        if node.symptom != "isolated":
            for peer in node.peers:
                seen[peer.id].add(peer.symptom)
    return {
        node.id: next((symptom for symptom in _FINDINGS if symptom in seen[node.id]), "")
        for node in statuses
    }


def sick_nodes(statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    """Return a finding for each sick member."""
    found = []
    by_id = symptoms(statuses)
    for node in sorted(statuses, key=lambda status: by_name(status.name)):
        if symptom := by_id[node.id]:
            problem, remedy = _FINDINGS[symptom]
            found.append(Mismatch(f"{node.name} {problem}, so requests avoid it", remedy))
    return found
