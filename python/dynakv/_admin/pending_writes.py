"""Waits until acknowledged writes have reached their owners, since a scan does not see hints."""

from __future__ import annotations

from collections.abc import Iterable

from dynakv._admin.obstacles import listed
from dynakv._admin.snapshots import probe
from dynakv._backup.format import Properties
from dynakv._backup.quorums import raised_r, replicas_of
from dynakv._common.exceptions import RequestTimeout
from dynakv._data.connection import Connection
from dynakv._server.status import node_statuses

_POLL_S = 0.2


def await_pending_writes(
    connection: Connection, buckets: Iterable[Properties], timeout: float, *, partial: bool
) -> list[str]:
    """Wait for the writes that are acknowledged by now; with `partial`, return what is missing.

    Raises
    ------
    RequestTimeout
        After the timeout, enough owners still lack writes to form a read quorum of these buckets.
    """
    quorums = [raised_r(it) or replicas_of(it, "r") for it in buckets if it["conflict"] != "strong"]
    begun = connection.now()
    while quorums:
        waited = connection.now() - begun
        behind = _members_behind(connection, waited)
        if not behind or (waited >= timeout and len(behind) < min(quorums)):
            break
        if waited >= timeout:
            missing = f"acknowledged writes are still waiting in hints for {listed([*behind])}"
            if partial:
                return [missing]
            raise RequestTimeout(
                f"{missing}, and would be omitted. Nothing was written; try again when dynakv "
                "status shows no hints, or accept that with --partial (partial=True)"
            )
        connection.pause(_POLL_S)
    return []


def _members_behind(connection: Connection, age: float) -> set[str]:
    """Return the running members that lack writes older than `age`. No read asks the others."""
    members = connection.native.layout().members
    statuses = node_statuses(members, probe(connection.native, members))
    running = {it.id: it.name for it in statuses if it.state == "up" or it.seen_by_peers}
    return {
        running[peer.id]
        for status in statuses
        for peer in status.peers
        if peer.id in running and peer.lag > age
    }
