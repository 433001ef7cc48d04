"""Chooses the values that a key gets from its records in an import."""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from itertools import chain, islice

from dynakv import ConfigError, DynakvError, TooManySiblings, ValueTooLarge
from dynakv._data.requests import reworded
from dynakv._import.records import Record
from dynakv._import.targets import Targets
from dynakv._import.text_input import line_title
from dynakv._import.typed_json import ENTRIES_MAX

__all__ = ["ValueChoice", "ValuesOf", "about", "joined", "located"]

# Staging.values_of.
ValuesOf = Callable[[Record], Iterable[bytes]]

_KEY_BYTES_MAX = 32 << 20  # more than a node accepts for the siblings of one key
_VALUE_OVERHEAD_BYTES = 512


def _end_ms(record: Record, now: float) -> float:
    """Return when a record would expire if it were written now."""
    ttl, at_ms = record.expiry
    return (now + ttl) * 1000 if ttl else at_ms or math.inf


def located(error: DynakvError, record: Record) -> DynakvError:
    """Return the error with the line and the key in its message."""
    cause = error.message
    if isinstance(error, TooManySiblings):
        cause = (
            "the file has more values for this key than the sibling limit allows; import it "
            "with --overwrite and --repeated last or first"
        )
    line = f"{line_title(record.line)}, " if record.line else ""
    return reworded(error, f"{line}key {record.title}: {cause}")


@contextmanager
def about(record: Record) -> Iterator[None]:
    """Name the line and the key in the errors of a block."""
    try:
        yield
    except DynakvError as error:
        raise located(error, record) from None


def joined(record: Record, values_of: ValuesOf) -> Record:
    """Return a set or map as one record, for a bucket that limits their size."""
    if not record.rest:
        return record
    elements = []
    for value in values_of(record):
        elements += json.loads(value)
        if len(elements) > ENTRIES_MAX:
            raise ValueTooLarge(
                f"a set or map of more than {ENTRIES_MAX:,} entries needs a bucket that was "
                "created with --conflict strong --single-partition"
            )
    return record._replace(value=json.dumps(elements).encode(), rest=0)


class ValueChoice:
    """Applies --repeated, expiry and the bucket's conflict policy."""

    def __init__(self, targets: Targets, repeated: str, wall_clock: Callable[[], float]) -> None:
        self._targets, self._wall_clock = targets, wall_clock
        self._repeated = repeated
        self.dropped = 0
        """Records that lost against another one for the same key."""

    def of(self, records: Iterable[Record]) -> list[Record]:
        """Return the distinct, unexpired values that a key is to have."""
        records = iter(records)
        first = list(islice(records, 2))
        if len(first) == 1 and not first[0].expiry.at_ms:  # there is nothing to choose
            return first
        values: dict[tuple[bytes, str, int, bytes], Record] = {}
        size, now = 0, self._wall_clock()
        for record in chain(first, records):
            if values and self._repeated != "siblings":
                self.dropped += 1
                if self._repeated == "first":
                    continue
                values.clear()
                size = 0
            has_stamps = record.stamps and self._targets.kind_of(record.bucket) == "siblings"
            stamps = record.stamps if has_stamps else b""
            same = record.value, record.content_type, record.rest, stamps
            size += 0 if same in values else len(record.value) + len(stamps) + _VALUE_OVERHEAD_BYTES
            values[same] = max(record, values.get(same, record), key=lambda it: _end_ms(it, now))
            if size > _KEY_BYTES_MAX and len(values) > 1:
                self._live(values.values(), now)
                with about(record):
                    raise TooManySiblings
        return self._live(values.values(), now)

    def _live(self, values: Iterable[Record], now: float) -> list[Record]:
        """Return the unexpired values, or raise if the bucket cannot keep them all."""
        live = [each for each in values if each.expiry.ttl or _end_ms(each, now) > now * 1000]
        if len(live) > 1 and (kind := self._targets.kind_of(live[0].bucket)) != "siblings":
            with about(live[1]):
                raise ConfigError(
                    f"{line_title(live[0].line)} has another value, and this {kind} bucket keeps "
                    "only one; choose it with --repeated last or first"
                )
        return live
