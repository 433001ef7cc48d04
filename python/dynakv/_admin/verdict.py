"""The cluster's health, from the findings of its nodes (node/observe/health_findings.h)."""

from __future__ import annotations

from collections.abc import Sequence

from dynakv import _core
from dynakv._admin.sick_nodes import symptoms
from dynakv._common.reading import by_name
from dynakv._common.tables import ShownAsTable
from dynakv._server.status import NodeStatus, state_in_words

_NEEDS_ATTENTION, _DEGRADED = 1, 2


def other_findings(nodes: Sequence[NodeStatus]) -> list[str]:
    """Return the findings that the reports on members and disks do not cover."""

    def about(*subjects: str) -> list[str]:
        texts = (text for node in nodes for _, its, text in node.findings if its in subjects)
        return [text[0].lower() + text[1:] for text in texts]

    # A clock that is known to be wrong explains the skew that the other nodes see.
    return [*(about("clock") or about("skew")[:1]), *about("storage", "certificate")]


def verdict(nodes: Sequence[NodeStatus], *, has_warnings: bool = False) -> str:
    """Return a sentence on the cluster's health, and one that counts the nodes that are up."""
    levels = [_NEEDS_ATTENTION if has_warnings else 0]
    for node in nodes:
        levels += [level for level, _, _ in node.findings]
        if node.state == "down":
            levels.append(_NEEDS_ATTENTION if node.seen_by_peers else _DEGRADED)
    up = sum(node.state == "up" or node.seen_by_peers for node in nodes)
    return f"{_core.verdicts[max(levels)]}. {up} of {len(nodes)} nodes are up"


class Statuses(ShownAsTable, list[NodeStatus]):
    """The list that `Admin.status` returns."""

    def _table(self) -> tuple[str, Sequence[str], Sequence[Sequence[object]]]:
        symptom = symptoms(self)
        rows = [
            [it.name, it.address, it.zone, state_in_words(it, symptom[it.id]), it.hints_pending]
            for it in sorted(self, key=lambda node: by_name(node.name))
        ]
        return f"{verdict(self)}.", ["node", "address", "zone", "state", "hints"], rows
