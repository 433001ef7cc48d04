"""The cluster's strong databases and busiest keys, combined from the reports of its members."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from dynakv._admin.bucket_changes import Steps, seen_by_any_node
from dynakv._common.exceptions import DynakvError
from dynakv._common.reading import by_name, readable
from dynakv._core import Layout


@dataclass(frozen=True, slots=True)
class DatabaseStatus:
    """The state of a single-partition bucket, such as a strong Redis database.

    Attributes
    ----------
    name : str
    proposer : str or None
        The owner that orders its commands, or that would order the next. None without a majority.
        Only owners that this client reaches are considered.
    keys : int or None
        The number of its keys. None if no owner has responded.
    owners : tuple of str
    lagging : tuple of str
        The owners that have missed writes, reach no majority, or are down.
    """

    name: str
    proposer: str | None
    keys: int | None
    owners: tuple[str, ...]
    lagging: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class HotKey:
    """A key that clients have used often in the last ten seconds.

    Attributes
    ----------
    bucket : str
    key : bytes
        Its first 256 bytes. For the items of a collection, the partition key.
    rate : float
        The requests per second, estimated from samples. A client that reads from several owners
        itself sends a request to each.
    """

    bucket: str
    key: bytes
    rate: float


@dataclass(frozen=True, slots=True)
class Activity:
    """The result of `Admin.activity`.

    Attributes
    ----------
    databases : tuple of DatabaseStatus
        The first 64 by name, and all whose owners are down.
    hot_keys : tuple of HotKey
        The busiest first. Requests that a spare has received are not sampled.
    """

    databases: tuple[DatabaseStatus, ...]
    hot_keys: tuple[HotKey, ...]


class _Replica(NamedTuple):
    rank: tuple[int, ...]
    keys: int
    is_lagging: bool


def cluster_activity(latest: Callable[[], Layout]) -> Steps[Activity]:
    """Ask all members. Those of earlier releases report nothing, and do not count as lagging."""
    layout = latest()
    ids = [member.id for member in layout.members]
    batch = yield lambda native, timeout, tag: native.activity(ids, timeout, tag)
    replicas: defaultdict[bytes, dict[str, _Replica]] = defaultdict(dict)
    per_minute: Counter[tuple[bytes, bytes]] = Counter()
    down = set()
    answers = batch.take_statuses()
    for member, answer in zip(layout.members, answers, strict=True):
        if isinstance(answer, DynakvError):
            down.add(member.name)
            continue
        reported, sampled = answer.get("activity", ([], []))
        for bucket, rank, keys, is_lagging in reported:
            replicas[bucket][member.name] = _Replica(rank, keys, is_lagging)
        per_minute.update({(bucket, key): rate for bucket, key, rate in sampled})
    for bucket in (name.encode() for name in layout.buckets):
        is_database = layout.properties(bucket).get("single_partition")
        if is_database and down.issuperset(layout.owners(b"any", bucket)):
            replicas.setdefault(bucket, {})
    seen = yield from seen_by_any_node(ids, answers)
    down -= {member.name for member in layout.members if member.id in seen}
    databases = (_database(latest(), bucket, held, down) for bucket, held in replicas.items())
    return Activity(
        tuple(sorted(databases, key=lambda database: by_name(database.name))),
        tuple(HotKey(readable(b), key, rate / 60) for (b, key), rate in per_minute.most_common()),
    )


def _database(
    layout: Layout, bucket: bytes, held: dict[str, _Replica], down: set[str]
) -> DatabaseStatus:
    owners = tuple(layout.owners(b"any", bucket))
    if not held:
        lagging = tuple(name for name in owners if name in down)
        return DatabaseStatus(readable(bucket), None, None, owners, lagging)
    best = max((name for name in (*owners, *held) if name in held), key=held.__getitem__)
    behind = down | {name for name, replica in held.items() if replica.is_lagging}
    lagging = tuple(name for name in owners if name in behind)
    proposer = None if best in behind else best
    return DatabaseStatus(readable(bucket), proposer, held[best].keys, owners, lagging)
