"""What the nodes report about sick nodes, each finding with its remedy."""

from __future__ import annotations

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


def symptom_of(node: NodeStatus, statuses: Sequence[NodeStatus]) -> Symptom:
    """Return the most specific symptom that any node reports for this one."""
    # To a node that is cut off, the healthy ones seem unresponsive.
    witnesses = (other for other in statuses if other.symptom != "isolated")
    seen = {peer.symptom for other in witnesses for peer in other.peers if peer.id == node.id}
    if sum(other.state == "up" for other in statuses) > 1 or node.symptom != "isolated":
        seen.add(node.symptom)
    return next((symptom for symptom in _FINDINGS if symptom in seen), "")


def sick_nodes(statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    """Return a finding for each sick member."""
    found = []
    for node in sorted(statuses, key=lambda status: by_name(status.name)):
        if symptom := symptom_of(node, statuses):
            problem, remedy = _FINDINGS[symptom]
            found.append(Mismatch(f"{node.name} {problem}, so requests avoid it", remedy))
    return found
