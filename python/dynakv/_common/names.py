"""Bucket names and content types. Nodes store them as bytes, which need not be UTF-8."""

from __future__ import annotations

from typing import Self


class EscapedName(str):
    """Bytes that are not UTF-8, as text with backslash escapes.

    It can be passed wherever such a name is expected, and then stands for the original bytes. It
    therefore differs from a plain str with the same characters, which is another name.
    """

    raw: bytes

    def __new__(cls, raw: bytes) -> Self:
        name = super().__new__(cls, raw.decode(errors="backslashreplace"))
        name.raw = raw
        return name

    def __reduce__(self) -> tuple[type[Self], tuple[bytes]]:
        return type(self), (self.raw,)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, EscapedName) and other.raw == self.raw

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.raw)

    def __repr__(self) -> str:
        return repr(self.raw)


def name_from(raw: bytes) -> str:
    r"""Return a stored name as text, from which `name_bytes` restores it.

    Examples
    --------
    >>> print(name_from("café".encode()), name_from(b"caf\xe9"))
    café caf\xe9
    """
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return EscapedName(raw)


def name_bytes(name: str) -> bytes:
    """Return the bytes that a name stands for."""
    return name.raw if isinstance(name, EscapedName) else name.encode()


def datacenter_of(zone: str) -> str:
    """Return the first part of a zone."""
    return zone.partition("/")[0]
