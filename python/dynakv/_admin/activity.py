"""The cluster's strong databases, journals, indexes and busiest keys, users and buckets."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, NamedTuple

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
class JournalStatus:
    """One member's journal of a bucket's feed.

    Attributes
    ----------
    bucket, node : str
    size : int
        The bytes of its entries. The oldest are erased beyond the bucket's ``feed``.
    oldest_at : datetime or None
        When its oldest entry was written, in UTC. None if it is empty.
    """

    bucket: str
    node: str
    size: int
    oldest_at: datetime | None


@dataclass(frozen=True, slots=True)
class IndexStatus:
    """One member's part of an index.

    Attributes
    ----------
    bucket, index, node : str
    slots_unbuilt : int
        The slots whose records it has yet to index.
    corrupt : bool
        Whether a query has met an unreadable entry there. Drop the index and create it again.
    """

    bucket: str
    index: str
    node: str
    slots_unbuilt: int
    corrupt: bool


@dataclass(frozen=True, slots=True)
class HotKey:
    """A key that clients have used often in the last ten seconds.

    Attributes
    ----------
    bucket : str
    key : bytes
        Its first 256 bytes. For the items of a collection, the partition key.
    rate : float
        The requests per second, estimated from samples. In `Activity.large_keys`, the bytes.
    """

    bucket: str
    key: bytes
    rate: float


@dataclass(frozen=True, slots=True)
class Traffic:
    """The requests of one user, or for one bucket, in the last ten seconds.

    Attributes
    ----------
    name : str
        Empty for the sum of those that a node does not count singly, beyond 64.
    requests : float
        Per second.
    bytes_received : float
        Of the values that clients have sent, per second.
    bytes_sent : float
        Of the data in the replies, per second.
    """

    name: str
    requests: float
    bytes_received: float
    bytes_sent: float


@dataclass(frozen=True, slots=True)
class Activity:
    """The result of `Admin.activity`.

    Attributes
    ----------
    databases : tuple of DatabaseStatus
        The first 64 by name, and all whose owners are down.
    hot_keys : tuple of HotKey
        The busiest first. Requests that a spare has received are not sampled.
    large_keys : tuple of HotKey
        The keys with the most bytes in requests and replies.
    users, buckets : tuple of Traffic
        The costliest first, where 4 KiB cost as much as a request. Clients without a certificate or
        login are the user "(anonymous)".
    journals : tuple of JournalStatus
        Those of the members that have answered.
    indexes : tuple of IndexStatus
        The same.
    """

    databases: tuple[DatabaseStatus, ...]
    hot_keys: tuple[HotKey, ...]
    large_keys: tuple[HotKey, ...] = ()
    users: tuple[Traffic, ...] = ()
    buckets: tuple[Traffic, ...] = ()
    journals: tuple[JournalStatus, ...] = ()
    indexes: tuple[IndexStatus, ...] = ()


class _Replica(NamedTuple):
    rank: tuple[int, ...]
    keys: int
    is_lagging: bool


def cluster_activity(latest: Callable[[], Layout]) -> Steps[Activity]:
    """Ask all members. One that has no layout yet reports nothing."""
    layout = latest()
    ids = [member.id for member in layout.members]
    batch = yield lambda native, timeout, tag: native.activity(ids, timeout, tag)
    replicas: defaultdict[bytes, dict[str, _Replica]] = defaultdict(dict)
    samples: tuple[list[Any], ...] = [], [], [], []
    down = set()
    journals: list[JournalStatus] = []
    indexes: list[IndexStatus] = []
    answers = batch.take_statuses()
    for member, answer in zip(layout.members, answers, strict=True):
        if isinstance(answer, DynakvError):
            down.add(member.name)
            continue
        for bucket, size, oldest_ms in answer.get("journals", ()):
            oldest_at = datetime.fromtimestamp(oldest_ms / 1000, UTC) if oldest_ms else None
            journals.append(JournalStatus(readable(bucket), member.name, size, oldest_at))
        for bucket, index, unbuilt, corrupt in answer.get("indexes", ()):
            names = readable(bucket), index.decode(errors="replace"), member.name
            indexes.append(IndexStatus(*names, unbuilt, corrupt))
        reported, *sampled = answer.get("activity", ([],))
        for bucket, rank, keys, is_lagging in reported:
            replicas[bucket][member.name] = _Replica(rank, keys, is_lagging)
        for rows, more in zip(samples, sampled, strict=False):
            rows.extend(more)
    for bucket in (name.encode() for name in layout.buckets):
        is_database = layout.properties(bucket).get("single_partition")
        if is_database and down.issuperset(layout.owners(b"any", bucket)):
            replicas.setdefault(bucket, {})
    seen = yield from seen_by_any_node(ids, answers)
    down -= {member.name for member in layout.members if member.id in seen}
    databases = (_database(latest(), bucket, held, down) for bucket, held in replicas.items())
    hot_keys, large_keys, users, buckets = samples
    return Activity(
        tuple(sorted(databases, key=lambda database: by_name(database.name))),
        _ranked_keys(hot_keys),
        _ranked_keys(large_keys),
        _ranked_traffic(users),
        _ranked_traffic(buckets),
        tuple(sorted(journals, key=lambda it: (by_name(it.bucket), by_name(it.node)))),
        tuple(sorted(indexes, key=lambda it: (by_name(it.bucket), it.index, by_name(it.node)))),
    )


def _ranked_keys(rows: list[tuple[bytes, bytes, int]]) -> tuple[HotKey, ...]:
    per_minute: Counter[tuple[bytes, bytes]] = Counter()
    for bucket, key, rate in rows:
        per_minute[bucket, key] += rate
    return tuple(HotKey(readable(b), key, rate / 60) for (b, key), rate in per_minute.most_common())


def _ranked_traffic(rows: list[tuple[bytes, int, int, int]]) -> tuple[Traffic, ...]:
    by_owner: defaultdict[bytes, list[list[int]]] = defaultdict(list)
    for name, *per_minute in rows:
        by_owner[name].append(per_minute)
    sums = (
        Traffic(readable(name), *(sum(column) / 60 for column in zip(*reports, strict=True)))
        for name, reports in by_owner.items()
    )
    return tuple(
        sorted(sums, key=lambda it: -it.requests - (it.bytes_received + it.bytes_sent) / 4096)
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
