"""Node status and key placement."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import Literal

from dynakv import _core
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import DynakvError, NoNodesAvailable
from dynakv._common.reading import readable
from dynakv._common.tables import ShownAsTable
from dynakv._core import Layout

Symptom = Literal["", "unresponsive", "slow", "slow disk", "hung disk", "isolated"]


@dataclass(frozen=True)
class PeerStatus:
    """One node's view of another node.

    Parameters
    ----------
    name, id, address : str
        As learned through gossip. A removed node may have its ID as its name.
    state : "alive", "suspect", "dead" or "left"
        The failure detector's state. A "suspect" node is unresponsive, so requests are routed to
        other nodes. A "dead" node has been suspect for a long time and is disconnected. A node that
        has "left" was removed from the cluster.
    incarnation : int
        The number of times the peer has been started with its data directory.
    in_layout : bool
        Whether the peer is a member. A non-member owns no slots and forwards requests.
    zone, capacity : str, float
        From the layout or, for a node that has not joined yet, from its configuration.
    connected : bool
        Whether there is an open connection to the peer.
    equal_ago : float or None
        Seconds since anti-entropy last found the two nodes in sync on the data they both own. None
        if that has not happened since the node started.
    silent_for : float
        Seconds since a suspect or dead peer was last heard from; otherwise 0.
    disk_full : bool
        Whether the peer's disk was full when it last reported.
    disk_total_bytes, disk_free_bytes : int
        The disk of a non-member when it connected; otherwise 0. Members report theirs as counters.
    symptom : "unresponsive", "slow", "slow disk", "hung disk", "isolated" or ""
        Why the node's requests avoid this connected peer; empty if they do not.
    lag : float
        The age in seconds of the oldest write that the node still has to deliver to this peer.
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
    disk_full: bool = False
    disk_total_bytes: int = 0
    disk_free_bytes: int = 0
    symptom: Symptom = ""
    lag: float = 0.0


@dataclass(frozen=True)
class NodeStatus:
    """The status that a member reports for itself.

    Parameters
    ----------
    name, id, address, zone : str
        As recorded in the layout.
    state : "up" or "down"
        Whether the node responded to this client; see `seen_by_peers`.
    error : str
        The error code, if the node did not respond.
    ready : bool
        Whether the node can coordinate writes.
    recovering : bool
        Whether the node is missing data that it owns. Its incomplete replicas do not count towards
        R until they are recovered.
    layout_version, incarnation : int
        The version of the node's layout, and the number of times the node has been started with its
        data directory.
    connected : tuple of str
        The names of the nodes that it is connected to.
    peers : tuple of PeerStatus
        Its view of the other nodes, including non-members.
    counters : mapping of str to int
        Its counters by name.
    incomplete_slots : frozenset of int
        The slots that it has not finished recovering.
    settings : mapping of str to str, or None
        Its configured zone and capacity, and the settings that should be equal on all nodes. None
        if the node has not reported them.
    symptom : "slow disk", "hung disk", "isolated" or ""
        The node's own diagnosis. An isolated node reaches no other member.
    seen_by_peers : bool
        True if this client cannot connect to the node, but the members that responded are in
        contact with it. The node is then running, although `state` is "down".
    findings : tuple of (int, str, str)
        What is wrong as this node sees it, each with a level, a subject and a sentence. At level 1
        the cluster needs attention, and at level 2 it is degraded.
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
    connected: tuple[str, ...] = field(repr=False)
    peers: tuple[PeerStatus, ...] = field(repr=False)
    counters: Mapping[str, int] = field(repr=False)
    incomplete_slots: frozenset[int] = field(default=frozenset(), repr=False)
    settings: Mapping[str, str] | None = field(default=None, repr=False)
    symptom: Symptom = ""
    seen_by_peers: bool = False
    findings: tuple[tuple[int, str, str], ...] = field(default=(), repr=False)

    @property
    def hints_pending(self) -> int:
        """The number of undelivered hints that the node holds for other nodes."""
        return self.counters.get("hints_pending", 0)

    @property
    def corrupt_files(self) -> tuple[str, ...]:
        """The names of up to eight files in the node's folder ``db`` that are corrupt."""
        prefix = "node.corrupt_file."
        return tuple(name.removeprefix(prefix) for name in self.counters if name.startswith(prefix))


@dataclass(frozen=True)
class Placement(ShownAsTable):
    """The nodes responsible for a key.

    Parameters
    ----------
    key : bytes
    bucket : str
    slot : int
    owners : tuple of NodeStatus
        The key's owners, in preference order.
    fallbacks : tuple of NodeStatus
        The nodes that accept hints for owners that are down, in preference order.
    others : tuple of NodeStatus
        While the slot is moving, its future or previous owners. They also receive writes.
    """

    key: bytes
    bucket: str
    slot: int
    owners: tuple[NodeStatus, ...]
    fallbacks: tuple[NodeStatus, ...]
    others: tuple[NodeStatus, ...] = ()

    def _table(self) -> tuple[str, Sequence[str], Sequence[Sequence[object]]]:
        roles = {"owner": self.owners, "moving owner": self.others, "fallback": self.fallbacks}
        rows = [
            [role, node.name, node.address, state_in_words(node, node.symptom)]
            for role, nodes in roles.items()
            for node in nodes
        ]
        caption = f"Key {readable(self.key)!r} of bucket {self.bucket!r} is in slot {self.slot:,}."
        return caption, ["role", "node", "address", "state"], rows


def state_in_words(node: NodeStatus, symptom: str) -> str:
    """Say in a few words how a node is, given the symptom that it or others report."""
    if symptom and (node.state == "up" or symptom != "unresponsive"):
        return f"sick ({symptom})"
    if node.seen_by_peers:
        return "up, seen by peers"
    if node.state == "down":
        return "down"
    if node.corrupt_files:
        return "corrupt data"
    if node.counters.get("node.disk_full"):
        return "disk full"
    if node.recovering:
        return "recovering"
    if node.counters.get("strong_partitions_behind"):
        return "up, catching up"
    return "ready" if node.ready else "up, not ready"


def node_status(member: _core.Member, outcome: _core.StatusFields | DynakvError) -> NodeStatus:
    """Combine what the layout and the member itself say."""
    failed = isinstance(outcome, DynakvError)
    fields: _core.StatusFields | None = None if isinstance(outcome, DynakvError) else outcome
    settings = fields.get("settings", {}) if fields else {}
    findings = fields.get("findings", ()) if fields else ()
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
        settings={readable(name): readable(value) for name, value in settings.items()} or None,
        symptom=fields["symptom"] if fields else "",
        findings=tuple((level, subject, readable(text)) for level, subject, text in findings),
    )


def node_statuses(
    members: Sequence[_core.Member], outcomes: Sequence[_core.StatusFields | DynakvError]
) -> list[NodeStatus]:
    """Return the statuses of members that were asked together."""
    seen = seen_by_peers([member.id for member in members], outcomes)
    statuses = (node_status(*each) for each in zip(members, outcomes, strict=True))
    return [replace(each, seen_by_peers=True) if each.id in seen else each for each in statuses]


def seen_by_peers(
    ids: Sequence[str], outcomes: Sequence[_core.StatusFields | DynakvError]
) -> set[str]:
    """Return the IDs that the client cannot connect to, but that every responding node reaches."""
    answers = [each for each in outcomes if not isinstance(each, DynakvError)]
    seen = {i for i, each in zip(ids, outcomes, strict=True) if isinstance(each, NoNodesAvailable)}
    if not seen or not answers:
        return set()
    for answer in answers:
        seen &= {
            peer["id"]
            for peer in answer["peers"]
            if peer["connected"]
            and peer["state"] == "alive"
            and peer["symptom"] not in ("unresponsive", "hung disk")
        }
    return seen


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
    names = {
        *layout.walk(layout._hashed_key(key, bucket_name(bucket))),
        *_other_owners(layout, key, bucket),
    }
    return [member for member in layout.members if member.name in names]


def placement(layout: Layout, key: bytes, bucket: str, statuses: Iterable[NodeStatus]) -> Placement:
    """Order the statuses as the key's preference list has them."""
    by_name = {status.name: status for status in statuses}
    owners = layout.owners(key, bucket_name(bucket))
    others = [name for name in _other_owners(layout, key, bucket) if name not in owners]
    hashed = layout._hashed_key(key, bucket_name(bucket))
    fallbacks = [name for name in layout.walk(hashed) if name not in (*owners, *others)]

    def known(names: Iterable[str]) -> tuple[NodeStatus, ...]:
        return tuple(by_name[name] for name in names if name in by_name)

    return Placement(
        key, bucket, layout.slot(hashed), known(owners), known(fallbacks), others=known(others)
    )


def _other_owners(layout: Layout, key: bytes, bucket: str) -> tuple[str, ...]:
    if layout.stage not in ("moving", "switched"):
        return ()
    name = bucket_name(bucket)
    return layout.other_slot_owners(name)[layout.slot(layout._hashed_key(key, name))]


def copies_left(
    layout: Layout, nodes: Iterable[NodeStatus], bucket: str = "default"
) -> dict[int, int]:
    """Count the slots by their number of complete, reachable replicas.

    The replicas of a node that is only `NodeStatus.seen_by_peers` are assumed to be complete.

    Parameters
    ----------
    layout : Layout
    nodes : iterable of NodeStatus
        The result of `Admin.status`.
    bucket : str
        The bucket whose replication factor determines the owners.

    Returns
    -------
    dict[int, int]
        Maps a number of replicas, in ascending order, to how many of the 16,384 slots have exactly
        that number.

    Examples
    --------
    >>> dynakv.copies_left(kv.layout, kv.admin.status())
    {3: 16384}
    """
    lacking = {
        node.name: node.incomplete_slots
        for node in nodes
        if node.state == "up" or node.seen_by_peers
    }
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
