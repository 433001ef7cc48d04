"""Makes a put keep the stored fields that its class lacks.

A put continues the values that its context was read with. Without a context, in a bucket with
siblings, it continues those that its session last saw (`BucketBase._note_seen`).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from dynakv._common.arguments import checked_value
from dynakv._common.exceptions import ConfigError, DynakvError, ValueTooLarge
from dynakv._common.options import RequestOptions
from dynakv._core import Context
from dynakv._data.conditions import IF_CONTEXT, PLAIN
from dynakv._data.connection import NextTag
from dynakv._data.requests import BucketBase
from dynakv._data.strong_requests import Waits
from dynakv._values.classes import with_unknown_fields
from dynakv._values.read_memory import Raws, read_memory
from dynakv._values.results import GetResult
from dynakv._values.siblings import raws_of

# By key: what to store in place of the encoded value, or why it cannot be stored.
Kept = dict[bytes, bytes | DynakvError]


def kept_fields(
    bucket: BucketBase[Any],
    items: Sequence[tuple[bytes, bytes]],
    based_on: tuple[Context | None, int],
    options: RequestOptions,
    next_tag: NextTag,
) -> Waits[Kept]:
    """Return the items whose old values have unknown fields, given a context and a condition."""
    context, condition = based_on
    flow, memory = bucket._flow(), read_memory()
    kept: Kept = {}
    if condition not in (PLAIN, IF_CONTEXT) or (context is None and not flow.number):
        return kept
    token = None if context is None else bytes(context)
    olds = {key: memory.find(token or bucket._session_key(flow, key)) for key, _ in items}
    has_gaps = token is None and bucket._name in flow.unnoted
    unknown = [key for key, raws in olds.items() if raws is None or (has_gaps and not raws)]
    if unknown:
        found = yield from bucket._peek_many(unknown, options, next_tag)
        for key, outcome in zip(unknown, found, strict=True):
            if isinstance(outcome, DynakvError):
                kept[key] = outcome
            elif context is not None or outcome._has_sessions:
                olds[key] = _continued(outcome, context)
    for key, raw in items:
        try:
            if (raws := olds[key]) and (new := with_unknown_fields(bucket._codec, key, raw, raws)):
                kept[key] = checked_value(new)
        except (ConfigError, ValueTooLarge) as error:
            kept[key] = error
    return kept


def kept_value(
    bucket: BucketBase[Any],
    item: tuple[bytes, bytes],
    based_on: tuple[Context | None, int],
    options: RequestOptions,
    next_tag: NextTag,
) -> Waits[bytes | None]:
    """The same for a single put: return its value with the unknown fields, if there are any."""
    kept = yield from kept_fields(bucket, (item,), based_on, options, next_tag)
    if isinstance(outcome := kept.get(item[0]), DynakvError):
        raise outcome
    return outcome


def _continued(found: GetResult[Any], context: Context | None) -> Raws:
    """Return the values that the context covers or, if they are gone, their successors."""
    covered = [
        it for it in found.siblings if context and it.context and context.descends(it.context)
    ]
    return raws_of(covered or found.siblings)
