"""What is known of the versions of a key, and which had seen which."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from dynakv._common.exceptions import DynakvError
from dynakv._common.reading import readable
from dynakv._core import Context
from dynakv._sim.operation_words import contents
from dynakv._values.results import CONTAINER_TYPES, GetResult, PutResult
from dynakv._values.siblings import Dot, Sibling
from dynakv.viz._recorder import Recorded, operation_of

DRAWN_MAX = 300


@dataclass
class Version:
    """A write as far as it is known; a delete has no dot."""

    dot: Dot | None
    context: Context | None
    value: str = ""
    excerpt: str = ""  # of a long sibling, the place where it differs from the others
    writer: str = ""
    node: str = ""
    present: bool = False
    parents: list[int] = field(default_factory=list)
    superseded: bool = False
    seen: int = 0  # a bit for each write before it that it had seen
    content: object = None  # as it was last read, or else as it was written
    written_at: datetime | None = None
    may_have_siblings: bool = True
    is_sibling: bool = False  # it has stood beside another value


def collect(
    items: Iterable[object], wanted: bytes | None, show: Callable[[object], str]
) -> tuple[list[Version], bool, bytes | None, int]:
    """Return the writes, whether there was a read, the key, and how many writes were left out."""
    found: list[Version] = []
    by_dot: dict[Dot, Version] = {}
    read = False
    first_key: bytes | None = None
    for given in items:
        item = given if isinstance(given, (PutResult, GetResult)) else operation_of(given)
        if item is None:
            continue
        if wanted is not None and item.key != wanted:
            continue
        first_key = first_key or item.key
        if isinstance(item, GetResult) or (
            isinstance(item, Recorded) and item.verb == "get" and item.context is not None
        ):
            siblings = (
                [(each.dot, _decoded(item, each), each.context) for each in item.siblings]
                if isinstance(item, GetResult)
                else list(item.siblings)
            )
            if siblings and all(dot is None for dot, _, _ in siblings):
                continue  # it does not tell which writes it found
            read = True
            for version in found:
                version.present = False
            for dot, value, context in siblings:
                if dot is None:
                    continue
                if dot not in by_dot:
                    by_dot[dot] = Version(dot, context)
                    found.append(by_dot[dot])
                by_dot[dot].present = True
                by_dot[dot].value = by_dot[dot].value or _told(show, value)
                by_dot[dot].content = value
                by_dot[dot].is_sibling |= len(siblings) > 1
            for sibling in item.siblings if isinstance(item, GetResult) else ():
                if sibling.dot is not None:
                    by_dot[sibling.dot].written_at = sibling.written_at
            continue
        if item.context is None:  # failed
            continue
        if item.dot is not None and item.dot in by_dot:
            version = by_dot[item.dot]
        else:
            version = Version(item.dot, item.context)
            found.append(version)
        version.context = item.context
        version.node = item.acked[0] if item.acked else ""
        if isinstance(item, Recorded):
            version.writer, version.content = item.client, item.value
            version.may_have_siblings = item.conflict == "siblings"
            version.value = "" if item.verb == "delete" else _told(show, item.value)
        if item.dot is not None:
            by_dot[item.dot] = version
        if read:  # what a later write did to the siblings is not read yet
            read = False
            for each in found:
                each.present = False
    dropped = max(0, len(found) - DRAWN_MAX)
    return found[dropped:], read, first_key, dropped


def _decoded(found: GetResult[Any], sibling: Sibling[object]) -> object:
    """A value that the codec refuses is still worth a look."""
    if found.type in CONTAINER_TYPES:
        return contents(found)[0]
    try:
        return sibling.value
    except DynakvError:
        return sibling.raw


def _told(show: Callable[[object], str], value: object) -> str:
    """Use the caller's words; a value that they do not fit, such as raw bytes, has its own."""
    try:
        return str(show(value))
    except (TypeError, ValueError, LookupError, AttributeError):
        return shown(value)


def relate(found: list[Version]) -> None:
    """Find for each write those it had seen, without those that these had seen already."""
    seen: list[int] = []  # for each write, a bit for each that it had seen
    for i, version in enumerate(found):
        mask = 0
        for j in range(i):
            other = found[j].context
            context = version.context
            if context is not None and other is not None and context.descends(other):
                mask |= 1 << j
        seen.append(mask)
        version.seen = mask
        near = mask
        for j in range(i):
            if mask >> j & 1:
                near &= ~seen[j]
        version.parents = [j for j in range(i) if near >> j & 1]
        for j in version.parents:
            found[j].superseded = True
        if len(merged := [found[j] for j in version.parents if found[j].dot]) > 1:
            for each in merged:
                each.is_sibling |= each.may_have_siblings


def generations(found: list[Version]) -> list[list[int]]:
    """Sort the writes into rows, the oldest first, in which none had seen another.

    Each is in the last row that it can be in, so the values that are still there come together.
    """
    heights = [0] * len(found)
    for i in reversed(range(len(found))):
        for j in found[i].parents:
            heights[j] = max(heights[j], heights[i] + 1)
    rows: list[list[int]] = [[] for _ in range(max(heights) + 1)]
    for i, height in enumerate(heights):
        rows[-1 - height].append(i)
    return rows


def actors_of(found: list[Version]) -> dict[int, str]:
    """Return each actor's name as it is written in a dot, in the order of appearance."""
    return {it.dot.actor: str(it.dot).partition(":")[0] for it in found if it.dot is not None}


def name_of(version: Version) -> str:
    return "delete" if version.dot is None else str(version.dot)


def shown(value: object) -> str:
    if isinstance(value, bytes):
        return readable(value)
    return value if isinstance(value, str) else repr(value)
