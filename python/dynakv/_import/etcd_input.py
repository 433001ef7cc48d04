"""The entries in the output of ``etcdctl get -w json``, whose keys and values are Base64."""

from __future__ import annotations

import base64
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from dynakv._import.doubts import Doubts
from dynakv._import.text_input import LineError

__all__ = ["etcd_entries", "looks_like_etcd"]

_RESPONSE_FIELDS = {"header", "kvs", "more", "count"}


def _is_base64(value: object) -> bool:
    if type(value) is not str:  # a JSON number is a subclass
        return False
    try:
        base64.b64decode(value, validate=True)
    except ValueError:
        return False
    return True


def looks_like_etcd(fields: Mapping[str, Any]) -> bool:
    """Return whether an object is a response of etcd, or one of its entries, still encoded."""
    if "kvs" in fields and "header" in fields:
        return True
    return "mod_revision" in fields and _is_base64(fields.get("key"))


def _entries(line: int, fields: dict[str, Any]) -> list[dict[str, Any]]:
    is_response = "kvs" in fields or ("header" in fields and fields.keys() <= _RESPONSE_FIELDS)
    entries = fields.get("kvs", []) if is_response else [fields]
    if isinstance(entries, list) and all(isinstance(it, dict) and "key" in it for it in entries):
        return entries
    raise LineError(line, "expected the output of etcdctl get -w json, or the entries of its 'kvs'")


def _as_record(line: int, entry: dict[str, Any]) -> dict[str, Any]:
    record = {}
    for name in ("key", "value"):
        encoded = record[f"{name}_base64"] = entry.get(name, "")  # etcd omits an empty value
        if not _is_base64(encoded):
            raise LineError(
                line,
                f"{name!r} is not Base64: {str(encoded)[:40]!r}; if the file is already decoded, "
                "omit --format etcd",
            )
    return record


def etcd_entries(
    objects: Iterable[tuple[int, dict[str, Any]]], doubts: Doubts
) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield each entry with the fields of an export, and note what the file lacks.

    Raises
    ------
    LineError
        An object is neither a response nor an entry.
    """
    keys = values = 0
    is_partial = False
    for line, fields in objects:
        is_partial = fields.get("more") is True  # of several pages, the last one decides
        for entry in _entries(line, fields):
            keys += 1
            values += "value" in entry
            if entry.get("lease") not in (None, "0"):
                what = "the key has a lease, whose TTL is not in the file"
                doubts.add(line, what, "imported keys expire only with --ttl")
            yield line, _as_record(line, entry)
    if is_partial:
        doubts.add(0, "etcd has more keys than the file", "run etcdctl without --limit")
    if keys and not values:
        doubts.add(0, "all values are empty", "run etcdctl without --keys-only")
