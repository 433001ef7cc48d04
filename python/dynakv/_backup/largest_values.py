"""Restores values so close to the limit of 16 MiB that their object is too large for a merge.

Such a value is alone in its object (node/disk/restore_writes.cc), and is written by a put.
"""

from __future__ import annotations

import io
from typing import NamedTuple

from dynakv import _core
from dynakv._backup.format import Record
from dynakv._backup.requests import Requests
from dynakv._common.arguments import VALUE_BYTES_MAX
from dynakv._common.exceptions import ConditionFailed
from dynakv._common.expiry import Expiry
from dynakv._common.options import RequestOptions
from dynakv._data.requests import IF_CONTEXT, PLAIN

_HAS_EXPIRY = 2


class _Value(NamedTuple):
    raw: bytes
    content_type: bytes
    expires_at_ms: int


def _only_value(encoded: bytes) -> _Value:
    """Decode a valid object with one sibling; the grammar is in domain/object/object_format.h."""
    stream = io.BytesIO(encoded)

    def varint() -> int:
        byte = stream.read(1)[0]
        return byte if byte < 0x80 else (byte & 0x7F) | varint() << 7

    stream.read(2)  # version and kind
    for numbers in (1, 2, 1):  # the version vector, the isolated runs, and the sibling's dot
        for _ in range(varint()):
            stream.read(8)
            for _ in range(numbers):
                varint()
    flags, _written_at = stream.read(1)[0], stream.read(8)
    expires_at_ms = int.from_bytes(stream.read(8), "little") if flags & _HAS_EXPIRY else 0
    stream.read(8)  # the write ID
    content_type = stream.read(varint())
    return _Value(stream.read(varint()), content_type, expires_at_ms)


def is_too_large(merge: Record) -> bool:
    """Return whether a node would refuse the merge."""
    return len(merge[2]) > VALUE_BYTES_MAX


def put_largest(requests: Requests, merges: list[Record], context: _core.Context) -> bool:
    """Put the values of one key in place of `context`; False if it was written meanwhile."""
    connection, condition = requests.connection, IF_CONTEXT
    for bucket, key, encoded in merges:
        value = _only_value(encoded)
        at_ms = value.expires_at_ms
        batch = connection.native.put(
            bucket,
            [(key, value.raw)],
            value.content_type,
            RequestOptions()._of_owners.write_choices,
            requests.timeout,
            0,
            0,
            context,
            condition,
            Expiry(0, at_ms).ttl_from(connection.wall_clock) if at_ms else 0,
            at_ms,
        )
        batch.wait()
        try:
            batch.take_write()
        except ConditionFailed:
            return False
        condition = PLAIN
    return True
