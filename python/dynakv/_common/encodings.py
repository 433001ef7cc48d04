"""The text encoding of a file that a user wrote."""

from __future__ import annotations

import codecs

# UTF-32 comes first: its little-endian mark begins with that of UTF-16.
_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
    (codecs.BOM_UTF8, "utf-8-sig"),
)
# Which of the first four bytes are zero when a file begins with ASCII.
_ZEROS = {"x000": "utf-32-le", "000x": "utf-32-be", "x0x0": "utf-16-le", "0x0x": "utf-16-be"}


def detect_encoding(start: bytes) -> str:
    """Return the Unicode encoding that a file's first four bytes indicate; UTF-8 by default.

    Examples
    --------
    >>> detect_encoding("key".encode("utf-16")), detect_encoding("key".encode("utf-16-be"))
    ('utf-16', 'utf-16-be')
    """
    for mark, name in _MARKS:
        if start.startswith(mark):
            return name
    return _ZEROS.get("".join("x" if byte else "0" for byte in start[:4]), "utf-8")
