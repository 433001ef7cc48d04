"""What a restore reads from, and the source for a cluster backup."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain

from dynakv._backup.format import Chunk, Manifest, Record, Settings
from dynakv._backup.key_search import chunks_without
from dynakv._backup.store import BackupStore
from dynakv._backup.stored import OnProgress, StoredBackup, some_of
from dynakv._common.exceptions import ConfigError, CorruptionError
from dynakv._common.item_keys import KeyName, bucket_of
from dynakv._common.names import name_from

PARTIAL_ADVICE = "Nothing was restored; --partial (partial=True) restores the keys that are there"


@dataclass(frozen=True)
class Selection:
    """The keys that a restore is about."""

    buckets: frozenset[bytes] | None = None
    prefix: bytes = b""
    keys: frozenset[bytes] | None = None

    @property
    def has_all_keys(self) -> bool:
        return not self.prefix and self.keys is None

    def has_bucket(self, name: bytes) -> bool:
        return self.buckets is None or bucket_of(name) in self.buckets

    def has_key(self, keyspace: bytes, key: bytes) -> bool:
        """Return whether a plain key, or the partition key of an item, is selected."""
        if self.has_all_keys:
            return True
        name = KeyName.from_stored(keyspace, key)
        whole = name.collection or name.key
        return whole.startswith(self.prefix) and (self.keys is None or whole in self.keys)

    def check_buckets(self, known: set[bytes], holder: str = "the backup") -> None:
        """Refuse the name of a bucket that the holder does not have: it is probably misspelt."""
        if unknown := sorted((self.buckets or set()) - known):
            names = some_of([repr(name_from(name)) for name in sorted(known)], ", ")
            raise ConfigError(
                f"{holder} has no bucket {name_from(unknown[0])!r}; it has: {names or 'none'}"
            )


@dataclass(frozen=True)
class Source:
    """A backup that has passed its checks, reduced to a selection."""

    locations: Sequence[str]
    settings: Settings
    buckets: set[bytes]
    """Those that have keys."""
    records: Callable[[], Iterator[Record]]
    """Reads them from the beginning: each key once, or in consecutive parts."""
    total: int | None
    """An estimate of the number of records."""
    missing: Sequence[str]
    notes: Sequence[str]


def open_backup(
    store: BackupStore,
    name: str | None,
    selection: Selection,
    on_progress: OnProgress,
    *,
    partial: bool,
) -> Source:
    """Check the selected part of a cluster backup, and open it."""
    backup, newer = store._choose(name)
    manifest, where = backup.manifest, backup.folder.location
    if backup.unsupported:
        raise backup.unsupported
    if manifest is None:
        raise CorruptionError(f"the backup {where} cannot be read: {some_of(backup.problems)}")
    selection.check_buckets({*map(bucket_of, manifest.bucket_names), *manifest.settings.buckets})
    listed = [chunk for chunk in manifest.chunks if selection.has_bucket(chunk.bucket)]
    keys = selection.keys
    needless = set() if keys is None else chunks_without(backup, manifest, listed, keys)

    def is_wanted(chunk: Chunk) -> bool:
        return selection.has_bucket(chunk.bucket) and chunk not in needless

    chunks = backup.check(on_progress, wanted=is_wanted)
    missing = list(backup.problems) if backup.has_lost(is_wanted) else []
    if backup.is_resumable:
        missing = [_unfinished(backup, manifest)]
    if missing and not partial:
        kind = ConfigError if backup.is_resumable else CorruptionError
        raise kind(f"the backup {where} is incomplete: {some_of(missing)}. {PARTIAL_ADVICE}")

    def records() -> Iterator[Record]:
        every = chain.from_iterable(page for chunk in chunks for page in backup.read(chunk.file)[1])
        return every if selection.has_all_keys else (r for r in every if selection.has_key(*r[:2]))

    notes = [f"the backup began at {manifest.started_at:%Y-%m-%d %H:%M:%S} UTC"]
    notes += [f"the newer backup {each} is unfinished, and was not used" for each in newer]
    return Source(
        [where],
        manifest.settings,
        {bucket_of(chunk.bucket) for chunk in chunks},
        records,
        sum(chunk.keys for chunk in chunks) if selection.has_all_keys else None,
        missing,
        notes,
    )


def _unfinished(backup: StoredBackup, manifest: Manifest) -> str:
    """Say where an unfinished backup ends."""
    chunks, _ = backup.unbroken_chain(lambda *_: None)
    last = chunks[-1].bucket if chunks else b""
    rest = {bucket_of(name) for name in manifest.bucket_names if name >= last}
    names = [repr(name_from(name)) for name in sorted(rest)]
    return (
        f"it has not finished and has no manifest.json; after {sum(c.keys for c in chunks):,} "
        f"keys, the rest of these buckets is missing: {some_of(names, ', ') or 'none'}"
    )
