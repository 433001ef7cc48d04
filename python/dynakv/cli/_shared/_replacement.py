"""An output file that replaces the previous one only when it is complete."""

from __future__ import annotations

import errno
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from dynakv._system.files import copy_permissions, locked, open_for_update, sync_directory

__all__ = ["is_stream", "partial_path", "replacing"]

_DESCRIPTOR = re.compile(r"/dev/(stdout|stderr|fd/\d+)|/proc/\w+/fd/\d+")


def is_stream(file: str) -> bool:
    """Return whether a path names a pipe, device or open descriptor, which cannot be replaced."""
    return bool(_DESCRIPTOR.fullmatch(file)) or (os.path.exists(file) and not os.path.isfile(file))


def partial_path(file: str) -> Path:
    """Return where the new content of a file is written; for a link, beside the link's target."""
    return Path(os.path.realpath(file) + ".partial")


@contextmanager
def _open_locked(partial: Path) -> Iterator[IO[bytes]]:
    """The lock stays if the block closes the stream, as it must before Windows renames the file."""
    with (
        os.fdopen(open_for_update(partial, 0o600), "r+b") as stream,
        locked(partial, stream.fileno()) as is_ours,
    ):
        try:  # its last holder may have renamed it between the open and the lock
            is_ours = is_ours and os.path.samestat(os.fstat(stream.fileno()), partial.stat())
        except FileNotFoundError:
            is_ours = False
        if not is_ours:
            raise OSError(errno.EBUSY, "another process is writing this file")
        yield stream


@contextmanager
def replacing(file: str, *, resume: bool) -> Iterator[IO[bytes]]:
    """Give a stream on `partial_path`, which takes the place of `file` if the block succeeds.

    After a failure the partial file stays, unless it is empty. With `resume` the stream begins with
    the content of that file. A new file is readable only by its owner.

    Raises
    ------
    OSError
    """
    target, partial = Path(os.path.realpath(file)), partial_path(file)
    old = target.stat() if target.exists() else None
    if old is not None and not os.access(target, os.W_OK):
        raise OSError(errno.EACCES, os.strerror(errno.EACCES))
    with _open_locked(partial) as stream:
        try:
            if old is not None:
                copy_permissions(old, stream.fileno())
            if not resume:
                stream.truncate()
            yield stream
            stream.flush()
            os.fsync(stream.fileno())
            stream.close()
            try:
                partial.replace(target)
            except PermissionError as error:  # as on Windows, while another program has it open
                raise OSError(error.errno, f"{error.strerror}; is it in use?", file) from error
        except BaseException:
            with suppress(OSError):
                stream.close()
            with suppress(FileNotFoundError):
                if partial.stat().st_size == 0:
                    partial.unlink()
            raise
    with suppress(OSError):  # the file is in place, and not every directory can be synced
        sync_directory(target.parent)
