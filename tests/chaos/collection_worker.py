"""A client that appends to a collection, trims it, and checks what range reads return.

Its writes are strict and tried once, so a range read must show every acknowledged item and none
whose deletion was acknowledged.
"""

from __future__ import annotations

import dynakv

from tests.batches import outcomes_of
from tests.chaos.workload import (
    BATCH,
    DELETED,
    HELD,
    IN_DOUBT,
    KEYS_MAX,
    MAYBE_DELETED,
    NOT_APPLIED,
    Worker,
)

WINDOW = 4 * BATCH  # the newest items, which are read again in each round
TRIMMED = 16


class CollectionWorker(Worker):
    """Its once keys are the items of one collection; it has no registers."""

    def once_key(self, number: int) -> bytes:
        return b"%08d" % number

    def _items(self, client: dynakv.Client) -> dynakv.Collection[bytes]:
        return client.bucket("chaos items", sloppy=False, timeout=self.timeout).collection(
            self.name
        )

    def _run(self) -> None:
        try:
            items = self._items(self._kv)
            while not self._halt.is_set() and len(self.states) < KEYS_MAX:
                self._append(items)
                self._trim(items)
                try:
                    self._check_range(items, max(0, len(self.states) - WINDOW), "a range read had")
                except dynakv.DynakvError as error:
                    self._note("ranges", error)
                    self._halt.wait(0.05)  # a refusal is immediate
        except BaseException as error:
            self.failure = error

    def _append(self, items: dynakv.Collection[bytes]) -> None:
        numbers = range(len(self.states), len(self.states) + BATCH)
        self.states.extend([IN_DOUBT] * BATCH)
        outcomes = outcomes_of(items.put_many, [(key, key) for key in map(self.once_key, numbers)])
        for number, outcome in zip(numbers, outcomes, strict=True):
            self._note("puts", outcome)
            if isinstance(outcome, dynakv.PutResult):
                self.states[number] = HELD
            elif not outcome.in_doubt:
                self.states[number] = NOT_APPLIED

    def _trim(self, items: dynakv.Collection[bytes]) -> None:
        first = len(self.states) - self._draw.randint(TRIMMED, BATCH)
        outcome = DELETED
        try:
            items.delete_range(self.once_key(first), self.once_key(first + TRIMMED))
        except dynakv.DynakvError as error:
            self._note("range deletes", error)
            outcome = MAYBE_DELETED
        else:
            self._note("range deletes", None)
        for number in range(first, first + TRIMMED):
            if self.states[number] == HELD:  # an item in doubt may still appear
                self.states[number] = outcome

    def _check_range(self, items: dynakv.Collection[bytes], first: int, who: str) -> None:
        reverse, page_size = self._draw.random() < 0.5, self._draw.choice([20, 256])
        found = list(items.range(self.once_key(first), reverse=reverse, page_size=page_size))
        self._note("ranges", found)
        listed = {int(item.key): item for item in found}
        if [int(item.key) for item in found] != sorted(listed, reverse=reverse):
            self._violate(f"{self.name}: {who} items twice or out of order")
        for number in range(first, len(self.states)):
            if number in listed:
                self.check_once(number, listed[number], who, final=True)
            elif self.states[number] == HELD:
                self._violate(f"{self.name}: item {number} acknowledged, and {who} nothing: lost")

    def check_all(self, client: dynakv.Client) -> None:
        """Read the whole collection and compare."""
        try:
            items = self._items(client).with_options(timeout=10.0)
            self._check_range(items, 0, "at the end there was")
        except dynakv.DynakvError as error:
            self._violate(f"{self.name}: its collection is not readable at the end: {error}")
