"""The data types as JSON, for command output, export and import.

A counter is a number, a set is a list of members, and a map is a list of [field, value] pairs whose
value may be a number. A list is a list, and a sorted set a list of [member, score] pairs, with
"inf" and "-inf" as strings. A stream is a list of [ID, pairs]; an export ends it with [ID, null]
for the last ID that was added. Bytes are a string if they are UTF-8, and otherwise
{"base64": "..."}.
"""

from __future__ import annotations

import base64
import json
import math
from collections.abc import Iterable, Iterator
from typing import Any

import dynakv
from dynakv import ConfigError, ValueTooLarge
from dynakv._backup.elements import (
    Element,
    elements_in,
    entry,
    entry_in,
    field_value,
    score_in,
    scored,
)
from dynakv._common.expiry import Expiry
from dynakv._data import steps
from dynakv._values.results import CONTAINER_TYPES

__all__ = [
    "CONTENT_TYPES",
    "ENTRIES_MAX",
    "KINDS",
    "elements_json",
    "elements_of",
    "holds_same",
    "is_typed",
    "printed_value",
    "steps_for",
    "typed_json",
]

CONTENT_TYPES = {
    kind: "application/x-dynakv-" + kind.replace("_", "-") for kind in ("counter", *CONTAINER_TYPES)
}
KINDS = {content_type: kind for kind, content_type in CONTENT_TYPES.items()}
# As in domain/object/typed_operation.h and typed_editor.cc.
ENTRIES_MAX = 10_000
_BYTES_MAX = 1 << 20
_COUNTER_BYTES = 8


def is_typed(content_type: str) -> bool:
    """Return whether a record with this content type holds one of the data types."""
    return content_type in KINDS


def _dumped(element: bytes | int) -> Any:
    if isinstance(element, int):
        return element
    try:
        return element.decode()
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(element).decode()}


def _dumped_score(score: float) -> float | str:
    return str(score) if math.isinf(score) else score


def _dumped_pairs(pairs: Iterable[tuple[bytes, bytes]]) -> list[Any]:
    return [[_dumped(name), _dumped(value)] for name, value in pairs]


def elements_json(kind: str, elements: Iterable[Element]) -> list[Any]:
    """Return some elements of a key of this type."""
    if kind == "stream":
        return [
            [identifier, words and _dumped_pairs(zip(words[::2], words[1::2], strict=True))]
            for identifier, words in map(entry_in, elements)
        ]
    if kind == "list":
        return [_dumped(name) for name, _ in elements]
    if kind == "sorted_set":
        ranked = sorted((score_in(value), member) for member, value in elements)
        return [[_dumped(member), _dumped_score(score)] for score, member in ranked]
    if kind == "map":
        return [[_dumped(name), _dumped(field_value(value))] for name, value in sorted(elements)]
    return [_dumped(name) for name, _ in sorted(elements)]


def typed_json(found: dynakv.GetResult[bytes]) -> Any:
    """Return the content of a key that is no plain value."""
    data: Any = found.data
    if found.type == "sorted_set":
        return [[_dumped(member), _dumped_score(score)] for member, score in data.items()]
    if found.type == "stream":
        return [[identifier, _dumped_pairs(pairs)] for identifier, pairs in data.items()]
    if found.type == "list":
        return [_dumped(each) for each in data]
    if isinstance(data, dict):
        return [[_dumped(field), _dumped(value)] for field, value in data.items()]
    return [_dumped(each) for each in sorted(data)] if isinstance(data, frozenset) else data


def printed_value(found: dynakv.GetResult[bytes], sibling: dynakv.Sibling[bytes]) -> bytes:
    """Return a version's value, or the JSON of a key with elements."""
    if found.type not in CONTAINER_TYPES:
        return sibling.raw
    return json.dumps(typed_json(found), ensure_ascii=False).encode()


def _bytes_of(given: Any) -> bytes:
    if isinstance(given, dict):
        return base64.b64decode(given["base64"], validate=True)
    return steps.element("a member, field or value", given)


def _loaded(content_type: str, text: bytes) -> int | frozenset[bytes] | dict[bytes, bytes | int]:
    kind = KINDS[content_type]
    try:
        data = json.loads(text)
        if kind == "counter" and type(data) is int:
            return data
        if kind == "set" and isinstance(data, list) and data:
            return frozenset(map(_bytes_of, data))
        if kind == "map" and data and all(isinstance(pair, list) for pair in data):
            return {_bytes_of(k): v if type(v) is int else _bytes_of(v) for k, v in data}
    except (ValueError, TypeError, KeyError, RecursionError):
        pass
    raise ConfigError(f"the value is not a {kind} as dynakv export writes it")


def _score_of(given: Any) -> float:
    if given not in ("inf", "-inf") and type(given) not in (int, float):
        raise TypeError
    if math.isnan(score := float(given)):
        raise ValueError
    return score


def _entry_of(identifier: str, pairs: Any) -> Element:
    if pairs is None:
        return entry(identifier, None)
    if not pairs or not all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
        raise ValueError
    return entry(identifier, (_bytes_of(word) for pair in pairs for word in pair))


def _checked_stream(elements: Iterable[Element]) -> Iterator[Element]:
    """Yield the entries, and then the last ID, which defaults to that of the final entry."""
    last = entry("0-0", None)
    has_ended = False
    for element in elements:
        name, value = element
        if has_ended:
            raise ConfigError("the last ID of a stream, [ID, null], must be the final element")
        if name and not any(name):
            raise ConfigError("the ID of a stream's entry must be above 0-0")
        # Encoded IDs sort as their numbers do.
        if name == last[1] or (name or value) < last[1]:
            raise ConfigError(
                f"the IDs of a stream must ascend, but {entry_in(element)[0]} follows "
                f"{entry_in(last)[0]}"
            )
        last, has_ended = (b"", name or value), not name
        yield element
    if not has_ended:
        yield last


def elements_of(content_type: str, texts: Iterable[bytes]) -> Iterator[Element]:
    """Yield the elements in the records of one key, of any type but a counter."""
    elements = (each for text in texts for each in _record_elements(content_type, text))
    return _checked_stream(elements) if KINDS[content_type] == "stream" else elements


def _record_elements(content_type: str, text: bytes) -> list[Element]:
    kind = KINDS[content_type]
    if kind in ("set", "map"):
        loaded: Any = _loaded(content_type, text)
        for value in loaded.values() if kind == "map" else ():
            if isinstance(value, int):
                steps.increment(value)  # checks its range
        return elements_in(loaded)
    try:
        data = json.loads(text)
        if kind == "list" and isinstance(data, list) and data:
            return elements_in(map(_bytes_of, data))
        if kind == "sorted_set" and data and all(isinstance(pair, list) for pair in data):
            return list(dict(scored(_bytes_of(k), _score_of(v)) for k, v in data).items())
        if kind == "stream" and isinstance(data, list) and data:
            return [_entry_of(*each) for each in data]
    except (ValueError, TypeError, KeyError, OverflowError, RecursionError):
        pass
    raise ConfigError(f"the value is not a {kind.replace('_', ' ')} as dynakv export writes it")


def holds_same(found: dynakv.GetResult[bytes], content_type: str, text: bytes) -> bool:
    """Return whether a key holds the counter, set or map of a record."""
    return found.type == KINDS[content_type] and found.data == _loaded(content_type, text)


def _check_size(data: int | frozenset[bytes] | dict[bytes, bytes | int]) -> None:
    if isinstance(data, int):
        return
    parts = [*data, *data.values()] if isinstance(data, dict) else data
    size = sum(_COUNTER_BYTES if isinstance(each, int) else len(each) for each in parts)
    if len(data) > ENTRIES_MAX or size > _BYTES_MAX:
        raise ValueTooLarge(
            f"the set or map has {len(data):,} entries and {size:,} bytes; the limits are "
            f"{ENTRIES_MAX:,} and {_BYTES_MAX:,}"
        )


def steps_for(content_type: str, text: bytes, expiry: Expiry) -> list[steps.Step]:
    """Return the steps that replace a key by the counter, set or map of a record."""
    data = _loaded(content_type, text)
    _check_size(data)
    # Readers add concurrent increments, but choose among concurrent values. A counter's number is
    # therefore a value, so that two imports do not double it; adding 0 keeps it a counter.
    made = steps.clear()
    if isinstance(data, dict):
        for field, value in data.items():
            if isinstance(value, int):
                made += steps.put_fields({field: steps.digits(value)})
                made += steps.increment_field(field, 0)
            else:
                made += steps.put_fields({field: value})
    elif isinstance(data, int):
        made += [steps.Step(steps.StepKind.PUT, value=steps.digits(data)), *steps.increment(0)]
    else:
        made += steps.add_members(sorted(data))
    return made + steps.set_expiry(expiry) if any(expiry) else made
