"""What figures are made of: layouts, and where slots lie in them, from any object that has one."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Protocol, cast

from dynakv._admin.admin import Admin
from dynakv._admin.bucket_stats import bytes_on_nodes
from dynakv._admin.ownership import OwnersLike
from dynakv._admin.sick_nodes import symptoms
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import ArgumentTypeError, AuthError, ClosedError
from dynakv._common.reading import by_name
from dynakv._data.connection import Connection
from dynakv._data.ranges import CollectionBase
from dynakv._data.requests import BucketBase
from dynakv._local.cluster import LocalCluster
from dynakv._server.status import state_in_words
from dynakv._sim.simulation import Simulation
from dynakv._values.codecs import Codec, bytes_codec

SLOT_COUNT = 1 << 14  # kSlotCount of the core

Key = str | bytes

_RUNNING = ("ready", "up, seen by peers", "up, catching up")


class MemberLike(Protocol):
    """What a figure needs to know of a member."""

    @property
    def name(self) -> str: ...
    @property
    def zone(self) -> str: ...
    @property
    def capacity(self) -> float: ...


class LayoutLike(OwnersLike, Protocol):
    """What a figure asks of a layout; `dynakv.Layout` is one."""

    @property
    def version(self) -> int: ...
    @property
    def members(self) -> Sequence[MemberLike]: ...
    def properties(self, bucket: bytes = ...) -> Any: ...
    def slot(self, key: bytes) -> int: ...
    def walk(self, key: bytes) -> list[str]: ...
    def owners(self, key: bytes, bucket: bytes = ...) -> list[str]: ...


def layout_of(source: object) -> LayoutLike:
    """Return the layout of a cluster, client, bucket, simulation, or the layout given.

    Raises
    ------
    ArgumentTypeError
        It has none.
    """
    if all(hasattr(source, name) for name in ("members", "slots_owned", "walk")):
        return cast(LayoutLike, source)
    found = getattr(source, "layout", None)
    if found is None and hasattr(source, "_connection"):  # a bucket
        found = source._connection.native.layout
    if callable(found):
        found = found()
    if found is None or not hasattr(found, "slots_owned"):
        raise ArgumentTypeError(
            "this figure needs a LocalCluster, Client, Bucket, Simulation or Layout, "
            f"not {type(source).__name__}"
        )
    return cast(LayoutLike, found)


class _Unnamed(str):
    """The default of ``bucket``, which can be told from the same name that a caller has passed."""

    __slots__ = ()


ITS_BUCKET: str = _Unnamed("default")


def bucket_for(source: object, bucket: str) -> str:
    """Return the bucket that the caller has named, or else that of a handle."""
    if not isinstance(bucket, _Unnamed):
        return bucket
    return source.name if isinstance(source, BucketBase) else "default"


def collection_of(source: object) -> bytes | None:
    """Return the partition key of a collection's handle, which places all of its items."""
    return source.partition_key if isinstance(source, CollectionBase) else None


def codec_of(source: object, bucket: str) -> Codec[Any]:
    """Return the codec of a handle on this bucket, or else that of bytes."""
    return source.codec if isinstance(source, BucketBase) and source.name == bucket else bytes_codec


@contextmanager
def connection_of(source: object) -> Iterator[Connection | None]:
    """Yield a connection to the source's nodes, if it has any that answer requests."""
    if isinstance(source, LocalCluster):
        with source.client() as client:
            yield client._connection
    else:
        yield source._connection if isinstance(source, (BucketBase, Admin)) else None


def states_of(source: object) -> dict[str, str]:
    """Return how the members are, by name, where the source knows; otherwise nothing."""
    if isinstance(source, Simulation):
        return {node.name: node.state for node in source.nodes}
    nodes = []
    with suppress(ClosedError), connection_of(source) as connection:  # its layout is still known
        nodes = Admin(connection).status() if connection else []
    symptom = symptoms(nodes)
    words = {node.name: state_in_words(node, symptom[node.id]) for node in nodes}
    return {name: "running" if it in _RUNNING else it for name, it in words.items()}


def stored_bytes(source: object, bucket: str, names: Collection[str]) -> dict[str, int]:
    """Return how much of a bucket these members hold, as far as the source can ask them."""
    with suppress(AuthError, ClosedError), connection_of(source) as connection:
        if connection is not None:
            steps = bytes_on_nodes(connection.native.layout(), names, bucket_name(bucket))
            return Admin(connection)._run(steps, connection.timeout)
    return {}


def owners_of_slots(layout: LayoutLike, bucket: str) -> Sequence[Sequence[str]]:
    """Return the owners of each slot, in the order of preference."""
    return layout.slot_owners(bucket_name(bucket))


def natural(name: str) -> tuple[object, ...]:
    """Return a key that sorts n2 before n10, and nodes before clients."""
    return (re.fullmatch(r"n\d+", name) is None, by_name(name))


def members_of(layout: LayoutLike) -> list[MemberLike]:
    """Return the members by their names: people look for n2 between n1 and n3."""
    return sorted(layout.members, key=lambda member: natural(member.name))
