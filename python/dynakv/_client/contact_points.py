"""Parses the first argument of `connect`. No message repeats a URL, which may have a password."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

from dynakv._common.arguments import ADDRESS_BYTES_MAX, utf8
from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._common.options import DEFAULT_PORT, RequestOptions

_SCHEME = "dynakv://"


def split_login(given: str | Sequence[str]) -> tuple[str | Sequence[str], tuple[str, str] | None]:
    """Return a URL without its user and password, and those."""
    if not isinstance(given, str) or not given.startswith(_SCHEME) or "@" not in given:
        return given, None
    # At the last "@", so that no part of a badly quoted password is taken for an address.
    login, _, rest = given.removeprefix(_SCHEME).rpartition("@")
    user, _, password = login.partition(":")
    if not user or not password:
        raise ConfigError("the URL lacks a user or a password; use dynakv://USER:PASSWORD@HOST")
    return _SCHEME + rest, (unquote(user), unquote(password))


def parse_contact_points(
    contact_points: str | Sequence[str], options: RequestOptions
) -> tuple[list[str], RequestOptions]:
    """Split "a:7400,b" or "dynakv://a,b/?r=2&w=2" into addresses with ports, and options.

    Raises
    ------
    ConfigError
        No address, or one that is malformed.

    Examples
    --------
    >>> parse_contact_points("dynakv://a,b:81/?r=1&w=all", RequestOptions())[0]
    ['a:7400', 'b:81']
    """
    if isinstance(contact_points, str):
        if contact_points.startswith(_SCHEME):
            contact_points, options = _parse_url(contact_points, options)
        contact_points = contact_points.split(",")
    contact_points = list(contact_points)
    if any(mark in str(point) for point in contact_points for mark in "@?/"):
        raise ConfigError(
            'a contact point must be "host:port", without a path; credentials and options belong '
            'in a single URL, such as "dynakv://USER:PASSWORD@HOST1,HOST2?timeout=2"'
        )
    addresses = []
    for point in contact_points:
        if not isinstance(point, str):
            raise ArgumentTypeError(f'contact point {point!r} is not a str; use "host:port"')
        if len(utf8("a contact point", point.strip())) > ADDRESS_BYTES_MAX:
            raise ConfigError(f"a contact point can have at most {ADDRESS_BYTES_MAX} bytes")
        if point.strip():
            addresses.append(_with_port(point.strip()))
    if not addresses:
        raise ConfigError(
            'no contact point was given; use "host:port", or a comma-separated list of addresses'
        )
    return addresses, options


def _with_port(point: str) -> str:
    host, separator, port = point.rpartition(":")
    if not separator or point.endswith("]"):
        return f"{point}:{DEFAULT_PORT}"
    if not host or not port.isdecimal() or not 0 < int(port) < 65536:
        raise ConfigError(f'contact point {point!r} is malformed; use "host:port"')
    return point


_FLAGS = {"true": True, "1": True, "false": False, "0": False}


def _parse_url(url: str, options: RequestOptions) -> tuple[str, RequestOptions]:
    parts = urlsplit(url)
    if parts.path.strip("/") or parts.fragment:
        raise ConfigError(
            "a dynakv:// URL cannot have a path or a fragment, because a cluster has no separate "
            "databases; remove it, and separate data with client.bucket(name)"
        )
    changes: dict[str, Any] = {}
    for name, value in parse_qsl(parts.query, keep_blank_values=True):
        if name in ("r", "w"):
            changes[name] = int(value) if value.isdecimal() else value
        elif name == "timeout":
            try:
                changes[name] = float(value)
            except ValueError as error:
                raise ConfigError(f"timeout={value!r} in the URL is not a number") from error
        elif name in ("sloppy", "explain"):
            if value not in _FLAGS:
                raise ConfigError(f"{name}={value!r} in the URL; use true or false")
            changes[name] = _FLAGS[value]
        elif name == "read_repair":
            changes[name] = value
        else:
            raise ConfigError(
                f"unknown option {name!r} in the URL; use r, w, sloppy, timeout, read_repair or "
                "explain"
            )
    return parts.netloc, replace(options, **changes)
