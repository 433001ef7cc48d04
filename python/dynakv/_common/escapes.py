"""Stored text made safe to print: it cannot control a terminal or break the lines of a listing."""

from __future__ import annotations

import json
import re
from typing import Any

__all__ = ["is_plain", "json_text", "printable", "quoted"]

# Control characters, line and paragraph separators, bidirectional overrides, and the surrogates
# that stand for undecodable bytes.
_UNSAFE_BEYOND_C0 = "\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff"
_UNSAFE = re.compile(f"[\x00-\x1f{_UNSAFE_BEYOND_C0}]")
_UNSAFE_IN_JSON = re.compile(f"[{_UNSAFE_BEYOND_C0}]")  # json.dumps escapes C0 itself
_NAMED = {"\n": r"\n", "\r": r"\r", "\t": r"\t"}


def _escape(character: str) -> str:
    if character in _NAMED:
        return _NAMED[character]
    errors = "surrogateescape" if "\udc80" <= character <= "\udcff" else "surrogatepass"
    return "".join(f"\\x{byte:02x}" for byte in character.encode(errors=errors))


def printable(text: str, *, keep: str = "") -> str:
    """Return text with backslash escapes for its unsafe characters, except those in `keep`."""
    return _UNSAFE.sub(lambda found: found[0] if found[0] in keep else _escape(found[0]), text)


def is_plain(raw: bytes) -> bool:
    """Return whether bytes are UTF-8 text that is safe to print as it is."""
    return _UNSAFE.search(raw.decode(errors="surrogateescape")) is None


def quoted(raw: bytes) -> str:
    """Return a key or value on one line: as it is, or else in the shell's ``$'…'`` quoting.

    Different bytes always give different results.
    """
    text = raw.decode(errors="surrogateescape")
    if _UNSAFE.search(text) is None and not text.startswith("$'"):
        return text
    return "$'" + printable(text.replace("\\", "\\\\").replace("'", "\\'")) + "'"


def json_text(data: Any, *, indent: int | None = None, ascii_only: bool = False) -> str:
    """Return JSON in which all unsafe characters are escapes."""
    text = json.dumps(data, indent=indent, ensure_ascii=ascii_only)
    return _UNSAFE_IN_JSON.sub(lambda found: f"\\u{ord(found[0]):04x}", text)
