"""An output file that replaces the previous one only when it is complete."""

from __future__ import annotations

import errno
import fcntl
import os
import re
import shutil
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

__all__ = ["is_stream", "partial_path", "replacing"]

_DESCRIPTOR = re.compile(r"/dev/(stdout|stderr|fd/\d+)|/proc/\w+/fd/\d+")


def is_stream(file: str) -> bool:
    """Return whether a path names a pipe, device or open descriptor, which cannot be replaced."""
    return bool(_DESCRIPTOR.fullmatch(file)) or (os.path.exists(file) and not os.path.isfile(file))


def partial_path(file: str) -> Path:
    """Return where the new content of a file is written; for a link, beside the link's target."""
    return Path(os.path.realpath(file) + ".partial")


def _open_locked(partial: Path, mode: int) -> IO[bytes]:
    descriptor = os.open(partial, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, mode)
    stream = os.fdopen(descriptor, "r+b")
    try:
        fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
        # Its last holder may have renamed it between the open and the lock.
        is_ours = os.path.samestat(os.fstat(stream.fileno()), partial.stat())
    except (BlockingIOError, FileNotFoundError):
        is_ours = False
    except OSError:  # a file system without locks
        is_ours = True
    if not is_ours:
        stream.close()
        raise OSError(errno.EBUSY, "another export is writing this file")
    return stream


def _copy_permissions(old: os.stat_result, stream: IO[bytes]) -> None:
    for owner in (old.st_uid, -1):  # only root may change the user; others may change the group
        with suppress(OSError):
            os.fchown(stream.fileno(), owner, old.st_gid)
            break
    with suppress(OSError):  # a file system without modes
        os.fchmod(stream.fileno(), stat.S_IMODE(old.st_mode))


def _sync_directory(directory: Path) -> None:
    with suppress(OSError):  # the file is in place, and not every directory can be synced
        descriptor = os.open(directory, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


@contextmanager
def replacing(file: str, *, resume: bool) -> Iterator[IO[bytes]]:
    """Give a stream on `partial_path`, which takes the place of `file` if the block succeeds.

    After a failure the partial file stays, unless it is empty. With `resume` the stream begins with
    the content of that file or, if there is none, of `file`.

    Raises
    ------
    OSError
    """
    target, partial = Path(os.path.realpath(file)), partial_path(file)
    old = target.stat() if target.exists() or (resume and not partial.exists()) else None
    if old is not None and not os.access(target, os.W_OK):
        raise OSError(errno.EACCES, os.strerror(errno.EACCES))
    starts_from_target = resume and not partial.exists()
    with _open_locked(partial, 0o666 if old is None else 0o600) as stream:
        try:
            if old is not None:
                _copy_permissions(old, stream)
            if starts_from_target:
                with target.open("rb") as content:
                    shutil.copyfileobj(content, stream)
                stream.seek(0)
            elif not resume:
                stream.truncate()
            yield stream
            stream.flush()
            os.fsync(stream.fileno())
            partial.replace(target)
        except BaseException:
            with suppress(OSError):
                stream.flush()
            if starts_from_target or os.fstat(stream.fileno()).st_size == 0:
                partial.unlink(missing_ok=True)
            raise
    _sync_directory(target.parent)
