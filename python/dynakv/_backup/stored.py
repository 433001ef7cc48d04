"""One backup as it lies in its folder: its state, its chunks, and what is wrong with it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from dynakv._backup.format import (
    CHUNK_BYTES_MAX,
    CHUNK_FOLDER,
    CHUNK_NAME,
    DOCUMENT_BYTES_MAX,
    MANIFEST_FILE,
    STARTED_FILE,
    Chunk,
    ChunkHeader,
    Manifest,
    Record,
    check_chunk,
    decode_chunk,
    decode_manifest,
)
from dynakv._backup.storage import PARTIAL_SUFFIX, Folder
from dynakv._common.exceptions import CorruptionError, VersionMismatch
from dynakv._common.item_keys import bucket_of
from dynakv._common.names import name_from
from dynakv._common.reading import counted

BackupState = Literal["complete", "running", "incomplete", "damaged", "unsupported"]
OnProgress = Callable[[str, int, int | None], None]

_NAMED_MAX = 5


def no_progress(_action: str, _done: int, _total: int | None) -> None:
    """Ignore a report of progress."""


def some_of(texts: Sequence[str], separator: str = "; ") -> str:
    """Join the first few texts, and count the rest.

    Examples
    --------
    >>> some_of("abcdefg", ", ")
    'a, b, c, d, e, and 2 more'
    """
    more = [f"and {len(texts) - _NAMED_MAX:,} more"] * (len(texts) > _NAMED_MAX)
    return separator.join([*texts[:_NAMED_MAX], *more])


@dataclass(frozen=True, slots=True)
class BackupInfo:
    """A cluster backup.

    Attributes
    ----------
    name : str
    location : str
        Its path or URL, which `Admin.restore` accepts.
    state : str
        "complete"; "running"; "incomplete" after an interruption; "damaged" if files are missing
        or corrupt; "unsupported" if a newer release wrote it.
    cluster : str or None
        The ID of the cluster that was saved. None if the backup cannot be read.
    started_at, finished_at : datetime or None
        A complete backup has every write that was acknowledged before `started_at`.
    keys : int or None
        None until the backup is complete.
    bytes : int
        Size of the compressed data.
    problems : tuple of str
        Why the backup is not complete.
    warnings : tuple of str
        Conditions under which it was made, such as nodes that were down.
    resumed : bool
        `Admin.backup_to` continued an interrupted backup.
    """

    name: str
    location: str
    state: BackupState
    cluster: str | None
    started_at: datetime | None
    finished_at: datetime | None
    keys: int | None
    bytes: int
    problems: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    resumed: bool = False


class StoredBackup:
    """Reads a folder's manifest and lists its chunks; it reads the chunks only on request."""

    def __init__(self, name: str, folder: Folder) -> None:
        self.name, self.folder = name, folder
        self.chunk_folder = folder.child(CHUNK_FOLDER)
        self.problems: list[str] = []
        self.unsupported: VersionMismatch | None = None
        self._started = self._document(STARTED_FILE)
        started_problems, self.problems = self.problems, []
        self._final = self._document(MANIFEST_FILE)
        if self._final is not None and self._final.finished_at is None:
            self._reject_manifest("is that of an unfinished backup")
        if self._final is not None and self._started and self._started.id != self._final.id:
            self._reject_manifest("belongs to another backup")
        if self._final is None:  # otherwise started.json is not needed
            self.problems += started_problems
        files = self.chunk_folder.files() if self.manifest or self.problems else {}
        self._sizes = {file: size for file, size in files.items() if CHUNK_NAME.fullmatch(file)}
        self._bad: set[str] = set()
        for chunk in self._final.chunks if self._final else ():
            if (size := self._sizes.get(chunk.file)) != chunk.size:
                how = "is missing" if size is None else f"has {size:,} of {chunk.size:,} bytes"
                self._note_bad(chunk, f"{CHUNK_FOLDER}/{chunk.file} {how}")

    @property
    def manifest(self) -> Manifest | None:
        """The manifest; without one, what was known at the start."""
        return self._final or self._started

    @property
    def exists(self) -> bool:
        """False for a folder that is empty, or belongs to another program."""
        return bool(self.manifest or self.unsupported or self._sizes)

    @property
    def is_finished(self) -> bool:
        return self._final is not None

    @property
    def is_complete(self) -> bool:
        return self.is_finished and not self.problems and not self.unsupported

    @property
    def is_resumable(self) -> bool:
        return self.exists and not (self.is_finished or self.problems or self.unsupported)

    def info(self) -> BackupInfo:
        manifest, problems = self.manifest, self.problems
        state: BackupState = "complete" if self.is_complete else "damaged"
        if self.unsupported:
            state, problems = "unsupported", [self.unsupported.message]
        elif self.is_resumable:
            state = "running" if self.folder.is_locked() else "incomplete"
            problems = [f"it has not finished, so {MANIFEST_FILE} is missing"]
        return BackupInfo(
            self.name,
            self.folder.location,
            state,
            manifest.settings.cluster if manifest else None,
            manifest.started_at if manifest else None,
            manifest.finished_at if manifest else None,
            sum(chunk.keys for chunk in self._final.chunks) if self._final else None,
            sum(self._sizes.values()),
            tuple(problems),
            tuple(manifest.warnings if manifest else ()),
        )

    def read(self, file: str) -> tuple[ChunkHeader, Iterator[list[Record]]]:
        """Return the header and the records of a chunk, or raise `CorruptionError`."""
        header, pages = decode_chunk(file, self._content(file))
        if self.manifest is None or header.backup != self.manifest.id:
            raise CorruptionError(f"{CHUNK_FOLDER}/{file} belongs to another backup")
        return header, pages

    def check(
        self,
        on_progress: OnProgress = no_progress,
        *,
        wanted: Callable[[Chunk], bool] = lambda _: True,
        decode: bool = False,
    ) -> list[Chunk]:
        """Read the wanted chunks; return the intact ones, and add to `problems`.

        Without `decode`, only checksums are compared, which shows any change since the backup.
        """
        if self._final is None:
            return [chunk for chunk in self._salvage(on_progress) if wanted(chunk)]
        chunks = [chunk for chunk in self._final.chunks if wanted(chunk)]
        done, total = 0, sum(chunk.keys for chunk in chunks)
        for chunk in chunks:
            on_progress("verifying", done, total)
            done += chunk.keys
            if chunk.file in self._bad:
                continue
            try:
                if not decode:
                    self._content(chunk.file)
                    continue
                header, pages = self.read(chunk.file)
                for _ in pages:  # their end compares the number of keys with the header
                    pass
                if header.keys != chunk.keys:
                    raise CorruptionError(f"{CHUNK_FOLDER}/{chunk.file} differs from the manifest")
            except CorruptionError as error:
                self._note_bad(chunk, error.message)
        return [chunk for chunk in chunks if chunk.file not in self._bad]

    def has_lost(self, wanted: Callable[[Chunk], bool]) -> bool:
        """Return whether wanted chunks are known to be missing or unreadable."""
        chunks = self._final.chunks if self._final else None
        return chunks is None or any(c.file in self._bad and wanted(c) for c in chunks)

    def unbroken_chain(self, on_progress: OnProgress) -> tuple[list[Chunk], bytes]:
        """Return the intact chunks up to the first gap, and their last key."""
        chain: list[Chunk] = []
        last_key, keys = b"", 0
        for file in sorted(self._sizes):
            if int(file[:8]) != len(chain):
                continue
            on_progress("checking saved data", keys, None)
            with suppress(CorruptionError):
                header, _ = self.read(file)
                if header.previous == (chain[-1].file if chain else ""):
                    chain.append(Chunk(file, self._sizes[file], header.bucket, header.keys))
                    last_key, keys = header.last_key, keys + header.keys
        return chain, last_key

    def delete(self) -> None:
        """Remove the backup's own files. An interruption leaves an incomplete backup."""
        self.folder.delete(MANIFEST_FILE)
        for file in self.chunk_folder.files():
            if CHUNK_NAME.fullmatch(file.removesuffix(PARTIAL_SUFFIX)):
                self.chunk_folder.delete(file)
        self.chunk_folder.remove_if_empty()
        for file in (MANIFEST_FILE + PARTIAL_SUFFIX, STARTED_FILE):
            self.folder.delete(file)

    def _salvage(self, on_progress: OnProgress) -> list[Chunk]:
        """Find the intact chunks without a manifest, one for each index."""
        found: dict[str, Chunk] = {}
        keys = 0
        for file in sorted(self._sizes):
            on_progress("verifying", keys, None)
            with suppress(CorruptionError):
                header, _ = self.read(file)
                found[file[:8]] = Chunk(file, self._sizes[file], header.bucket, header.keys)
                keys += header.keys
        return list(found.values())

    def _content(self, file: str) -> bytes:
        content = self.chunk_folder.read(file, CHUNK_BYTES_MAX)
        if content is None:
            raise CorruptionError(f"{CHUNK_FOLDER}/{file} is missing")
        check_chunk(file, content)
        return content

    def _document(self, file: str) -> Manifest | None:
        content = self.folder.read(file, DOCUMENT_BYTES_MAX)
        try:
            return None if content is None else decode_manifest(file, content)
        except CorruptionError as error:
            self.problems.append(error.message)
        except VersionMismatch as error:
            self.unsupported = error
        return None

    def _reject_manifest(self, reason: str) -> None:
        self._final = None
        self.problems.append(f"{MANIFEST_FILE} {reason}")

    def _note_bad(self, chunk: Chunk, problem: str) -> None:
        self._bad.add(chunk.file)
        keys = counted(chunk.keys, "key")
        bucket = name_from(bucket_of(chunk.bucket))
        self.problems.append(f"{problem} ({keys} of bucket {bucket!r})")
