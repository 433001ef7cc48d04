"""Planning membership changes without applying them."""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from dynakv import _core
from dynakv._admin.data_loss import DataLoss, data_loss
from dynakv._admin.disk_use import DiskUse
from dynakv._admin.local_quorums import local_quorum_warning
from dynakv._admin.machines import Newcomer as Newcomer
from dynakv._admin.machines import by_shards
from dynakv._admin.obstacles import replicas_max
from dynakv._common.arguments import bucket_name, check_number
from dynakv._common.exceptions import ConfigError
from dynakv._common.names import datacenter_of
from dynakv._common.reading import counted
from dynakv._core import Layout, Member
from dynakv._server.shards import machine_of

USUAL_N = 3


@dataclass(frozen=True, slots=True)
class Loss:
    """The worst-case effect of a failure on the availability of slots.

    Attributes
    ----------
    lost : str
        The failure: "any node", "any host" (if a machine runs several nodes), "any 2 nodes", "any
        zone" or "any datacenter".
    copies : int
        The minimum number of surviving replicas of any slot.
    reads, writes : bool
        Whether strict read and write quorums remain available for all keys. A sloppy write needs
        only any W nodes, and a sloppy read R nodes that include an owner.
    """

    lost: str
    copies: int
    reads: bool
    writes: bool


@dataclass(frozen=True, slots=True, repr=False)
class Plan:
    """A planned membership change; `Admin.commit` applies it.

    Attributes
    ----------
    before, after : Layout
        The layouts before and after the change. `dynakv.viz.moves`, `dynakv.viz.ring` and
        `dynakv.viz.balance` draw them.
    moves : dict[tuple[str, str], int]
        The number of slot replicas that move, by source and destination node. A cluster has 16,384
        slots.
    moved : int
        The total number of slot replicas that move.
    least : int
        A lower bound on `moved` for any equally balanced plan.
    heaviest : str
        The node that is furthest above its fair share of slots.
    excess : float
        The number of slots by which `heaviest` exceeds its fair share.
    sharing_zone : int
        The number of slots with two replicas in one zone because there are too few zones.
    dead : tuple of Member
        The members that are permanently lost, and are removed without handing over their data.
    copy_bytes : float
        The average size of a slot replica in bytes, as estimated by the nodes. Only `Admin.plan`
        queries the nodes; otherwise this is 0.
    data_loss : tuple of DataLoss
        The buckets that lose data when the `dead` members are removed, the largest loss first.
    disk_use : tuple of DiskUse
        The use of each node's disk, and whether its new slots fit. Only `Admin.plan` knows it.
    n : int or None
        The default N after a join, if one was given.
    """

    before: Layout
    after: Layout
    moves: dict[tuple[str, str], int]
    moved: int
    least: int
    heaviest: str
    excess: float
    sharing_zone: int
    dead: tuple[Member, ...] = ()
    copy_bytes: float = 0
    data_loss: tuple[DataLoss, ...] = ()
    disk_use: tuple[DiskUse, ...] = ()
    n: int | None = None

    @property
    def cancels_change(self) -> bool:
        """Whether removing the dead members cancels the change in progress."""
        return bool(self.dead) and self.before.stage == "moving" != self.after.stage

    @property
    def moved_bytes(self) -> int:
        """The estimated number of bytes to move; 0 if the nodes were not queried."""
        return round(self.moved * self.copy_bytes)

    @property
    def local_quorum_warning(self) -> str:
        """A warning with its remedy if a local quorum would be a single node; otherwise empty."""
        return local_quorum_warning(self.after)

    @property
    def _raises_n(self) -> bool:
        return self.n is not None and self.n > self.before.properties(b"")["n"]

    @property
    def _question_of_n(self) -> str:
        """Why the user must state N: it was limited by the number of machines, which now grows."""
        n, old, new = (
            self.before.properties(b"")["n"],
            _machines(self.before),
            _machines(self.after),
        )
        if self.n is not None or self.dead or not old <= n < min(USUAL_N, new):
            return ""
        return (
            f"every key has {counted(n, 'replica')}, and further members do not add any by "
            f"themselves; state N with --n {min(USUAL_N, new)} (n={min(USUAL_N, new)}), or keep it "
            f"with --n {n}"
        )

    def survival(self, bucket: str = "default") -> list[Loss]:
        """Return the effect of each kind of failure on a bucket after the change."""
        return survival_of(self.after, bucket)

    def __repr__(self) -> str:
        before, after = len(self.before.members), len(self.after.members)
        losses = "".join(
            f"; {loss}" for loss in self.data_loss if loss.slots_lost or loss.needs_acceptance
        )
        moves = f"{self.moved:,} slot replicas to move"
        moves += "".join(f"; {disk}" for disk in self.disk_use if not disk.fits)
        if warning := self.local_quorum_warning:
            losses += f"; {warning}"
        return f"<Plan from {before} to {after} members: {moves}{losses}>"


def _machines(layout: Layout) -> int:
    return len({machine_of(member.name) for member in layout.members})


def plan(
    layout: Layout,
    *,
    join: Iterable[Newcomer] = (),
    leave: Iterable[str] = (),
    replace: Mapping[str, Newcomer] | None = None,
    capacity: Mapping[str, float] | None = None,
    zone: Mapping[str, str] | None = None,
    dead: Iterable[str] = (),
    n: int | None = None,
) -> Plan:
    """Compute the slot assignment after a membership change, and the data it would move.

    This is a dry run that works on any layout of up to 4,096 nodes. The numbers of replicas of a
    slot in any two datacenters differ by at most one, and replicas are spread over as many racks as
    possible. Every node is within one slot of its fair share, and as few replicas move as these
    constraints allow. The name of a machine with shards stands for all of them.

    Parameters
    ----------
    layout : Layout
        The current layout: from ``cluster.layout()`` or ``kv.admin.layout()``, or constructed
        directly.
    join : iterable of str or Member
        The nodes to add. A node given by name gets a generated ID, zone "dc1/r1" and capacity 1.
    leave : iterable of str
        The names of the members to decommission.
    replace : dict
        Maps the name of a member to its replacement. A replacement given by name inherits the
        member's zone and capacity.
    capacity, zone : dict
        New capacities and zones, by node name. They may include joining nodes.
    dead : iterable of str
        The names of permanently lost members. Their slots are reassigned immediately and copied
        from the surviving replicas, so `dead` can be combined only with `join`, and with `replace`
        of dead members. They can be removed during another change; see `Plan.cancels_change`.
    n : int, optional
        With `join`, the new N of the defaults and of every bucket that has the default N. It is
        required while N is below 3 and every machine holds every key.

    Raises
    ------
    ConfigError
        If a name is unknown or already in use, or too few nodes would remain for a bucket's ``n``.

    Examples
    --------
    >>> planned = dynakv.plan(cluster.layout(), join=["n3", "n4"], capacity={"n4": 2})
    >>> planned.after.owners(b"cart:42") != []
    True
    >>> planned.moved == planned.least
    True
    """
    members = {member.name: member for member in layout.members}
    change = by_shards(
        members, join=join, leave=leave, replace=replace, capacity=capacity, zone=zone, dead=dead
    )
    gone = list(dict.fromkeys(change["dead"]))
    leaving, joining, replace = change["leave"], change["join"], change["replace"]
    zones, capacities = change["zone"], change["capacity"]
    others = [*leaving, *replace, *capacities, *zones]
    if gone and any(name in members and name not in gone for name in others):
        raise ConfigError("dead members must be removed first; plan the other changes afterwards")

    def remove(name: str) -> Member:
        if name in members:
            return members.pop(name)
        known = ", ".join(sorted(members))
        raise ConfigError(f"the layout has no member {name!r}; it has {known}")

    def add(newcomer: Newcomer, like: Member | None = None) -> None:
        member = newcomer if isinstance(newcomer, Member) else _stand_in(layout, newcomer, like)
        if member.name in members:
            raise ConfigError(f"the layout already has a member {member.name!r}{_busy(layout)}")
        members[member.name] = member

    def add_unless_present(newcomer: Newcomer, like: Member | None = None) -> None:
        # The change that a death interrupted may have added it already.
        if not (gone and layout.stage != "settled" and name_of(newcomer) in members):
            add(newcomer, like)

    for name in leaving:
        if name not in gone:
            remove(name)
    buried = tuple(members[name] for name in gone if name in members)
    for name, newcomer in replace.items():
        add_unless_present(newcomer, remove(name))
    for name in gone:
        if name not in replace:
            remove(name)
    for newcomer in joining:
        add_unless_present(newcomer)
    for name in {**zones, **capacities}:
        old = remove(name)
        place = zones.get(name, old.zone), capacities.get(name, old.capacity)
        members[name] = Member(old.id, name, old.address, *place)
    wanted = list(members.values())
    if gone:
        named = {name_of(each) for each in (*joining, *replace.values())}
        wanted = _owners_after_deaths(layout, wanted, named)
    if n is not None:
        if gone or not joining:
            raise ConfigError("n belongs to a join; change it alone with dynakv bucket defaults")
        check_number("n", n, layout.properties(b"")["n"], len(wanted))
    planned = _core.plan_layout(layout, wanted, buried)
    return Plan(before=layout, **planned, dead=buried, data_loss=data_loss(layout, gone), n=n)


def _busy(layout: Layout) -> str:
    if layout.stage == "settled":
        return ""
    return "; a change is in progress, and dynakv cluster wait shows what it waits for"


def name_of(newcomer: Newcomer) -> str:
    """Return the name of a new node."""
    return newcomer.name if isinstance(newcomer, Member) else newcomer


def _owners_after_deaths(layout: Layout, survivors: list[Member], named: set[str]) -> list[Member]:
    """Return the survivors that are to own slots: those that were leaving only if needed."""
    needed = replicas_max(layout)
    if len(survivors) < needed:
        raise ConfigError(
            f"N={needed} requires at least {needed} nodes, but only {len(survivors)} would be "
            f"left; start {needed - len(survivors)} more (dynakv serve --contact HOST:PORT) and "
            "name each with --join in the same change"
        )
    if layout.stage == "settled":
        return survivors
    final = layout.other_slot_owners if layout.stage == "moving" else layout.slot_owners
    widest = max(("", *layout.buckets), key=lambda name: layout.properties(name.encode())["n"])
    owners = named.union(*final(widest.encode()))
    staying = [member for member in survivors if member.name in owners]
    leaving = [member for member in survivors if member.name not in owners]
    return staying + leaving[: max(0, needed - len(staying))]


def survival_of(layout: Layout, bucket: str) -> list[Loss]:
    """Return what is left after the loss of a node, a host, two nodes, a zone and a datacenter."""
    name = bucket_name(bucket)
    properties = layout.properties(name)
    n = min(properties["n"], len(layout.members))
    hosts = {member.name: member.zone for member in layout.members if member.zone.count("/") > 1}
    zones = {member.name: "/".join(member.zone.split("/")[:2]) for member in layout.members}
    datacenters = {member: datacenter_of(zone) for member, zone in zones.items()}
    together = dict.fromkeys(layout.slot_owners(name))  # each set of owners once

    def most_in_one(places: dict[str, str]) -> int:
        return max(
            max(Counter(places.get(owner, owner) for owner in owners).values())
            for owners in together
        )

    def loss(lost: str, gone: int) -> Loss:
        left = max(0, n - gone)
        needed = {"quorum": n // 2 + 1, "all": n}
        reads, writes = (
            needed.get(text) or int(text) for text in (properties["r"], properties["w"])
        )
        return Loss(lost, left, left >= reads, left >= writes)

    return [
        loss("any node", 1),
        *([loss("any host", most_in_one(hosts))] if hosts else []),
        loss("any 2 nodes", 2),
        loss("any zone", most_in_one(zones)),
        loss("any datacenter", most_in_one(datacenters)),
    ]


def _stand_in(layout: Layout, name: str, like: Member | None) -> Member:
    """Return a member for a node that does not exist yet; the same question gets the same id."""
    text = f"{layout.cluster} {layout.version} {name}"
    made = hashlib.blake2b(text.encode(), digest_size=16).hexdigest()
    if like is None:
        return Member(made, name, "")
    return Member(made, name, "", like.zone, like.capacity)
