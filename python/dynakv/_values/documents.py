"""JSON documents that keep the text of their numbers, so that a rewrite changes no digit.

A *document* is what `json.loads` returns, except that each number is its text, as bytes.
"""

from __future__ import annotations

import json
import math
from typing import Any

_DECODER = json.JSONDecoder(parse_float=str.encode, parse_int=str.encode, parse_constant=str.encode)
# The encoder escapes control characters in strings, so it can write one only as a separator.
_COLON = "\0"
_PLACEHOLDER = b'{""\0NaN}'


def parse(raw: bytes) -> Any:
    return _DECODER.decode(raw.decode(json.detect_encoding(raw), "surrogatepass"))


def write(document: Any, *, sort_keys: bool = False) -> bytes:
    """Have the library write a placeholder for each number, and fill those in."""
    numbers: list[bytes] = []

    def placeholder(number: bytes) -> dict[str, float]:
        numbers.append(number)
        return {"": math.nan}

    text = json.dumps(
        document,
        ensure_ascii=False,
        check_circular=False,
        separators=(",", _COLON),
        sort_keys=sort_keys,
        default=placeholder,
    )
    # The escape of a lone surrogate is the same in Python and in JSON.
    template = text.encode(errors="backslashreplace").replace(b"%", b"%%")
    return template.replace(_PLACEHOLDER, b"%b").replace(_COLON.encode(), b":") % tuple(numbers)


def identity(document: Any) -> str:
    """Return a text that is equal for documents which are written alike."""
    return repr(document)


def rank(document: Any) -> tuple[Any, ...]:
    """Return a key that sorts numbers by value, and arrays and objects by their parts."""
    if isinstance(document, dict):
        return 4, [(key, rank(part)) for key, part in document.items()]
    if isinstance(document, list):
        return 3, [rank(part) for part in document]
    if isinstance(document, bytes):
        return 1, json.loads(document), document
    return (2, document) if isinstance(document, str) else (0, repr(document))
