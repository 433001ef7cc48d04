"""Arguments as people give them: keys, names, numbers, lengths of time."""

from __future__ import annotations

import math
import os
import re
from datetime import timedelta
from decimal import Decimal
from numbers import Number, Real
from uuid import UUID

from dynakv._common.exceptions import ArgumentTypeError, ConfigError, KeyTooLarge, ValueTooLarge
from dynakv._common.names import EscapedName

Key = str | bytes | bytearray | memoryview
Seconds = float | timedelta

DAY_S = 86400.0
LIFETIME_MAX_S = 100 * 365 * DAY_S
# Bounds of the wire format (protocol/config/options.h); exceeding one closes the connection.
KEY_BYTES_MAX = 4096
VALUE_BYTES_MAX = 16 << 20
NAME_BYTES_MAX = 255
ADDRESS_BYTES_MAX = 300
LOGIN_BYTES_MAX = 255


def utf8(what: str, text: object, advice: str = "") -> bytes:
    """Return a text's bytes.

    Raises
    ------
    ArgumentTypeError
        It is no str.
    ConfigError
        It has no UTF-8 form: a str can hold halves of characters, for example from `os.listdir`.
    """
    if not isinstance(text, str):
        raise ArgumentTypeError(f"{what} must be a str, not {type(text).__name__}")
    try:
        return text.encode()
    except UnicodeEncodeError as error:
        raise ConfigError(
            f"{what} cannot be encoded as UTF-8: {text!r} has a lone surrogate at index "
            f"{error.start}{advice}"
        ) from error


def encode_key(key: object) -> bytes:
    """Return the key's bytes.

    Raises
    ------
    ArgumentTypeError
        The key is neither str nor bytes-like.
    ConfigError
        It has no UTF-8 form.
    KeyTooLarge
        It has more than 4096 bytes.
    """
    encoded = key_bytes(key)
    if len(encoded) > KEY_BYTES_MAX:
        raise KeyTooLarge(
            f"the key or prefix has {len(encoded)} bytes; a key must be 1 to {KEY_BYTES_MAX} "
            "bytes long"
        )
    return encoded


def key_bytes(key: object) -> bytes:
    """Return the key's bytes, whatever their length; see `encode_key`."""
    if isinstance(key, str):
        return utf8(
            "the key", key, "; pass bytes instead, such as os.fsencode(name) for a file name"
        )
    if isinstance(key, bytes):
        return key
    if isinstance(key, (bytearray, memoryview)):
        return bytes(key)
    advice = ""
    if isinstance(key, (Number, UUID)):
        advice = "; use str(key)"
    elif isinstance(key, os.PathLike):
        advice = "; use os.fspath(key)"
    raise ArgumentTypeError(f"a key must be str or bytes, not {type(key).__name__}{advice}")


def checked_value(raw: bytes) -> bytes:
    """Return an encoded value if it can be sent; nodes apply their own, lower limit.

    Raises
    ------
    ValueTooLarge
        It has more than 16 MiB.
    """
    if len(raw) > VALUE_BYTES_MAX:
        raise ValueTooLarge(
            f"the value has {len(raw)} bytes; value_bytes_max of a node can be at most "
            f"{VALUE_BYTES_MAX} (16 MiB); split the value"
        )
    return raw


def stored_name(what: str, name: object) -> bytes:
    """Return the bytes of a bucket name or content type, also of one that a node has returned."""
    return name.raw if isinstance(name, EscapedName) else utf8(what, name)


def bucket_name(name: object) -> bytes:
    """Return a bucket name's bytes.

    Raises
    ------
    ConfigError
        It is not a str, or does not have 1 to 255 bytes.
    """
    encoded = stored_name("a bucket's name", name)
    if not 0 < len(encoded) <= 255:
        raise ConfigError(
            f"a bucket's name must be 1 to 255 bytes long; this one has {len(encoded)}"
        )
    if encoded.endswith(b"\xff"):  # that would name the collections of another bucket
        raise ConfigError("a bucket's name must not end with the byte 0xff")
    return encoded


def listed_bucket_name(name: object) -> bytes:
    """Return the name of a bucket that is to have properties; clients read those as UTF-8."""
    if isinstance(name, EscapedName):
        raise ConfigError(f"bucket {name!r} cannot have properties, because its name is not UTF-8")
    return bucket_name(name)


def split_address(address: str) -> tuple[str, int] | None:
    """Return the host and port of "host:port" or "[IPv6]:port"; None if it is malformed."""
    found = re.fullmatch(r"(\[[^\s\0]+\]|[^\s\0:\[\]/]+):([0-9]{1,9})", address)
    return (found[1], int(found[2])) if found and int(found[2]) <= 65535 else None


def check_address(name: str, address: object, *, may_be_free: bool = False) -> None:
    """Refuse anything but "host:port"; port 0 only where it asks for a free one."""
    example = 'write host:port, for example "127.0.0.1:7400" or "[::1]:7400"'
    if not isinstance(address, str):
        raise ArgumentTypeError(f"{name} is {address!r}; {example}")
    if len(utf8(name, address)) > ADDRESS_BYTES_MAX:
        raise ConfigError(
            f"{name} is too long; an address can have at most {ADDRESS_BYTES_MAX} bytes"
        )
    parts = split_address(address)
    if parts is None:
        raise ConfigError(
            f"{name} is {address!r}, which is not an address; {example}, with a port up to 65535"
        )
    if parts[1] == 0 and not may_be_free:
        raise ConfigError(
            f"{name} is {address!r}; specify the port that the node listens on, not 0"
        )


def as_seconds(name: str, given: object, *, most: float = DAY_S, or_zero: bool = False) -> float:
    """Return a length of time in seconds.

    Raises
    ------
    ArgumentTypeError
        It is neither a number nor a timedelta.
    ConfigError
        It is not positive, too long, or no length at all.
    """
    if isinstance(given, timedelta):
        length = given.total_seconds()
    elif isinstance(given, (float, int, Real, Decimal)) and not isinstance(given, bool):
        length = _as_float(given)
    else:
        raise ArgumentTypeError(f"{name} is {given!r}; use a number of seconds or a timedelta")
    if 0 < length <= most or (or_zero and length == 0):
        return length
    shown = "out of range" if isinstance(given, int) and length == math.inf else repr(given)
    least = "0 or more" if or_zero else "more than 0"
    raise ConfigError(f"{name} is {shown}; use {least} and at most {most:.0f} seconds")


def _as_float(number: float | Real | Decimal) -> float:
    try:
        return float(number)
    except OverflowError:  # an int beyond all floats
        return math.inf
    except ValueError:  # a signalling NaN of Decimal
        return math.nan


def check_real(name: str, value: object, low: float, high: float) -> float:
    """Refuse anything but a number in that range, NaN too; return it."""
    if isinstance(value, bool) or not isinstance(value, (float, int, Real)):
        raise ArgumentTypeError(f"{name} is {value!r}; use a number")
    number = _as_float(value)
    if not low <= number <= high:
        raise ConfigError(f"{name} is {number!r}; use {low:g} to {high:g}")
    return number


def check_number(name: str, value: object, low: int, high: int) -> None:
    """Refuse anything but an int in that range."""
    if isinstance(value, bool) or not isinstance(value, int):
        raise ArgumentTypeError(f"{name} is {value!r}; use an int from {low} to {high}")
    if not low <= value <= high:
        raise ConfigError(f"{name} is {value}; use {low} to {high}")


def login_of(auth: tuple[str, str] | None) -> tuple[bytes, bytes]:
    """Return the name and the password of a user; both are empty when there is none."""
    if auth is None:
        return b"", b""
    if not isinstance(auth, tuple) or len(auth) != 2:
        raise ArgumentTypeError("auth must be a tuple; use auth=(USER, PASSWORD)")
    if isinstance(auth[1], str) and auth[1].encode(errors="ignore").decode() != auth[1]:
        raise ConfigError("the password of auth cannot be encoded as UTF-8")
    user, password = utf8("the user of auth", auth[0]), utf8("the password of auth", auth[1])
    if not 0 < len(user) <= LOGIN_BYTES_MAX or not 0 < len(password) <= LOGIN_BYTES_MAX:
        raise ConfigError("auth needs a name and a password of 1 to 255 bytes each")
    return user, password
