"""Strong buckets and strong Redis databases, which releases have since 424fa51f.

The recorded data and the rolling upgrade both use them. `write` stores a set of keys under a tag,
and `differences` reads them back. Elements are short, so that a page of them stays below 512 KiB;
424fa51f misreads larger ones.
"""

from __future__ import annotations

from typing import Any

import dynakv

from tests.releases.features import EXPIRY, EXPIRY_MS, ODD
from tests.resp_client import RespClient

KEYED, SINGLE = "accounts", "ledger"
DATABASE = 1
# The elements of a key: packed into its record, a record each, and several parts of a backup.
PACKED, SPREAD, LARGE = 3, 100, 2100
LOCK_TTL = 90 * 365 * 86400
_ADD_ENTRIES = "for n = 1, ARGV[1] do redis.call('XADD', KEYS[1], '1-' .. n, 'n', n) end"


def create_buckets(kv: dynakv.Client) -> None:
    kv.admin.create_bucket(KEYED, conflict="strong", timeout=60)
    for name in (SINGLE, f"db{DATABASE}"):
        kv.admin.create_bucket(name, conflict="strong", single_partition=True, timeout=60)


def write(
    kv: dynakv.Client, redis_address: str, tag: str, sizes: tuple[int, ...] = (PACKED, SPREAD)
) -> None:
    """Store one key of each kind, and Redis keys of each type and size."""

    def transfer(tx: Any) -> None:
        tx.put("ann", b"%d" % (int(tx.get_value("ann")) - 10))
        tx.put("bob", b"10", expires_at=EXPIRY)
        tx.delete("deleted")

    for bucket in map(kv.bucket, (KEYED, SINGLE)):
        bucket.put(f"{tag} plain", b"first", if_absent=True)
        bucket.update(f"{tag} plain", lambda value: value + ODD)
        bucket.put(f"{tag} expires", b"later", expires_at=EXPIRY)
        bucket.put(f"{tag} expired", b"soon", ttl=0.001)
        bucket.put(f"{tag} deleted", b"value")
        bucket.delete(f"{tag} deleted")
        # The receipts of a key's last writes stay in its record.
        for amount in (2**62, -5):
            bucket.counter(f"{tag} counter").add(amount)
        bucket.set(f"{tag} set").add("kept", "removed", ODD)
        bucket.set(f"{tag} set").remove("removed")
        bucket.map(f"{tag} map").put({b"city": b"Oslo"})
        bucket.map(f"{tag} map").add("visits", 3)
        bank = bucket.collection(tag)
        bank.put_many({"ann": b"25", "deleted": b"", ODD: ODD})
        bank.transact(transfer)

    with RespClient(redis_address, timeout=60) as redis:
        redis.value("SELECT", DATABASE)
        redis.value("SET", f"{tag} string", ODD, "PXAT", EXPIRY_MS)
        redis.value("INCRBY", f"{tag} counter", 42)
        redis.value("XADD", f"{tag} emptied", "MAXLEN", 0, "7-7", "a", 1)
        for size in sizes:
            _write_containers(redis, f"{tag} {size}", size)
        redis.value("RPUSH", f"{tag} deleted", *range(SPREAD))
        redis.value("DEL", f"{tag} deleted")


def _write_containers(redis: RespClient, name: str, size: int) -> None:
    """Leave the elements 1 to `size` in a key of each type, and the tombstone of one more."""
    numbers = range(1, size + 2)
    redis.value("RPUSH", f"{name} list", *numbers)
    redis.value("RPOP", f"{name} list")
    redis.value("SADD", f"{name} set", *numbers)
    redis.value("SREM", f"{name} set", size + 1)
    redis.value("HSET", f"{name} hash", *(word for n in numbers for word in (n, -n)))
    redis.value("HDEL", f"{name} hash", size + 1)
    redis.value("ZADD", f"{name} zset", *(word for n in numbers for word in (n - 0.5, n)))
    redis.value("ZPOPMAX", f"{name} zset")
    redis.value("EVAL", _ADD_ENTRIES, 1, f"{name} stream", size + 1)
    redis.value("XDEL", f"{name} stream", f"1-{size + 1}")
    for kind in ("list", "hash"):
        redis.value("PEXPIREAT", f"{name} {kind}", EXPIRY_MS)


def _container_pairs(redis: RespClient, name: str, size: int) -> list[tuple[str, object, object]]:
    texts = [b"%d" % n for n in range(1, size + 1)]
    fields = redis.value("HGETALL", f"{name} hash")
    contents = {
        "list": (redis.value("LRANGE", f"{name} list", 0, -1), texts),
        "set": (sorted(redis.value("SMEMBERS", f"{name} set")), sorted(texts)),
        "hash": (
            sorted(zip(fields[::2], fields[1::2], strict=True)),
            sorted((text, b"-" + text) for text in texts),
        ),
        "zset": (
            redis.value("ZRANGE", f"{name} zset", 0, -1, "WITHSCORES"),
            [word for n, text in enumerate(texts) for word in (text, b"%d.5" % n)],
        ),
        "stream": (
            redis.value("XRANGE", f"{name} stream", "-", "+"),
            [[b"1-" + text, [b"n", text]] for text in texts],
        ),
    }
    pairs: list[tuple[str, object, object]] = []
    for kind, count in zip(contents, ("LLEN", "SCARD", "HLEN", "ZCARD", "XLEN"), strict=True):
        key, (got, wanted) = f"{name} {kind}", contents[kind]
        expiry = EXPIRY_MS if kind in ("list", "hash") else -1
        found = redis.value(count, key), redis.value("PEXPIRETIME", key), got
        pairs.append((f"{size} {kind}", found, (size, expiry, wanted)))
    return pairs


def differences(
    kv: dynakv.Client, redis_address: str, tag: str, sizes: tuple[int, ...] = (PACKED, SPREAD)
) -> list[str]:
    """Return what the cluster does not have as `write` left it."""
    pairs: list[tuple[str, object, object]] = []
    for bucket in map(kv.bucket, (KEYED, SINGLE)):
        for key, expected in {
            "plain": (b"first" + ODD, None),
            "expires": (b"later", EXPIRY),
            "expired": None,
            "deleted": None,
            "counter": (2**62 - 5, None),
            "set": ({b"kept", ODD}, None),
            "map": ({b"city": b"Oslo", b"visits": 3}, None),
        }.items():
            found = bucket.get(f"{tag} {key}")
            content = (found.data, found.expires_at) if found.exists else None
            pairs.append((f"{bucket.name} {key}", content, expected))
        items = [(it.key, it.value, it.expires_at) for it in bucket.collection(tag).range()]
        in_order = [(ODD, ODD, None), (b"ann", b"15", None), (b"bob", b"10", EXPIRY)]
        pairs.append((f"{bucket.name} items", items, in_order))

    with RespClient(redis_address, timeout=60) as redis:
        redis.value("SELECT", DATABASE)
        for reply, name, key, *arguments in (
            (ODD, "GET", "string"),
            (EXPIRY_MS, "PEXPIRETIME", "string"),
            (b"42", "GET", "counter"),
            (b"stream", "TYPE", "emptied"),
            (0, "XLEN", "emptied"),
            (0, "EXISTS", "deleted"),
        ):
            pairs.append((f"{name} {key}", redis.value(name, f"{tag} {key}", *arguments), reply))
        for size in sizes:
            pairs += _container_pairs(redis, f"{tag} {size}", size)
    return [
        f"{tag} {what}: {got!r:.300}, not {wanted!r:.300}"
        for what, got, wanted in pairs
        if got != wanted
    ]


def take_locks(kv: dynakv.Client, tag: str) -> dict[str, int]:
    """Leave one lock held and one released in each bucket; return their tokens by bucket."""
    tokens = {}
    for bucket in map(kv.bucket, (KEYED, SINGLE)):
        tokens[f"{bucket.name} held"] = bucket.lock(f"{tag} held", ttl=LOCK_TTL).acquire().token
        with bucket.lock(f"{tag} released") as lock:
            tokens[f"{bucket.name} released"] = lock.token
    return tokens


def lock_differences(kv: dynakv.Client, tag: str, tokens: dict[str, int]) -> list[str]:
    """Return the locks that are not as `take_locks` left them, or whose tokens do not rise."""
    found = []
    for bucket in map(kv.bucket, (KEYED, SINGLE)):
        if not bucket.lock(f"{tag} held").locked():
            found.append(f"{tag} {bucket.name}: the held lock is free")
        with bucket.lock(f"{tag} released", wait=0) as lock:
            if lock.token <= tokens[f"{bucket.name} released"]:
                found.append(f"{tag} {bucket.name}: the token went back to {lock.token}")
    return found
