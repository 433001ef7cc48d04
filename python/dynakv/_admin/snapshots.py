"""Has every node make a snapshot of its store, and tells nodes of complete cluster backups."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from typing import cast

from dynakv import _core
from dynakv._common.arguments import utf8
from dynakv._common.exceptions import (
    AuthError,
    BatchError,
    ConfigError,
    DynakvError,
    NoNodesAvailable,
)
from dynakv._core import Member
from dynakv._data.connection import Connection

_NAME_BYTES_MAX = 100  # kBackupNameBytesMax in protocol/messages/admin/backup_messages.h
_PROBE_TIMEOUT_S = 1.0
_PROBE_INTERVAL_S = 0.5
_POLL_S = 0.01
_UNRESPONSIVE_S = 8.0  # a node makes its snapshot on another thread, and answers meanwhile


def probe(
    native: _core.Client, members: Sequence[Member]
) -> list[_core.StatusFields | DynakvError]:
    """Ask members for their status, with a short timeout."""
    batch = native.status([member.id for member in members], b"", b"", _PROBE_TIMEOUT_S, 0)
    batch.wait()
    return batch.take_statuses()


def make_snapshots(
    connection: Connection, members: Sequence[Member], name: str | None, timeout: float
) -> dict[str, str]:
    """Ask all members for a snapshot; see `Admin.backup`."""
    chosen = time.strftime("%Y-%m-%dT%H%M%SZ", time.gmtime()) if name is None else name
    folder = utf8("a backup's name", chosen)
    if len(folder) > _NAME_BYTES_MAX:
        raise ConfigError(f"a backup's name has at most {_NAME_BYTES_MAX} bytes, not {len(folder)}")
    if folder.startswith(b".completed-"):
        raise ConfigError("a backup's name cannot begin with a dot")
    outcomes: dict[str, str | DynakvError] = {}
    pending: dict[Member, _core.Batch] = {}
    for member, status in zip(members, probe(connection.native, members), strict=True):
        if isinstance(status, DynakvError):
            outcomes[member.name] = status
        else:
            pending[member] = connection.native.backup([member.id], folder, timeout)
    try:
        _await_snapshots(connection, pending, outcomes)
    finally:
        for batch in pending.values():
            batch.cancel()
    results = {member.name: outcomes[member.name] for member in members}
    for node, error in results.items():
        if isinstance(error, DynakvError):
            count = sum(isinstance(each, DynakvError) for each in results.values())
            message = f"{count} of {len(results)} nodes made no snapshot; {node}: {error.message}"
            raise BatchError(message, results=results) from error
    return cast("dict[str, str]", results)


def _await_snapshots(
    connection: Connection,
    pending: dict[Member, _core.Batch],
    outcomes: dict[str, str | DynakvError],
) -> None:
    """Collect the answers. A request would wait for a dead node until its timeout, so probe."""
    probed_at = connection.now()
    heard_at = dict.fromkeys(pending, probed_at)
    while pending:
        connection.pause(_POLL_S)
        for member in [each for each, batch in pending.items() if batch.done]:
            (made,) = pending.pop(member).take_backups()
            outcomes[member.name] = os.fsdecode(made) if isinstance(made, bytes) else made
        if not pending or connection.now() - probed_at < _PROBE_INTERVAL_S:
            continue
        waiting = list(pending)
        statuses = probe(connection.native, waiting)
        probed_at = connection.now()
        for member, status in zip(waiting, statuses, strict=True):
            is_gone = isinstance(status, NoNodesAvailable)
            if not isinstance(status, DynakvError) or pending[member].done:
                heard_at[member] = probed_at
            elif is_gone or probed_at - heard_at[member] > _UNRESPONSIVE_S:
                pending.pop(member).cancel()
                outcomes[member.name] = NoNodesAvailable("the node went down during its snapshot")


def check_admin(native: _core.Client, members: Sequence[Member]) -> None:
    """Raise `AuthError` unless the client is an admin. `members` should be up."""
    # A node checks the right first, and then refuses the empty name.
    batch = native.backup([member.id for member in members[:3]], b"", _PROBE_TIMEOUT_S)
    batch.wait()
    for outcome in batch.take_backups():
        if isinstance(outcome, AuthError):
            raise outcome


def report_backup(native: _core.Client, members: Sequence[Member], age_s: float) -> bool:
    """Tell members of a complete backup (node/disk/backups.h); return whether any recorded it."""
    name = b".completed-%d" % max(0, round(age_s))
    batch = native.backup([member.id for member in members], name, _PROBE_TIMEOUT_S)
    batch.wait()
    return any(isinstance(outcome, bytes) for outcome in batch.take_backups())
