"""Dropping and clearing a bucket: one layout change, and the wait for the nodes to erase it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from dynakv import _core
from dynakv._admin.bucket_changes import (
    Steps,
    any_owner_has_keys,
    check_patience,
    propose,
    responsive_members,
    write_quorum,
)
from dynakv._admin.bucket_stats import ask_for_reports
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import (
    CorruptionError,
    DynakvError,
    QuorumUnavailable,
    RequestTimeout,
)
from dynakv._common.reading import by_name
from dynakv._common.sources import steady_now
from dynakv._core import Layout

_POLL_INTERVAL_MIN_S = 0.002
_POLL_INTERVAL_MAX_S = 0.1
# Enough for a member that is up although its peers have not noticed yet.
_DOWN_MEMBER_TIMEOUT_S = 0.05
# Any bucket without keys will do: its scan asks every owner and reads nothing.
_EMPTY_BUCKET = b"dynakv-reachability-probe"


@dataclass(frozen=True, slots=True)
class ClearResult:
    """The outcome of `Admin.drop_bucket` or `Admin.clear_bucket`.

    Attributes
    ----------
    layout_version : int
        The layout that removed the data.
    pending : tuple of str
        The members that did not respond. Each erases its data once it learns of the removal.

    Examples
    --------
    >>> kv.admin.clear_bucket("drafts")
    ClearResult(layout_version=..., pending=())
    """

    layout_version: int
    pending: tuple[str, ...]


class Clearing:
    """One drop or clear. Run `begin`, and then `poll` every `interval` until it has a result."""

    def __init__(self, latest: Callable[[], Layout], name: str, *, drop: bool, force: bool) -> None:
        self._latest = latest
        self._name = name
        self._bucket = bucket_name(name)
        self._drop = drop
        self._force = force
        self._version = 0
        self._old_quorum = 0
        self._informed: set[str] = set()
        self._finished: set[str] = set()
        self._slots_left: dict[str, int] = {}
        self._slots_total: dict[str, int] = {}
        self._progress_at = 0.0
        self.interval = _POLL_INTERVAL_MIN_S

    @property
    def progress(self) -> tuple[int, int]:
        """The slots that the nodes have erased since they were first polled, and the total."""
        total = sum(self._slots_total.values())
        return total - sum(self._slots_left.values()), total

    def begin(self) -> Steps[None]:
        """Have the layout chosen that removes the data."""
        begun = steady_now()
        while True:
            statuses = yield from self._survey()
            layout = self._latest()
            versions = [
                statuses[member.id]["layout_version"] if member.id in statuses else 0
                for member in layout.members
            ]
            if max(versions) > layout.version:
                check_patience(steady_now() - begun)
                continue
            self._old_quorum = write_quorum(layout, self._bucket)
            silent = _names_without(layout, set(statuses))
            if self._is_unsafe_without(silent):
                silent = _names_without(layout, {*statuses, *(yield from self._reach_by_scan())})
            if self._is_unsafe_without(silent):
                raise QuorumUnavailable(
                    f"nothing was removed: {self._stale_quorum(silent)}; start them, or force the "
                    "operation if they are really down"
                )
            proposal = layout.with_clear(self._bucket, self._drop, min(versions))
            chosen = (yield propose(proposal)).take_layout()
            is_cleared = chosen.cleared_in(self._bucket) >= proposal.version
            if is_cleared and not (self._drop and self._name in chosen.buckets):
                self._version = proposal.version
                self._progress_at = steady_now()
                return
            begun = steady_now()  # another change was chosen first

    def poll(self, timeout: float) -> Steps[ClearResult | None]:
        """Return the result once every member that responds has erased its data."""
        statuses = yield from self._survey()
        layout = self._latest()
        for node, status in statuses.items():
            if status["layout_version"] >= self._version:
                self._note_report(node, status["report"], layout)
        unfinished = set(statuses) - self._finished
        uninformed = _names_without(layout, self._informed)
        if self._is_unsafe_without(uninformed) and statuses and not unfinished:
            # Every member that this client reaches, and so the coordinator, has the new layout.
            self._informed |= yield from self._reach_by_scan()
            uninformed = _names_without(layout, self._informed)
        is_exposed = self._is_unsafe_without(uninformed)
        if self._finished and not unfinished and not is_exposed:
            return ClearResult(self._version, _names_without(layout, self._finished))
        if steady_now() - self._progress_at > timeout:
            late = ", ".join(_names_without(layout, self._finished))
            reason = self._stale_quorum(uninformed) if is_exposed else f"{late} did not finish"
            raise RequestTimeout(
                f"the data of bucket {self._name!r} is being removed, but {reason}; the nodes "
                "complete the removal by themselves"
            )
        self.interval = min(self.interval * 2, _POLL_INTERVAL_MAX_S)
        return None

    def _is_unsafe_without(self, members: tuple[str, ...]) -> bool:
        return len(members) >= self._old_quorum and not self._force

    def _reach_by_scan(self) -> Steps[set[str]]:
        """Return the IDs of members that answer a scan, and so have its coordinator's layout."""
        layout = self._latest()
        if len((yield from responsive_members(self._latest))) < len(layout.members):
            return set()
        try:
            if (yield from any_owner_has_keys(_EMPTY_BUCKET)):
                return set()
        except DynakvError:
            return set()
        owned = layout.slots_owned(_EMPTY_BUCKET)
        return {member.id for member in layout.members if owned.get(member.name)}

    def _note_report(self, node: str, report: _core.ReportFields, layout: Layout) -> None:
        self._informed.add(node)
        left = report["slots_to_erase"]
        if left != self._slots_left.get(node):
            self._progress_at = steady_now()
        self._slots_left[node] = left
        self._slots_total[node] = max(left, self._slots_total.get(node, 0))
        if left > 0:
            return
        if report["slots_unerasable"] > 0:
            name = next((member.name for member in layout.members if member.id == node), node)
            raise CorruptionError(
                f"the data of bucket {self._name!r} is no longer readable, but node {name} cannot "
                "erase all of it because its store is corrupt; wipe that node and let it rejoin"
            )
        self._finished.add(node)

    def _survey(self) -> Steps[dict[str, _core.StatusFields]]:
        responsive = yield from responsive_members(self._latest)
        layout = self._latest()
        statuses = yield from ask_for_reports(layout, responsive, self._bucket)
        if others := [member.id for member in layout.members if member.id not in responsive]:
            statuses |= yield from ask_for_reports(
                layout, others, self._bucket, timeout_max=_DOWN_MEMBER_TIMEOUT_S
            )
        return statuses

    def _stale_quorum(self, members: tuple[str, ...]) -> str:
        return (
            f"the unreachable members ({', '.join(members)}) are enough to acknowledge writes with "
            f"w={self._old_quorum}, and would discard those when they reconnect"
        )


def _names_without(layout: Layout, ids: set[str]) -> tuple[str, ...]:
    return tuple(sorted((each.name for each in layout.members if each.id not in ids), key=by_name))
