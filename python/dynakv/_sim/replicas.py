"""What the disks of simulated nodes hold."""

from __future__ import annotations

from dataclasses import dataclass

from dynakv import _core
from dynakv._common.item_keys import KeyName
from dynakv._common.reading import readable
from dynakv._values.codecs import bytes_codec
from dynakv._values.results import GetResult


@dataclass(frozen=True, slots=True)
class Replica:
    """One node's replica of a key; returned by `Simulation.replicas`.

    Parameters
    ----------
    node : str
    is_owner : bool
        Whether the node is an owner of the key in the latest layout.
    stored : GetResult or None
        What a read of this node alone would find; None if the node has no record of the key. A
        tombstone or an expired value is a result without a value.
    """

    node: str
    is_owner: bool
    stored: GetResult[bytes] | None

    @property
    def values(self) -> list[bytes]:
        """The values of the replica's siblings."""
        return [] if self.stored is None else self.stored.values


@dataclass(frozen=True, slots=True)
class Hint:
    """A write that a node keeps for an unreachable owner; listed by `Simulation.hints`.

    Parameters
    ----------
    node : str
        The node that keeps the hint.
    owner : str
        The node to which it will be delivered.
    bucket : str
    key : bytes
    collection : bytes or None
        For an item, its partition key.
    stored : GetResult
        The versions that will be delivered.
    """

    node: str
    owner: str
    bucket: str
    key: bytes
    collection: bytes | None
    stored: GetResult[bytes]


def replicas_of(
    native: _core.Simulation, name: KeyName, owners: tuple[int, ...]
) -> tuple[Replica, ...]:
    """See `Simulation.replicas`."""
    return tuple(
        Replica(f"n{index}", index in owners, got and GetResult(name.key, got, bytes_codec))
        for index, got in enumerate(native.replicas(*name.stored()))
    )


def hints_of(native: _core.Simulation) -> tuple[Hint, ...]:
    """See `Simulation.hints`."""
    hints = []
    for node, owner, keyspace, key, got in native.hints():
        name = KeyName.from_stored(keyspace, key)
        stored = GetResult(name.key, got, bytes_codec)
        hints.append(Hint(node, owner, readable(name.bucket), name.key, name.collection, stored))
    return tuple(hints)
