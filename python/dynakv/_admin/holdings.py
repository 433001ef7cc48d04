"""What each node of a running cluster holds of one key. Asking repairs nothing."""

from __future__ import annotations

from dataclasses import dataclass, field

from dynakv import _core
from dynakv._admin.bucket_changes import newest_layout
from dynakv._admin.tombstones import stored_name
from dynakv._admin.user_admin import UserAdmin
from dynakv._common.exceptions import AuthError, ConfigError, DynakvError, ValueTooLarge
from dynakv._data.connection import Connection
from dynakv._server.status import members_near
from dynakv._values.codecs import bytes_codec
from dynakv._values.results import GetResult

_TIMEOUT_S = 2.0
# In a larger cluster, only the nodes on the key's preference list are asked.
_ALL_ASKED_MAX = 24


@dataclass(frozen=True)
class Holding:
    """One node's replica of a key, and its hints."""

    node: str
    stored: GetResult[bytes] | None = None
    hints: list[tuple[str, GetResult[bytes] | None]] = field(default_factory=list)
    """Each with the owner that it is for."""
    other_hints: int = 0
    problem: str = ""
    """Why the replica is unknown."""


def holdings(
    connection: Connection, bucket: str, collection: bytes | None, key: bytes
) -> list[Holding]:
    """Ask the members. Raises `AuthError` without the right to read the bucket."""
    if not key:  # nodes take a request without a key for a plain status request
        raise ConfigError("the key is empty; a key must be 1 to 4096 bytes long")
    layout = connection.native.layout()
    members = list(layout.members)
    if len(members) > _ALL_ASKED_MAX:
        members = members_near(layout, collection or key, bucket)
    keyspace, named = stored_name(bucket, collection, key)
    name = layout._stored_name(named, keyspace)
    ids = [member.id for member in members]
    batch = connection.native.status(ids, *name, _TIMEOUT_S, 0, objects=True)
    batch.wait()
    answers = batch.take_statuses()
    versions = [it["layout_version"] for it in answers if not isinstance(it, DynakvError)]
    if max(versions, default=0) > layout.version:  # the key may have another place and form
        newest = UserAdmin(connection)._run(newest_layout(connection.native.layout), _TIMEOUT_S)
        if newest.version > layout.version:
            return holdings(connection, bucket, collection, key)

    def read(stored: bytes) -> GetResult[bytes] | None:
        if not stored:
            return None
        got = layout._stored_got(name, stored, int(connection.wall_clock() * 1000))
        is_blank = got.context == _core.empty_context(*name)  # a strong key without a value
        return None if is_blank else GetResult(key, got, bytes_codec)

    def holding(node: str, answer: _core.StatusFields | DynakvError) -> Holding:
        if isinstance(answer, AuthError):
            raise answer
        if isinstance(answer, DynakvError):
            is_large = isinstance(answer, ValueTooLarge)
            return Holding(node, problem="too much to send" if is_large else "no answer")
        held = answer["holding"]
        if not held["objects"]:
            return Holding(node, problem="starting")
        own, *hinted = held["objects"]
        if held["copy"] == "damaged":
            return Holding(node, problem="corrupt replica")
        hints = [(owner, read(it or own)) for owner, it in zip(held["hinted"], hinted, strict=True)]
        others = max(0, answer["counters"].get("hints_pending", 0) - len(hints))
        return Holding(node, read(own), hints, others)

    return [holding(it.name, answer) for it, answer in zip(members, answers, strict=True)]
