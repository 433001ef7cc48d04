"""Has nodes free the disk space of deleted and replaced data, and waits for them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from dynakv._admin.snapshots import probe
from dynakv._common.exceptions import (
    ConfigError,
    CorruptionError,
    DiskFull,
    DynakvError,
    NoNodesAvailable,
    RequestTimeout,
    StorageError,
)
from dynakv._common.reading import readable_size
from dynakv._core import Member
from dynakv._data.connection import Connection
from dynakv._server.shards import machine_of
from dynakv._server.status import NodeStatus, node_status

_REQUEST_TIMEOUT_S = 5.0
_POLL_S = 0.2
_UNRESPONSIVE_S = 15.0

Outcome = int | DynakvError


def chosen_members(members: Sequence[Member], nodes: str | Iterable[str] | None) -> list[Member]:
    """Return the members with these names, or all; a machine's name stands for its shards."""
    if nodes is None:
        return list(members)
    names = {nodes} if isinstance(nodes, str) else set(nodes)
    known = {name for member in members for name in (member.name, machine_of(member.name))}
    if unknown := names - known:
        has = ", ".join(sorted(member.name for member in members))
        raise ConfigError(f"the layout has no member {min(unknown, key=str)!r}; it has {has}")
    return [member for member in members if {member.name, machine_of(member.name)} & names]


def reclaim_space(
    connection: Connection,
    members: Sequence[Member],
    timeout: float,
    on_progress: Callable[[str, int, int | None], None],
) -> dict[str, Outcome]:
    """See `Admin.reclaim_space`."""
    begun = connection.now()
    batch = connection.native.reclaim_space([member.id for member in members], _REQUEST_TIMEOUT_S)
    batch.wait()
    outcomes: dict[str, Outcome] = {}
    pending: dict[Member, NodeStatus] = {}
    for member, answer in zip(members, batch.take_statuses(), strict=True):
        status = node_status(member, answer)
        if isinstance(answer, DynakvError):
            outcomes[member.name] = answer
        elif "node.store_reclaim_requests" in status.counters:
            pending[member] = status
        else:
            outcomes[member.name] = 0  # in memory
    heard_at = dict.fromkeys(pending, begun)
    while pending:
        connection.pause(_POLL_S)
        percent = 0
        for member, answer in zip(
            list(pending), probe(connection.native, list(pending)), strict=True
        ):
            status, now = node_status(member, answer), connection.now()
            outcome: Outcome | None = None
            if status.state == "up":
                heard_at[member] = now
                outcome = _outcome(pending[member], status)
            elif isinstance(answer, NoNodesAvailable) or now - heard_at[member] > _UNRESPONSIVE_S:
                outcome = NoNodesAvailable("the node went down while it reclaimed space")
            if outcome is None and now - begun > timeout:
                outcome = RequestTimeout(f"not finished within {timeout:g} s; the node continues")
            if outcome is None:
                percent += status.counters.get("node.store_reclaim_percent", 0)
            else:
                outcomes[member.name] = outcome
                del pending[member]
        on_progress("reclaiming", (percent + 100 * len(outcomes)) // len(members), 100)
    return {member.name: outcomes[member.name] for member in members}


def _outcome(before: NodeStatus, status: NodeStatus) -> Outcome | None:
    """Return the bytes that the node has freed, or its error; None while it works."""
    counters = status.counters
    if status.incarnation != before.incarnation:
        return NoNodesAvailable("the node restarted while it reclaimed space")
    if (
        counters["node.store_reclaim_requests_ended"]
        < before.counters["node.store_reclaim_requests"]
    ):
        return None
    if counters["node.store_reclaim_lacked_space"]:
        lacking = counters["node.disk_reserve_bytes"] - counters["node.disk_free_bytes"]
        amount = readable_size(lacking) if lacking > 0 else "some"
        return DiskFull(
            f"a compaction lacks space; free {amount} or remove snapshots, and try again"
        )
    if not counters["node.store_reclaim_failed"]:
        return max(0, _store_bytes(before) - _store_bytes(status))
    if status.corrupt_files:
        name = status.corrupt_files[0]
        return CorruptionError(f"db/{name} is corrupt; dynakv status names the remedy")
    return StorageError("the compaction failed; see the node's log")


def _store_bytes(status: NodeStatus) -> int:
    return sum(status.counters[f"node.store_{name}_bytes"] for name in ("live", "reclaimable"))
