"""Why the tombstone of a deleted key is still there."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from dynakv import _core
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import ConfigError, DynakvError
from dynakv._core import Layout


@dataclass(frozen=True)
class TombstoneReport:
    """What is left of a deleted key, and who still needs it.

    A tombstone goes once every member has proven that it holds nothing that could bring the value
    back.

    Parameters
    ----------
    key : bytes
    bucket : str
    holders : tuple of str
        The nodes that have the tombstone. Empty: nothing is left of the key, or it has a value.
    reasons : tuple of (str, str)
        Who holds it back, and why. Empty while there are holders: it goes within a minute.
    """

    key: bytes
    bucket: str
    holders: tuple[str, ...]
    reasons: tuple[tuple[str, str], ...]


def tombstone_report(
    layout: Layout,
    key: bytes,
    bucket: str,
    said: Iterable[tuple[_core.Member, _core.StatusFields | DynakvError]],
) -> TombstoneReport:
    """Combine what each member says that it has of the key."""
    if not key:  # nodes take a request without a key for a plain status request
        raise ConfigError("the key is empty; a key has 1 to 4096 bytes")
    holders: list[str] = []
    reasons: list[tuple[str, str]] = []
    digests: set[int] = set()
    for member, outcome in said:
        if isinstance(outcome, DynakvError) or "holding" not in outcome:
            reasons.append((member.name, "it does not answer, and may have anything"))
            continue
        holding = outcome["holding"]
        if outcome["recovering"]:
            reasons.append((member.name, "it recovers data that it lost"))
        if holding["copy"] == "tombstone":
            holders.append(member.name)
            digests.add(holding["digest"])
        elif holding["copy"] == "value":
            reasons.append((member.name, "it has a value"))
        elif holding["copy"] == "damaged":
            reasons.append((member.name, "its copy is damaged"))
        reasons += [(member.name, f"it keeps a hint for {owner}") for owner in holding["hinted"]]
        if holding["in_flight"]:
            reasons.append((member.name, "it has a request for the key under way"))
    if len(digests) > 1:
        reasons.append((holders[0], "the owners' tombstones differ; anti-entropy makes them equal"))
    if holders and layout.properties(bucket_name(bucket))["conflict"] == "lww":
        reasons.append((holders[0], "the tombstones of an lww bucket stay"))
    return TombstoneReport(key, bucket, tuple(holders), tuple(reasons))
