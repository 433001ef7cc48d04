"""JSON documents that keep the text of their numbers, so that a rewrite changes no digit.

A *document* is what `json.loads` returns, except that each number is its text, as bytes.
"""

from __future__ import annotations

import json
from typing import Any

_DECODER = json.JSONDecoder(parse_float=str.encode, parse_int=str.encode, parse_constant=str.encode)
_encode = json.JSONEncoder(ensure_ascii=False).encode


def parse(raw: bytes) -> Any:
    return _DECODER.decode(raw.decode(json.detect_encoding(raw), "surrogatepass"))


def write(document: Any, *, sort_keys: bool = False) -> bytes:
    def text(part: Any) -> str:
        if isinstance(part, dict):
            keys = sorted(part) if sort_keys else part
            return "{" + ",".join([f"{_encode(key)}:{text(part[key])}" for key in keys]) + "}"
        if isinstance(part, list):
            return "[" + ",".join([text(each) for each in part]) + "]"
        return part.decode() if isinstance(part, bytes) else _encode(part)

    # The escape of a lone surrogate is the same in Python and in JSON.
    return text(document).encode(errors="backslashreplace")


def rank(document: Any) -> tuple[Any, ...]:
    """Return a key that sorts numbers by value, and arrays and objects by their parts."""
    if isinstance(document, dict):
        return 4, [(key, rank(part)) for key, part in document.items()]
    if isinstance(document, list):
        return 3, [rank(part) for part in document]
    if isinstance(document, bytes):
        return 1, json.loads(document), document
    return (2, document) if isinstance(document, str) else (0, repr(document))
