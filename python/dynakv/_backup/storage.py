"""The file operations that backups need, and their implementation for a directory."""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Protocol

from dynakv._common.exceptions import ConfigError, DiskFull, DynakvError, StorageError
from dynakv._system.files import locked, sync_directory

PARTIAL_SUFFIX = ".partial"


class Folder(Protocol):
    """A directory, or a prefix in an object store. It need not exist until it is written to."""

    @property
    def location(self) -> str:
        """The path or URL."""

    def child(self, name: str) -> Folder:
        """Return a folder in this one."""

    def folders(self) -> list[str]:
        """Return the names of the folders in this one."""

    def files(self) -> dict[str, int]:
        """Return the size of each file in this folder."""

    def read(self, name: str, bytes_max: int) -> bytes | None:
        """Return at most `bytes_max` bytes of a file; None if it does not exist."""

    def write(self, name: str, content: bytes) -> None:
        """Store a file atomically and durably."""

    def delete(self, name: str) -> None:
        """Remove a file, if it exists."""

    def remove_if_empty(self) -> None:
        """Remove the folder itself, unless something is left in it."""

    def lock(self) -> AbstractContextManager[bool]:
        """Try to exclude other writers for a block, and yield whether that succeeded."""

    def is_locked(self) -> bool:
        """Return whether a live process holds the lock."""


@contextmanager
def _reporting(action: str, path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        kind: type[DynakvError] = StorageError
        if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
            kind = DiskFull
        elif error.errno in (errno.ENOTDIR, errno.EEXIST, errno.ENAMETOOLONG):
            kind = ConfigError
        raise kind(f"cannot {action} {path}: {error.strerror}") from error


def _create(directory: Path) -> None:
    """Create a directory and its parents, durably and for the owner only."""
    if not directory.is_dir():
        if directory.parent == directory:  # a drive of Windows
            raise FileNotFoundError(errno.ENOENT, f"{directory} does not exist")
        _create(directory.parent)
        directory.mkdir(mode=0o700, exist_ok=True)
        sync_directory(directory.parent)


class Directory:
    """A `Folder` in the file system. Only the owner can read what it creates."""

    def __init__(self, path: Path) -> None:
        self._path = path

    @property
    def location(self) -> str:
        return str(self._path)

    def child(self, name: str) -> Directory:
        return Directory(self._path / name)

    def folders(self) -> list[str]:
        # A link such as "latest" would count its backup twice, and prune would delete through it.
        return [
            each.name
            for each in self._entries()
            if each.is_dir(follow_symlinks=False) and each.name != "lost+found"
        ]

    def files(self) -> dict[str, int]:
        sizes = {}
        for entry in self._entries():
            with _reporting("read", self._path / entry.name), suppress(FileNotFoundError):
                if entry.is_file():
                    sizes[entry.name] = entry.stat().st_size
        return sizes

    def read(self, name: str, bytes_max: int) -> bytes | None:
        path = self._path / name
        with _reporting("read", path), suppress(FileNotFoundError, NotADirectoryError):
            status = path.stat()
            if stat.S_ISREG(status.st_mode):
                with path.open("rb") as file:
                    return file.read(min(bytes_max, status.st_size))
        return None

    def write(self, name: str, content: bytes) -> None:
        path, partial = self._path / name, self._path / (name + PARTIAL_SUFFIX)
        with _reporting("write", path):
            _create(self._path)
            partial.unlink(missing_ok=True)
            try:
                with open(partial, "xb", opener=lambda at, how: os.open(at, how, 0o600)) as file:
                    file.write(content)
                    file.flush()
                    os.fsync(file.fileno())
                partial.replace(path)
            finally:
                partial.unlink(missing_ok=True)
            sync_directory(self._path)

    def delete(self, name: str) -> None:
        with _reporting("delete", self._path / name):
            (self._path / name).unlink(missing_ok=True)

    def remove_if_empty(self) -> None:
        with suppress(OSError):
            self._path.rmdir()

    @contextmanager
    def lock(self) -> Iterator[bool]:
        with ExitStack() as held:
            with _reporting("create", self._path):
                _create(self._path)
                # The format is safe without locks, which some network file systems lack.
                is_ours = held.enter_context(locked(self._path))
            yield is_ours

    def is_locked(self) -> bool:
        with suppress(OSError), locked(self._path, shared=True) as is_ours:
            return not is_ours
        return False

    def _entries(self) -> list[os.DirEntry[str]]:
        with _reporting("read", self._path), suppress(FileNotFoundError):
            return list(os.scandir(self._path))
        return []
