"""Offline comparison of the replicas in data directories, without triggering read repair."""

from __future__ import annotations

import heapq
import os
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING

from dynakv._backup.stored import OnProgress
from dynakv._common.build import open_stored_copies
from dynakv._common.exceptions import ConfigError
from dynakv._common.item_keys import KeyName
from dynakv._common.paths import absolute_path
from dynakv._core import Layout
from dynakv._server.cluster_config import ADDRESSES_FILE

if TYPE_CHECKING:
    from dynakv._core import StoredCopies

_PAGE = 1000
_PROGRESS_KEYS = 64
_SLOT_COUNT = 16384
_UNEVEN_BYTES_MAX = 32 << 20
_UNEVEN_KEY_OVERHEAD_BYTES = 256
_Digest = tuple[int, int] | None  # None: deleted, and a tombstone is left
_Copy = tuple[bytes, str, bytes, bytes, _Digest]  # place, node, bucket, key, digest


@dataclass(frozen=True, slots=True)
class UnevenKey:
    """A key whose replicas diverge.

    Attributes
    ----------
    bucket, key : bytes
    lacking : tuple[str, ...]
        The owners that have no replica of the key.
    differing : bool
        Whether the replicas that exist differ from each other.
    collection : bytes or None
        For an item of a collection, its partition key; `key` is then its sort key.
    """

    bucket: bytes
    key: bytes
    lacking: tuple[str, ...]
    differing: bool
    collection: bytes | None = None

    @classmethod
    def _from_stored(
        cls, keyspace: bytes, key: bytes, lacking: tuple[str, ...], *, differing: bool
    ) -> UnevenKey:
        name = KeyName.from_stored(keyspace, key)
        return cls(name.bucket, name.key, lacking, differing, name.collection)


@dataclass(frozen=True, slots=True)
class WrongIndex:
    """An index whose entries on one node differ from its records. Drop it and create it again.

    Attributes
    ----------
    node : str
    bucket : bytes
    index : str
    expected, stored : int
        The number of entries that the records should have, and of those that the node has.
    """

    node: str
    bucket: bytes
    index: str
    expected: int
    stored: int


@dataclass(frozen=True, slots=True)
class Verification:
    """The result of `verify`.

    Attributes
    ----------
    nodes : tuple[str, ...]
        The nodes whose directories were read. Other owners are not checked.
    keys : int
        The number of keys, including deleted keys that still have a tombstone.
    copies : int
        The number of replicas of these keys found on their owners.
    uneven : list[UnevenKey]
        The divergent keys; empty if all replicas agree. The list ends at 32 MiB of memory, which is
        about 100,000 short keys.
    uneven_omitted : int
        The number of divergent keys beyond that.
    wrong_indexes : list[WrongIndex]
    """

    nodes: tuple[str, ...]
    keys: int = 0
    copies: int = 0
    uneven: list[UnevenKey] = field(default_factory=list)
    uneven_omitted: int = 0
    wrong_indexes: list[WrongIndex] = field(default_factory=list)


def verify(
    data_dirs: Iterable[str | os.PathLike[str]], *, on_progress: OnProgress | None = None
) -> Verification:
    """Compare the data directories of stopped nodes key by key, and check their indexes.

    The directory of a `LocalCluster` can be given in place of its nodes' directories.

    The check is offline and read-only. Replicas are considered equal if they would return the same
    result to a read, so a missing key equals a tombstone. A difference does not always indicate a
    fault: a failed write may have reached only some owners, and hints may be pending for others.

    Parameters
    ----------
    data_dirs : iterable of str or path
    on_progress : callable, optional
        See `Admin.backup_to`.

    Raises
    ------
    ConfigError
        If a directory is not a data directory, or the directories belong to different clusters.
    CorruptionError
        If stored data is corrupt.

    Examples
    --------
    >>> import tempfile
    >>> with tempfile.TemporaryDirectory() as folder:
    ...     with dynakv.LocalCluster(3, data_dir=folder) as cluster:
    ...         _ = cluster.client().put("cart:42", b"milk", w="all")
    ...     found = dynakv.verify([folder])
    >>> found.keys, found.copies, found.uneven
    (1, 3, [])
    """
    stores = stores_in(data_dirs)
    layout = newest_of(stores)
    given = tuple(store.node for store in stores)
    keys = copies = omitted = uneven_bytes = 0
    uneven = []
    for store in stores:
        store.audit_indexes()
    merged = heapq.merge(*map(_copies_of, stores))
    for place, group in groupby(merged, key=itemgetter(0)):
        found = list(group)
        _, _, bucket, key, _ = found[0]
        held = {node: digest for _, node, _, _, digest in found}
        owners = [node for node in layout.owners(key, bucket) if node in given]
        lacking = tuple(node for node in owners if node not in held)
        is_deleted = not any(held.values())
        differing = len({held[node] for node in owners if node in held}) > 1
        keys += 1
        copies += len(owners) - len(lacking)
        if differing or (lacking and not is_deleted):
            uneven_bytes += len(bucket) + len(key) + _UNEVEN_KEY_OVERHEAD_BYTES
            if uneven_bytes <= _UNEVEN_BYTES_MAX:
                uneven.append(UnevenKey._from_stored(bucket, key, lacking, differing=differing))
            else:
                omitted += 1
        if on_progress is not None and keys % _PROGRESS_KEYS == 0:
            # Keys are spread evenly over the slots, and a place begins with its slot.
            slots_done = int.from_bytes(place[:2]) + 1
            on_progress("verifying", keys, keys * _SLOT_COUNT // slots_done)
    wrong = [WrongIndex(store.node, *each) for store in stores for each in store.index_findings()]
    return Verification(given, keys, copies, uneven, omitted, wrong)


def stores_in(data_dirs: Iterable[str | os.PathLike[str]]) -> list[StoredCopies]:
    """Open the data directories of stopped nodes, or their backups, to read them."""
    now = int(time.time() * 1000)
    return [open_stored_copies(path, now) for path in node_dirs(data_dirs)]


def newest_of(stores: Sequence[StoredCopies]) -> Layout:
    """Return the newest layout of the one cluster that all belong to."""
    if not stores:
        raise ConfigError("at least one data directory is required")
    layout = max((store.layout for store in stores), key=lambda each: each.version)
    if any(store.layout.cluster != layout.cluster for store in stores):
        raise ConfigError("the data directories belong to different clusters")
    return layout


def node_dirs(data_dirs: Iterable[str | os.PathLike[str]]) -> Iterator[Path]:
    """Yield the directories of nodes; that of a `LocalCluster` stands for those in it."""
    for given in data_dirs:
        path = Path(absolute_path("data_dir", given))
        if os.path.exists(path / ADDRESSES_FILE):
            yield from sorted(each for each in path.iterdir() if _is_node_folder(each))
        # "data/*" names the cluster's files, too.
        elif os.path.isdir(path) or path.suffix != ".json":
            yield path


def _is_node_folder(path: Path) -> bool:
    return path.is_dir() and path.name != "certificates"


def _copies_of(store: StoredCopies) -> Iterator[_Copy]:
    while page := store.next(_PAGE):
        for place, bucket, key, digest, _ in page:
            yield place, store.node, bucket, key, digest
