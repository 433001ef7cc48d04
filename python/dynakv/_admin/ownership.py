"""How many slots each node owns: its fair share, and what a move that is under way changes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Literal, Protocol


class OwnersLike(Protocol):
    """What is asked of a layout here; `dynakv.Layout` is one."""

    @property
    def stage(self) -> str: ...
    def slot_owners(self, bucket: bytes = ...) -> Sequence[Sequence[str]]: ...
    def other_slot_owners(self, bucket: bytes = ...) -> Sequence[Sequence[str]]: ...
    def slots_owned(self, bucket: bytes = ...) -> dict[str, int]: ...


@dataclass(frozen=True)
class Ownership:
    """Who owns how many slots, before and after the move that is under way.

    Attributes
    ----------
    stage : str
        As `Layout.stage` has it. "moving": the coming owners copy, and those before are read.
        "switched": the coming ones are read, and those before are still written to.
    before, after : Counter of str
        How many slots each node owns, by its name. Both are the same when nothing moves.
    gains, losses : sequence of tuple of str
        For each slot, who comes to own it, and who owns it no more. Empty when nothing moves.
    """

    stage: str
    before: Counter[str]
    after: Counter[str]
    gains: Sequence[tuple[str, ...]] = ()
    losses: Sequence[tuple[str, ...]] = ()

    @property
    def is_moving(self) -> bool:
        """Whether slots have two groups of owners."""
        return self.stage in ("moving", "switched")

    @property
    def slots_changed(self) -> int:
        """How many slots change owners."""
        return sum(map(bool, self.gains))

    @property
    def others(self) -> Sequence[tuple[str, ...]]:
        """For each slot, who is written to beside the owners that are read."""
        return self.losses if self.stage == "switched" else self.gains

    @property
    def other_time(self) -> Literal["before", "after"]:
        """When these are the owners."""
        return "before" if self.stage == "switched" else "after"

    @property
    def read(self) -> Counter[str]:
        """How many slots each node is read for."""
        return self.after if self.stage == "switched" else self.before

    @property
    def words(self) -> str:
        """What the stage means, in a sentence; "" when nothing moves."""
        if self.stage == "moving":
            words = "ownership is changing: new owners copy, previous owners serve reads"
        elif self.stage == "switched":
            words = "ownership changed: new owners serve reads, previous ones still get writes"
        else:
            return ""
        return f"In {self.slots_changed:,} slots {words}."


def ownership(layout: OwnersLike, bucket: bytes = b"default") -> Ownership:
    """Return who owns how many slots, as a layout has it."""
    if layout.stage not in ("moving", "switched"):
        owned = Counter(layout.slots_owned(bucket))
        return Ownership(layout.stage, owned, owned)
    before, after = layout.slot_owners(bucket), layout.other_slot_owners(bucket)
    if layout.stage == "switched":
        before, after = after, before
    return Ownership(
        layout.stage,
        Counter(chain.from_iterable(before)),
        Counter(chain.from_iterable(after)),
        gains=_missing(after, before),
        losses=_missing(before, after),
    )


def _missing(
    here: Sequence[Sequence[str]], there: Sequence[Sequence[str]]
) -> list[tuple[str, ...]]:
    """Return for each slot who owns it here and not there."""
    pairs = zip(here, there, strict=True)
    return [tuple(name for name in ours if name not in theirs) for ours, theirs in pairs]


def fair_shares(capacities: Mapping[str, float], owned: Mapping[str, int]) -> dict[str, float]:
    """Return how many slots each node should own by its capacity.

    Who owns nothing is on its way in or out, and has no share.

    Examples
    --------
    >>> fair_shares({"n0": 1.0, "n1": 2.0, "new": 1.0}, {"n0": 40, "n1": 50, "new": 0})
    {'n0': 30.0, 'n1': 60.0, 'new': 0.0}
    """
    total = sum(owned.values())
    shared = sum(capacity for name, capacity in capacities.items() if owned[name])
    return {
        name: total * capacity / shared if owned[name] else 0.0
        for name, capacity in capacities.items()
    }
