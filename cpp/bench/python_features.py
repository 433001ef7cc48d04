"""The rows of ``./dev bench features`` for the Python clients.

`size` is the number of keys, items or fields; a single value has 100 bytes for each.
"""

from __future__ import annotations

import asyncio
import itertools
import json
import os
from dataclasses import dataclass
from typing import Any

import dynakv
import msgspec
import pydantic
from costs import Costs
from dynakv._local.cluster import FixtureCluster
from dynakv.resolvers import Items, by_field, items_codec, merge_items, union

VALUE = b"v" * 100
_numbers = itertools.count()


@dataclass
class Part:
    name: str
    weight: float
    labels: list[str]


@dataclass
class Machine:
    revision: int
    parts: list[Part]


class MachineModel(pydantic.BaseModel):
    revision: int
    parts: list[Part]


class MachineStruct(msgspec.Struct):
    revision: int
    parts: list[Part]


def names(size: int) -> list[str]:
    return [f"name:{size}:{i}" for i in range(size)]


def filled(kv: dynakv.Client, name: str, size: int, value: bytes = VALUE) -> dynakv.Bucket[bytes]:
    bucket = kv.bucket(f"{name}{size}")
    bucket.put_many(dict.fromkeys(names(size), value))
    return bucket


def keys(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Writes with options, and the ways to read many keys."""
    bucket, all_keys, value = filled(kv, "keys", size), names(size), VALUE * size
    pairs, one = dict.fromkeys(all_keys, VALUE), kv.bucket(f"one{size}")
    one.put("key", value)
    put, get = ("put_many", lambda: bucket.put_many(pairs)), lambda: bucket.get_many(all_keys)
    costs.compare(f"get with r=1, {size}", lambda: one.get("key", r=1), "get", lambda: one["key"])
    costs.compare(
        f"update, {size}",
        lambda: one.update("key", lambda _: value),
        "get and put",
        lambda: one.put("key", one["key"]),
    )
    costs.compare(f"put_many with a TTL, {size}", lambda: bucket.put_many(pairs, ttl=3600), *put)
    costs.compare(
        f"delete_many and put_many, {size}",
        lambda: (bucket.delete_many(all_keys), bucket.put_many(pairs)),
        "put_many twice",
        lambda: (bucket.put_many(pairs), bucket.put_many(pairs)),
    )
    costs.compare(f"scan, {size}", lambda: list(bucket.scan()), "get_many", get)
    costs.compare(
        f"scan for siblings, {size}", lambda: [*bucket.scan(siblings=True)], "get_many", get
    )
    with asyncio.Runner() as runner:
        client = runner.run(costs.cluster.client_async())
        awaited = client.bucket(bucket.name)

        async def gather() -> None:
            await asyncio.gather(*map(awaited.get, all_keys))

        costs.compare(f"asyncio gets, {size}", lambda: runner.run(gather()), "get_many", get)
        runner.run(client.aclose())


def neighbours(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Work that must not grow with the data of other buckets."""
    bucket = filled(kv, "own", size)
    works = {
        "scan": lambda: list(bucket.scan()),
        "clear of an empty bucket": lambda: kv.admin.clear_bucket("empty"),
    }
    alone = {name: [costs.of(work) for _ in range(costs.rounds)] for name, work in works.items()}
    filled(kv, "large", 50, VALUE * 10_000)
    filled(kv, "many", 40_000)
    for name, work in works.items():
        beside = [costs.of(work) for _ in range(costs.rounds)]
        costs.report(f"{name} beside other data, {size}", beside, "without that", alone[name])
    for name in "large50", "many40000":
        kv.admin.drop_bucket(name)


def classes(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Class codecs, against `json_codec` on the same record."""
    parts = [{"labels": ["a", "b"], "name": name, "weight": 0.5} for name in names(size)]
    plain = kv.bucket(f"json{size}", codec=dynakv.json_codec)
    plain.put("key", {"parts": parts, "revision": 0})

    def compare(kind: str, cls: type[Any]) -> None:
        def revise(machine: Any) -> Any:
            machine.revision += 1
            return machine

        bucket = kv.bucket(f"{kind}{size}", codec=cls)
        kv.bucket(bucket.name).put("key", json.dumps(plain["key"] | {"unknown": 1}).encode())
        both = "json_codec", lambda: plain.put("key", plain["key"])
        costs.compare(f"{kind}: update, {size}", lambda: bucket.update("key", revise), *both)
        bucket.put("new", machine := bucket["key"])
        costs.compare(
            f"{kind}: get and put, {size}", lambda: bucket.put("new", bucket["new"]), *both
        )
        assert bucket["new"] == machine

    compare("dataclass", Machine)
    compare("pydantic", MachineModel)
    compare("msgspec", MachineStruct)


def merging(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Records and values that merge."""
    record = dict.fromkeys(names(size), 0)
    plain = kv.bucket(f"plain{size}", codec=dynakv.json_codec)
    stamped = kv.bucket(f"stamped{size}", codec=dynakv.json_codec, resolver=by_field({}))
    sets = kv.bucket(f"items{size}", codec=items_codec, resolver=merge_items)
    lists = kv.bucket(f"lists{size}", codec=dynakv.json_codec, resolver=union)
    first = next(iter(record))

    def changed(old: Any) -> Any:
        return old | {first: next(_numbers)}

    for bucket in plain, stamped:
        bucket.put("key", record)
    sets.put("key", Items(record))
    baseline = "update", lambda: plain.update("key", changed)
    costs.compare(f"patch, {size}", lambda: plain.patch("key", changed({})), *baseline)
    costs.compare(f"update with stamps, {size}", lambda: stamped.update("key", changed), *baseline)
    costs.compare(
        f"update of Items, {size}",
        lambda: sets.update("key", lambda old: Items(old).add(str(next(_numbers)))),
        *baseline,
    )
    for bucket, value in (stamped, record), (lists, list(record)), (plain, record):
        read = bucket.get("two")
        for extra in "ab":
            own = value | {extra: 1} if isinstance(value, dict) else [*value, extra]
            bucket.put("two", own, context=read.context)
    baseline = "both decoded", lambda: plain.get("two").values
    costs.compare(f"by_field of two siblings, {size}", lambda: stamped["two"], *baseline)
    costs.compare(f"union of two siblings, {size}", lambda: lists["two"], *baseline)


def collections(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Items, against as many plain keys."""
    bucket, all_keys = filled(kv, "plain", size), names(size)
    items, pairs = bucket.collection("items"), dict.fromkeys(all_keys, VALUE)
    put = "put_many", lambda: bucket.put_many(pairs)
    costs.compare(f"put_many of items, {size}", lambda: items.put_many(pairs), *put)
    get = "get_many", lambda: bucket.get_many(all_keys)
    costs.compare(f"range, {size}", lambda: list(items.range()), *get)
    costs.compare(
        f"range of the last 10, {size}",
        lambda: list(items.range(reverse=True, limit=10)),
        "get_many",
        lambda: bucket.get_many(all_keys[:10]),
    )


def data_types(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Counters, sets and maps, against a plain value with their bytes."""
    kv.admin.create_bucket(f"typed{size}", conflict="crdt")
    typed, plain = kv.bucket(f"typed{size}"), kv.bucket(f"plain{size}")
    members, fields, text = typed.set("set"), typed.map("map"), ",".join(names(size)).encode()
    members.add(*names(size))
    fields.put(dict.fromkeys(names(size), "1"))
    put, get = ("put", lambda: plain.put("key", text)), ("get", lambda: plain["key"].split(b","))
    costs.compare(f"add to a set, {size}", lambda: members.add("new"), *put)
    costs.compare(f"put into a map, {size}", lambda: fields.put({"new": "1"}), *put)
    costs.compare(f"get of a set, {size}", members.get, *get)
    costs.compare(f"size of a set, {size}", members.size, *get)
    costs.compare(f"get of a map, {size}", fields.get, *get)
    costs.compare("add to a counter", typed.counter("n").add, "put", lambda: plain.put("n", b"1"))


def strong(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Strong buckets, against the default kind."""
    kv.admin.create_bucket(f"strong{size}", conflict="strong")
    bucket, plain, all_keys = filled(kv, "strong", size), filled(kv, "plain", size), names(size)
    items, pairs = bucket.collection("items"), dict.fromkeys(all_keys, VALUE)
    items.put_many(pairs)

    def rewrite(tx: dynakv.Transaction[bytes]) -> None:
        for key, found in tx.get_many(all_keys).items():
            tx.put(key, found.value)

    def hold() -> None:
        with bucket.lock("lock"):
            pass

    put, get = lambda: plain.put_many(pairs), lambda: plain.get_many(all_keys)
    costs.compare(f"strong put_many, {size}", lambda: bucket.put_many(pairs), "put_many", put)
    costs.compare(f"strong get_many, {size}", lambda: bucket.get_many(all_keys), "get_many", get)
    costs.compare(
        f"transaction, {size}",
        lambda: items.transact(rewrite),
        "get_many and put_many",
        lambda: (get(), put()),
    )
    costs.compare("lock", hold, "two puts", lambda: [plain.put("key", VALUE) for _ in "ab"])


def followed(kv: dynakv.Client, size: int) -> dynakv.Bucket[bytes]:
    """Return a bucket with a feed, whose records all match its index."""
    kv.admin.create_bucket(f"followed{size}", feed="64MiB")
    kv.admin.create_index(f"followed{size}", "state")
    return filled(kv, "followed", size, b'{"state":"open"}')


def following(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Queries and feeds, against a read of the keys that they return."""
    bucket, all_keys = followed(kv, size), names(size)
    get = "get_many", lambda: bucket.get_many(all_keys)
    costs.compare(f"find, {size}", lambda: list(bucket.find("state", "open")), *get)
    costs.compare(f"changes from the start, {size}", lambda: [*bucket.changes(follow=False)], *get)


def starting(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """What a test or a short program pays before its requests."""
    pairs = dict.fromkeys(names(size), VALUE)

    def connect(cluster: dynakv.LocalCluster) -> None:
        with cluster.client() as client:
            client.put_many(pairs, overwrite=True)

    def fixture() -> None:
        with FixtureCluster() as cluster:
            connect(cluster)

    with (
        dynakv.LocalCluster(3, storage="memory") as plain,
        dynakv.LocalCluster(3, storage="memory", tls=True) as secured,
    ):
        baseline = "a new client", lambda: connect(plain)
        costs.compare(f"the fixture dynakv_client, {size}", fixture, *baseline)
        costs.compare(f"a new client with TLS, {size}", lambda: connect(secured), *baseline)


def large_values(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """One value of up to 8 MiB, against eight with as many bytes."""
    bucket, whole = kv.bucket(f"large{size}"), os.urandom(size << 12)
    parts = dict.fromkeys(names(8), whole[: len(whole) // 8])
    put = "eight puts", lambda: [bucket.put(key, part) for key, part in parts.items()]
    get = "eight gets", lambda: [bucket[key] for key in parts]
    costs.compare(f"put of {size * 4} KiB", lambda: bucket.put("whole", whole), *put)
    costs.compare(f"get of {size * 4} KiB", lambda: bucket["whole"], *get)


GROUPS = (
    starting,
    large_values,
    keys,
    neighbours,
    classes,
    merging,
    collections,
    data_types,
    strong,
    following,
)
