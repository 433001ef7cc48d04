"""Makes the counts of a single-partition bucket agree with its records.

The steps are those of domain/strong/recount_step.h.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum
from typing import NamedTuple

from dynakv import _core
from dynakv._admin.bucket_changes import Steps, newest_layout
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import ConfigError, DynakvError, StaleError
from dynakv._core import Layout
from dynakv._data.strong_requests import NEW_SNAPSHOT

# A pass is repeated after it has mended something, or lost its snapshot.
_PASSES_MAX = 8


@dataclass(frozen=True, slots=True)
class MiscountedKey:
    """A key whose elements disagree with its count.

    Attributes
    ----------
    key : bytes
    type : str
        The type of the key, such as ``"list"``.
    counted : int
        The number of elements that the key reported.
    found : int
        The number of elements that it holds.
    unindexed : int
        The members of a sorted set that ranges did not show. These are recovered.
    """

    key: bytes
    type: str
    counted: int
    found: int
    unindexed: int = 0


@dataclass(frozen=True, slots=True)
class RecountReport:
    """What `Admin.recount` found in one bucket.

    Attributes
    ----------
    keys_counted : int
        The number of keys that the bucket reported.
    keys_found : int
        The number of keys that it holds. A surplus consists of keys that survived a flush.
    miscounted : tuple of MiscountedKey
        In the order of their keys.
    abandoned : int
        The number of deleted keys whose elements still took disk space.
    """

    keys_counted: int
    keys_found: int
    miscounted: tuple[MiscountedKey, ...] = ()
    abandoned: int = 0

    @property
    def agreed(self) -> bool:
        """Whether every count agreed with the data."""
        return self.keys_counted == self.keys_found and not self.miscounted


class _Action(IntEnum):
    COUNT = 0
    END = 1
    MEND_CONTAINER = 2
    MEND_KEY_COUNT = 3
    DISCARD = 4


class _Step(NamedTuple):
    action: _Action
    key: bytes = b""
    id: bytes = b""
    cursor: bytes = b""
    change: int = 0


class _Page(NamedTuple):
    snapshot: int
    recorded_keys: int
    found_keys: int
    miscounts: list[tuple[bytes, bytes, str, int, int, int]]
    stored_ids: list[bytes]
    used_ids: list[bytes]
    next: bytes


@dataclass(slots=True)
class _Pass:
    """Counts one snapshot, and mends what disagrees in it."""

    bucket: bytes
    snapshot: int = NEW_SNAPSHOT
    miscounted: dict[MiscountedKey, bytes] = field(default_factory=dict)
    abandoned: set[bytes] = field(default_factory=set)

    def count(self) -> Steps[RecountReport]:
        page = yield from self._ask(_Step(_Action.COUNT))
        self.snapshot, counted, found = page.snapshot, page.recorded_keys, 0
        while True:
            found += page.found_keys
            # Elements sort before the records that refer to them.
            self.abandoned.update(page.stored_ids)
            self.abandoned.difference_update(page.used_ids)
            for key, container, kind, recorded, held, unindexed in page.miscounts:
                self.miscounted[MiscountedKey(key, kind, recorded, held, unindexed)] = container
            if not page.next:
                return RecountReport(counted, found, tuple(self.miscounted), len(self.abandoned))
            page = yield from self._ask(_Step(_Action.COUNT, cursor=page.next))

    def mend(self, report: RecountReport) -> Steps[None]:
        if change := report.keys_found - report.keys_counted:
            yield from self._ask(_Step(_Action.MEND_KEY_COUNT, change=change))
        for each, container in self.miscounted.items():
            step = _Step(
                _Action.MEND_CONTAINER, each.key, container, b"", each.found - each.counted
            )
            while cursor := (yield from self._ask(step)).next:
                step = step._replace(cursor=cursor)
        for container in sorted(self.abandoned):
            yield from self._ask(_Step(_Action.DISCARD, id=container))

    def end(self) -> Steps[None]:
        yield from self._ask(_Step(_Action.END))

    def _ask(self, step: _Step) -> Steps[_Page]:
        snapshot = self.bucket, self.snapshot
        batch = yield lambda client, limit, tag: _core.recount(client, snapshot, step, (limit, tag))
        (outcome,) = batch.take_writes()
        if isinstance(outcome, DynakvError):
            raise outcome
        return _Page(*_core.recount_result(outcome))


def _joined(first: RecountReport | None, later: RecountReport) -> RecountReport:
    """Add the keys that only a later pass has found, such as renamed ones."""
    if first is None:
        return later
    by_key = {each.key: each for each in (*later.miscounted, *first.miscounted)}
    keys = tuple(by_key[key] for key in sorted(by_key))
    return RecountReport(first.keys_counted, first.keys_found, keys, first.abandoned)


def recount(known: Callable[[], Layout], name: str, *, dry_run: bool) -> Steps[RecountReport]:
    """Return what disagreed. Unless it is a dry run, the last pass has found nothing."""
    bucket = bucket_name(name)
    layout = yield from newest_layout(known)
    if not layout.properties(bucket).get("single_partition"):
        raise ConfigError(
            f"bucket {name!r} keeps no counts; only strong single-partition buckets do"
        )
    report = None
    for _ in range(_PASSES_MAX):
        run = _Pass(bucket)
        try:
            found = yield from run.count()
            report = _joined(report, found)
            if not dry_run:
                yield from run.mend(found)
            yield from run.end()
        except StaleError:
            continue
        if dry_run or found.agreed:
            return report
    raise StaleError(
        f"the recount of bucket {name!r} did not finish in {_PASSES_MAX} passes; run it again "
        "with fewer writes, and while no other recount runs"
    )
