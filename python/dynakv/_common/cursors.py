"""Cursors as the text that applications keep."""

from __future__ import annotations

import base64
import binascii

from dynakv._common.exceptions import ArgumentTypeError, ConfigError


def cursor_text(cursor: bytes) -> str:
    return base64.urlsafe_b64encode(cursor).rstrip(b"=").decode()


def cursor_bytes(argument: str, text: object, source: str) -> bytes | None:
    """Return the cursor in an argument; `source` names what has such a cursor."""
    if text is None:
        return None
    if not isinstance(text, str):
        raise ArgumentTypeError(
            f"{argument} must be the text in {source}'s cursor, or None, not {type(text).__name__}"
        )
    text = text.strip()
    try:
        return base64.b64decode(text + "=" * (-len(text) % 4), b"-_", validate=True)
    except (binascii.Error, ValueError):
        raise ConfigError(
            f"the cursor is malformed; pass the cursor of {source} unchanged, or none"
        ) from None
