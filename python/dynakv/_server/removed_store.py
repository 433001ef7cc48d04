"""The store of a node that has been removed from its cluster.

A removed node ID never returns, so the node needs a new store before it can join again. Members
cannot tell afterwards whether a node left in order or was declared dead, and neither can a scaling
controller. Only the store shows whether its data was handed over, so the node itself decides.
"""

from __future__ import annotations

import shutil
import tempfile
import time
from pathlib import Path

from dynakv._common.build import open_stored_copies
from dynakv._common.exceptions import DynakvError, StorageError
from dynakv._core import Layout
from dynakv._server.config import NodeConfig
from dynakv._system.files import sync_directory

_KEPT_PREFIX = "removed-"


def kept_stores(config: NodeConfig) -> list[Path]:
    """Return the folders with the stores of earlier removals that were not handed over."""
    if config.storage == "memory":
        return []
    return sorted(store.parent for store in Path(config.data_dir).glob(f"{_KEPT_PREFIX}*/db"))


def removal_notice(config: NodeConfig) -> str:
    """Describe the end of a node that has stopped because it is no longer a member."""
    if config.storage == "memory" or _has_handed_over(config):
        return f"{config.name} has left the cluster after handing over its data"
    return (
        f"{config.name} has left the cluster, but {config.data_dir} may hold data that it has not "
        "handed over; keep that directory until you have checked or restored the data"
    )


def _has_handed_over(config: NodeConfig) -> bool:
    """Return whether the store of a stopped node proves that it has no data left.

    A node erases each replica only after the new owners hold it durably. An unreadable store proves
    nothing.
    """
    try:
        store = open_stored_copies(config.data_dir)
        return (
            is_without_slots(store.layout, config.name)
            and not store.next(1)
            and not any(store.next_hints(owner, 1) for owner in store.hint_owners())
        )
    except DynakvError:
        return False


def is_without_slots(layout: Layout, name: str) -> bool:
    if all(member.name != name for member in layout.members):
        return True
    return layout.stage == "leaving" and not layout.slots_owned().get(name)


def retire_store(config: NodeConfig) -> None:
    """Erase the store or set it aside. The snapshots and all other files stay where they are."""
    directory = Path(config.data_dir)
    store = directory / "db"
    problem = f"{config.name!r} was removed from its cluster and needs a new store, but {store}"
    if store.is_symlink():
        raise StorageError(f"{problem} is a symbolic link; point it to an empty directory")
    holds_snapshots = Path(config.backup_dir or directory).resolve().is_relative_to(store.resolve())
    try:
        if holds_snapshots or not _has_handed_over(config):
            _set_aside(store)
        else:
            _erase(store)
    except OSError as error:
        raise StorageError(f"{problem} cannot be moved: {error}; move it away") from error


def _set_aside(store: Path) -> None:
    prefix = _KEPT_PREFIX + time.strftime("%Y-%m-%dT%H%M%SZ-", time.gmtime())
    folder = Path(tempfile.mkdtemp(prefix=prefix, dir=store.parent))
    try:
        sync_directory(store.parent)
        store.rename(folder / store.name)
    except OSError:
        folder.rmdir()
        raise
    sync_directory(folder)
    sync_directory(store.parent)


def _erase(store: Path) -> None:
    """Rename the store first, so that a crash leaves no part of it in use."""
    discarded = store.with_name("db.discarded")
    shutil.rmtree(discarded, ignore_errors=True)
    store.rename(discarded)
    sync_directory(store.parent)
    shutil.rmtree(discarded, ignore_errors=True)
