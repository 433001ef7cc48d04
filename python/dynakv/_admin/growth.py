"""Raises N: with the members of a cluster that began small, and only if the replicas fit."""

from __future__ import annotations

import shlex
from collections.abc import Callable
from contextlib import suppress

from dynakv._admin.bucket_changes import Steps, change_bucket, newest_layout
from dynakv._admin.bucket_stats import bucket_stats
from dynakv._admin.disk_use import added_replicas, disk_use, shortage
from dynakv._admin.member_changes import member_statuses, refusal
from dynakv._admin.plan import Plan
from dynakv._common.exceptions import DynakvError
from dynakv._common.names import name_bytes
from dynakv._core import Layout
from dynakv._data.requests import reworded
from dynakv._server.config import BucketChanges


def change_properties(
    latest: Callable[[], Layout], name: str | None, changes: BucketChanges, *, force: bool
) -> Steps[Layout]:
    """Run `change_bucket` on an existing bucket, unless its further replicas would not fit."""
    if not force and str(n := changes.get("n", "")).isdecimal():
        yield from _check_space(latest, name, int(n))
    return (yield from change_bucket(latest, name, changes, is_new=False))


def _check_space(latest: Callable[[], Layout], name: str | None, n: int) -> Steps[None]:
    layout = yield from newest_layout(latest)
    present = layout.properties(name_bytes(name or ""))["n"]
    if not present < n <= len(layout.members):
        return
    stored = added = 0
    with suppress(DynakvError):  # the change itself reports an unavailable cluster
        for bucket, stats in (yield from bucket_stats(latest, None)).items():
            stored += stats.bytes * layout.properties(name_bytes(bucket))["n"]
            if bucket == name or (name is None and bucket not in layout.buckets):
                added += stats.bytes * (n - present)
    if added:
        statuses = yield from member_statuses(layout)
        disks = disk_use(added_replicas(layout, layout, statuses, added / stored), statuses)
        if short := shortage(disks):
            raise refusal([short])


def raise_n(
    planned: Plan,
    latest: Callable[[], Layout],
    run: Callable[[Steps[Layout]], Layout],
    await_moves: Callable[[], None],
) -> Layout:
    """Give a join's N to the buckets that have the default N. One change can run at a time."""
    assert planned.n is not None
    old = planned.before.properties(b"")["n"]

    def remaining() -> list[str]:
        layout = latest()
        names = "", *layout.buckets
        return [name for name in names if layout.coming_properties(name.encode())["n"] == old]

    try:
        while names := remaining():
            await_moves()
            run(change_bucket(latest, names[0] or None, {"n": planned.n}, is_new=False))
    except BaseException as error:
        commands = [f"set {shlex.quote(name)}" if name else "defaults" for name in remaining()]
        advice = "N is not raised yet; after the move, run: " + "; ".join(
            f"dynakv bucket {command} --n {planned.n}; dynakv cluster wait" for command in commands
        )
        if isinstance(error, DynakvError):
            raise reworded(error, f"{error.message}. {advice}") from None
        error.add_note(advice)
        raise
    return latest()
