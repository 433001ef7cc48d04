"""Counters, sets and maps as JSON, for command output, export and import.

A counter is a number, a set is a list of members, and a map is a list of [field, value] pairs whose
value may be a number. Bytes are a string if they are UTF-8, and otherwise {"base64": "..."}.
"""

from __future__ import annotations

import base64
import json
from typing import Any

import dynakv
from dynakv import ConfigError, ValueTooLarge
from dynakv._common.expiry import Expiry
from dynakv._data import steps

__all__ = ["CONTENT_TYPES", "holds_same", "is_typed", "printed_value", "steps_for", "typed_json"]

CONTENT_TYPES = {kind: f"application/x-dynakv-{kind}" for kind in ("counter", "set", "map")}
_KINDS = {content_type: kind for kind, content_type in CONTENT_TYPES.items()}
# As in domain/object/typed_operation.h and typed_editor.cc.
_ENTRIES_MAX = 10_000
_BYTES_MAX = 1 << 20
_COUNTER_BYTES = 8


def is_typed(content_type: str) -> bool:
    """Return whether a record with this content type holds a counter, set or map."""
    return content_type in _KINDS


def _dumped(element: bytes | int) -> Any:
    if isinstance(element, int):
        return element
    try:
        return element.decode()
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(element).decode()}


def typed_json(found: dynakv.GetResult[bytes]) -> Any:
    """Return the content of a counter, set or map."""
    data = found.data
    if isinstance(data, dict):
        return [[_dumped(field), _dumped(value)] for field, value in data.items()]
    return [_dumped(each) for each in sorted(data)] if isinstance(data, frozenset) else data


def printed_value(found: dynakv.GetResult[bytes], sibling: dynakv.Sibling[bytes]) -> bytes:
    """Return a version's value, or the JSON of a set or map."""
    if found.type not in ("set", "map"):
        return sibling.raw
    return json.dumps(typed_json(found), ensure_ascii=False).encode()


def _bytes_of(given: Any) -> bytes:
    if isinstance(given, dict):
        return base64.b64decode(given["base64"], validate=True)
    return steps.element("a member, field or value", given)


def _loaded(content_type: str, text: bytes) -> int | frozenset[bytes] | dict[bytes, bytes | int]:
    kind = _KINDS[content_type]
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


def holds_same(found: dynakv.GetResult[bytes], content_type: str, text: bytes) -> bool:
    """Return whether a key holds the counter, set or map of a record."""
    return found.type == _KINDS[content_type] and found.data == _loaded(content_type, text)


def _check_size(data: int | frozenset[bytes] | dict[bytes, bytes | int]) -> None:
    if isinstance(data, int):
        return
    parts = [*data, *data.values()] if isinstance(data, dict) else data
    size = sum(_COUNTER_BYTES if isinstance(each, int) else len(each) for each in parts)
    if len(data) > _ENTRIES_MAX or size > _BYTES_MAX:
        raise ValueTooLarge(
            f"the set or map has {len(data):,} entries and {size:,} bytes; the limits are "
            f"{_ENTRIES_MAX:,} and {_BYTES_MAX:,}"
        )


def steps_for(content_type: str, text: bytes, expiry: Expiry) -> list[steps.Step]:
    """Return the steps that replace a key by the counter, set or map of a record."""
    data = _loaded(content_type, text)
    _check_size(data)
    made = steps.clear()
    if isinstance(data, dict):
        for field, value in data.items():
            if isinstance(value, int):
                made += steps.increment_field(field, value)
            else:
                made += steps.put_fields({field: value})
    else:
        made += steps.increment(data) if isinstance(data, int) else steps.add_members(sorted(data))
    return made + steps.set_expiry(expiry) if any(expiry) else made
