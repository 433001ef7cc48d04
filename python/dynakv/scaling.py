"""A controller that makes the number of members match a desired count.

It keeps no state that matters: each step follows from the cluster and the platform. So it may be
killed, or given another count, at any time.

It never deletes a volume, because it can see neither the snapshots there nor whether the node has
handed over its data. The node decides about its store when it next starts.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal, Protocol

from dynakv._admin.admin import Admin
from dynakv._admin.member_changes import missing_moves
from dynakv._admin.obstacles import down_members, listed, obstacles, replicas_max
from dynakv._admin.plan import Plan
from dynakv._common.arguments import check_number
from dynakv._common.clock import monotonic
from dynakv._common.exceptions import DynakvError
from dynakv._common.reading import counted
from dynakv._core import Layout
from dynakv._server.status import NodeStatus

__all__ = ["Controller", "Platform", "Progress"]

_MEMBERS_MAX = 4096
# New nodes join together, which moves less data, unless some take longer than this to start.
_START_TIMEOUT_S = 60.0
_REQUEST_TIMEOUT_S = 5.0
# A controller that was killed may have started the node just before.
_RESTART_DELAY_S = 10.0
# After a shrink, each node must have space for its data to grow by this share.
_HEADROOM = 0.25


class Platform(Protocol):
    """Runs nodes with the numbers from 0, each with a volume of its own.

    A node's name is `prefix` followed by its number. No method needs to wait for its effect, and
    each may be called again.
    """

    prefix: str

    def node_count(self) -> int:
        """Return the last count given to `set_node_count`."""

    def set_node_count(self, count: int) -> None:
        """Run the nodes below this number, and stop the others. Keep all volumes."""

    def is_stopped(self, number: int) -> bool:
        """Return whether the node's process has ended."""

    def mark_volume(self, number: int, *, marked: bool) -> None:
        """Record durably whether the node of this volume was asked to leave."""

    def has_marked_volume(self, number: int) -> bool:
        """Return whether a marked volume still exists. A new one has no mark."""


@dataclass(frozen=True, slots=True)
class Progress:
    """The result of one step.

    Attributes
    ----------
    state : "steady", "starting", "moving", "stopping" or "waiting"
        The controller is "waiting" while something prevents its next change.
    message : str
        What is happening, or what it waits for.
    members : int
        The present number of members.
    is_copying : bool
        Whether nodes are moving or recovering data, so that their load is not that of the clients.
    """

    state: Literal["steady", "starting", "moving", "stopping", "waiting"]
    message: str
    members: int
    is_copying: bool = False


class Controller:
    """Grows and shrinks a cluster, one change at a time. Run only one for each cluster.

    To grow, it starts nodes and joins them. To shrink, it lets the highest-numbered member leave,
    and then stops it. It never stops a member, declares one dead or deletes a volume.

    Parameters
    ----------
    admin : Admin
        Of a client with the right ``admin``.
    platform : Platform
    clock : callable, optional
        Returns seconds. In a `Simulation`, pass its ``time``.
    """

    def __init__(
        self, admin: Admin, platform: Platform, *, clock: Callable[[], float] = monotonic
    ) -> None:
        self._admin, self._platform, self._clock = admin, platform, clock
        self._started_at = clock()
        self._started_nodes: set[int] = set()  # those that have not been members since

    def step(self, desired: int) -> Progress:
        """Take the next step towards `desired` members. Call this every second or so.

        An error of the cluster is reported as the reason to wait. The platform's are raised.
        """
        check_number("desired", desired, 0, _MEMBERS_MAX)
        try:
            return self._step(desired)
        except DynakvError as error:
            return Progress("waiting", error.message, len(self._admin.layout().members))

    def _step(self, desired: int) -> Progress:
        layout = self._admin.layout()
        count = len(layout.members)
        names = {member.name for member in layout.members}
        if problem := self._numbering_problem(names):
            self._admin.status()  # so that the client learns of later layouts
            return Progress("waiting", problem, count)
        # A node that was stopped before the members are asked cannot have got data since.
        was_stopped = self._platform.node_count() <= count and self._platform.is_stopped(count)
        statuses = self._admin.status(timeout=_REQUEST_TIMEOUT_S)
        if any(status.layout_version > layout.version for status in statuses):
            return Progress("moving", "the layout is changing", count)
        if self._platform.node_count() < count:
            self._platform.set_node_count(count)
        self._started_nodes.difference_update(range(count))
        if desired >= count and self._is_leave_stuck(layout, statuses):
            self._admin.give_up(timeout=_REQUEST_TIMEOUT_S)
            self._platform.mark_volume(count - 1, marked=False)
            message = f"{self._name(count - 1)} stays, because its leave was stuck"
            return Progress("moving", message, count, is_copying=True)
        if unsettled := _unsettled(layout, statuses, is_growing=desired > count):
            return unsettled
        if self._platform.has_marked_volume(count):
            return self._stop_removed(count, was_stopped=was_stopped)
        if desired >= count and self._platform.has_marked_volume(count - 1):
            self._platform.mark_volume(count - 1, marked=False)  # its leave was cancelled
        if self._platform.node_count() != max(count, desired):
            self._set_node_count(max(count, desired))
        if desired > count:
            return self._grow(count, desired, statuses)
        if desired < count:
            return self._shrink(layout)
        return Progress("steady", counted(count, "member"), count)

    def _name(self, number: int) -> str:
        return f"{self._platform.prefix}{number}"

    def _numbering_problem(self, names: set[str]) -> str:
        expected = {self._name(number) for number in range(len(names))}
        if names == expected:
            return ""
        return (
            f"the members must be numbered from {self._name(0)} without a gap, but they include "
            f"{listed([*names - expected])} and lack {listed([*expected - names])}; correct that "
            "with dynakv cluster change"
        )

    def _is_leave_stuck(self, layout: Layout, statuses: Sequence[NodeStatus]) -> bool:
        """Whether a leave that a controller has begun cannot go on, and can still be cancelled."""
        last = len(layout.members) - 1
        return (
            layout.stage == "moving"
            and bool(obstacles(layout, statuses))
            and len(down_members(layout, statuses)) * 2 < len(layout.members)
            and self._platform.has_marked_volume(last)
        )

    def _set_node_count(self, count: int) -> None:
        self._started_nodes.update(range(self._platform.node_count(), count))
        self._platform.set_node_count(count)
        self._started_at = self._clock()

    def _stop_removed(self, number: int, *, was_stopped: bool) -> Progress:
        """A removed node can join again only after a restart, which gives it a new store."""
        if was_stopped:
            self._platform.mark_volume(number, marked=False)
            return Progress("stopping", f"{self._name(number)} has stopped", number)
        self._platform.set_node_count(number)
        return Progress("stopping", f"stopping {self._name(number)}, which has left", number)

    def _needs_restart(self, number: int, statuses: Sequence[NodeStatus]) -> bool:
        """Whether an absent node has exited after an operator removed it, so without a mark."""
        name = self._name(number)
        return (
            number not in self._started_nodes
            and self._clock() - self._started_at >= _RESTART_DELAY_S
            and any(p.name == name and p.state == "left" for s in statuses for p in s.peers)
        )

    def _grow(self, count: int, desired: int, statuses: Sequence[NodeStatus]) -> Progress:
        wanted = [self._name(number) for number in range(count, desired)]
        spares = set.intersection(
            *({p.name for p in s.peers if p.connected and p.state == "alive"} for s in statuses)
        )
        if absent := [name for name in wanted if name not in spares]:
            if absent[0] == wanted[0] and self._needs_restart(count, statuses):
                self._platform.mark_volume(count, marked=True)
                self._started_nodes.add(count)
                return self._stop_removed(count, was_stopped=False)
            if self._clock() - self._started_at < _START_TIMEOUT_S:
                return Progress("starting", f"starting {listed(absent)}", count)
            wanted = wanted[: wanted.index(absent[0])]
        if not wanted:
            advice = "check its log; if it cannot replace its former store, move its folder db away"
            return Progress("waiting", f"{absent[0]} has not reached all members; {advice}", count)
        planned = self._admin.plan(join=wanted, timeout=_REQUEST_TIMEOUT_S)
        if question := planned._question_of_n:
            return Progress("waiting", f"run dynakv cluster change --join: {question}", count)
        if shortage := _shortage(planned):
            return shortage
        self._admin.commit(planned)
        return Progress("moving", f"joining {listed(wanted)}", count, is_copying=True)

    def _shrink(self, layout: Layout) -> Progress:
        count, last = len(layout.members), self._name(len(layout.members) - 1)
        if count <= (n := replicas_max(layout)):
            reason = f"a bucket has n={n}, so fewer members cannot hold its replicas"
            return Progress("waiting", reason, count)
        planned = self._admin.plan(leave=[last], timeout=_REQUEST_TIMEOUT_S)
        if planned.before.version != layout.version:
            return Progress("moving", "the layout is changing", count)
        if shortage := _shortage(planned) or _lack_of_headroom(planned):
            return shortage
        self._platform.mark_volume(count - 1, marked=True)
        self._admin.commit(planned)
        return Progress("moving", f"{last} is leaving", count, is_copying=True)


def _shortage(planned: Plan) -> Progress | None:
    if short := "; ".join(str(disk) for disk in planned.disk_use if not disk.fits):
        return Progress("waiting", f"the data would not fit: {short}", len(planned.before.members))
    return None


def _lack_of_headroom(leave: Plan) -> Progress | None:
    count = len(leave.before.members)
    staying = {member.name for member in leave.after.members}
    short = "; ".join(
        str(disk)
        for disk in leave.disk_use
        if disk.name in staying and disk.peak + disk.data * _HEADROOM > disk.limit
    )
    reason = f"the data would have no space to grow by {_HEADROOM:.0%}: {short}"
    return Progress("waiting", reason, count) if short else None


def _handover_awaits_space(layout: Layout, statuses: Sequence[NodeStatus]) -> bool:
    return (
        layout.stage in ("settled", "leaving")
        and any(status.counters.get("leftovers") for status in statuses)
        and any(peer.disk_full and peer.in_layout for s in statuses for peer in s.peers)
    )


def _unsettled(
    layout: Layout, statuses: Sequence[NodeStatus], *, is_growing: bool
) -> Progress | None:
    """Say why no change may begin now. A full disk is no reason, since growing is its remedy."""
    count = len(statuses)
    work = "; ".join(missing_moves(layout, statuses))
    if is_growing and _handover_awaits_space(layout, statuses):
        work = ""
    elif layout.stage != "settled":
        return Progress(
            "waiting" if obstacles(layout, statuses) else "moving", work, count, is_copying=True
        )
    if down := [status.name for status in statuses if status.state != "up"]:
        return Progress("waiting", f"not responding: {listed(down)}", count)
    for status in statuses:
        if cut := [p.name for p in status.peers if p.in_layout and p.state != "alive"]:
            return Progress("waiting", f"{status.name} cannot reach {listed(cut)}", count)
        if not status.ready or status.recovering or status.counters.get("strong_slots_to_copy"):
            return Progress(
                "waiting", f"{status.name} is starting or recovering", count, is_copying=True
            )
    return Progress("moving", work, count, is_copying=True) if work else None
