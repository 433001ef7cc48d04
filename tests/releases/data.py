"""A three-node cluster with each kind of stored record, and what applications keep beside it.

``write`` runs in the release; ``tests/py/project/test_formats.py`` checks the result in later ones.

    cluster/        the data_dir of a LocalCluster
    contexts/       bytes(context), named by key
    pickles/        the context of the key "read"
    placement.json  owners of some keys in each bucket
    features/       a second cluster with `tests.releases.features`
    backups/        a backup of that cluster
    strong/         a third cluster with `tests.releases.strong`
    strong-backups/ a backup of that cluster, made before it got its garbage
    strong.json     the tokens of its locks, and a context
"""

from __future__ import annotations

import hashlib
import json
import pickle
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import dynakv

from tests.releases import features, strong
from tests.resp_client import RespClient

BUCKETS: dict[str, Any] = {
    "likes": {"conflict": "lww"},
    "single": {"n": 1, "r": 1, "w": 1},
    "pair": {"n": 2, "r": 2, "w": 2, "sloppy": False, "read_repair": "blocking"},
}
# Nodes return to their ports. Nothing else uses this loopback address, so those are free.
LISTEN = "127.68.75.86:0"
ODD_KEYS = (b"\x00", b"\xff\xff", b"{a}/b\n", "ключ".encode(), b"k" * 4096)
LARGE = b"0123456789" * 90_000
DOCUMENT = {"items": [1, None, "two"]}
CENTURY = 100 * 365 * 86400


def values(prefix: str, count: int) -> dict[str, bytes]:
    """Return keys with values of 0 to 31 bytes."""
    return {f"{prefix}{i}": hashlib.sha256(b"%d" % i).digest()[: i % 32] for i in range(count)}


# By bucket. The first are in SST files; the others only in the WAL, and n2 has missed them. Those
# of the bucket "single" that n2 owns exist only as hints.
FLUSHED = {name: values("flushed", 40) for name in ("default", *BUCKETS)}
MISSED = {name: values("missed", 30) for name in ("default", "likes", "single")}
# The sizes of the Redis keys of the third cluster, by tag.
STRONG_SIZES = {
    "flushed": (strong.PACKED, strong.SPREAD, strong.LARGE),
    "missed": (strong.PACKED, strong.SPREAD),
}
GARBAGE_DATABASES = (2, 3)
GARBAGE_RECORDS = 1500


def open_cluster(folder: Path, **fields: Any) -> dynakv.LocalCluster:
    """Start the cluster in `folder`, the same way in each release."""
    return dynakv.LocalCluster(
        3, data_dir=folder / "cluster", buckets=BUCKETS, listen=LISTEN, **fields
    )


def placement(layout: dynakv.Layout) -> dict[str, list[str]]:
    """Return the owners of the first keys of each bucket."""
    return {
        bucket: [" ".join(layout.owners(key.encode(), bucket.encode())) for key in keys]
        for bucket, keys in FLUSHED.items()
    }


def write_keys(cluster: dynakv.LocalCluster) -> dict[str, dynakv.Context]:
    one, other = cluster.client(via=0), cluster.client(via=0)
    for bucket, pairs in FLUSHED.items():
        one.bucket(bucket).put_many(pairs, w="all")
    one.put_many(dict.fromkeys(ODD_KEYS, b"odd") | {b"large": LARGE}, w=3)
    one.bucket("documents", codec=dynakv.json_codec).put("d", DOCUMENT, w=3)
    one.put("expires", b"later", ttl=CENTURY, w=3)
    one.put("expired", b"soon", ttl=0.001, w=3)
    one.bucket("likes").put("overwritten", b"old", w=3)
    other.bucket("likes").put("overwritten", b"new", w=3)
    for bucket in ("default", "likes"):
        for key in ("deleted", "deleted without n2"):
            one.bucket(bucket).put(key, b"value", w=3)
        one.bucket(bucket).delete("deleted", w=3)
    for key in ("read", "written"):
        one.put(key, b"milk", w=3)
    other.put("read", b"tea", w=3)
    # A writer that has not seen "milk" has a context of isolated events.
    for value in (b"water", b"coffee", b"tea"):
        written = other.put("written", value, w=3)
    return {"read": one.get("read", r=3).context, "written": written.context}


def open_features(folder: Path, **fields: Any) -> dynakv.LocalCluster:
    """Start the second cluster in `folder`."""
    return dynakv.LocalCluster(3, data_dir=folder / "features", listen=LISTEN, resp=True, **fields)


def write_features(folder: Path) -> None:
    patient = dynakv.RequestOptions(timeout=60)
    with open_features(folder) as cluster:
        kv = cluster.client(options=patient)
        features.create_buckets(kv)
        features.write(kv, cluster.resp_addresses[0], "flushed")
    with open_features(folder) as cluster:
        cluster.kill(2)
        kv = cluster.client(options=patient)
        features.write(kv, cluster.nodes[0].resp_address, "missed")
        kv.admin.backup_to(folder / "backups", "release", timeout=60)


def open_strong(folder: Path, **fields: Any) -> dynakv.LocalCluster:
    """Start the third cluster in `folder`."""
    return dynakv.LocalCluster(3, data_dir=folder / "strong", listen=LISTEN, resp=True, **fields)


def write_strong(folder: Path) -> None:
    patient = dynakv.RequestOptions(timeout=60)
    with open_strong(folder) as cluster:
        kv = cluster.client(options=patient)
        strong.create_buckets(kv)
        for database in GARBAGE_DATABASES:
            kv.admin.create_bucket(f"db{database}", conflict="strong", single_partition=True)
        strong.write(kv, cluster.resp_addresses[0], "flushed", STRONG_SIZES["flushed"])
        kept: dict[str, Any] = {"flushed": strong.take_locks(kv, "flushed")}
        kept["context"] = bytes(kv.bucket(strong.KEYED).get("flushed plain").context).hex()
    with open_strong(folder) as cluster:
        cluster.kill(2)
        kv = cluster.client(options=patient)
        strong.write(kv, cluster.nodes[0].resp_address, "missed", STRONG_SIZES["missed"])
        kept["missed"] = strong.take_locks(kv, "missed")
        kv.admin.backup_to(folder / "strong-backups", "release", timeout=60)
        leave_garbage(cluster)
    (folder / "strong.json").write_text(json.dumps(kept))


def leave_garbage(cluster: dynakv.LocalCluster) -> None:
    """Delete a large list and flush a database, and kill the nodes before they have erased them."""
    deleted, flushed = GARBAGE_DATABASES
    with ExitStack() as stack:
        first, second = (
            stack.enter_context(RespClient(cluster.nodes[0].resp_address)) for _ in range(2)
        )
        first.value("SELECT", deleted)
        first.value("RPUSH", "garbage", *[b""] * GARBAGE_RECORDS)
        second.value("SELECT", flushed)
        second.value("MSET", *(word for n in range(GARBAGE_RECORDS) for word in (n, b"")))
        cluster.delay(0, 1, 0.2)  # each proposal erases about 256 records
        for redis, command in ((first, ["DEL", "garbage"]), (second, ["FLUSHDB"])):
            for words in (["MULTI"], command, ["SET", "kept", "value"], ["EXEC"]):
                redis.send(*words)
        for redis in (first, second):
            assert [redis.read()[0] for _ in range(4)] == ["+", "+", "+", "*"]
        cluster.kill(0)
        cluster.kill(1)


def write(folder: Path) -> None:
    """Fill the empty `folder` with the installed release."""
    write_features(folder)
    write_strong(folder)
    with open_cluster(folder) as cluster:
        contexts = write_keys(cluster)
        (folder / "placement.json").write_text(json.dumps(placement(cluster.layout())))
    (folder / "contexts").mkdir()
    for key, context in contexts.items():
        (folder / "contexts" / key).write_bytes(bytes(context))
    (folder / "pickles").mkdir()
    (folder / "pickles" / "Context.pickle").write_bytes(pickle.dumps(contexts["read"]))

    with open_cluster(folder) as cluster:  # a start flushes the WAL
        cluster.kill(2)
        kv = cluster.client()
        for bucket, pairs in MISSED.items():
            kv.bucket(bucket).put_many(pairs, timeout=60)
        for bucket in ("default", "likes"):
            context = kv.bucket(bucket).get("deleted without n2", timeout=60).context
            kv.bucket(bucket).delete("deleted without n2", context=context, timeout=60)
        assert sum(status.hints_pending for status in kv.admin.status()) > 0
