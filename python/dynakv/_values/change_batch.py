"""What a change feed delivers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Generic, TypeVar, overload

from dynakv._values.results import GetResult

V = TypeVar("V")


class Change(GetResult[V]):
    """The state of a key after a change. A deleted or expired key has no value.

    For an item of a collection, `collection` is its partition key and `key` its sort key. Sessions
    do not remember a change, so pass its `context` to a write that is based on it.
    """

    __slots__ = ()


class ChangeBatch(Generic[V]):
    """Some changes of a bucket, and the cursor that follows them. It may be empty.

    It is true if it has a change or is a reset.

    Attributes
    ----------
    cursor : str
        URL-safe text. Save it after applying the batch, and pass it to `Bucket.changes` to resume.
    reset : bool
        Whether the feed begins anew. Clear the copy; the following batches rebuild it.
    caught_up : bool
        Whether every write that a majority of its owners had stored when the iteration began has
        been delivered.
    missing : tuple of str
        The members that did not answer.
    gaps : tuple of str
        The members whose journals were trimmed before they were read.
    """

    __slots__ = ("_changes", "caught_up", "cursor", "gaps", "missing", "reset")

    def __init__(
        self,
        changes: Iterable[Change[V]],
        cursor: str,
        *,
        reset: bool = False,
        caught_up: bool = False,
        missing: Iterable[str] = (),
        gaps: Iterable[str] = (),
    ) -> None:
        self._changes = tuple(changes)
        self.cursor, self.reset, self.caught_up = cursor, reset, caught_up
        self.missing, self.gaps = tuple(missing), tuple(gaps)

    def __iter__(self) -> Iterator[Change[V]]:
        return iter(self._changes)

    def __bool__(self) -> bool:
        return self.reset or bool(self._changes)

    def __len__(self) -> int:
        return len(self._changes)

    @overload
    def __getitem__(self, index: int) -> Change[V]: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[Change[V]]: ...
    def __getitem__(self, index: int | slice) -> Change[V] | Sequence[Change[V]]:
        return self._changes[index]

    def __repr__(self) -> str:
        names = "reset", "caught_up", "missing", "gaps"
        flags = "".join(f", {it}={value!r}" for it in names if (value := getattr(self, it)))
        return f"<ChangeBatch of {len(self)}{flags}>"
