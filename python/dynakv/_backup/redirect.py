"""Directs the keys of one bucket to another, which may have another conflict policy."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from dynakv import _core
from dynakv._backup.elements import Part
from dynakv._backup.format import Properties, Record, Settings
from dynakv._backup.source import Source
from dynakv._common.escapes import quoted
from dynakv._common.item_keys import KeyName, bucket_of, is_item_keyspace
from dynakv._common.names import name_from
from dynakv._common.reading import counted

_TYPED = ("crdt", "strong")
_NAMED_MAX = 5


def losses(source: Properties, target: Properties) -> list[str]:
    """Say what a bucket with the target's conflict policy cannot keep of one with the source's.

    Examples
    --------
    >>> losses({"conflict": "siblings"}, {"conflict": "crdt"})
    ['a key with siblings keeps only the one that was written last']
    >>> losses({"conflict": "lww"}, {"conflict": "strong"})
    []
    """
    lost = []
    if source["conflict"] == "siblings" != target["conflict"]:
        lost.append("a key with siblings keeps only the one that was written last")
    if source["conflict"] in _TYPED and target["conflict"] not in _TYPED:
        lost.append("counters become plain values, and sets and maps are left out")
    if target["conflict"] == "lww" != source["conflict"]:
        lost.append("collections are left out")
    if source.get("single_partition") and not target.get("single_partition"):
        lost.append("Redis sets, hashes, lists, sorted sets and streams are left out")
    return lost


class Redirect:
    """A target without keys and properties gets those of the source; any other keeps its own."""

    def __init__(
        self,
        source: Source,
        names: tuple[bytes, bytes],
        present: Settings,
        occupied: set[bytes],
        wall_clock: Callable[[], float],
    ) -> None:
        bucket, self._target = names
        self._source, self._present, self._wall_clock = source, present, wall_clock
        self._from = source.settings.properties(bucket)
        self._is_new = self._target not in occupied and self._target not in present.buckets
        self._to = self._from if self._is_new else present.properties(self._target)
        self._has_own_properties = self._is_new and (
            bucket in source.settings.buckets
            or self._from["conflict"] != present.defaults["conflict"]
        )
        self._left_out: list[str] = []
        self._left_out_count = 0

    @property
    def warnings(self) -> list[str]:
        """What the target's conflict policy loses."""
        target = f"bucket {name_from(self._target)!r} has conflict={self._to['conflict']!r}"
        if self._to["conflict"] == self._from["conflict"]:
            target += " without single_partition"
        return [f"{target}, so {each}" for each in losses(self._from, self._to)]

    @property
    def missing(self) -> list[str]:
        """The keys so far that the target cannot hold."""
        if not self._left_out:
            return []
        more = ", ..." if self._left_out_count > len(self._left_out) else ""
        return [
            f"bucket {name_from(self._target)!r} cannot hold "
            f"{counted(self._left_out_count, 'key')}: {', '.join(self._left_out)}{more}"
        ]

    def source(self) -> Source:
        """Return a source with only the target, and without users and defaults of its own."""
        buckets = dict(self._present.buckets)
        if self._has_own_properties:
            buckets[self._target] = self._to
        return replace(
            self._source,
            settings=replace(self._present, buckets=buckets, users={}),
            buckets={self._target},
            records=self._records(),
            notes=[*self._source.notes, *self.warnings],
        )

    def _records(self) -> Iterator[Record]:
        for keyspace, key, saved in self._source.records:
            part = Part.of(saved) if self._from.get("single_partition") else None
            if part is not None:
                stored = saved if self._to.get("single_partition") else None
            elif self._to["conflict"] == "lww" and is_item_keyspace(keyspace):
                stored = None
            elif self._from["conflict"] == self._to["conflict"]:
                stored = saved
            else:
                now_ms = int(self._wall_clock() * 1000)
                stored = _core.convert_stored(self._to["conflict"], saved, now_ms)
            if stored is not None:
                yield self._target + keyspace.removeprefix(bucket_of(keyspace)), key, stored
            elif part is None or part.offset == 0:
                self._leave_out(KeyName.from_stored(keyspace, key))

    def _leave_out(self, name: KeyName) -> None:
        self._left_out_count += 1
        if len(self._left_out) < _NAMED_MAX:
            self._left_out.append("/".join(map(quoted, filter(None, name[1:]))))
