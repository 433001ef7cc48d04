"""Why the tombstone of a deleted key is still there."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from dynakv import _core
from dynakv._common.arguments import Key, bucket_name
from dynakv._common.exceptions import ConfigError, DynakvError
from dynakv._common.item_keys import KeyName, encode_partition_key, encode_sort_key
from dynakv._core import Layout


@dataclass(frozen=True)
class TombstoneReport:
    """The state of a deleted key's tombstone, and what blocks its removal.

    A tombstone is reaped once every member has confirmed that it holds nothing that could resurrect
    the value.

    Parameters
    ----------
    key : bytes
    bucket : str
    holders : tuple of str
        The nodes that store the tombstone. Empty if it has been reaped or the key has a value.
    reasons : tuple of (str, str)
        Pairs of a node that blocks the removal and the reason. If there are holders but no reasons,
        the tombstone is reaped within a minute.
    """

    key: bytes
    bucket: str
    holders: tuple[str, ...]
    reasons: tuple[tuple[str, str], ...]


def stored_name(bucket: str, collection: Key | None, key: bytes) -> tuple[bytes, bytes]:
    """Return the keyspace and the key under which nodes store a key, or an item."""
    if collection is None:
        return bucket_name(bucket), key
    partition_key = encode_partition_key(collection)
    return KeyName(bucket_name(bucket), partition_key, encode_sort_key(key)).stored()


def tombstone_report(
    layout: Layout,
    key: bytes,
    bucket: str,
    said: Iterable[tuple[_core.Member, _core.StatusFields | DynakvError]],
) -> TombstoneReport:
    """Combine what each member says that it has of the key."""
    if not key:  # nodes take a request without a key for a plain status request
        raise ConfigError("the key is empty; a key must be 1 to 4096 bytes long")
    holders: list[str] = []
    reasons: list[tuple[str, str]] = []
    digests: set[int] = set()
    for member, outcome in said:
        if isinstance(outcome, DynakvError) or "holding" not in outcome:
            reasons.append((member.name, "it is not responding, so its state is unknown"))
            continue
        holding = outcome["holding"]
        if outcome["recovering"]:
            reasons.append((member.name, "it is recovering lost data"))
        if outcome["counters"].get("node.disk_full"):
            reasons.append((member.name, "its disk is full, which can pause reaping"))
        if holding["copy"] == "tombstone":
            holders.append(member.name)
            digests.add(holding["digest"])
        elif holding["copy"] == "value":
            reasons.append((member.name, "it has a value"))
        elif holding["copy"] == "damaged":
            reasons.append((member.name, "its replica is corrupt"))
        reasons += [(member.name, f"it holds a hint for {owner}") for owner in holding["hinted"]]
        if holding["in_flight"]:
            reasons.append((member.name, "it has an in-flight request for the key"))
    if len(digests) > 1:
        reasons.append((holders[0], "the owners' tombstones differ; anti-entropy will repair them"))
    if holders and layout.properties(bucket_name(bucket))["conflict"] == "lww":
        reasons.append((holders[0], "tombstones in an lww bucket are never reaped"))
    return TombstoneReport(key, bucket, tuple(holders), tuple(reasons))
