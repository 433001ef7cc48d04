"""Restores keys: reads each, merges what is to be restored, and then looks for concurrent writes.

What is written for a key is decided in node/disk/restore_writes.h. A client may write the key
between the read and the merge, which makes the restored values siblings of a newer one. A second
read finds those, and the restored values are removed again.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import chain, groupby
from operator import itemgetter

from dynakv import _core
from dynakv._backup.container_loader import ContainerLoader, Loaded
from dynakv._backup.containers import Content
from dynakv._backup.elements import Element, Part
from dynakv._backup.format import Properties, Record
from dynakv._backup.largest_values import is_too_large, put_largest
from dynakv._backup.quorums import overlapping_r
from dynakv._backup.requests import Pending, Requests
from dynakv._common.exceptions import DynakvError
from dynakv._common.item_keys import KeyName, bucket_of
from dynakv._data.size_estimate import BATCH_BYTES, SizeEstimate

NAMED_KEYS_MAX = 100
# Between a merge and the second read: time for a client that found no value to write its own.
SETTLE_S = 0.25
_STAGE_BYTES = 4 << 20
_STAGE_BATCHES = 3
_UNSENT_BYTES = 8 << 20
_RECORD_OVERHEAD_BYTES = 256


@dataclass
class Counts:
    """The outcomes of the keys so far; see `RestoreReport`."""

    restored: int = 0
    unchanged: int = 0
    skipped: int = 0
    expired: int = 0
    skipped_keys: list[tuple[bytes, bytes]] = field(default_factory=list)
    skipped_items: list[tuple[bytes, bytes, bytes]] = field(default_factory=list)
    changed_keys: list[tuple[bytes, bytes]] = field(default_factory=list)
    changed_items: list[tuple[bytes, bytes, bytes]] = field(default_factory=list)

    @property
    def keys(self) -> int:
        return self.restored + self.unchanged + self.skipped + self.expired

    def skip(self, bucket: bytes, keys: list[bytes]) -> None:
        self.skipped += len(keys)
        _list_names(bucket, keys, self.skipped_keys, self.skipped_items)

    def would_restore(self, bucket: bytes, keys: list[bytes]) -> None:
        self.restored += len(keys)
        _list_names(bucket, keys, self.changed_keys, self.changed_items)


def _list_names(
    bucket: bytes,
    keys: list[bytes],
    plain: list[tuple[bytes, bytes]],
    items: list[tuple[bytes, bytes, bytes]],
) -> None:
    room = NAMED_KEYS_MAX - len(plain) - len(items)
    for name in (KeyName.from_stored(bucket, key) for key in keys[:room]):
        if name.collection is None:
            plain.append((name.bucket, name.key))
        else:
            items.append((name.bucket, name.collection, name.key))


class _Bucket:
    """A bucket's records that wait for a full batch, and how its keys are read."""

    def __init__(self, name: bytes, properties: Properties) -> None:
        self.name = name
        self.conflict: str = properties["conflict"]
        self.r = overlapping_r(properties)
        self.records: list[Record] = []
        self.bytes = 0
        self.present = SizeEstimate()
        """The values in the cluster may be much larger than the saved ones."""


class _Stage:
    """Batches in flight, bounded in number and in bytes."""

    def __init__(self) -> None:
        self._batches: deque[tuple[int, Callable[[], None]]] = deque()
        self._bytes = 0

    def add(self, size: int, finish: Callable[[], None]) -> None:
        self._batches.append((size, finish))
        self._bytes += size
        while self._bytes > _STAGE_BYTES or len(self._batches) > _STAGE_BATCHES:
            self._finish_oldest()

    def drain(self) -> None:
        while self._batches:
            self._finish_oldest()

    def _finish_oldest(self) -> None:
        size, finish = self._batches.popleft()
        self._bytes -= size
        finish()


@dataclass(frozen=True, eq=False)
class _Written:
    bucket: _Bucket
    keys: list[bytes]
    sibling_counts: list[int]
    size: int
    merge: Pending[Record, _core.Wrote | DynakvError]


class _MissingPartError(Exception):
    """The backup lacks elements of a key."""


def _elements_of(parts: Iterable[Part | None], total: int) -> Iterator[Element]:
    count = 0
    for part in parts:
        if part is None or part.offset != count:
            raise _MissingPartError
        count += len(part.elements)
        yield from part.elements
    if count != total or count == 0:
        raise _MissingPartError


class KeyRestore:
    """One run over the records of a backup."""

    def __init__(
        self,
        requests: Requests,
        properties_of: Callable[[bytes], Properties],
        *,
        overwrite: bool,
        dry_run: bool,
    ) -> None:
        self._requests, self._properties_of, self._dry_run = requests, properties_of, dry_run
        self._writes = _core.RestoreWrites(
            requests.connection.sources.random.getrandbits(64), overwrite
        )
        self._buckets: dict[bytes, _Bucket] = {}
        self._reading, self._merging, self._checking = _Stage(), _Stage(), _Stage()
        self._settling: deque[tuple[float, _Written]] = deque()
        self._uncounted: set[_Written] = set()
        self._overwrite = overwrite
        self._loaders: dict[bytes, ContainerLoader] = {}
        self.counts = Counts()
        self.incomplete: list[tuple[bytes, bytes]] = []
        """Buckets and keys that were left out because the backup lacks some of their elements."""

    def run(self, records: Iterable[Record], report: Callable[[int], None]) -> None:
        """Restore the records, in a backup's order; `report` receives the count so far."""
        try:
            for bucket in self._batches(self._without_containers(records, report)):
                self._read(bucket)
                self._check_settled()
                report(self.counts.keys)
            self._reading.drain()
        except BaseException as error:
            if not isinstance(error, DynakvError):  # interrupted: leave no merge unchecked
                with suppress(DynakvError):
                    self._finish_writes()
            raise
        self._finish_writes()
        report(self.counts.keys)

    def done_count(self) -> int:
        """Return how many keys a failed run has handled, including those that it did not check."""
        merged = ({key for _, key, _ in each.merge.succeeded()} for each in self._uncounted)
        return self.counts.keys + sum(map(len, merged))

    def _without_containers(
        self, records: Iterable[Record], report: Callable[[int], None]
    ) -> Iterator[Record]:
        """Restore the keys that were saved in parts, and yield the other records."""
        for (name, key), group in groupby(records, itemgetter(0, 1)):
            record = next(group)
            first = Part.of(record[2]) if self._bucket(name).conflict == "strong" else None
            if first is None:
                yield record
                continue
            if 0 < first.expires_at_ms <= self._requests.connection.wall_clock() * 1000:
                self.counts.expired += 1
                continue
            parts = chain([first], (Part.of(each[2]) for each in group))  # noqa: B031
            elements = _elements_of(parts, first.total)
            try:
                self._loader(name).add(Content(key, first.type, first.expires_at_ms, elements))
            except _MissingPartError:
                self.incomplete.append((name, key))
            report(self.counts.keys)
        for loader in self._loaders.values():
            loader.flush()

    def _loader(self, name: bytes) -> ContainerLoader:
        def count(key: bytes, outcome: Loaded) -> None:
            if outcome is Loaded.WRITTEN and self._dry_run:
                self.counts.would_restore(name, [key])
            elif outcome is Loaded.WRITTEN:
                self.counts.restored += 1
            elif outcome is Loaded.SAME:
                self.counts.unchanged += 1
            else:
                self.counts.skip(name, [key])

        if name not in self._loaders:
            self._loaders[name] = ContainerLoader(
                self._requests, name, count, overwrite=self._overwrite, dry_run=self._dry_run
            )
        return self._loaders[name]

    def _read(self, bucket: _Bucket) -> None:
        batch, bucket.records = bucket.records, []
        size, bucket.bytes = bucket.bytes + len(batch) * bucket.present.bytes_per_key, 0
        read = self._requests.read(bucket.name, [key for _, key, _ in batch], bucket.r)
        self._reading.add(size, partial(self._plan, bucket, batch, size, read))

    def _finish_writes(self) -> None:
        self._merging.drain()
        while self._settling:
            self._requests.connection.pause(
                max(0.0, self._settling[0][0] - self._requests.connection.now())
            )
            self._check(self._settling.popleft()[1])
        self._checking.drain()

    def _batches(self, records: Iterable[Record]) -> Iterator[_Bucket]:
        """Sort records by bucket, and yield a bucket whenever its records are to be sent."""
        unsent = 0
        bucket: _Bucket | None = None
        count_max = 1
        for record in records:
            if bucket is None or bucket.name != record[0]:
                bucket = self._bucket(record[0])
                count_max = self._count_max(bucket)
            size = len(record[1]) + len(record[2]) + _RECORD_OVERHEAD_BYTES
            bucket.records.append(record)
            bucket.bytes += size
            unsent += size
            if len(bucket.records) >= count_max or bucket.bytes >= BATCH_BYTES:
                unsent -= bucket.bytes
                yield bucket
                count_max = self._count_max(bucket)
            elif unsent > _UNSENT_BYTES:
                unsent = 0
                yield from (each for each in self._buckets.values() if each.records)
        yield from (each for each in self._buckets.values() if each.records)

    def _bucket(self, name: bytes) -> _Bucket:
        if name not in self._buckets:
            self._buckets[name] = _Bucket(name, self._properties_of(bucket_of(name)))
        return self._buckets[name]

    def _count_max(self, bucket: _Bucket) -> int:
        return min(self._requests.batch_size, bucket.present.keys_per_batch)

    def _plan(
        self, bucket: _Bucket, batch: list[Record], size: int, read: Pending[bytes, _core.Got]
    ) -> None:
        present = read.wait()
        plan = self._writes.plan(bucket.conflict, batch, present)
        if len(batch[-1][2]) >= BATCH_BYTES and not self._dry_run:  # such a record ends its batch
            self._put_largest(plan, batch[-1][1], present[-1].context)
        bucket.present.add(len(batch), plan["bytes_read"])
        self.counts.unchanged += plan["unchanged"]
        self.counts.expired += plan["expired"]
        self.counts.skip(bucket.name, plan["skipped"])
        if self._dry_run:
            self.counts.would_restore(bucket.name, plan["restored"])
        elif plan["restored"]:
            merge = self._requests.merge(plan["merges"])
            written = _Written(bucket, plan["restored"], plan["sibling_counts"], size, merge)
            self._uncounted.add(written)
            self._merging.add(size, partial(self._finish_merge, written))

    def _put_largest(self, plan: _core._RestorePlan, key: bytes, context: _core.Context) -> None:
        """Write the key's values that no merge can carry, and take them out of the plan."""
        largest = list(filter(is_too_large, plan["merges"]))
        plan["merges"] = [each for each in plan["merges"] if not is_too_large(each)]
        if largest and not put_largest(self._requests, largest, context):
            plan["merges"] = [each for each in plan["merges"] if each[1] != key]
            plan["skipped"].append(plan["restored"].pop())
            plan["sibling_counts"].pop()

    def _finish_merge(self, written: _Written) -> None:
        outcomes = written.merge.wait()
        if written.bucket.conflict == "strong":  # its merges are conditional
            pairs = zip(written.merge.items, outcomes, strict=True)
            self._count(written, [key for (_, key, _), it in pairs if isinstance(it, DynakvError)])
        elif written.bucket.conflict == "lww":  # a concurrent write wins by its timestamp
            self._count(written, [])
        else:
            self._settling.append((self._requests.connection.now() + SETTLE_S, written))

    def _count(self, written: _Written, skipped: list[bytes]) -> None:
        self._uncounted.remove(written)
        self.counts.skip(written.bucket.name, skipped)
        self.counts.restored += len(written.keys) - len(skipped)

    def _check_settled(self) -> None:
        now = self._requests.connection.now()
        while self._settling and self._settling[0][0] <= now:
            self._check(self._settling.popleft()[1])

    def _check(self, written: _Written) -> None:
        read = self._requests.read(written.bucket.name, written.keys, written.bucket.r)
        self._checking.add(written.size, partial(self._retract, written, read))

    def _retract(self, written: _Written, read: Pending[bytes, _core.Got]) -> None:
        name, keys = written.bucket.name, written.keys
        retractions = self._writes.retractions(name, (keys, written.sibling_counts), read.wait())
        if retractions:
            self._requests.merge(retractions).wait()
        self._count(written, [key for _, key, _ in retractions])
