"""Writes the records of an import, such that running it again is always safe.

A key that has a value is never changed without --overwrite: its values may have been resolved or
updated since an earlier import. A key with several values takes several writes, so the first value
is written with the content type `_PENDING`, and gets its own once the others are stored. A later
import thus tells a key that was interrupted from one that was resolved.
"""

from __future__ import annotations

import warnings
from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import partial

import dynakv
from dynakv import (
    ConditionFailed,
    Context,
    DynakvError,
    SiblingsWarning,
)
from dynakv._backup.container_loader import ContainerLoader, Loaded
from dynakv._backup.containers import Content
from dynakv._backup.requests import Requests
from dynakv._common.expiry import Expiry
from dynakv._common.names import name_bytes
from dynakv._data.conditions import IF_ABSENT, OVERWRITE, PLAIN
from dynakv._data.key_operations import KeyOperations
from dynakv._data.requests import PART
from dynakv._data.size_estimate import SizeEstimate
from dynakv._data.steps import ALWAYS, ONLY_IF_ABSENT
from dynakv._import.records import Record
from dynakv._import.targets import Targets
from dynakv._import.typed_json import KINDS, elements_of, holds_same, steps_for
from dynakv._import.values import ValueChoice, ValuesOf, about, joined

__all__ = ["Counts", "Importer"]

_PENDING = "application/x-dynakv-import-pending"
_BATCH_BYTES = 4 << 20


@dataclass
class Counts:
    """What became of the keys."""

    written_to: Counter[str] = field(default_factory=Counter)
    """By bucket."""
    there_already: int = 0
    left_alone: int = 0
    expired: int = 0
    with_siblings: int = 0
    """Of the keys written."""
    values_dropped: int = 0
    """Records that lost against another one for the same key."""

    @property
    def written(self) -> int:
        return self.written_to.total()

    @property
    def keys(self) -> int:
        return self.written + self.there_already + self.left_alone + self.expired


def raw_bucket(client: dynakv.Client, name: str, content_type: str) -> dynakv.Bucket[bytes]:
    """Return a handle that writes bytes unchanged, with this content type."""
    return client.bucket(name, codec=dynakv.Codec("bytes", content_type, bytes, bytes))


class Importer:
    """Takes the records of one key after another, and writes them in batches.

    The client must have no sessions, or the values of a key would replace each other.
    """

    def __init__(
        self,
        client: dynakv.Client,
        *,
        overwrite: bool,
        repeated: str,
        values_of: ValuesOf = lambda record: [record.value],
    ) -> None:
        self._client, self._values_of = client, values_of
        self._loaders: dict[str, ContainerLoader] = {}
        self._condition = OVERWRITE if overwrite else IF_ABSENT
        self._targets = Targets(client)
        self._choice = ValueChoice(self._targets, repeated, client._connection.wall_clock)
        self._batch: list[list[Record]] = []
        self._batch_bytes = 0
        # A refused write returns the key's present values, which may be large.
        self._present: defaultdict[str, SizeEstimate] = defaultdict(SizeEstimate)
        self.counts = Counts()

    def add(self, records: Iterable[Record]) -> None:
        """Queue the records of one key."""
        values = self._choice.of(records)
        self.counts.values_dropped = self._choice.dropped
        if not values:
            self.counts.expired += 1
            return
        if self._targets.is_container(values[0]):
            self._add_container(values[0])
            return
        values = [joined(each, self._values_of) for each in values]
        self._batch.append(values)
        self._batch_bytes += sum(len(each.value) + len(each.stamps) for each in values)
        count_max = PART
        if self._condition == IF_ABSENT:
            count_max = min(PART, self._present[values[0].bucket].keys_per_batch)
        if len(self._batch) >= count_max or self._batch_bytes >= _BATCH_BYTES:
            self.flush()

    def flush(self) -> None:
        """Write what is queued.

        Raises
        ------
        DynakvError
            The first write that failed; the other keys of the batch are completed before.
        """
        for loader in self._loaders.values():
            loader.flush()
        groups: dict[tuple[str, bytes, str, bool, Expiry], list[list[Record]]] = {}
        for values in self._batch:
            first = values[0]
            content_type = first.content_type if len(values) == 1 else _PENDING
            terms = (first.bucket, first.collection, content_type, first.is_typed, first.expiry)
            groups.setdefault(terms, []).append(values)
        self._batch, self._batch_bytes = [], 0
        # Unlike put_many, this has all groups in flight together: each key may have its own expiry.
        started = []
        for (_, _, content_type, is_typed, expiry), group in groups.items():
            handle = self._handle(group[0][0], content_type)
            items = [(first.key, first.value, first.stamps) for first, *_ in group]
            if is_typed:
                condition = ONLY_IF_ABSENT if self._condition == IF_ABSENT else ALWAYS
                for values, (key, value, _) in zip(group, items, strict=True):
                    with about(values[0]):
                        steps = steps_for(content_type, value, expiry)
                        batch = handle._start_operate(key, steps, handle._options, 0, condition)
                    started.append(([values], batch, handle._wrote_many([(key, value)], batch)))
                continue
            options = handle._options._of_owners
            batch = handle._start_put(items, options, 0, None, self._condition, expiry)
            started.append((group, batch, handle._wrote_many(items, batch)))
        failure: DynakvError | None = None
        for group, batch, outcomes in started:
            batch.wait()
            for values, outcome in zip(group, outcomes, strict=True):
                try:
                    if failure is None or len(values) == 1:
                        self._complete(values, outcome)
                except DynakvError as error:
                    failure = failure or error
        if failure is not None:
            raise failure

    def _add_container(self, record: Record) -> None:
        name, content_type = record.bucket, record.content_type
        if name not in self._loaders:
            bucket = self._client.bucket(name)
            requests = Requests(bucket._connection, bucket._time(bucket._options))
            self._loaders[name] = ContainerLoader(
                requests,
                name_bytes(name),
                partial(self._count, name),
                overwrite=self._condition == OVERWRITE,
            )
        ttl, at_ms = record.expiry
        at_ms = int((self._client._connection.wall_clock() + ttl) * 1000) if ttl else at_ms
        elements = elements_of(content_type, self._values_of(record))
        self._loaders[name].add(Content(record.key, KINDS[content_type], at_ms, elements))

    def _count(self, bucket: str, _key: bytes, outcome: Loaded) -> None:
        if outcome is Loaded.WRITTEN:
            self.counts.written_to[bucket] += 1
        elif outcome is Loaded.DIFFERENT:
            self.counts.left_alone += 1
        else:
            self.counts.there_already += 1

    def _complete(self, values: list[Record], outcome: dynakv.PutResult | DynakvError) -> None:
        found = outcome.result if isinstance(outcome, ConditionFailed) else None
        size = 0 if found is None else sum(len(sibling.raw) for sibling in found.siblings)
        self._present[values[0].bucket].add(1, size)
        if found is not None:
            self._meet_existing(values, found)
        elif isinstance(outcome, DynakvError):
            with about(values[0]):
                raise outcome
        elif len(values) > 1:
            self._add_siblings(values[0], outcome.context, values[1:])
        else:
            self.counts.written_to[values[0].bucket] += 1

    def _meet_existing(self, values: list[Record], found: dynakv.GetResult[bytes]) -> None:
        present = {sibling.raw for sibling in found.siblings}
        missing = [each for each in values if each.value not in present]
        if values[0].is_typed:
            missing = [
                each for each in values if not holds_same(found, each.content_type, each.value)
            ]
        # An application may have given a value that content type itself.
        is_final = len(values) == 1 and values[0].content_type == _PENDING
        for sibling in () if is_final else found.siblings:
            if sibling.content_type == _PENDING and sibling.raw == values[0].value:
                return self._add_siblings(values[0], sibling.context, missing)
        if missing:
            self.counts.left_alone += 1
        else:
            self.counts.there_already += 1
        return None

    def _add_siblings(self, first: Record, pending: Context | None, others: list[Record]) -> None:
        for record in others:
            self._put(record, None)
        self._put(first, pending)
        self.counts.written_to[first.bucket] += 1
        self.counts.with_siblings += 1

    def _handle(self, record: Record, content_type: str) -> KeyOperations[bytes]:
        bucket = raw_bucket(self._client, record.bucket, content_type)
        return bucket.collection(record.collection) if record.collection else bucket

    def _put(self, record: Record, context: Context | None) -> None:
        with about(record), warnings.catch_warnings(action="ignore", category=SiblingsWarning):
            handle = self._handle(record, record.content_type)
            item = record.key, record.value, record.stamps
            batch = handle._start_put((item,), handle._options, 0, context, PLAIN, record.expiry)
            batch.wait()
            handle._wrote(item, batch)
