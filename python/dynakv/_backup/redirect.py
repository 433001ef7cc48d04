"""Directs the keys of one bucket to another, which may have another conflict policy."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace

from dynakv import _core
from dynakv._backup.elements import Part
from dynakv._backup.format import Record, Settings
from dynakv._backup.source import Source
from dynakv._common.escapes import quoted
from dynakv._common.item_keys import KeyName, bucket_of, is_item_keyspace
from dynakv._common.names import name_from
from dynakv._common.reading import counted

_TYPED = ("crdt", "strong")
_NAMED_MAX = 5


@dataclass
class _Keys:
    """Counts keys, and names the first few."""

    count: int = 0
    names: list[str] = field(default_factory=list)

    def add(self, keyspace: bytes, key: bytes) -> None:
        self.count += 1
        if len(self.names) < _NAMED_MAX:
            parts = KeyName.from_stored(keyspace, key)[1:]
            self.names.append("/".join(map(quoted, filter(None, parts))))

    def __str__(self) -> str:
        more = ", ..." if self.count > len(self.names) else ""
        return f"{counted(self.count, 'key')}: {', '.join(self.names)}{more}"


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
        self._left_out, self._reduced = _Keys(), _Keys()

    @property
    def may_lose(self) -> bool:
        """Whether the source can have data that the target's conflict policy cannot hold."""
        old, new = self._from["conflict"], self._to["conflict"]
        return (
            (old != new and (old == "siblings" or new == "lww"))
            or (old in _TYPED and new not in _TYPED)
            or bool(self._from.get("single_partition") and not self._to.get("single_partition"))
        )

    @property
    def missing(self) -> list[str]:
        """What the target cannot hold of the records that were read last."""
        target = f"bucket {name_from(self._target)!r} has conflict={self._to['conflict']!r}"
        losses = ("cannot hold", self._left_out), ("keeps only the last sibling of", self._reduced)
        return [f"{target}, and {verb} {keys}" for verb, keys in losses if keys.count]

    def source(self) -> Source:
        """Return a source with only the target, and without users and defaults of its own."""
        buckets = dict(self._present.buckets)
        if self._has_own_properties:
            buckets[self._target] = self._to
        return replace(
            self._source,
            settings=replace(self._present, buckets=buckets, users={}),
            buckets={self._target},
            records=self._records,
        )

    def _records(self) -> Iterator[Record]:
        self._left_out, self._reduced = _Keys(), _Keys()
        for keyspace, key, saved in self._source.records():
            part = Part.of(saved) if self._from.get("single_partition") else None
            if part is not None:
                stored = saved if self._to.get("single_partition") else None
            elif self._to["conflict"] == "lww" and is_item_keyspace(keyspace):
                stored = None
            elif self._from["conflict"] == self._to["conflict"]:
                stored = saved
            else:
                now_ms = int(self._wall_clock() * 1000)
                stored, is_reduced = _core.convert_stored(self._to["conflict"], saved, now_ms)
                if is_reduced:
                    self._reduced.add(keyspace, key)
            if stored is not None:
                yield self._target + keyspace.removeprefix(bucket_of(keyspace)), key, stored
            elif part is None or part.offset == 0:
                self._left_out.add(keyspace, key)
