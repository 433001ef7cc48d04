"""What this build lacks: those for Windows and macOS have no RocksDB."""

from __future__ import annotations

import os

from dynakv import _core
from dynakv._common.exceptions import UnsupportedError


def require_rocksdb(action: str, remedy: str) -> None:
    """Raise `UnsupportedError` unless this build has RocksDB."""
    if not _core.has_rocksdb:
        raise UnsupportedError(
            f"cannot {action}, because this build of DynaKV has no RocksDB; {remedy}"
        )


def require_disks(remedy: str) -> None:
    """The same, for nodes that are to keep their data in a directory."""
    require_rocksdb(
        "keep data in a directory",
        f"{remedy} to keep it in memory, or run durable nodes on Linux or in containers",
    )


def open_stored_copies(data_dir: str | os.PathLike[str], wall_ms: int = 0) -> _core.StoredCopies:
    """Open a data directory to read it."""
    require_rocksdb("read a data directory", "run this on Linux or in a container")
    return _core.StoredCopies(os.fsencode(data_dir), wall_ms)
