"""The data that a cluster loses when members are declared dead."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from dynakv._core import Layout
from dynakv._server.status import NodeStatus

_SLOT_COUNT = 16_384
# A layout stores the default properties under the empty bucket name.
_DEFAULTS = b""


@dataclass(frozen=True, slots=True)
class DataLoss:
    """The data that one bucket loses when the dead members of a `Plan` are removed.

    Attributes
    ----------
    bucket : str or None
        The bucket's name, or None for all buckets that use the default properties.
    slots_lost : int
        The number of slots without a complete surviving replica. Their keys are lost.
    slots_at_risk : int
        The number of other slots that lose W or more replicas. Their keys survive, but an
        acknowledged write that had reached only those replicas is lost.
    needs_acceptance : bool
        The bucket is strong, so these slots refuse requests until `Admin.accept_loss`.
    """

    bucket: str | None
    slots_lost: int
    slots_at_risk: int
    needs_acceptance: bool = False

    @property
    def fraction_lost(self) -> float:
        """The expected fraction of the bucket's keys that is lost, from 0 to 1."""
        return self.slots_lost / _SLOT_COUNT

    def __str__(self) -> str:
        subject = (
            "every bucket with default properties"
            if self.bucket is None
            else f"bucket {self.bucket!r}"
        )
        effects = []
        if self.slots_lost:
            effects.append(
                f"loses about {self.fraction_lost * 100:.3g}% of its keys "
                f"({self.slots_lost:,} of {_SLOT_COUNT:,} slots have no complete replica left)"
            )
        if self.slots_at_risk:
            effects.append(
                "may lose recent writes that reached only dead nodes "
                f"({self.slots_at_risk:,} slots)"
            )
        text = f"{subject} {' and '.join(effects)}"
        if self.needs_acceptance:
            text += "; those slots refuse requests until you run dynakv bucket accept-loss"
        return text


def data_loss(
    layout: Layout, dead: Collection[str], statuses: Iterable[NodeStatus] = ()
) -> tuple[DataLoss, ...]:
    """Return the buckets that lose data with these members, the largest loss first.

    A surviving replica counts as complete unless `statuses` says otherwise.
    """
    if not dead:
        return ()
    incomplete = {status.name: status.incomplete_slots for status in statuses}
    counts: dict[tuple[int, int, str | None], tuple[int, int]] = {}
    losses = []
    for name in (None, *layout.buckets):
        bucket = _DEFAULTS if name is None else name.encode()
        properties = layout.properties(bucket)
        n, w = properties["n"], properties["w"]
        quorum = {"quorum": n // 2 + 1, "all": n}.get(w) or int(w)
        is_strong = properties["conflict"] == "strong"
        if is_strong:
            quorum = n - n // 2  # losing this many leaves no majority
        # While n changes, the bucket has other previous owners than the rest with the same n.
        kind = (n, quorum, name if layout.stage == "switched" else None)
        if kind not in counts:
            counts[kind] = _count_slots(layout, bucket, quorum, frozenset(dead), incomplete)
        if any(counts[kind]):
            losses.append(DataLoss(name, *counts[kind], is_strong))
    return tuple(sorted(losses, key=lambda loss: -loss.slots_lost))


def _count_slots(
    layout: Layout,
    bucket: bytes,
    quorum: int,
    dead: frozenset[str],
    incomplete: Mapping[str, frozenset[int]],
) -> tuple[int, int]:
    """Return the number of slots that are lost, and the number that are at risk."""
    # After reads have switched, the previous owners still hold everything and hand it over.
    previous = layout.other_slot_owners(bucket) if layout.stage == "switched" else None
    lost = at_risk = 0
    for slot, owners in enumerate(layout.slot_owners(bucket)):
        gone = len(dead.intersection(owners))
        if not gone:
            continue
        holders = {*owners, *(previous[slot] if previous else ())} - dead
        if all(slot in incomplete.get(holder, ()) for holder in holders):
            lost += 1
        elif gone >= quorum:
            at_risk += 1
    return lost, at_risk
