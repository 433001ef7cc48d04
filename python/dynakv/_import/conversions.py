"""Converts the keys and cells of other stores to what they stand for."""

from __future__ import annotations

import re
from typing import Any

from dynakv import ConfigError
from dynakv._common.escapes import quoted

__all__ = ["HEXADECIMAL", "from_hexadecimal", "padded", "unwrapped_id"]

HEXADECIMAL = re.compile("0x(?:[0-9a-fA-F]{2})*")
_UNSIGNED = re.compile(rb"([0-9]+)(\.[0-9]+)?")
_MONGODB_WRAPPERS = ("$oid", "$numberInt", "$numberLong")


def unwrapped_id(value: Any) -> str | None:
    """Return the text in one of MongoDB's wrappers for IDs; None for any other value."""
    if not isinstance(value, dict) or len(value) != 1:
        return None
    ((wrapper, text),) = value.items()
    return str(text) if wrapper in _MONGODB_WRAPPERS and isinstance(text, str) else None


def from_hexadecimal(name: str, text: str) -> bytes:
    """Return the bytes of a blob as cqlsh writes it. It writes null as an empty cell."""
    if text and not HEXADECIMAL.fullmatch(text):
        raise ConfigError(f"{name!r} is {text[:40]!r}, but --hex-column expects a form like 0x1f")
    return bytes.fromhex(text[2:])


def padded(number: bytes, width: int) -> bytes:
    """Return a number with leading zeros, so that its bytes sort as its value does."""
    found = _UNSIGNED.fullmatch(number)
    if found is None or len(found[1]) > width:
        raise ConfigError(
            f"the sort key is {quoted(number[:40])}, but --sort-key-width expects a number without "
            f"a sign or an exponent, and with at most {width} digits before the point"
        )
    return found[1].zfill(width) + (found[2] or b"")
