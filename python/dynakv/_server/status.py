"""What nodes say of themselves and of each other."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import Literal

from dynakv import _core
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import DynakvError
from dynakv._core import Layout


@dataclass(frozen=True)
class PeerStatus:
    """What one node knows of another.

    Parameters
    ----------
    name, id, address : str
        As gossip has them; the name of a removed node may be its id.
    state : "alive", "suspect", "dead" or "left"
        Suspect: silent for too long, so requests go elsewhere. Dead: suspect for a long time, and
        not connected. Left: removed from the cluster.
    incarnation : int
        How often its data directory was started.
    in_layout : bool
        False: it owns nothing and forwards what it is asked.
    zone, capacity : str, float
        As the layout has them; those of a newcomer as it was started.
    connected : bool
    equal_ago : float or None
        Seconds since anti-entropy last found that the two nodes hold the same of what both own.
        None: not yet, since the node was started.
    silent_for : float
        Seconds since anything was heard of a node that is suspect or dead; else 0.

    Notes
    -----
    A seventh positional argument that is not a string is taken as `connected`, which had that
    position in release 8691680.
    """

    name: str
    id: str
    address: str
    state: Literal["alive", "suspect", "dead", "left"]
    incarnation: int
    in_layout: bool
    zone: str = ""
    capacity: float = 1.0
    connected: bool = False
    equal_ago: float | None = None
    silent_for: float = 0.0

    def __post_init__(self) -> None:
        seventh: object = self.zone
        if not isinstance(seventh, str):
            object.__setattr__(self, "connected", seventh)
            object.__setattr__(self, "zone", "")


@dataclass(frozen=True)
class NodeStatus:
    """The state of one member, as it reports itself.

    Parameters
    ----------
    name, id, address, zone : str
        As the layout has them.
    state : "up" or "down"
        Whether it answered.
    error : str
        The code of the error when it did not.
    ready : bool
        It may coordinate writes.
    recovering : bool
        It lacks data that it is read for, and such copies do not count in R until it has them.
    layout_version, incarnation : int
        The layout it has, and how often its data directory was started.
    connected : tuple of str
        Names of the nodes it is connected to.
    peers : tuple of PeerStatus
        What it knows of the other nodes, members or not.
    counters : mapping of str to int
    incomplete_slots : frozenset of int
        The slots of which it lacks something while it recovers.
    """

    name: str
    id: str
    address: str
    zone: str
    state: Literal["up", "down"]
    error: str
    ready: bool
    recovering: bool
    layout_version: int
    incarnation: int
    connected: tuple[str, ...]
    peers: tuple[PeerStatus, ...]
    counters: Mapping[str, int]
    incomplete_slots: frozenset[int] = frozenset()

    @property
    def hints_pending(self) -> int:
        """Hints that it holds for other nodes, by its own count."""
        return self.counters.get("hints_pending", 0)


@dataclass(frozen=True)
class Placement:
    """Where a key lives.

    Parameters
    ----------
    key : bytes
    bucket : str
    slot : int
    owners : tuple of NodeStatus
        In the order of preference.
    fallbacks : tuple of NodeStatus
        Those that stand in for owners that are down, in order.
    others : tuple of NodeStatus
        While the slot moves: nodes that are about to own the key, or do so no more. They are
        written to as well.
    """

    key: bytes
    bucket: str
    slot: int
    owners: tuple[NodeStatus, ...]
    fallbacks: tuple[NodeStatus, ...]
    others: tuple[NodeStatus, ...] = ()


def node_status(member: _core.Member, outcome: _core.StatusFields | DynakvError) -> NodeStatus:
    """Combine what the layout and the member itself say."""
    failed = isinstance(outcome, DynakvError)
    fields: _core.StatusFields | None = None if isinstance(outcome, DynakvError) else outcome
    return NodeStatus(
        name=member.name,
        id=member.id,
        address=member.address,
        zone=member.zone,
        state="down" if failed else "up",
        error=outcome.code if isinstance(outcome, DynakvError) else "",
        ready=fields is not None and fields["ready"],
        recovering=fields is not None and fields["recovering"],
        layout_version=fields["layout_version"] if fields else 0,
        incarnation=fields["incarnation"] if fields else 0,
        connected=tuple(fields["connected"]) if fields else (),
        peers=tuple(PeerStatus(**peer) for peer in fields["peers"]) if fields else (),
        counters=dict(fields["counters"]) if fields else {},
        incomplete_slots=_slots_in(fields.get("incomplete_slots", b"")) if fields else frozenset(),
    )


def _slots_in(bits: bytes) -> frozenset[int]:
    return frozenset(
        8 * place + bit
        for place, byte in enumerate(bits)
        if byte
        for bit in range(8)
        if byte >> bit & 1
    )


def members_near(layout: Layout, key: bytes, bucket: str) -> list[_core.Member]:
    """Return the members that own a key, come to own it, or stand in for those."""
    names = {*layout.walk(key), *_other_owners(layout, key, bucket)}
    return [member for member in layout.members if member.name in names]


def placement(layout: Layout, key: bytes, bucket: str, statuses: Iterable[NodeStatus]) -> Placement:
    """Order the statuses as the key's preference list has them."""
    by_name = {status.name: status for status in statuses}
    owners = layout.owners(key, bucket_name(bucket))
    others = [name for name in _other_owners(layout, key, bucket) if name not in owners]
    fallbacks = [name for name in layout.walk(key) if name not in (*owners, *others)]

    def known(names: Iterable[str]) -> tuple[NodeStatus, ...]:
        return tuple(by_name[name] for name in names if name in by_name)

    return Placement(
        key, bucket, layout.slot(key), known(owners), known(fallbacks), others=known(others)
    )


def _other_owners(layout: Layout, key: bytes, bucket: str) -> tuple[str, ...]:
    if layout.stage not in ("moving", "switched"):
        return ()
    return layout.other_slot_owners(bucket_name(bucket))[layout.slot(key)]


def copies_left(
    layout: Layout, nodes: Iterable[NodeStatus], bucket: str = "default"
) -> dict[int, int]:
    """Count the slots by how many whole copies of them can be reached.

    Parameters
    ----------
    layout : Layout
    nodes : iterable of NodeStatus
        From `Admin.status`.
    bucket : str
        How many copies there should be depends on the bucket's ``n``.

    Returns
    -------
    dict[int, int]
        Copies, the fewest first, and how many of the 16,384 slots have just so many.

    Examples
    --------
    >>> dynakv.copies_left(kv.layout, kv.admin.status())
    {3: 16384}
    """
    lacking = {node.name: node.incomplete_slots for node in nodes if node.state == "up"}
    owners = layout.slot_owners(bucket_name(bucket))
    left = Counter(
        sum(name in lacking and slot not in lacking[name] for name in names)
        for slot, names in enumerate(owners)
    )
    return dict(sorted(left.items()))


def equal_ago_of_pairs(
    statuses: Sequence[NodeStatus],
) -> dict[tuple[str, str], float | None]:
    """Say how many seconds ago each two nodes were found to hold the same.

    Each of the two must say so, and the longer time counts: the node that was asked does not know
    how old the question is. None: one of them does not say so.
    """
    said = {(node.id, peer.id): peer.equal_ago for node in statuses for peer in node.peers}
    result: dict[tuple[str, str], float | None] = {}
    for a, b in combinations(statuses, 2):
        one, other = said.get((a.id, b.id)), said.get((b.id, a.id))
        result[a.name, b.name] = None if one is None or other is None else max(one, other)
    return result
