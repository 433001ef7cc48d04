"""The fields and places in which the values of siblings differ, in a few words each."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from dynakv._common.reading import readable
from dynakv._values.records import fields_of

Path = tuple[str, ...]

_ABSENT = object()
_DEPTH_MAX = 8
_TEXT_MAX = 60
_SHORT_LIST = 8
_CONTEXT = 10  # characters that are kept of a long beginning which all values share


def differing_paths(values: Sequence[object]) -> list[Path]:
    """Return the fields that are not equal in all values; none unless all are records.

    A record is a mapping, an instance of a class that can be a codec, or a JSON object's bytes. The
    fields that suffice to tell the values apart come first.

    Examples
    --------
    >>> differing_paths([b'{"id": 1, "to": {"zip": 7}}', b'{"id": 1, "to": {"zip": 8}, "n": 2}'])
    [('to', 'zip'), ('n',)]
    """
    records = list(map(_document, values))
    if len(records) < 2 or any(record is None for record in records):
        return []
    first, rest = [], []
    groups: list[tuple[str, ...]] = [()] * len(records)
    for path in _paths(records, ()):
        finer = [(*group, _text(_at(it, path))) for group, it in zip(groups, records, strict=True)]
        if len(set(finer)) > len(set(groups)):
            first.append(path)
            groups = finer
        else:
            rest.append(path)
    return first + rest


def field_texts(values: Sequence[object], paths: Sequence[Path]) -> list[list[str] | None]:
    """Return, for each value, "name: content" for each field; None if it is not a record.

    What long lists and texts have in common is left out.

    Examples
    --------
    >>> field_texts([{"n": 1}, {}, b"tea"], [("n",)])
    [['n: 1'], ['n: (absent)'], None]
    """
    records = list(map(_document, values))
    known = [record for record in records if record is not None]
    columns = [_texts([_at(record, path) for record in known]) for path in paths]
    rows = (
        [f"{'.'.join(path)}: {column[i]}" for path, column in zip(paths, columns, strict=True)]
        for i in range(len(known))
    )
    return [None if record is None else next(rows) for record in records]


def excerpts(values: Sequence[object]) -> list[str]:
    """Return each value from the place where it differs; nothing if all are short enough to read.

    Examples
    --------
    >>> excerpts(["to be continued " * 9 + end for end in ("today", "never")])
    ['…continued today', '…continued never']
    >>> excerpts([[0] * 90 + [1], [0] * 90 + [2]])
    ['[at 90: 1] of 91 items', '[at 90: 2] of 91 items']
    """
    parsed = list(map(_parsed, values))
    if all(isinstance(each, list) for each in parsed):
        texts, short = list(map(_text, parsed)), _texts(parsed)
    else:
        texts = list(map(whole_text, values))
        short = [_cut(_from_difference(text, set(texts))) for text in texts]
    return short if len(set(texts)) > 1 and max(map(len, texts)) > _TEXT_MAX else []


def whole_text(value: object) -> str:
    """Return text and bytes as they are, and any other value as JSON."""
    if isinstance(value, bytes):
        return readable(value)
    return value if isinstance(value, str) else _text(value)


def _parsed(value: object) -> object:
    """Return JSON text as its content, and a tuple or an array as a list."""
    if isinstance(value, (bytes, str)):
        with suppress(ValueError, RecursionError):
            return json.loads(value)
    return _listed(value)


def _listed(value: Any) -> object:
    if hasattr(value, "tolist"):
        return value.tolist()
    return list(value) if isinstance(value, tuple) else value


def _document(value: object) -> Mapping[str, Any] | None:
    return _record(_parsed(value))


def _record(value: object) -> Mapping[str, Any] | None:
    fields = value if isinstance(value, Mapping) else fields_of(value)
    return None if fields is None else {str(name): each for name, each in fields.items()}


def _paths(values: Sequence[object], path: Path) -> Iterator[Path]:
    records = [record for record in map(_record, values) if record is not None]
    if len(records) == len(values) and len(path) < _DEPTH_MAX:
        for name in dict.fromkeys(name for record in records for name in record):
            yield from _paths([record.get(name, _ABSENT) for record in records], (*path, name))
    elif len(set(map(_text, values))) > 1:  # unlike ==, this tells 1 from true, and NaN is NaN
        yield path


def _at(value: object, path: Path) -> object:
    for name in path:
        value = (_record(value) or {}).get(name, _ABSENT)
    return value


def _text(value: object) -> str:
    def plain(other: object) -> object:
        if isinstance(other, (set, frozenset)):
            return sorted(other, key=repr)
        return _listed(other) if hasattr(other, "tolist") else _record(other) or str(other)

    if value is _ABSENT:
        return "(absent)"
    try:
        return json.dumps(value, ensure_ascii=False, default=plain)
    except (TypeError, ValueError, RecursionError):
        return f"({type(value).__name__})"


def _texts(values: Sequence[object]) -> list[str]:
    texts = list(map(_text, values))
    if max(map(len, texts), default=0) <= _TEXT_MAX // 2:
        return texts
    lists = [list(map(_text, it)) for it in map(_listed, values) if isinstance(it, list)]
    if len(lists) == len(values) and (placed := _by_position(lists)):
        return placed
    common = set.intersection(*map(set, lists)) if len(lists) == len(values) else set()
    own = [[item for item in each if item not in common] for each in lists]
    short = [f"[{', '.join([f'{len(common)} shared', *each])}]" for each in own]
    if not common or not any(own) or len(set(map(_cut, short))) < len(set(texts)):
        short = [_from_difference(text, set(texts)) for text in texts]
    return list(map(_cut, short))


def _by_position(lists: Sequence[Sequence[str]]) -> list[str]:
    """Name the positions at which long vectors of one length differ, if that tells them apart."""
    lengths = set(map(len, lists))
    if len(lengths) > 1 or min(lengths) <= _SHORT_LIST or lists[0][0].startswith('"'):
        return []
    places = [at for at, items in enumerate(zip(*lists, strict=True)) if len(set(items)) > 1]
    shown = [", ".join(f"at {at}: {each[at]}" for at in places[:_SHORT_LIST]) for each in lists]
    texts = [_cut(f"[{text}] of {min(lengths):,} items") for text in shown]
    return texts if places and len(set(texts)) == len(set(map(tuple, lists))) else []


def _from_difference(text: str, others: set[str]) -> str:
    """Leave out a long beginning that another text has too."""
    lengths = (len(os.path.commonprefix([text, it])) for it in others - {text})  # noqa: RUF071
    shared = max(lengths, default=0) - _CONTEXT
    return f"…{text[shared:]}" if shared > 1 else text


def _cut(text: str) -> str:
    return text if len(text) <= _TEXT_MAX else f"{text[: _TEXT_MAX - 1]}…"
