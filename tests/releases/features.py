"""Collections, data types and keys of the Redis protocol, which releases have since dd24f601.

The recorded data and the rolling upgrade both use them. `write` stores a set of keys under a tag,
and `differences` reads them back.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import dynakv

from tests.resp_client import RespClient

TYPED, ITEMS, REDIS = "typed", "inbox", "db0"
EXPIRY = datetime(2120, 1, 1, 0, 0, 0, 123000, tzinfo=UTC)
EXPIRY_MS = round(EXPIRY.timestamp() * 1000)
ODD = b"\x00\xff"


def create_buckets(kv: dynakv.Client) -> None:
    for name in (TYPED, REDIS):
        kv.admin.create_bucket(name, conflict="crdt", timeout=60)


def write(kv: dynakv.Client, redis_address: str, tag: str) -> None:
    """Store one key of each kind, with increments, removals and expiries."""
    typed = kv.bucket(TYPED)
    for keys in (typed, typed.collection(tag)):
        for amount in (2**62, -5):
            keys.counter(f"{tag} counter").add(amount)
        keys.set(f"{tag} set").add("kept", "removed", ODD)
        keys.set(f"{tag} set").remove("removed")
        keys.set(f"{tag} set").expire(EXPIRY)
        fields = keys.map(f"{tag} map")
        fields.put({b"city": b"Oslo", b"removed": b"", ODD: ODD})
        fields.add("visits", 3)
        fields.remove("removed")
        keys.put(f"{tag} plain", b"text", expires_at=EXPIRY)
        keys.counter(f"{tag} deleted").add(7)
        keys.counter(f"{tag} deleted").delete()

    inbox = kv.bucket(ITEMS).collection(tag)
    inbox.put_many({b"b": b"second", b"deleted": b"", ODD: b"first"})
    inbox.put("c", b"third", expires_at=EXPIRY)
    inbox.delete("deleted")

    with RespClient(redis_address) as redis:
        for name, key, *arguments in (
            ("SET", "string", ODD, "PXAT", EXPIRY_MS),
            ("APPEND", "string", "tail"),
            ("SET", "counter", 40),
            ("INCRBY", "counter", 2),
            ("SADD", "set", "kept", "removed"),
            ("SREM", "set", "removed"),
            ("HSET", "hash", "city", "Oslo"),
            ("HINCRBY", "hash", "visits", 3),
            ("PEXPIREAT", "hash", EXPIRY_MS),
            ("SET", "deleted", "value"),
            ("DEL", "deleted"),
        ):
            reply = redis(name, f"{tag} {key}", *arguments)
            assert reply[0] != "-", (name, key, reply)


def _content(found: dynakv.GetResult[bytes]) -> tuple[Any, datetime | None] | None:
    return (found.data, found.expires_at) if found.exists else None


def differences(kv: dynakv.Client, redis_address: str, tag: str) -> list[str]:
    """Return what the cluster does not have as `write` left it."""
    typed = kv.bucket(TYPED)
    pairs: list[tuple[str, object, object]] = []
    for keys in (typed, typed.collection(tag)):
        for key, expected in {
            "counter": (2**62 - 5, None),
            "set": ({b"kept", ODD}, EXPIRY),
            "map": ({b"city": b"Oslo", b"visits": 3, ODD: ODD}, None),
            "plain": (b"text", EXPIRY),
            "deleted": None,
        }.items():
            pairs.append((key, _content(keys.get(f"{tag} {key}")), expected))

    items = [(it.key, it.value, it.expires_at) for it in kv.bucket(ITEMS).collection(tag).range()]
    in_order = [(ODD, b"first", None), (b"b", b"second", None), (b"c", b"third", EXPIRY)]
    pairs.append(("items", items, in_order))

    with RespClient(redis_address) as redis:
        for reply, name, key, *arguments in (
            (ODD + b"tail", "GET", "string"),
            (EXPIRY_MS, "PEXPIRETIME", "string"),
            (b"42", "GET", "counter"),
            ([("$", b"kept")], "SMEMBERS", "set"),
            ([("$", b"Oslo"), ("$", b"3")], "HMGET", "hash", "city", "visits"),
            (EXPIRY_MS, "PEXPIRETIME", "hash"),
            (0, "EXISTS", "deleted"),
        ):
            pairs.append((f"{name} {key}", redis(name, f"{tag} {key}", *arguments)[1], reply))
    return [
        f"{tag} {what}: {got!r}, not {wanted!r}" for what, got, wanted in pairs if got != wanted
    ]
