"""Records sorted by key in a temporary file, so that import needs little memory for any input."""

from __future__ import annotations

import sqlite3
import zlib
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager
from itertools import groupby
from operator import attrgetter
from typing import Any

from dynakv import StorageError
from dynakv._common.expiry import Expiry
from dynakv._common.names import name_bytes, name_from
from dynakv._import.records import Record
from dynakv._import.text_input import LineError

__all__ = ["Staging", "staged"]

_KEY = "bucket, collection, key_hash, key"
_PLACE = attrgetter("bucket", "collection", "key", "content_type")


def _parts_error(line: int, first: Record) -> LineError:
    return LineError(
        line,
        f"a part of the key {first.title} is missing or out of order; keep the lines of a key as "
        "dynakv export wrote them",
    )


def _row(record: Record) -> tuple[Any, ...]:
    line, bucket, collection, key, value, content_type, is_typed, expiry, _, rest, stamps, *_ = (
        record
    )
    place = name_bytes(bucket), collection, key
    typed = name_bytes(content_type), is_typed
    return line, *place, value, *typed, *expiry, rest, stamps, zlib.crc32(key)


def _record(row: tuple[Any, ...]) -> Record:
    line, bucket, collection, key, value, content_type, is_typed, ttl, at_ms, rest, stamps, _ = row
    place = name_from(bucket), collection, key
    typed = name_from(content_type), bool(is_typed)
    return Record(line, *place, value, *typed, Expiry(ttl, at_ms), rest=rest, stamps=stamps)


class Staging:
    """All records of one input."""

    def __init__(self, database: sqlite3.Connection, records: Iterable[Record]) -> None:
        self._database = database
        database.execute(
            "CREATE TABLE records (line, bucket, collection, key, value, content_type, is_typed, "
            "ttl, expires_at_ms, rest, stamps, key_hash)"
        )
        database.execute("CREATE TABLE parts (rest, number, value, PRIMARY KEY (rest, number))")
        database.executemany(
            "INSERT INTO records VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            map(_row, self._firsts(records)),
        )
        database.execute(f"CREATE INDEX by_key ON records ({_KEY})")

    def _firsts(self, records: Iterable[Record]) -> Iterator[Record]:
        """Yield one record for each value, and set aside those that continue one."""
        first: Record | None = None
        end = total = 0
        for number, record in enumerate(records, 1):
            offset, next_end, next_total = record.part or (0, 0, 0)
            if first is None:
                first, total = record._replace(rest=number) if record.part else record, next_total
                yield first
            else:
                row = first.rest, number, record.value
                self._database.execute("INSERT INTO parts VALUES (?, ?, ?)", row)
            if (offset, next_total) != (end, total) or _PLACE(record) != _PLACE(first):
                raise _parts_error(record.line, first)
            first, end = (None, 0) if next_end == total else (first, next_end)
        if first is not None:
            raise _parts_error(first.line, first)

    def values_of(self, record: Record) -> Iterator[bytes]:
        """Yield the value of a record from `by_key`, and those of the records that continue it."""
        yield record.value
        if record.rest:
            query = "SELECT value FROM parts WHERE rest = ? ORDER BY number"
            yield from (value for (value,) in self._database.execute(query, (record.rest,)))

    def first_repetition(self) -> tuple[bytes, int, int] | None:
        """Return a key that appears more than once, with its first and its last line."""
        found: tuple[bytes, int, int] | None = self._database.execute(
            f"SELECT key, min(line), max(line) FROM records GROUP BY {_KEY} "
            "HAVING count(*) > 1 ORDER BY 3 LIMIT 1"
        ).fetchone()
        return found

    def redirect(self, bucket: str) -> None:
        """Move all records to this bucket."""
        self._database.execute("UPDATE records SET bucket = ?", (name_bytes(bucket),))

    def key_count(self) -> int:
        """Return the number of distinct keys."""
        query = f"SELECT count(*) FROM (SELECT 1 FROM records GROUP BY {_KEY})"
        return int(self._database.execute(query).fetchone()[0])

    def by_key(self) -> Iterator[Iterator[Record]]:
        """Yield the records of each key, in the order of the input.

        A bucket's or collection's keys come in the order of a hash, as `SizeEstimate` needs them.
        """
        rows = self._database.execute(f"SELECT * FROM records ORDER BY {_KEY}, rowid")
        records = map(_record, rows)
        return (group for _, group in groupby(records, attrgetter("bucket", "collection", "key")))


@contextmanager
def staged(records: Iterable[Record]) -> Iterator[Staging]:
    """Read all records into a temporary database, which SQLite removes however the process ends.

    Raises
    ------
    StorageError
        The temporary file cannot be written.
    """
    try:
        with closing(sqlite3.connect("")) as database:
            yield Staging(database, records)
    except sqlite3.OperationalError as error:
        raise StorageError(
            f"cannot sort the input in a temporary file: {error}; set TMPDIR to a directory with "
            "as much free space as the input needs"
        ) from None
