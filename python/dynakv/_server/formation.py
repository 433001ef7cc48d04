"""How nodes form a cluster without a configured list of members.

`dynakv serve` and `LocalCluster` both use this.
"""

from __future__ import annotations

from collections.abc import Sequence

from dynakv._server.cluster_config import ClusterNode
from dynakv._server.node import Node


def form_cluster(nodes: Sequence[ClusterNode]) -> None:
    """Make running nodes the initial members, as if each had them all as its ``members``."""
    members = {node.name: node.address for node in nodes}
    for node in nodes:
        node._form(members)


def join_other_shards(nodes: Sequence[Node]) -> None:
    """Have those shards of a machine that lack a layout rejoin through those that have one."""
    contacts = [node.address for node in nodes if node.layout is not None]
    for node in nodes:
        if node.layout is None:
            node.stop()
            node._start_rejoining(contacts)
