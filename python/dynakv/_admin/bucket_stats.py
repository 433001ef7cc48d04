"""Bucket statistics, added up from the counts that the nodes keep in memory."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

from dynakv import _core
from dynakv._admin.bucket_changes import Steps, responsive_members
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import AuthError, DynakvError, NoNodesAvailable
from dynakv._common.names import name_from
from dynakv._core import Layout

_SLOT_COUNT = 16384
_REPORT_TIMEOUT_S = 3.0


@dataclass(frozen=True, slots=True)
class BucketStats:
    """The estimated size of a bucket. Each key counts once, however many replicas it has.

    Attributes
    ----------
    keys : int
        Keys with a value. An expired value counts until it is garbage collected. In a strong
        Redis database, the records of the elements of large keys count too.
    bytes : int
        The size of keys, values and their metadata, including tombstones, before compression.
    tombstones : int
        Deleted keys that are still stored.
    keys_with_siblings : int
        Keys with several concurrent values.
    coverage : float
        The share of the key space that was counted. Below 1, the other fields are extrapolated.

    Examples
    --------
    >>> _ = kv.bucket("wishes").put("w1", b"tea", w="all")
    >>> kv.admin.bucket_stats()["wishes"]
    BucketStats(keys=1, bytes=..., tombstones=0, keys_with_siblings=0, coverage=1.0)
    """

    keys: int = 0
    bytes: int = 0
    tombstones: int = 0
    keys_with_siblings: int = 0
    coverage: float = 1.0


def ask_for_reports(
    layout: Layout, asked: Collection[str], bucket: bytes, *, timeout_max: float = _REPORT_TIMEOUT_S
) -> Steps[dict[str, _core.StatusFields]]:
    """Return the statuses that contain a report, by node ID. Only `asked` members count slots."""
    ids = list(asked)
    skipped = [member.id for member in layout.members if member.id not in asked]
    batch = yield lambda native, timeout, tag: native.bucket_reports(
        (ids, bucket, skipped), min(timeout, timeout_max), tag
    )
    statuses = {}
    for node, answer in zip(ids, batch.take_statuses(), strict=True):
        if isinstance(answer, AuthError):
            raise answer
        if isinstance(answer, DynakvError) or answer["layout_version"] == 0:
            continue
        statuses[node] = answer
    return statuses


def bytes_on_nodes(layout: Layout, names: Collection[str], bucket: bytes) -> Steps[dict[str, int]]:
    """Return the size of a bucket's replicas on each of these members that answers, by name."""
    sizes = {}
    for member in layout.members:
        if member.name in names:  # with all others skipped, it counts every slot that it owns
            for status in (yield from ask_for_reports(layout, [member.id], bucket)).values():
                sizes[member.name] = status["report"]["buckets"].get(bucket, (0, 0))[1]
    return sizes


def _current(statuses: dict[str, _core.StatusFields]) -> dict[str, _core.ReportFields]:
    """Leave out nodes with an older layout: they may disagree about owners and buckets."""
    newest = max((status["layout_version"] for status in statuses.values()), default=0)
    return {
        node: status["report"]
        for node, status in statuses.items()
        if status["layout_version"] == newest
    }


def _add_up(reports: Collection[_core.ReportFields], bucket: bytes, n: int) -> BucketStats:
    slots = sum(sum(report["slots_by_position"][:n]) for report in reports)
    if slots == 0:
        return BucketStats(coverage=0.0)
    rows = [report["buckets"].get(bucket, (0, 0, 0, 0)) for report in reports]
    keys, size, tombstones, siblings = (
        round(sum(column) * _SLOT_COUNT / slots) for column in zip(*rows, strict=True)
    )
    return BucketStats(keys, size, tombstones, siblings, min(slots / _SLOT_COUNT, 1.0))


def bucket_stats(latest: Callable[[], Layout], name: str | None) -> Steps[dict[str, BucketStats]]:
    """Return the statistics of one bucket, or of all that have objects or properties."""
    bucket = b"" if name is None else bucket_name(name)
    asked = yield from responsive_members(latest)
    first = _current((yield from ask_for_reports(latest(), asked, bucket)))
    if not first:
        raise NoNodesAvailable("no node reported its bucket statistics")
    rounds = [first]
    complete = [node for node, report in first.items() if report["slots_missing"] == 0]
    if 0 < len(complete) < len(asked):  # other owners may be able to count the missing slots
        rounds.append(_current((yield from ask_for_reports(latest(), complete, bucket))))
    layout = latest()
    buckets = {bucket}
    if name is None:
        buckets = {each.encode() for each in layout.buckets}
        buckets.update(*(report["buckets"] for report in first.values()))
    return {
        name or name_from(each): max(
            (_add_up(reports.values(), each, layout.properties(each)["n"]) for reports in rounds),
            key=lambda stats: stats.coverage,
        )
        for each in sorted(buckets)
    }
