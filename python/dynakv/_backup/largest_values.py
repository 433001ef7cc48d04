"""Restores values so close to the limit of 16 MiB that their object is too large for a merge.

Such a value is alone in its object (node/disk/restore_writes.cc), and is written by a put.
"""

from __future__ import annotations

from dynakv import _core
from dynakv._backup.format import Record
from dynakv._backup.requests import Requests
from dynakv._common.arguments import VALUE_BYTES_MAX
from dynakv._common.exceptions import ConditionFailed
from dynakv._common.expiry import Expiry
from dynakv._common.options import RequestOptions
from dynakv._data.conditions import IF_CONTEXT, PLAIN


def is_too_large(merge: Record) -> bool:
    """Return whether a node would refuse the merge."""
    return len(merge[2]) > VALUE_BYTES_MAX


def put_largest(requests: Requests, merges: list[Record], context: _core.Context) -> bool:
    """Put the values of one key in place of `context`; False if it was written meanwhile."""
    connection, condition = requests.connection, IF_CONTEXT
    for bucket, key, encoded in merges:
        raw, content_type, at_ms = _core.only_value(encoded)
        batch = connection.native.put(
            bucket,
            [(key, raw)],
            content_type,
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
