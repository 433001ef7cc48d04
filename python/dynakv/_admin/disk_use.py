"""Whether the data of a planned change fits on the nodes' disks."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from dynakv._admin.obstacles import spare_nodes
from dynakv._common.reading import by_name, readable_size
from dynakv._core import Layout
from dynakv._server.shards import machine_of
from dynakv._server.status import NodeStatus

# The reserve grows with the data. This is about what it reaches, with the WAL.
_RESERVE_SHARE = 0.1
_RESERVE_BYTES_MAX = 2 << 30


@dataclass(frozen=True, slots=True)
class DiskUse:
    """The estimated use of a node's file system in a membership change, in bytes.

    Attributes
    ----------
    name : str
        The node, or the machine whose shards share the file system.
    total : int
        The size of the file system.
    before, after : int
        The space in use, including other programs' files, but without reclaimable space.
    peak : int
        The space in use during the change. A node copies its new slots before it frees any.
    limit : int
        The use at which the node stops taking data.
    data : int
        The part of `after` that is the node's own data.
    """

    name: str
    total: int
    before: int
    after: int
    peak: int
    limit: int
    data: int = 0

    @property
    def fits(self) -> bool:
        """Whether the node has space for the slots that it receives."""
        return self.peak <= max(self.limit, self.before)

    def __str__(self) -> str:
        return (
            f"{self.name} receives about {readable_size(self.peak - self.before)}, and has space "
            f"for {readable_size(max(0, self.limit - self.before))}"
        )


def object_bytes(status: NodeStatus) -> int:
    """Return the size of a node's replicas on its disk."""
    # RocksDB's own estimate misses the tables that overlap others.
    live = status.counters.get("node.store_live_bytes", 0)
    return max(status.counters["object_bytes"], live - status.counters["hints_pending_bytes"])


def disk_use(
    moved_bytes: Mapping[tuple[str, str], int], statuses: Sequence[NodeStatus]
) -> tuple[DiskUse, ...]:
    """Estimate the use of each disk that is known, from what each node gives to each other."""
    gets: Counter[str] = Counter()
    gives: Counter[str] = Counter()
    for (giver, taker), size in moved_bytes.items():
        gives[machine_of(giver)] += size
        gets[machine_of(taker)] += size
    disks = {
        machine_of(name): (peer.disk_total_bytes, peer.disk_free_bytes)
        for name, peer in spare_nodes(statuses).items()
        if machine_of(name) in gets
    }
    reclaimable: Counter[str] = Counter()
    stored: Counter[str] = Counter()
    reserves: Counter[str] = Counter()
    for status in statuses:
        name, counters = machine_of(status.name), status.counters
        if "node.disk_total_bytes" in counters:
            disks[name] = (counters["node.disk_total_bytes"], counters["node.disk_free_bytes"])
            stored[name] += object_bytes(status)
        reclaimable[name] += counters.get("node.store_reclaimable_bytes", 0)
        reserves[name] = max(reserves[name], counters.get("node.disk_reserve_bytes", 0))
    found = []
    for name in sorted(disks, key=by_name):
        total, free = disks[name]
        before = max(0, total - free - reclaimable[name])
        peak = before + gets[name]
        after = max(0, peak - gives[name])
        data = max(0, stored[name] + gets[name] - gives[name])
        reserve = max(reserves[name], min(round(total * _RESERVE_SHARE), _RESERVE_BYTES_MAX))
        if total:
            found.append(DiskUse(name, total, before, after, peak, total - reserve, data))
    return tuple(found)


def shortage(disks: Sequence[DiskUse]) -> str:
    """Say which nodes lack space, and what follows from it; "" if the data fits."""
    short = "; ".join(str(disk) for disk in disks if not disk.fits)
    return short and (
        f"the data does not fit: {short}. The change waits until space is freed, and full nodes "
        "refuse puts meanwhile"
    )


def added_replicas(
    before: Layout, after: Layout, statuses: Sequence[NodeStatus], growth: float
) -> Counter[tuple[str, str]]:
    """Return what each member of `after` receives if the stored bytes grow by this fraction."""
    names = {member.name for member in before.members}
    up = [it for it in statuses if it.state == "up" and it.name in names]
    added = growth * len(names) * sum(map(object_bytes, up)) / max(len(up), 1)
    owned = after.slots_owned()
    return Counter({("", it): round(added * n / sum(owned.values())) for it, n in owned.items()})
