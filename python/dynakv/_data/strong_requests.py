"""Requests to strong partitions as the native module takes them (domain/strong/transaction.h)."""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from typing import NamedTuple, TypeVar

from dynakv import _core

R = TypeVar("R")
# Yields the batches that the caller must wait for before it continues.
Waits = Generator[_core.Batch, None, R]
# A keyspace, and a collection in it; no collection for all of a single-partition bucket.
Target = tuple[bytes, bytes]

NEW_SNAPSHOT = 1
ITEMS_MAX = 10_000


class Write(NamedTuple):
    """One put or delete of a transaction."""

    key: bytes
    is_delete: bool
    value: bytes = b""
    content_type: bytes = b""
    ttl_ms: int = 0
    expires_at_ms: int = 0


class PartWrite(NamedTuple):
    """One step in writing a container."""

    key: bytes
    part: bytes
    upload: int
    number: int
    is_last: bool = False
    expiry_ms: int = 0


class Request(NamedTuple):
    """Checks, and then either a read or writes."""

    validated_at: int = 0
    checks: Sequence[tuple[bytes, int]] = ()
    """Keys and their versions."""
    range_checks: Sequence[tuple[bytes, bytes, int]] = ()
    """Bounds and the digests of their contents."""
    writes: Sequence[Write] = ()
    read: bytes = b""
    range: tuple[bytes, bytes, bool, int] | None = None
    """The start, the stop, whether it is reversed, and the most items."""
    snapshot: int = 0
    ends_snapshot: bool = False
    part_cursor: bytes | None = None
    """Unless None, the range shows containers in parts."""
    part: PartWrite | None = None


class Page(NamedTuple):
    """The result of a request that reads."""

    state: int
    snapshot: int
    items: list[tuple[bytes, int, _core.Got]]
    """Keys, their versions and their values."""
    next: bytes
    digest: int
    part_cursor: bytes

    @classmethod
    def of(cls, wrote: _core.Wrote, target: Target) -> Page:
        """Decode the reply to a request for this target."""
        return cls(*_core.transaction_result(wrote, target))


def results_of(steps: Iterator[_core.Batch | R]) -> Iterator[R]:
    """Block for each batch among the steps, and yield the results."""
    for step in steps:
        if isinstance(step, _core.Batch):
            step.wait()
        else:
            yield step


def waited(waits: Waits[R]) -> R:
    """Block for each batch, and return the result."""
    try:
        while True:
            next(waits).wait()
    except StopIteration as end:
        result: R = end.value
        return result
    finally:
        waits.close()
