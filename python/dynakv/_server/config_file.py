"""A node's TOML file: reading it, and the mistakes that people make in one."""

from __future__ import annotations

import os
import tomllib
from collections.abc import Mapping
from typing import Any

from dynakv._common.arguments import split_address
from dynakv._common.exceptions import ConfigError
from dynakv._common.paths import absolute_path

_FILE_BYTES_MAX = 16 << 20
_ADDRESSES = ("listen", "advertise", "http", "resp", "resp_advertise")
_BUCKET_PROPERTIES = ("n", "r", "w", "conflict", "sloppy", "read_repair")
_TABLES = {
    "members": 'a table: [members], and below it a line NAME = "host:port" for each member',
    "buckets": "a table for each bucket: [buckets.NAME], and below it the bucket's properties",
}


def read_config_file(path: str | os.PathLike[str], defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings in a file; `defaults` has all known ones, with values of their types.

    Raises
    ------
    ConfigError
        The file cannot be read or is not TOML, or a setting has the wrong type or place.
    """
    absolute = absolute_path("path", path)
    try:
        with open(absolute, encoding="utf-8-sig") as stream:
            text = stream.read(_FILE_BYTES_MAX + 1)
        if len(text) > _FILE_BYTES_MAX:
            raise ValueError("it is larger than 16 MiB")
        content = tomllib.loads(text)
    except (OSError, ValueError, RecursionError) as error:
        cause = getattr(error, "strerror", None) or error
        raise ConfigError(f"cannot read {os.fspath(path)}: {cause}") from error
    try:
        _check_types(content, defaults)
        _check_members(content, defaults)
        _check_buckets(content, defaults)
    except ConfigError as error:
        raise ConfigError(f"{os.fspath(path)}: {error}") from None
    return content


def _expected(name: str, default: object) -> tuple[tuple[type, ...], str]:
    """Return the types that a setting may have, and their description in TOML's terms."""
    if name in _TABLES:
        return (dict,), _TABLES[name]
    if name in ("n", "r", "w"):
        return (int, str), "a number" if name == "n" else 'a number, "quorum" or "all"'
    if name == "memory":
        return (str, int), 'a size in quotes, such as "4GiB"'
    if name in _ADDRESSES:
        return (str,), 'an address in quotes, such as "127.0.0.1:7400"'
    if isinstance(default, bool):
        return (bool,), "true or false, without quotes"
    if isinstance(default, str):
        return (str,), "text in quotes"
    if isinstance(default, float):
        return (int, float), "a number, without quotes"
    if isinstance(default, list):
        return (list,), 'a list such as ["host:7400"]'
    return (int,), "a whole number, without quotes"


def _check_types(content: Mapping[str, Any], defaults: Mapping[str, Any]) -> None:
    for name, value in content.items():
        if name in defaults:
            types, description = _expected(name, defaults[name])
            if type(value) not in types:
                raise ConfigError(f"{name} is {value!r}; use {description}")


def _misplaced(name: str, table: str) -> ConfigError:
    return ConfigError(
        f"the setting {name} is below [{table}], which makes it part of that table; move it above "
        "the first [table] of the file"
    )


def _check_members(content: Mapping[str, Any], defaults: Mapping[str, Any]) -> None:
    names: dict[str, str] = {}
    for name, address in content.get("members", {}).items():
        is_address = isinstance(address, str) and split_address(address) is not None
        # A member may well be called "n" or "w".
        may_be_member = is_address and (name not in _ADDRESSES or name == content.get("name"))
        if name in defaults and not may_be_member:
            raise _misplaced(name, "members")
        if isinstance(address, dict):
            raise ConfigError(
                f'member {name} is a table; write NAME = "host:port", with the name in quotes if '
                "it contains a dot"
            )
        if is_address and names.setdefault(address, name) != name:
            raise ConfigError(
                f"members {names[address]} and {name} both have the address {address}"
            )


def _check_buckets(content: Mapping[str, Any], defaults: Mapping[str, Any]) -> None:
    for bucket, properties in content.get("buckets", {}).items():
        if not isinstance(properties, dict):
            if bucket in defaults:
                raise _misplaced(bucket, "buckets")
            raise ConfigError(f"bucket {bucket} is {properties!r}; use {_TABLES['buckets']}")
        for name, value in properties.items():
            if name in defaults and name not in _BUCKET_PROPERTIES:
                raise _misplaced(name, f"buckets.{bucket}")
            if isinstance(value, dict):
                raise ConfigError(f'a name with a dot needs quotes: [buckets."{bucket}.{name}"]')
        _check_types(properties, defaults)
