"""Backups of a running cluster, and their way into another one."""

from __future__ import annotations

import heapq
import os
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import asdict
from itertools import groupby, islice
from operator import itemgetter

from dynakv import _core
from dynakv._admin.verify import newest_of, stores_in
from dynakv._common.arguments import utf8
from dynakv._common.exceptions import ConfigError, DynakvError
from dynakv._core import Layout, Member, StoredCopies
from dynakv._data.requests import PART, BucketProperties
from dynakv._server.config import BucketChanges

_PAGE = 1000
_NAME_BYTES_MAX = 100  # kBackupNameBytesMax in protocol/messages/messages.h
_PATIENCE_S = 1.0
_Object = tuple[bytes, bytes, bytes]  # bucket, key, and the object as it is stored


def make_backup(
    native: _core.Client, members: Sequence[Member], name: str | None, timeout: float
) -> dict[str, str | DynakvError]:
    """Ask all members for a backup; see `Admin.backup`."""
    chosen = time.strftime("%Y-%m-%dT%H%M%SZ", time.gmtime()) if name is None else name
    folder = utf8("a backup's name", chosen)
    if len(folder) > _NAME_BYTES_MAX:
        raise ConfigError(f"a backup's name has at most {_NAME_BYTES_MAX} bytes, not {len(folder)}")
    # Who is down would be waited for as long as a backup may take.
    asked = native.status([member.id for member in members], b"", b"", _PATIENCE_S, 0)
    asked.wait()
    outcomes: dict[str, str | DynakvError] = {}
    up = []
    for member, status in zip(members, asked.take_statuses(), strict=True):
        if isinstance(status, DynakvError):
            outcomes[member.name] = status
        else:
            up.append(member)
    batch = native.backup([member.id for member in up], folder, timeout)
    batch.wait()
    for member, made in zip(up, batch.take_backups(), strict=True):
        outcomes[member.name] = os.fsdecode(made) if isinstance(made, bytes) else made
    return outcomes


class Restoring:
    """Joins what backups hold into a cluster; see `Admin.restore`.

    The backups are read side by side, in one order: what several owners hold alike is sent once.
    """

    def __init__(self, backups: Iterable[str | os.PathLike[str]]) -> None:
        self._stores = stores_in(backups)
        self._layout = newest_of(self._stores)

    def buckets(self, target: Layout) -> dict[str, BucketChanges]:
        """Return what properties the buckets had, as far as that cluster can have them.

        Raises
        ------
        ConfigError
            Its other buckets have another conflict policy.
        """
        before = self._layout.properties(b"\0")["conflict"]
        if target.properties(b"\0")["conflict"] != before:
            raise ConfigError(
                f"buckets without properties of their own have conflict={before!r} in the backup, "
                "and not in this cluster; start one with the same default"
            )
        found: dict[str, BucketChanges] = {}
        for name in self._layout.buckets:
            changes = asdict(BucketProperties(**self._layout.properties(name.encode())))
            if changes["n"] > len(target.members):
                changes |= {"n": len(target.members), "r": "quorum", "w": "quorum"}
            found[name] = changes
        return found

    def run(
        self, native: _core.Client, timeout: float, progress: Callable[[int], None] | None
    ) -> int:
        """Send everything; return the number of keys."""
        count = 0
        last = None
        objects = self._objects()
        while part := list(islice(objects, PART)):
            batch = native.merge(part, timeout)
            batch.wait()
            for outcome in batch.take_writes():
                if isinstance(outcome, DynakvError):
                    raise outcome
            for bucket, key, _ in part:
                count += (bucket, key) != last
                last = (bucket, key)
            if progress is not None:
                progress(count)
        return count

    def _objects(self) -> Iterator[_Object]:
        merged = heapq.merge(*map(_objects_of, self._stores), key=itemgetter(0))
        for _, group in groupby(merged, key=itemgetter(0)):
            # Owners hold the same, mostly. What differs is joined, as their next read would do.
            yield from {each[1][2]: each[1] for each in group}.values()
        for store in self._stores:
            while page := store.next_hints(_PAGE):
                for _, bucket, key, _, encoded in page:
                    yield bucket, key, encoded


def _objects_of(store: StoredCopies) -> Iterator[tuple[bytes, _Object]]:
    while page := store.next(_PAGE):
        for place, bucket, key, _, encoded in page:
            yield place, (bucket, key, encoded)
