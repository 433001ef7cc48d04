"""Explains an empty result that may come from a mistyped bucket, or from one with collections."""

from __future__ import annotations

import difflib
from contextlib import suppress

import dynakv
from dynakv._common.escapes import printable
from dynakv.cli._shared._output import say

__all__ = ["hint_at_collections", "hint_at_empty_bucket", "stats_if_available"]

# A hint is not worth a long wait for a node that does not answer.
_TIMEOUT_S = 0.5


def stats_if_available(
    client: dynakv.Client, bucket: str, timeout: float
) -> dict[str, dynakv.BucketStats]:
    """Return `Admin.bucket_stats` of one bucket, or nothing if the cluster cannot tell."""
    try:
        return client.admin.bucket_stats(bucket, timeout=timeout)
    except dynakv.DynakvError:
        return {}


def hint_at_empty_bucket(client: dynakv.Client, bucket: str) -> None:
    """Say so if the bucket has neither data nor properties, and name a similar one."""
    if bucket == "default" or bucket in client.layout.buckets:
        return
    stats = stats_if_available(client, bucket, _TIMEOUT_S).get(bucket)
    if stats is None or stats.coverage < 1 or stats.bytes or stats.tombstones:
        return
    known = set(client.layout.buckets)
    with suppress(dynakv.DynakvError):  # no right to read all buckets
        known |= client.admin.bucket_stats(timeout=_TIMEOUT_S).keys()
    similar = difflib.get_close_matches(bucket, sorted(known - {bucket}), 1)
    advice = f"did you mean '{printable(similar[0])}'?" if similar else "see dynakv bucket list"
    say(f"hint: bucket '{printable(bucket)}' has no data and no properties; {advice}", stderr=True)


def hint_at_collections(client: dynakv.Client, bucket: str) -> bool:
    """Say so if the bucket has collections, which a scan does not list; return whether it has."""
    with suppress(dynakv.DynakvError):
        if next(client.bucket(bucket).collections(), None) is not None:
            say(
                f"hint: bucket '{printable(bucket)}' has collections, which scan does not list; "
                "use dynakv collections and dynakv range",
                stderr=True,
            )
            return True
    return False
