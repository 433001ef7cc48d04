"""Files and directories: their locks, permissions and durability."""

from __future__ import annotations

import os
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

if sys.platform == "win32":
    import _winapi
    import hashlib

    def sync_directory(directory: Path) -> None:
        """Do nothing: Windows cannot sync a directory, and NTFS journals its entries."""

    def other_owner_for_root(directory: Path) -> int:
        """Return 0: a file inherits the permissions of its folder."""
        return 0

    def open_for_update(path: Path, mode: int) -> int:
        return os.open(path, os.O_RDWR | os.O_CREAT | os.O_BINARY, mode)

    def copy_permissions(old: os.stat_result, descriptor: int) -> None:
        """Do nothing: a file inherits the permissions of its folder."""

    @contextmanager
    def locked(
        path: Path, descriptor: int | None = None, *, shared: bool = False
    ) -> Iterator[bool]:
        # An open file or directory could not be renamed, so the lock is a pipe named after it.
        name = hashlib.sha256(os.fsencode(os.path.normcase(os.path.realpath(path)))).hexdigest()
        access = _winapi.PIPE_ACCESS_INBOUND | _winapi.FILE_FLAG_FIRST_PIPE_INSTANCE
        try:
            pipe = _winapi.CreateNamedPipe(rf"\\.\pipe\dynakv-{name}", access, 0, 1, 0, 0, 0, 0)
        except OSError:
            pipe = None
        try:
            yield pipe is not None
        finally:
            if pipe is not None:
                _winapi.CloseHandle(pipe)

else:

    def sync_directory(directory: Path) -> None:
        """Make the entries of a directory durable."""
        descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)

    def other_owner_for_root(directory: Path) -> int:
        """Return the ID of a directory's owner if this process runs as root; otherwise 0."""
        return directory.stat().st_uid if os.geteuid() == 0 and os.path.isdir(directory) else 0

    def open_for_update(path: Path, mode: int) -> int:
        """Open or create a file, but not through a symbolic link."""
        return os.open(path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, mode)

    def copy_permissions(old: os.stat_result, descriptor: int) -> None:
        """Give a file the owner and mode of another, as far as that is allowed."""
        for owner in (old.st_uid, -1):  # only root may change the user; others may change the group
            with suppress(OSError):
                os.fchown(descriptor, owner, old.st_gid)
                break
        with suppress(OSError):  # a file system without modes
            os.fchmod(descriptor, stat.S_IMODE(old.st_mode))

    @contextmanager
    def locked(
        path: Path, descriptor: int | None = None, *, shared: bool = False
    ) -> Iterator[bool]:
        """Try to lock a directory, or an open file, for a block, and yield whether that succeeded.

        The lock outlasts `descriptor`. A file system without locks grants every one.
        """
        import fcntl

        own = (
            os.open(path, os.O_RDONLY | os.O_DIRECTORY)
            if descriptor is None
            else os.dup(descriptor)
        )
        try:
            is_ours = True
            try:
                fcntl.flock(own, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
            except OSError as error:
                is_ours = not isinstance(error, BlockingIOError)
            yield is_ours
        finally:
            os.close(own)
