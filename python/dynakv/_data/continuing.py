"""Completes a put from the values that it continues: with their unknown fields, and with stamps.

A put continues the values that its context was read with. Without a context, in a bucket with
siblings, it continues those that its session last saw (`BucketBase._note_seen`).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple, cast

from dynakv._common.arguments import checked_value
from dynakv._common.exceptions import ConfigError, DynakvError, ValueTooLarge
from dynakv._common.options import RequestOptions
from dynakv._core import Context, Got, empty_context
from dynakv._data.conditions import IF_CONTEXT, PLAIN
from dynakv._data.connection import NextTag
from dynakv._data.requests import BucketBase, PutItem
from dynakv._data.strong_requests import Waits
from dynakv._values.classes import with_unknown_fields
from dynakv._values.read_memory import Versions, read_memory
from dynakv._values.results import GetResult
from dynakv._values.siblings import versions_of
from dynakv._values.stamping import NOTHING_FOUND, Base

# By key: what to store in place of the encoded value, or why it cannot be stored.
Completed = dict[bytes, PutItem | DynakvError]


class _Read(NamedTuple):
    """The values whose unknown fields a put keeps, and what its stamps are compared with."""

    versions: Versions
    base: Base


def completed_items(
    bucket: BucketBase[Any],
    items: Sequence[PutItem],
    based_on: tuple[Context | None, int],
    options: RequestOptions,
    next_tag: NextTag,
) -> Waits[Completed]:
    """Return the items that get unknown fields or stamps, given a context and a condition."""
    stamper = bucket._stamper(bucket._resolver)
    reads: dict[bytes, _Read | DynakvError] = {}
    if based_on[1] in (PLAIN, IF_CONTEXT) and (stamper or bucket._keeps_fields):
        olds = _remembered(bucket, items, based_on[0], needs_times=stamper is not None)
        reads = {key: _Read(versions, Base(versions)) for key, versions in olds.items() if versions}
        if unknown := [key for key, versions in olds.items() if versions is None]:
            found = yield from bucket._peek_many(unknown, options, next_tag)
            reads.update(zip(unknown, (_read_in(it, based_on[0]) for it in found), strict=True))
    completed: Completed = {}
    for key, raw, *_ in items:
        read = reads.get(key, _Read((), Base()))
        if isinstance(read, DynakvError):
            completed[key] = read
            continue
        try:
            new = None
            if read.versions and bucket._keeps_fields:
                raws = [each[0] for each in read.versions]
                new = with_unknown_fields(bucket._codec, key, raw, raws)
            if stamper is not None:
                stored, stamps = stamper.stamped(key, new or raw, read.base, is_plain=new is None)
                completed[key] = key, checked_value(stored), stamps
            elif new is not None:
                completed[key] = key, checked_value(new)
        except (ConfigError, ValueTooLarge) as error:
            completed[key] = error
    return completed


def completed_item(
    bucket: BucketBase[Any],
    item: PutItem,
    based_on: tuple[Context | None, int],
    options: RequestOptions,
    next_tag: NextTag,
) -> Waits[PutItem | None]:
    """The same for a single put. Return None if the item stays as it is."""
    completed = yield from completed_items(bucket, (item,), based_on, options, next_tag)
    if isinstance(outcome := completed.get(item[0]), DynakvError):
        raise outcome
    return outcome


def _remembered(
    bucket: BucketBase[Any], items: Sequence[PutItem], context: Context | None, *, needs_times: bool
) -> dict[bytes, Versions | None]:
    """Return what each key continues; None if it must be read again."""
    flow, memory = bucket._flow(), read_memory()
    if context is None and not flow.number:
        return {}
    token = None if context is None else bytes(context)
    has_gaps = token is None and bucket._name in flow.unnoted

    def is_empty(key: bytes) -> bool:
        return context == empty_context(bucket._name, bucket._stored_key(key))

    def recall(key: bytes) -> Versions | None:
        versions = memory.find(token or bucket._session_key(flow, key))
        if token is not None and needs_times and (versions == () or is_empty(key)):
            return NOTHING_FOUND
        if not versions:
            return None if has_gaps else versions
        # A writer does not learn the time of its own write, which stands in for its stamps.
        return None if needs_times and not (versions[0][1] or versions[0][2]) else versions

    return {item[0]: recall(item[0]) for item in items}


def _read_in(found: GetResult[Any] | DynakvError, context: Context | None) -> _Read | DynakvError:
    """Return the values that the writer has read or, if they are gone, their successors."""
    if isinstance(found, DynakvError):
        return found
    if context is None and not found._has_sessions:
        return _Read((), Base())
    seen = context or cast(Got, found._got).seen_before
    covered = [it for it in found.siblings if it.context and seen.descends(it.context)]
    return _Read(versions_of(covered or found.siblings), Base(found._versions, seen))
