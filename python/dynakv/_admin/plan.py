"""What a change of a cluster's members would move, asked before anybody makes the change."""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, fields
from typing import TypeVar

from dynakv import _core
from dynakv._admin.data_loss import DataLoss, data_loss
from dynakv._admin.obstacles import replicas_max
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._core import Layout, Member

Newcomer = str | Member
Named = TypeVar("Named", bound=Newcomer)


@dataclass(frozen=True, slots=True)
class Loss:
    """What is left of every slot when a part of the cluster fails.

    Attributes
    ----------
    lost : str
        "any node", "any host" where a machine runs several, "any 2 nodes", "any zone" or "any
        datacenter": whichever hurts most.
    copies : int
        The fewest that are left of a slot.
    reads, writes : bool
        Whether strict quorums are left for all keys. Sloppy ones go on with any R or W nodes.
    """

    lost: str
    copies: int
    reads: bool
    writes: bool


@dataclass(frozen=True, slots=True, repr=False)
class Plan:
    """A change of a cluster's members that nobody has made yet.

    Attributes
    ----------
    before, after : Layout
        `dynakv.viz.moves`, `dynakv.viz.ring` and `dynakv.viz.balance` draw them.
    moves : dict[tuple[str, str], int]
        How many copies of slots go from one node to another. A cluster has 16,384 slots.
    moved : int
        How many that are in all.
    least : int
        No plan that balances the nodes as well can move fewer.
    heaviest : str
        The node that is furthest above its fair share,
    excess : float
        and by how many slots.
    sharing_zone : int
        Slots with two copies in one zone, because there are too few zones.
    dead : tuple of Member
        Who is gone for ever, and hands nothing over.
    copy_bytes : float
        Bytes of one copy of a slot, on average, as the nodes estimate them. 0: nobody was asked.
        `Admin.plan` asks.
    data_loss : tuple of DataLoss
        The buckets that lose data with the `dead` members, the largest loss first.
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

    @property
    def cancels_change(self) -> bool:
        """Whether the change in progress is given up so that the dead can be removed."""
        return bool(self.dead) and self.before.stage == "moving" != self.after.stage

    @property
    def moved_bytes(self) -> int:
        """About how many bytes move; 0 when nobody was asked."""
        return round(self.moved * self.copy_bytes)

    def survival(self, bucket: str = "default") -> list[Loss]:
        """Say what the cluster survives after the change."""
        return survival_of(self.after, bucket)

    def __repr__(self) -> str:
        before, after = len(self.before.members), len(self.after.members)
        losses = "".join(f"; {loss}" for loss in self.data_loss if loss.slots_lost)
        moves = f"{self.moved:,} copies of slots move"
        return f"<Plan from {before} to {after} members: {moves}{losses}>"


def _restore_plan(planned: Plan, state: list[object]) -> None:
    """Unpickle a plan; those of earlier releases lack the last fields."""
    values = [*state, *(each.default for each in fields(Plan)[len(state) :])]
    for each, value in zip(fields(Plan), values, strict=True):
        object.__setattr__(planned, each.name, value)


# In Python 3.11.2, dataclass() replaces a method of this name in the class body.
Plan.__setstate__ = _restore_plan  # type: ignore[attr-defined]


def plan(
    layout: Layout,
    *,
    join: Iterable[Newcomer] = (),
    leave: Iterable[str] = (),
    replace: Mapping[str, Newcomer] | None = None,
    capacity: Mapping[str, float] | None = None,
    zone: Mapping[str, str] | None = None,
    dead: Iterable[str] = (),
) -> Plan:
    """Plan which nodes own which slots after a change, and say what it would move.

    Nothing is changed: this asks "what if", for any cluster up to 4,096 nodes. Each datacenter has
    equally many copies of a slot, or one more than another. They lie in as many racks as possible,
    no node is more than a slot from its fair share, and as few copies move as that allows.

    Parameters
    ----------
    layout : Layout
        From ``cluster.layout()`` or ``kv.admin.layout()``, or made by hand.
    join : iterable of str or Member
        New nodes. One that is only a name gets an id of its own, zone "dc1/r1" and capacity 1.
    leave : iterable of str
        Names of nodes that are to go.
    replace : dict
        The name of a node that goes, and who takes its place, with its zone and capacity if only
        a name is given.
    capacity, zone : dict
        What is to change, by the names of the nodes. New ones may be among them.
    dead : iterable of str
        Nodes that are gone for ever. All that they held is copied from the other owners. Their
        places go to others at once, so only `join`, and `replace` of dead nodes, go with it.
        They can be removed during another change; see `Plan.cancels_change`.

    Raises
    ------
    ConfigError
        A name is unknown or taken, or too few nodes would be left for a bucket's ``n``.

    Examples
    --------
    >>> planned = dynakv.plan(cluster.layout(), join=["n3", "n4"], capacity={"n4": 2})
    >>> planned.after.owners(b"cart:42") != []
    True
    >>> planned.moved == planned.least
    True
    """
    members = {member.name: member for member in layout.members}
    gone = list(dict.fromkeys(_names("dead", dead)))
    leaving, joining = _names("leave", leave), _names("join", join)
    others = [*leaving, *(replace or ()), *(capacity or ()), *(zone or ())]
    if gone and any(name in members and name not in gone for name in others):
        raise ConfigError("the places of dead nodes go to others first; plan the rest after that")

    def remove(name: str) -> Member:
        if name in members:
            return members.pop(name)
        known = ", ".join(sorted(members))
        raise ConfigError(f"the layout has no member {name!r}; it has {known}")

    def add(newcomer: Newcomer, like: Member | None = None) -> None:
        member = newcomer if isinstance(newcomer, Member) else _stand_in(layout, newcomer, like)
        if member.name in members:
            raise ConfigError(f"the layout has a member {member.name!r} already{_busy(layout)}")
        members[member.name] = member

    def add_unless_present(newcomer: Newcomer, like: Member | None = None) -> None:
        # The change that a death interrupted may have added it already.
        if not (gone and layout.stage != "settled" and name_of(newcomer) in members):
            add(newcomer, like)

    for name in leaving:
        if name not in gone:
            remove(name)
    buried = tuple(members[name] for name in gone if name in members)
    for name, newcomer in (replace or {}).items():
        add_unless_present(newcomer, remove(name))
    for name in gone:
        if name not in (replace or ()):
            remove(name)
    for newcomer in joining:
        add_unless_present(newcomer)
    zones, capacities = zone or {}, capacity or {}
    for name in {**zones, **capacities}:
        old = remove(name)
        place = zones.get(name, old.zone), capacities.get(name, old.capacity)
        members[name] = Member(old.id, name, old.address, *place)
    wanted = list(members.values())
    if gone:
        named = {name_of(each) for each in (*joining, *(replace or {}).values())}
        wanted = _owners_after_deaths(layout, wanted, named)
    planned = _core.plan_layout(layout, wanted, buried)
    return Plan(before=layout, **planned, dead=buried, data_loss=data_loss(layout, gone))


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
            f"N={needed} needs as many nodes, but only {len(survivors)} would be left; start "
            f"{needed - len(survivors)} more (dynakv serve --contact HOST:PORT) and name each "
            "with --join in the same change"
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


def datacenter_of(zone: str) -> str:
    """Return the first part of a zone."""
    return zone.partition("/")[0]


def _names(what: str, given: Iterable[Named]) -> list[Named]:
    if isinstance(given, (str, Member)):
        raise ArgumentTypeError(f"{what} is a list of names, also of one: [{given!r}]")
    return list(given)


def _stand_in(layout: Layout, name: str, like: Member | None) -> Member:
    """Return a member for a node that does not exist yet; the same question gets the same id."""
    text = f"{layout.cluster} {layout.version} {name}"
    made = hashlib.blake2b(text.encode(), digest_size=16).hexdigest()
    if like is None:
        return Member(made, name, "")
    return Member(made, name, "", like.zone, like.capacity)
