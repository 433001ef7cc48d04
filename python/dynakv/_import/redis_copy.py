"""Copies a running Redis in passes, until one finds nothing to change.

Each pass compares every key of the source with the target, and writes those that differ. So the
second pass verifies the first, and also copies what has changed meanwhile. Without `overwrite`, a
key is replaced or deleted only if it still holds what the source had in an earlier pass.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import islice

from dynakv._backup.containers import Content, Held
from dynakv._backup.elements import Digest, Element, in_parts
from dynakv._import.redis_caveats import EXPIRING_FIELDS, SURPLUS, Caveats, caveat_of
from dynakv._import.redis_source import (
    BATCH_BYTES,
    PAGE_ELEMENTS,
    KeyChanged,
    RedisSource,
    SourceKey,
)
from dynakv._import.redis_target import RedisTarget

__all__ = ["RedisCopy"]

PASSES_MAX = 4
# Redis reports a remaining time, so each read of one expiry gives a slightly different moment.
_EXPIRY_TOLERANCE_MS = 2000
_CHANGING = "it kept changing; stop the writers of the source, and import again with --overwrite"
_DIFFERENT = "the bucket has another value or expiry, which --overwrite replaces"


class _RefusedError(Exception):
    """The target cannot hold an element."""


class RedisCopy:
    """One run. `ledger` is an empty database, which gets a row for each key."""

    def __init__(
        self,
        source: RedisSource,
        target: RedisTarget,
        ledger: sqlite3.Connection,
        *,
        overwrite: bool,
    ) -> None:
        self._source, self._target, self._ledger = source, target, ledger
        source.wall_clock = target._client._connection.wall_clock
        self._overwrite = overwrite
        self._pass = 0
        self._is_settled = False
        self.caveats = Caveats(ledger)
        ledger.execute("CREATE TABLE keys (key PRIMARY KEY, pass, problem, digest, is_written)")

    def run(self, report: Callable[[str, int], None]) -> None:
        """Copy and verify; `report` receives the stage, and the number of its keys so far."""
        while not self._is_settled and self._pass < PASSES_MAX:
            self._pass, self._is_settled, done = self._pass + 1, True, 0
            stage = ("copying", "verifying", "verifying again")[min(self._pass - 1, 2)]
            report(stage, 0)
            for page in self._source.pages():
                for batch in self._batches(page):
                    if self._is_large(batch[0]):
                        self._copy_large(batch[0], partial(report, stage, done))
                    else:
                        self._copy_small(batch)
                    done += len(batch)
                    report(stage, done)
            self._remove_vanished()
        for keys in self._target.pages():
            unknown = [key for key in keys if not self._is_known(key)]
            for key in self._target.existing(unknown):
                self.caveats.add(key, SURPLUS)

    def count(self, *, is_written: bool) -> int:
        """Return the number of verified keys that this run has written, or has not."""
        query = "SELECT count(*) FROM keys WHERE problem IS NULL AND is_written = ?"
        return int(self._ledger.execute(query, (is_written,)).fetchone()[0])

    def problems(self) -> Iterator[tuple[bytes, str]]:
        """Yield each key that is not known to be copied, and the reason."""
        return self._ledger.execute(
            "SELECT key, problem FROM keys WHERE problem NOT NULL ORDER BY 1"
        )

    def _is_large(self, key: SourceKey) -> bool:
        is_large = key.size > PAGE_ELEMENTS or key.weight > BATCH_BYTES
        return is_large and key.type != "value" and self._target.has_containers

    def _is_known(self, key: bytes) -> bool:
        return bool(self._ledger.execute("SELECT 1 FROM keys WHERE key = ?", (key,)).fetchone())

    def _inspect(self, contents: Sequence[tuple[SourceKey, list[Element]]]) -> None:
        """Note the keys whose copies will not work as they do in Redis."""
        for key, elements in contents:
            if caveat := caveat_of(key.type, elements):
                self.caveats.add(key.key, caveat)
        hashes = [(key.key, elements) for key, elements in contents if key.type == "map"]
        for name in self._source.with_expiring_fields(hashes):
            self.caveats.add(name, EXPIRING_FIELDS)

    def _batches(self, page: Sequence[SourceKey]) -> Iterator[list[SourceKey]]:
        """Yield the keys that can be copied; a large one alone."""
        batch: list[SourceKey] = []
        size = 0
        for key in page:
            if key.is_supported:
                self._target.check_type(key.type)
            if obstacle := self._target.obstacle(key):
                self._note(key.key, obstacle)
            elif self._is_large(key):
                yield [key]
            else:
                batch.append(key)
                size += key.weight
                if size >= BATCH_BYTES:
                    yield batch
                    batch, size = [], 0
        if batch:
            yield batch

    def _copy_small(self, keys: list[SourceKey]) -> None:
        all_elements = self._source.read_small(keys)
        all_held = self._target.held([each.key for each in keys])
        writes, copied = [], []
        for key, elements, held in zip(keys, all_elements, all_held, strict=True):
            if elements is None:
                self._note_change(key.key)
            elif obstacle := self._target.obstacle(key, elements):
                self._note(key.key, obstacle)
            elif elements:
                copied.append((key, elements))
                if self._needs_write(key, digest := Digest.of(key.type, elements), held):
                    writes.append((Content(key.key, key.type, key.expires_at_ms, elements), held))
                    self._note_change(key.key, digest)
        self._inspect(copied)
        self._target.write_small(writes)

    def _copy_large(self, key: SourceKey, report: Callable[[], None]) -> None:
        """Read the key twice, and commit the second read only if it equals the first."""

        def elements() -> Iterator[Element]:
            for part in in_parts(self._source.read_large(key)):
                if obstacle := self._target.obstacle(key, part):
                    raise _RefusedError(obstacle)
                self._inspect([(key, part)])
                yield from part
                report()

        try:
            first, second = Digest.of(key.type, elements()), Digest(key.type)
            if first.count != key.size:
                raise KeyChanged
            (held,) = self._target.held([key.key])
            if self._needs_write(key, first, held):
                content = Content(key.key, key.type, key.expires_at_ms, second.passing(elements()))
                is_written = self._target.write_large(content, held, lambda: first == second)
                self._note_change(key.key, first if is_written else None)
        except KeyChanged:
            self._note_change(key.key)
        except _RefusedError as error:
            self._note(key.key, str(error))

    def _needs_write(self, key: SourceKey, digest: Digest, held: Held | None) -> bool:
        """Compare a key with the target, and note the outcome unless it is to be written."""
        if held is None:
            margin_ms = _EXPIRY_TOLERANCE_MS if self._pass > 1 else 0  # it may expire first here
            return not 0 < key.expires_at_ms <= self._source.wall_clock() * 1000 + margin_ms
        is_on_time = abs(held.expires_at_ms - key.expires_at_ms) <= _EXPIRY_TOLERANCE_MS
        if is_on_time and held.type == key.type and held.digest() == digest:
            self._note(key.key, None, digest)
        elif self._overwrite or self._is_copy(key.key, held):
            return True
        else:
            self._note(key.key, _DIFFERENT)
        return False

    def _is_copy(self, key: bytes, held: Held) -> bool:
        """Return whether the target holds what an earlier pass has written or verified."""
        row = self._ledger.execute("SELECT digest FROM keys WHERE key = ?", (key,)).fetchone()
        return row is not None and row[0] is not None and row[0] == repr(held.digest())

    def _remove_vanished(self) -> None:
        query = "SELECT key FROM keys WHERE pass < ? AND digest NOT NULL"
        vanished = (key for (key,) in self._ledger.execute(query, (self._pass,)))
        while keys := list(islice(vanished, PAGE_ELEMENTS // 10)):
            for key, held in zip(keys, self._target.held(keys), strict=True):
                if held and self._is_copy(key, held):
                    self._target.delete(key, held)
        self._ledger.execute("DELETE FROM keys WHERE pass < ?", (self._pass,))

    def _note_change(self, key: bytes, written: Digest | None = None) -> None:
        """Leave the key for the next pass to verify."""
        self._is_settled = False
        self._note(key, _CHANGING, written, is_written=written is not None)

    def _note(
        self,
        key: bytes,
        problem: str | None,
        digest: Digest | None = None,
        *,
        is_written: bool = False,
    ) -> None:
        self._ledger.execute(
            "INSERT INTO keys VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT (key) DO UPDATE SET "
            "pass = ?2, problem = ?3, digest = coalesce(?4, digest), is_written = is_written OR ?5",
            (key, self._pass, problem, digest and repr(digest), is_written),
        )
