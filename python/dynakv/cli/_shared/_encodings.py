"""Keys, values and contexts between their stored form and arguments or JSON."""

from __future__ import annotations

import base64
import binascii
import os
from typing import Any

import dynakv
from dynakv import (
    Context,
    ContextError,
)

__all__ = [
    "bytes_as_data",
    "context_from_token",
    "context_token",
    "expiry_as_data",
    "keys_in",
    "text_as_bytes",
]


def text_as_bytes(text: str) -> bytes:
    """Return the bytes of an argument, whatever the locale made of them."""
    return os.fsencode(text)


def bytes_as_data(name: str, raw: bytes) -> dict[str, str]:
    """Return ``{name: text}``, or ``{name_base64: …}`` when the bytes are no text."""
    try:
        return {name: raw.decode()}
    except UnicodeDecodeError:
        return {f"{name}_base64": base64.b64encode(raw).decode()}


def expiry_as_data(sibling: dynakv.Sibling[Any]) -> dict[str, str]:
    """Return ``{"expires_at": …}``, or nothing for a permanent value."""
    return {} if sibling.expires_at is None else {"expires_at": sibling.expires_at.isoformat()}


def keys_in(
    bucket: dynakv.Bucket[bytes], collection: str | None
) -> dynakv.Bucket[bytes] | dynakv.Collection[bytes]:
    """Return the collection that --collection names, or else the bucket."""
    return bucket if collection is None else bucket.collection(text_as_bytes(collection))


def context_token(context: Context) -> str:
    """Return a context in a form to copy and paste."""
    return base64.urlsafe_b64encode(bytes(context)).rstrip(b"=").decode() or "-"


def context_from_token(token: str | None) -> Context | None:
    """Read what `context_token` made.

    Raises
    ------
    ContextError
        It is damaged.
    """
    if token is None:
        return None
    text = "" if token == "-" else token
    try:
        raw = base64.b64decode(text + "=" * (-len(text) % 4), altchars=b"-_", validate=True)
    except (binascii.Error, ValueError):
        raise ContextError(
            f"{token!r} is not a valid context; copy it from the output of get or put"
        ) from None
    return Context.from_bytes(raw)
