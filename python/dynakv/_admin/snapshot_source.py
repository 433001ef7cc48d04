"""Node snapshots, or data directories of stopped nodes, as the source of a restore."""

from __future__ import annotations

import heapq
import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial as bound
from itertools import chain, groupby
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING

from dynakv._admin.strong_records import Replicas, client_records
from dynakv._admin.verify import newest_of, node_dirs
from dynakv._backup.format import MANIFEST_FILE, STARTED_FILE, Record, Settings
from dynakv._backup.quorums import replicas_of
from dynakv._backup.source import PARTIAL_ADVICE, Selection, Source
from dynakv._backup.store import is_url
from dynakv._backup.stored import OnProgress, some_of
from dynakv._common.build import open_stored_copies
from dynakv._common.exceptions import (
    ConfigError,
    CorruptionError,
    DynakvError,
    StorageError,
    UnsupportedError,
    VersionMismatch,
)
from dynakv._common.item_keys import bucket_of
from dynakv._common.names import name_from
from dynakv._common.paths import absolute_path
from dynakv._common.reading import by_name
from dynakv._core import Layout
from dynakv._server.cluster_config import ADDRESSES_FILE

if TYPE_CHECKING:
    from dynakv._core import StoredCopies

_PAGE = 1000
_Replica = tuple[bytes, bytes, bytes, tuple[int, int] | None, bytes]  # see _core.StoredCopies


def is_snapshot(location: str | os.PathLike[str]) -> bool:
    """Return whether a location holds the data of a node or of a `LocalCluster`."""
    if is_url(location) or location == "":
        return False
    path = Path(absolute_path("backups", location))
    is_backup = any(os.path.exists(path / "db" / file) for file in (STARTED_FILE, MANIFEST_FILE))
    return os.path.exists(path / ADDRESSES_FILE) or (os.path.isdir(path / "db") and not is_backup)


@dataclass
class _Snapshot:
    """One directory, and what reading all of it has shown."""

    path: Path
    store: StoredCopies | None = None
    damage: str | None = None
    replicas: Counter[bytes] = field(default_factory=Counter)
    """By bucket."""
    incomplete: list[tuple[int, int]] = field(default_factory=list)


def _replicas(read: Callable[[int], list[_Replica]], *, lenient: bool) -> Iterator[_Replica]:
    try:
        while page := read(_PAGE):
            yield from page
    except StorageError:
        if not lenient:
            raise


def _streams(store: StoredCopies, *, lenient: bool = False) -> Iterator[Iterator[_Replica]]:
    """Yield the objects, and the hints for each owner. All have the same order."""
    yield _replicas(store.next, lenient=lenient)
    try:
        for owner in store.hint_owners():
            yield _replicas(bound(store.next_hints, owner), lenient=lenient)
    except StorageError:
        if not lenient:
            raise


def _examine(path: Path, now_ms: int, before: int, on_progress: OnProgress) -> _Snapshot:
    if not os.path.isdir(path / "db"):
        raise ConfigError(
            f"{path} is not a node's snapshot or data directory; a cluster backup is given alone"
        )
    snapshot = _Snapshot(path)
    try:
        store = snapshot.store = open_stored_copies(path, now_ms)
        snapshot.incomplete = store.incomplete_slots()
        for count, replica in enumerate(chain.from_iterable(_streams(store)), before):
            snapshot.replicas[bucket_of(replica[1])] += replica[3] is not None
            if count % _PAGE == 0:
                on_progress("verifying", count, None)
    except (UnsupportedError, VersionMismatch):
        raise
    except DynakvError as error:  # A node's advice to rejoin follows the semicolon.
        snapshot.damage = f"{path} is damaged ({error.message.partition('; ')[0]})"
    return snapshot


def _gaps(
    layout: Layout, settings: Settings, intact: Sequence[_Snapshot], selection: Selection
) -> list[str]:
    """Describe where acknowledged writes may be absent: W owners of a slot are not there."""
    held: dict[str, set[int]] = {}  # by node: the slots that it was still recovering
    for each in intact:
        assert each.store is not None
        held[each.store.node] = {slot for span in each.incomplete for slot in range(*span)}
    names = [name for name in settings.buckets if selection.has_bucket(name)]
    if selection.buckets is None or selection.buckets - settings.buckets.keys():
        names.insert(0, b"")
    quorums: dict[tuple[int, int], bytes] = {}
    for name in names:
        properties = settings.properties(name)
        quorums.setdefault((properties["n"], replicas_of(properties, "w")), name)
    gaps = []
    for (_, w), name in quorums.items():
        slots = layout.slot_owners(name)
        absent = [
            [node for node in owners if node not in held or slot in held[node]]
            for slot, owners in enumerate(slots)
        ]
        if short := [nodes for nodes in absent if len(nodes) >= w]:
            nodes = some_of(sorted(set().union(*short), key=by_name), ", ")
            lost = sum(len(a) == len(owners) for a, owners in zip(absent, slots, strict=True))
            gaps.append(
                f"the data of {nodes} is missing, so {len(short):,} of {len(slots):,} slots"
                + (f" of bucket {name_from(name)!r}" if name else "")
                + " may lack acknowledged writes"
                + (f", and {lost:,} have no replica at all" if lost else "")
            )
    return gaps


def _joined(
    snapshots: Sequence[_Snapshot], settings: Settings, selection: Selection, now_ms: int
) -> Iterator[Record]:
    """Yield each selected key that has a value, as a read of all its replicas would show it."""
    streams = [
        stream
        for each in snapshots
        for stream in _streams(
            open_stored_copies(each.path, now_ms), lenient=each.damage is not None
        )
    ]

    def grouped() -> Iterator[Replicas]:
        for _, group in groupby(heapq.merge(*streams, key=itemgetter(0)), key=itemgetter(0)):
            (_, bucket, key, digest, first), *rest = group
            if not selection.has_bucket(bucket):
                continue
            others = {replica[4] for replica in rest if replica[4] != first}
            if others or digest is not None or settings.properties(bucket)["conflict"] == "strong":
                yield bucket, key, [first, *others]

    yield from client_records(grouped(), settings, selection, now_ms)


def open_snapshots(
    paths: Iterable[str | os.PathLike[str]],
    selection: Selection,
    on_progress: OnProgress,
    *,
    partial: bool,
    now_ms: int,
) -> Source:
    """Read all snapshots once, check that the intact ones cover the cluster, and open them."""
    snapshots: list[_Snapshot] = []
    for path in dict.fromkeys(node_dirs(paths)):
        before = sum(each.replicas.total() for each in snapshots)
        snapshots.append(_examine(path, now_ms, before, on_progress))
    damage = [each.damage for each in snapshots if each.damage]
    stores = [each.store for each in snapshots if each.store is not None]
    if damage and not stores:
        raise CorruptionError(f"no snapshot can be read: {some_of(damage)}")
    layout = newest_of(stores)
    settings = Settings.of(layout)
    used = [each for each in snapshots if each.damage is None]
    gaps = _gaps(layout, settings, used, selection)
    if gaps and not partial:
        kind = CorruptionError if damage else ConfigError
        raise kind(f"the backup is incomplete: {some_of([*damage, *gaps])}. {PARTIAL_ADVICE}")
    if gaps:
        used = [each for each in snapshots if each.store is not None]
    replicas = sum((each.replicas for each in used), Counter[bytes]())
    selection.check_buckets({*replicas, *settings.buckets})
    buckets = set(filter(selection.has_bucket, replicas))
    members = settings.member_count
    shares = {name: settings.properties(name)["n"] * len(used) / members for name in buckets}
    total = sum(replicas[name] / max(1, shares[name]) for name in buckets)
    counts_elements = any(settings.properties(name).get("single_partition") for name in buckets)
    notes = [] if gaps else [f"{each}; the other snapshots hold its keys" for each in damage]
    if any(settings.properties(name)["conflict"] == "strong" for name in buckets):
        notes.append(
            "snapshots that were taken during writes may hold parts of a transaction; a cluster "
            "backup does not"
        )
    return Source(
        [str(each.path) for each in used],
        settings,
        buckets,
        bound(_joined, used, settings, selection, now_ms),
        round(total) if selection.has_all_keys and not counts_elements else None,
        [*damage, *gaps] if gaps else [],
        notes,
    )
