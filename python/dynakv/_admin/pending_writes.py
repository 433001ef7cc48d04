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


def pending_writes(connection: Connection, buckets: Iterable[Properties], timeout: float) -> str:
    """Wait until every read quorum of these buckets sees the writes that are acknowledged by now.

    After the timeout, return a description of those that it may miss; otherwise "".
    """
    quorums = [raised_r(it) or replicas_of(it, "r") for it in buckets if it["conflict"] != "strong"]
    begun = connection.now()
    while quorums:
        waited = connection.now() - begun
        if len(behind := _members_behind(connection, waited)) < min(quorums):
            break
        if waited >= timeout:
            return f"acknowledged writes are still waiting in hints for {listed([*behind])}"
        connection.pause(_POLL_S)
    return ""


def await_pending_writes(
    connection: Connection, buckets: Iterable[Properties], timeout: float, *, partial: bool
) -> list[str]:
    """Raise `RequestTimeout` if there are `pending_writes`; with `partial`, return them instead."""
    if (missing := pending_writes(connection, buckets, timeout)) and not partial:
        raise RequestTimeout(
            f"{missing}, and would be omitted. Nothing was written; try again when dynakv status "
            "shows no hints, or accept that with --partial (partial=True)"
        )
    return [missing] if missing else []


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
