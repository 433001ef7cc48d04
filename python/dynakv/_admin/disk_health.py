"""What the nodes report about their disks, each finding with its remedy."""

from __future__ import annotations

from collections.abc import Sequence

from dynakv._admin.mismatches import Mismatch
from dynakv._common.reading import by_name, readable_size
from dynakv._server.status import NodeStatus


def corruption(statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    """Return a finding for each node that has corrupt files."""
    found = []
    for status in sorted(statuses, key=lambda status: by_name(status.name)):
        if not status.corrupt_files:
            continue
        files = ", ".join(f"db/{name}" for name in status.corrupt_files)
        if more := status.counters["node.corrupt_files"] - len(status.corrupt_files):
            files += f" and {more} more"
        remedy = (
            f"check its disk, stop {status.name}, move its data directory away, and start it again "
            "to copy its data from the other owners; restore buckets with n=1 from a backup"
        )
        found.append(Mismatch(f"{status.name} has corrupt data in {files}", remedy))
    return found


def space_warning(status: NodeStatus) -> str:
    """Say that the node's disk is full or nearly so; "" if it is not."""
    free, total = (status.counters.get(f"node.disk_{name}_bytes", 0) for name in ("free", "total"))
    space = f" ({readable_size(free)} of {readable_size(total)} free)" if total else ""
    if status.counters.get("node.disk_full"):
        return f"{status.name}: disk full{space}; it refuses puts until space is freed"
    return f"{status.name}: low disk space{space}" if status.counters.get("node.disk_low") else ""
