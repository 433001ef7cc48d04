"""Finds the chunks of a backup that can hold some keys, without reading the others."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Sequence
from functools import cache
from itertools import groupby
from operator import attrgetter

from dynakv import _core
from dynakv._backup.format import Chunk, Manifest
from dynakv._backup.stored import StoredBackup
from dynakv._common.exceptions import CorruptionError
from dynakv._common.item_keys import bucket_of


def chunks_without(
    backup: StoredBackup, manifest: Manifest, chunks: Sequence[Chunk], keys: Collection[bytes]
) -> set[Chunk]:
    """Return chunks that have none of these plain keys and partition keys."""
    without: set[Chunk] = set()
    for keyspace, group in groupby(chunks, attrgetter("bucket")):
        bucket, own = bucket_of(keyspace), list(group)
        properties = manifest.settings.buckets.get(bucket, manifest.settings.defaults)
        # A strong bucket is saved in another order.
        if properties["conflict"] != "strong" and len(keys) * len(own).bit_length() < len(own):
            tokens = [_core.token_of(bucket, key) for key in keys]
            without |= set(own) - _holders(backup, own, tokens)
    return without


def _holders(backup: StoredBackup, chunks: list[Chunk], tokens: list[int]) -> set[Chunk]:
    """Search one keyspace, whose records are in the order of their tokens."""

    @cache
    def last_token(chunk: Chunk) -> int:
        return _core.token_of(chunk.bucket, backup.read(chunk.file)[0].last_key)

    found: set[Chunk] = set()
    try:
        for token in tokens:
            first = bisect_left(chunks, token, key=last_token)
            found.update(chunks[first : bisect_right(chunks, token, key=last_token) + 1])
    except CorruptionError:  # the check of all chunks will name it
        return set(chunks)
    return found
