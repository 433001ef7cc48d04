"""How the members of a running cluster change: who joins and leaves, and how much each holds."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace as replace_fields

from dynakv._admin.bucket_changes import LAYOUT_PATIENCE_S, Steps, newest_layout, propose
from dynakv._admin.bucket_stats import bucket_stats
from dynakv._admin.data_loss import data_loss
from dynakv._admin.disk_use import added_replicas, disk_use, object_bytes, shortage
from dynakv._admin.machines import by_shards
from dynakv._admin.obstacles import down_members, listed, obstacles, spare_nodes
from dynakv._admin.plan import Newcomer, Plan, name_of, plan
from dynakv._common.exceptions import ConfigError, DynakvError, QuorumTimeout, RequestTimeout
from dynakv._common.sources import steady_now
from dynakv._core import Layout, Member
from dynakv._server.shards import machine_of
from dynakv._server.status import NodeStatus, node_statuses


def plan_change(
    layout: Layout,
    statuses: Iterable[NodeStatus],
    databases: Mapping[bytes, float],
    *,
    join: Iterable[Newcomer] = (),
    leave: Iterable[str] = (),
    replace: Mapping[str, Newcomer] | None = None,
    capacity: Mapping[str, float] | None = None,
    zone: Mapping[str, str] | None = None,
    dead: Iterable[str] = (),
    n: int | None = None,
    may_be_absent: bool = False,
) -> Plan:
    """Plan a change in which newcomers are nodes that run, as the members know them.

    `databases` is the result of `database_shares`. With `may_be_absent`, other newcomers are
    assumed, and the plan cannot be committed.
    """
    statuses = list(statuses)
    known = {
        name: Member(peer.id, name, peer.address, peer.zone, peer.capacity)
        for name, peer in spare_nodes(statuses).items()
    }
    members = {member.name: member for member in layout.members}

    def find(newcomer: Newcomer) -> Newcomer:
        name = name_of(newcomer)
        if name in known:
            return known[name]
        if name in members:
            return members[name]
        if may_be_absent:
            return newcomer
        raise ConfigError(
            f"node {name!r} has not contacted the cluster yet; start it with the address of a "
            f"member: dynakv serve --name {machine_of(name)} --contact HOST:PORT"
        )

    change = by_shards(
        members,
        known,
        join=join,
        leave=leave,
        replace=replace,
        capacity=capacity,
        zone=zone,
        dead=dead,
    )
    change["join"] = [find(newcomer) for newcomer in change["join"]]
    change["replace"] = {old: find(newcomer) for old, newcomer in change["replace"].items()}
    planned = plan(layout, **change, n=n)
    return with_statuses(planned, statuses, databases)


def database_shares(layout: Layout, statuses: Sequence[NodeStatus]) -> Steps[dict[bytes, float]]:
    """Return each single-partition bucket's share of all stored bytes; nothing if it is unknown."""
    names = [name.encode() for name in layout.buckets]
    names = [name for name in names if layout.properties(name).get("single_partition")]
    sizes = {}
    if names and all(status.state == "up" for status in statuses):
        with suppress(DynakvError):
            for text, stats in (yield from bucket_stats(lambda: layout, None)).items():
                name = text.encode(errors="replace")
                sizes[name] = stats.bytes * layout.properties(name)["n"]
    return {name: sizes[name] / sum(sizes.values()) for name in names if sizes.get(name)}


def with_statuses(
    planned: Plan, statuses: Sequence[NodeStatus], databases: Mapping[bytes, float]
) -> Plan:
    """Add what only the nodes know to a plan: sizes, disk use and incomplete replicas."""
    layout, losses = planned.before, planned.data_loss
    if any(status.incomplete_slots for status in statuses):
        losses = data_loss(layout, [member.name for member in planned.dead], statuses)
    size = copy_bytes(layout, statuses)
    moved = _moved_bytes(planned, size, databases)
    if planned.n is not None:
        growth = planned.n / layout.properties(b"")["n"] - 1
        moved += added_replicas(layout, planned.after, statuses, growth)
    disks = disk_use(moved, statuses)
    return replace_fields(planned, copy_bytes=size, data_loss=losses, disk_use=disks)


def copy_bytes(layout: Layout, statuses: Iterable[NodeStatus]) -> float:
    """Return how many bytes a copy of a slot takes on average, by what the nodes say."""
    owned = layout.slots_owned()
    up = [status for status in statuses if status.state == "up"]
    whole = [s for s in up if not s.counters["slots_to_copy"] and not _strong_slots(layout, s)]
    slots = sum(owned.get(status.name, 0) for status in whole)
    return sum(object_bytes(s) for s in whole if owned.get(s.name)) / max(slots, 1)


def _moved_bytes(
    planned: Plan, slot_bytes: float, databases: Mapping[bytes, float]
) -> Counter[tuple[str, str]]:
    """A single-partition bucket moves whole or not at all. The other data is spread evenly."""
    spread_bytes = slot_bytes * (1 - sum(databases.values()))
    moved = Counter({way: round(slots * spread_bytes) for way, slots in planned.moves.items()})
    total = slot_bytes * sum(planned.before.slots_owned().values())
    for name, share in databases.items():
        before, after = (set(each.owners(b"key", name)) for each in (planned.before, planned.after))
        for way in zip(before - after, after - before, strict=False):
            moved[way] += round(total * share / len(before))
    return moved


def missing_moves(layout: Layout, statuses: Iterable[NodeStatus]) -> list[str]:
    """Return the unfinished work of each node, then any obstacles to it with their remedies."""
    statuses = list(statuses)
    work = unfinished_work(layout, statuses)
    return work + obstacles(layout, statuses) if work else []


def unfinished_work(layout: Layout, statuses: Iterable[NodeStatus]) -> list[str]:
    """Say what keeps slots from being where the layout wants them, node by node."""
    missing = []
    for status in statuses:
        if status.state != "up":
            if layout.stage != "settled" and not status.seen_by_peers:
                missing.append(f"{status.name} is not responding")
        elif status.layout_version != layout.version:
            missing.append(f"{status.name} has a different layout version")
        elif slots := status.counters["slots_to_copy"] or _strong_slots(layout, status):
            missing.append(f"{status.name} has {slots:,} slots left to copy")
        elif status.counters["leftovers"]:
            missing.append(f"{status.name} is handing over data that it no longer owns")
    return missing if missing or layout.stage == "settled" else [f"the layout is {layout.stage}"]


def _strong_slots(layout: Layout, status: NodeStatus) -> int:
    """Blocked slots need an operator, and hold up only a move."""
    slots = status.counters.get("strong_slots_to_copy", 0)
    if layout.stage == "moving":
        return slots
    return slots - status.counters.get("strong_slots_blocked", 0)


def begin_change(latest: Callable[[], Layout], planned: Plan, *, force: bool) -> Steps[Layout]:
    """Have a layout chosen in which the change that was planned begins."""
    if question := planned._question_of_n:
        raise ConfigError(f"{question}. Nothing was changed")
    if not force and (risks := _risks(planned)):
        raise refusal(risks)
    return (_remove_dead if planned.dead else _begin_move)(latest, planned)


def _risks(planned: Plan) -> list[str]:
    if not planned.dead:  # lack of space must never keep a dead member in the cluster
        return list(filter(None, [shortage(planned.disk_use)]))
    risks = [str(loss) for loss in planned.data_loss if loss.slots_lost]
    if (dead := len(planned.dead)) * 2 >= (count := len(planned.before.members)):
        risks.append(
            f"{dead} of {count} members are declared dead, so no majority is left. If one of them "
            "is still running, the cluster splits permanently into two clusters"
        )
    return risks


def refusal(risks: Sequence[str]) -> ConfigError:
    """Return the error for a change that needs `force`."""
    return ConfigError(
        f"{'; '.join(risks)}. Nothing was changed; --force (force=True) accepts this"
    )


def _remove_dead(latest: Callable[[], Layout], planned: Plan) -> Steps[Layout]:
    layout = yield from newest_layout(latest)
    while True:
        left = [member for member in planned.dead if member.id in _ids(layout)]
        if not left:
            return layout
        step = layout._removal_step(left, planned.after)
        only_ends_move = left[0].id in _ids(step)
        if only_ends_move and not (yield from _may_end_move(latest, layout, left)):
            layout = latest()
        else:
            layout = yield from _choose(layout, step)


def _may_end_move(
    latest: Callable[[], Layout], layout: Layout, dead: Sequence[Member]
) -> Steps[bool]:
    """Check the step that ends a move before the dead are removed; False: the layout is outdated.

    The nodes cannot check it, because the step does not name the dead.
    """
    begun = steady_now()
    names = {member.name for member in dead}
    while True:
        statuses = yield from member_statuses(layout)
        if latest().version > layout.version:
            return False
        down = down_members(layout, statuses)
        if alive := sorted(names.difference(down)):
            raise ConfigError(
                f"{alive[0]!r} is not dead: it still responds; remove it with --leave, so that it "
                "hands over its data"
            )
        if layout.stage != "switched":
            return True
        # A survivor that has not heard of the switch would go on reading from the old owners.
        if names != set(down):
            raise ConfigError(
                "the change in progress must end first, which needs every surviving member: "
                f"{obstacles(layout, statuses)[0]}"
            )
        behind = [
            status.name
            for status in statuses
            if status.name not in names and status.layout_version < layout.version
        ]
        if not behind:
            return True
        if steady_now() - begun > LAYOUT_PATIENCE_S:
            raise RequestTimeout(
                f"the change in progress must end first, but {listed(behind)} did not confirm "
                f"layout {layout.version}; check dynakv status, and try again"
            )


def member_statuses(layout: Layout) -> Steps[list[NodeStatus]]:
    """Ask all members for their status."""
    members = layout.members
    ids = [member.id for member in members]
    batch = yield lambda native, timeout, tag: native.status(ids, b"", b"", min(timeout, 1.0), tag)
    return node_statuses(members, batch.take_statuses())


def _choose(layout: Layout, successor: Layout) -> Steps[Layout]:
    """Propose a successor; if too few members answer, the error says what to do about them."""
    try:
        return (yield propose(successor)).take_layout()
    except QuorumTimeout as error:
        _add_advice(error, obstacles(layout, (yield from member_statuses(layout))))
        raise


def _add_advice(error: DynakvError, advice: Sequence[str]) -> None:
    error.message = "; ".join([error.message, *advice])
    error.args = (error.message,)


def _ids(layout: Layout) -> set[str]:
    return {member.id for member in layout.members}


def _begin_move(latest: Callable[[], Layout], planned: Plan) -> Steps[Layout]:
    members = _ids(planned.after)
    while True:
        layout = yield from newest_layout(latest)
        if _ids(layout) != _ids(planned.before):
            raise ConfigError("the membership has changed since this plan was made; plan it again")
        try:
            moving = layout.with_move(planned.after)
        except ConfigError as error:
            if layout.stage in ("moving", "switched"):
                _add_advice(error, obstacles(layout, (yield from member_statuses(layout))))
            raise
        chosen = yield from _choose(layout, moving)
        # The first steps may have been taken already.
        if chosen.stage != "settled" and members <= _ids(chosen):
            return chosen


def give_up_move(latest: Callable[[], Layout]) -> Steps[Layout]:
    """Have a layout chosen in which the owners stay who they were."""
    while True:
        layout = yield from newest_layout(latest)
        try:
            wish = layout.without_move()
        except ConfigError as error:
            if layout.stage != "settled":
                _add_advice(error, obstacles(layout, (yield from member_statuses(layout))))
            raise
        chosen = yield from _choose(layout, wish)
        if chosen == wish:
            return chosen
