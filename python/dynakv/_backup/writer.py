"""Writes a cluster backup: scans each bucket, reads its keys, and stores them in chunks."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime

from dynakv import _core
from dynakv._backup.format import (
    MANIFEST_FILE,
    STARTED_FILE,
    Chunk,
    ChunkHeader,
    Manifest,
    encode_chunk,
    encode_manifest,
)
from dynakv._backup.reader import read_keyspace
from dynakv._backup.requests import Requests
from dynakv._backup.s3 import LEASE_FILE
from dynakv._backup.storage import PARTIAL_SUFFIX
from dynakv._backup.store import BackupStore, check_backup_name
from dynakv._backup.stored import BackupInfo, OnProgress, StoredBackup, some_of
from dynakv._backup.strong_reader import (
    WITHIN_PARTITION,
    StrongReader,
)
from dynakv._common.exceptions import ConfigError, CorruptionError, DynakvError
from dynakv._data.requests import reworded

CHUNK_BYTES = 4 << 20


@contextmanager
def claim_backup(
    store: BackupStore, name: str | None, cluster: str, *, resume: bool
) -> Iterator[StoredBackup]:
    """Lock the folder to write to: a new one, or that of the interrupted backup with this name."""
    store._folder.folders()  # first, as it gives the clearest errors
    if store._itself().exists:
        raise ConfigError(f"{store.location} is itself a backup; give the location that holds it")
    if name is None:
        name = f"{datetime.now(UTC):%Y-%m-%dT%H%M%SZ}-{secrets.token_hex(3)}"
    folder = store._folder.child(check_backup_name(name))
    with folder.lock() as is_held:
        if not is_held:
            raise ConfigError(f"another process is writing {folder.location}")
        try:
            backup = StoredBackup(name, folder)
            _check_writable(backup, cluster, resume=resume)
            yield backup
        finally:
            folder.remove_if_empty()


def _check_writable(backup: StoredBackup, cluster: str, *, resume: bool) -> None:
    folder = backup.folder
    if backup.manifest is not None and backup.is_resumable and resume:
        if backup.manifest.settings.cluster != cluster:
            raise ConfigError(f"{folder.location} is a backup of another cluster; use another name")
    elif folder.folders() or folder.files().keys() - {LEASE_FILE, STARTED_FILE + PARTIAL_SUFFIX}:
        raise ConfigError(f"{folder.location} exists; choose another name")


class _ChunkWriter:
    """Collects records. A second thread compresses and stores one chunk while the next fills."""

    def __init__(self, backup: StoredBackup, started: Manifest, chunks: list[Chunk]) -> None:
        self._backup, self.started, self.chunks = backup, started, chunks
        self._thread = ThreadPoolExecutor(1, "dynakv backup")
        self._storing: Future[None] | None = None
        self._pages: list[bytes] = []
        self._bucket = self._last_key = b""
        self._bytes = self._keys = 0

    def add(self, bucket: bytes, page: bytes, keys: int, last_key: bytes) -> None:
        if bucket != self._bucket or self._bytes + len(page) > CHUNK_BYTES:
            self._submit()
        self._pages.append(page)
        self._bucket, self._last_key = bucket, last_key
        self._bytes += len(page)
        self._keys += keys

    def close(self) -> None:
        """Store what is left. After a failed write, raise its error and store nothing more."""
        with self._thread:
            self._submit()
            self._wait()

    def _wait(self) -> None:
        if self._storing is not None:
            self._storing.result()

    def _submit(self) -> None:
        if not self._pages:
            return
        self._wait()
        previous = self.chunks[-1].file if self.chunks else ""
        header = ChunkHeader(self.started.id, previous, self._bucket, self._keys, self._last_key)
        pages, self._pages, self._bytes, self._keys = self._pages, [], 0, 0
        self._storing = self._thread.submit(self._store, header, pages)

    def _store(self, header: ChunkHeader, pages: list[bytes]) -> None:
        if not self.started.has_stamps and any(map(_core.records_have_stamps, pages)):
            # An earlier release must refuse an interrupted backup too.
            self.started = replace(self.started, has_stamps=True)
            self._backup.folder.write(STARTED_FILE, encode_manifest(self.started))
        chunk, content = encode_chunk(len(self.chunks), header, pages)
        pages.clear()
        self._backup.chunk_folder.write(chunk.file, content)
        self.chunks.append(chunk)


def write_backup(
    requests: Requests,
    backup: StoredBackup,
    begin: Callable[[], Manifest],
    finish: Callable[[], Sequence[str]],
    on_progress: OnProgress,
) -> BackupInfo:
    """Fill a claimed folder.

    `begin` describes the cluster, unless the backup is resumed. `finish` returns more warnings.
    """
    started = backup.manifest or begin()
    if backup.manifest is None:
        backup.folder.write(STARTED_FILE, encode_manifest(started))
    try:
        started, chunks = _save_keys(requests, backup, started, on_progress)
        sizes = backup.chunk_folder.files()
        if lost := [chunk.file for chunk in chunks if sizes.get(chunk.file) != chunk.size]:
            raise CorruptionError(f"chunks were deleted or changed meanwhile: {some_of(lost)}")
        all_warnings = list(dict.fromkeys([*started.warnings, *finish()]))
        final = replace(
            started, warnings=all_warnings, finished_at=datetime.now(UTC), chunks=chunks
        )
        backup.folder.write(MANIFEST_FILE, encode_manifest(final))
    except BaseException as error:
        advice = f"The backup is incomplete; to resume it, run it again with the name {backup.name}"
        if isinstance(error, DynakvError):
            raise reworded(error, f"{error.message}. {advice}") from None
        error.add_note(advice)
        raise
    info = StoredBackup(backup.name, backup.folder).info()
    if info.state != "complete":
        raise CorruptionError(f"{info.location} cannot be read back: {some_of(info.problems)}")
    return replace(info, resumed=backup.manifest is not None)


def _save_keys(
    requests: Requests, backup: StoredBackup, started: Manifest, on_progress: OnProgress
) -> tuple[Manifest, list[Chunk]]:
    chunks, last_key = backup.unbroken_chain(on_progress)
    while chunks and last_key == WITHIN_PARTITION:
        backup.chunk_folder.delete(chunks.pop().file)
        last_key = backup.read(chunks[-1].file)[0].last_key if chunks else b""
    names = list(started.bucket_names)
    last_bucket = chunks[-1].bucket if chunks else None
    done = sum(chunk.keys for chunk in chunks)
    writer, strong = _ChunkWriter(backup, started, chunks), StrongReader(requests)
    try:
        for bucket in names[0 if last_bucket is None else names.index(last_bucket) :]:
            on_progress("backing up", done, None)
            after = last_key if bucket == last_bucket else None
            for page, count, key in read_keyspace(
                requests, strong, started.settings, bucket, after
            ):
                if page:
                    writer.add(bucket, page, count, key)
                done += count
                on_progress("backing up", done, None)
    finally:
        writer.close()
    return writer.started, writer.chunks
