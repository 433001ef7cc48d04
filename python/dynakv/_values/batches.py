"""What multi-key operations return. A notebook shows a short table of them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Any, TypeVar

from dynakv._common.exceptions import DynakvError
from dynakv._common.reading import counted, readable
from dynakv._common.tables import ShownAsTable
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult, PutResult

T = TypeVar("T")
_Table = tuple[str, Sequence[str], Sequence[Sequence[object]]]

_SHOWN_MAX = 10
_TEXT_MAX = 80


class ResultList(ShownAsTable, list[T]):
    """The outcome of each item."""

    def _table(self) -> _Table:
        keys = (getattr(each, "key", f"(item {at})") for at, each in enumerate(self))
        return _table(keys, self, len(self))


class ResultDict(ShownAsTable, KeyDict[T]):
    """The outcome for each key."""

    def _table(self) -> _Table:
        return _table(self, self.values(), len(self))


def _table(keys: Iterable[object], outcomes: Iterable[object], count: int) -> _Table:
    caption = counted(count, "result")
    if failed := sum(isinstance(each, DynakvError) for each in outcomes):
        caption += f", of which {failed:,} failed"
    if count > _SHOWN_MAX:
        caption += f"; the first {_SHOWN_MAX}:"
    pairs = islice(zip(keys, outcomes, strict=True), _SHOWN_MAX)
    return caption, ["key", "result"], [[_short(key), _short(_words(it))] for key, it in pairs]


def _words(outcome: object) -> object:
    if isinstance(outcome, PutResult):
        beside = f"; {counted(outcome.survivors, 'sibling')} kept" * bool(outcome.survivors)
        return f"acknowledged by {', '.join([*outcome.acked, *map(str, outcome.hinted)])}{beside}"
    if isinstance(outcome, GetResult):
        return _content(outcome)
    return f"{type(outcome).__name__}: {outcome}"


def _content(found: GetResult[Any]) -> object:
    if not found.exists:
        return "(no value)"
    if found.in_conflict:
        return f"({len(found.siblings)} siblings)"
    try:
        return found.data
    except Exception:  # a codec may raise anything
        return found.siblings[0].raw or f"(a {found.type})"


def _short(value: object) -> str:
    text = readable(value[: 4 * _TEXT_MAX + 4]) if isinstance(value, bytes) else str(value)
    return text if len(text) <= _TEXT_MAX else text[: _TEXT_MAX - 1] + "…"
