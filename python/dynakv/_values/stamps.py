"""Field stamps, which say when each field of a record was last changed, and their stored form.

A stamp is a hybrid timestamp, like `Sibling.written_at_packed`. Each write gives one stamp, which
is higher than all that it has read, to the fields that it changes or removes. Fields are named as
in the stored JSON.

The stored format is the JSON array `[writes, record]`, compressed with zlib from 160 bytes on.
`writes` lists the stamps in ascending order. Each is Unix milliseconds times 65,536, plus
microseconds times 64, plus a tie-breaker, or `[stamp, actor, counter]` with the dot of its write.
`record` is `[base, fields]` or `[base, fields, cleared]`, whose numbers are indexes into `writes`:

    fields    by name: a stamp, or the `record` of a nested object. A name that the value lacks is
              a removal.
    base      the stamp of the value's other fields
    cleared   when all other fields were removed

A value with unreadable stamps counts as one without stamps.
"""

from __future__ import annotations

import json
import operator
import zlib
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple, TypeAlias

from dynakv import _core

_Dot: TypeAlias = tuple[int, int]
# A stored value: its bytes, its encoded stamps, its write time, its dot, and the context of the
# read that has returned it. It is not a NamedTuple, because each read of a record makes one.
Version: TypeAlias = tuple[bytes, bytes, int, _Dot | None, _core.Context | None]
# The dots of the writes that gave these stamps, by which a put that has lost its read finds the
# changes that were made since.
Dots: TypeAlias = dict[int, _Dot]

# Of a field that a record has never had.
NONE = -1
_COMPRESSED_FROM = 160
_PLAIN_BYTES_MAX = 32 * _core.STAMP_BYTES_MAX

_encode = json.JSONEncoder(separators=(",", ":")).encode


class Stamps(NamedTuple):
    """The stamps of a record, or of one that is nested in it."""

    # Of the fields that the record has, unless they are listed.
    base: int
    # A field that is listed here, and that the record lacks, was removed.
    fields: dict[str, int | Stamps]
    # Of the fields that the record lacks, unless they are listed: when it was removed as a whole.
    cleared: int = NONE

    def of(self, name: str, *, is_held: bool) -> Stamps:
        """Return the stamps of a field, as if it were a record."""
        entry = self.fields.get(name, self.base if is_held else self.cleared)
        return entry if isinstance(entry, Stamps) else Stamps(entry, {}, self.cleared)

    @property
    def latest(self) -> int:
        """The stamp of the record as a whole."""
        return max(self.every()) if self.fields else self.base

    def every(self) -> Iterator[int]:
        yield self.base
        if self.cleared != NONE:
            yield self.cleared
        for entry in self.fields.values():
            if isinstance(entry, Stamps):
                yield from entry.every()
            else:
                yield entry


def name_of(key: object) -> str:
    """Return the name under which a key of a dict is stamped."""
    return key if isinstance(key, str) else repr(key)


def encode(stamps: Stamps, dots: Dots) -> bytes:
    used = sorted(set(stamps.every()))
    indexes = {stamp: index for index, stamp in enumerate(used)}

    def tree(part: Stamps) -> list[Any]:
        fields = {
            name: tree(entry) if isinstance(entry, Stamps) else indexes[entry]
            for name, entry in part.fields.items()
        }
        return [indexes[part.base], fields] + [indexes.get(part.cleared)] * (part.cleared != NONE)

    writes = [[stamp, *dots[stamp]] if stamp in dots else stamp for stamp in used]
    text = _encode([writes, tree(stamps)]).encode()
    return zlib.compress(text, 1) if _COMPRESSED_FROM <= len(text) <= _PLAIN_BYTES_MAX else text


def decode(version: Version) -> tuple[Stamps, Dots]:
    """Return the stamps of a value. Without readable ones, it has changed all of its fields."""
    _, encoded, written_at, dot, context = version
    stamps = Stamps(written_at, {})
    dots: Dots = {}
    if encoded:
        with suppress(
            ValueError, TypeError, LookupError, AttributeError, RecursionError, zlib.error
        ):
            stamps, dots = _decoded(encoded)
    if dot is not None:
        if context is not None:  # a restored or imported value has the dots of another history
            dots = {stamp: its if context._covers(its) else dot for stamp, its in dots.items()}
        dots.setdefault(stamps.latest, dot)  # a writer does not know its own dot
    return stamps, dots


def _decoded(encoded: bytes) -> tuple[Stamps, Dots]:
    if not encoded.startswith(b"["):
        encoded = zlib.decompressobj().decompress(encoded, _PLAIN_BYTES_MAX)
    writes, root = json.loads(encoded)
    used = [operator.index(each[0] if isinstance(each, list) else each) for each in writes]
    dots = {
        each[0]: (operator.index(each[1]) % 2**64, operator.index(each[2]) % 2**64)
        for each in writes
        if isinstance(each, list)
    }

    def tree(base: int, fields: dict[str, Any], cleared: int | None = None) -> Stamps:
        entries: dict[str, int | Stamps] = {
            name: tree(*entry) if isinstance(entry, list) else used[entry]
            for name, entry in fields.items()
        }
        return Stamps(used[base], entries, NONE if cleared is None else used[cleared])

    return tree(*root), dots
