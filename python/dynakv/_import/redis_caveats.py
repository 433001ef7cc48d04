"""Keys that an import of Redis leaves in the bucket, but that may not work as expected."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator, Sequence

from dynakv._backup.elements import Element, score_in
from dynakv._common.escapes import quoted
from dynakv._common.reading import counted

__all__ = ["EXPIRING_FIELDS", "SURPLUS", "Caveats", "caveat_of"]

SURPLUS = (
    "not in the source, and not deleted from the bucket. A queue from an earlier import would run "
    "its jobs again; delete such keys, or run FLUSHDB on the copy and import again"
)
EXPIRING_FIELDS = "fields with their own expiry are permanent in the copy, which has no HEXPIRE"
_HYPERLOGLOG = "a HyperLogLog is copied as a string, and PFADD, PFCOUNT and PFMERGE do not exist"
_GEOSPATIAL = (
    "the scores look like those of a geospatial index, which is copied as a sorted set; the GEO "
    "commands do not exist"
)

_HYPERLOGLOG_HEADER_BYTES = 16
# A position has 52 bits. Lower numbers lie in the far South Pacific, and include times in ms.
_GEOHASHES = range(1 << 46, 1 << 52)
_SHOWN_KEYS = 5
_SHOWN_KEY_BYTES = 60


def _is_geohash(score: float) -> bool:
    return score.is_integer() and int(score) in _GEOHASHES


def caveat_of(kind: str, elements: Sequence[Element]) -> str | None:
    """Return why a key with these elements needs commands that only Redis has."""
    if kind == "value":
        value = elements[0][0]
        has_header = value[:5] in (b"HYLL\0", b"HYLL\1") and len(value) > _HYPERLOGLOG_HEADER_BYTES
        return _HYPERLOGLOG if has_header else None
    if kind == "sorted_set" and all(_is_geohash(score_in(score)) for _, score in elements):
        return _GEOSPATIAL
    return None


class Caveats:
    """The keys of each caveat, in a table of the import's temporary database."""

    def __init__(self, ledger: sqlite3.Connection) -> None:
        self._ledger = ledger
        ledger.execute("CREATE TABLE caveats (caveat, key, PRIMARY KEY (caveat, key))")
        self._numbers: dict[str, int] = {}

    def add(self, key: bytes, caveat: str) -> None:
        number = self._numbers.setdefault(caveat, len(self._numbers))
        self._ledger.execute("INSERT OR IGNORE INTO caveats VALUES (?, ?)", (number, key))

    def __contains__(self, caveat: str) -> bool:
        return caveat in self._numbers

    def warnings(self) -> Iterator[str]:
        """Yield each caveat with the number of its keys, and the first of them."""
        for caveat, number in self._numbers.items():
            rows = "FROM caveats WHERE caveat = ?"
            (count,) = self._ledger.execute(f"SELECT count(*) {rows}", (number,)).fetchone()
            first = self._ledger.execute(
                f"SELECT key {rows} ORDER BY key LIMIT ?", (number, _SHOWN_KEYS)
            )
            names = [
                quoted(key[:_SHOWN_KEY_BYTES]) + "..." * (len(key) > _SHOWN_KEY_BYTES)
                for (key,) in first
            ]
            names += ["..."] * (count > _SHOWN_KEYS)
            yield f"{counted(count, 'key')} ({', '.join(names)}): {caveat}"
