"""top and events: what goes on in a cluster, as long as somebody watches."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import nullcontext
from datetime import datetime
from typing import Annotated, Any

import typer
from rich.live import Live

import dynakv
from dynakv._common.clock import monotonic
from dynakv._common.reading import by_name, readable
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._console import console, make_table
from dynakv.cli._shared._encodings import bytes_as_data
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import say

__all__ = ["changes", "events", "rates", "top"]

Statuses = Sequence[dynakv.NodeStatus]

# What is counted up, by the name of its column.
_RATES = {
    "gets/s": "gets",
    "writes/s": "writes",
    "forwarded/s": "forwarded",
    "refused/s": "refused",
    "syncs/s": "node.syncs",
    "repairs/s": "read_repairs",
}
# What is so now.
_GAUGES = {"in flight": "in_flight", "hints": "hints_pending"}
# Text output for events. The keys are stable values of the JSON output, which programs match on.
_EVENT_LABELS = {
    "is a member now": "has joined the cluster",
    "does not answer": "is down",
    "was started again": "has restarted",
    "lacks data, and copies it": "is recovering missing data",
    "has all its data again": "has finished recovery",
    "keeps writes for nodes that are away": "is storing hints for unavailable nodes",
    "has brought all hints home": "has delivered all hints",
    "slots are copied to other owners": "copying slots to their new owners",
    "the new owners are read": "reads have switched to the new owners",
    "members that own nothing any more are about to go": "removing members that own no slots",
    "all slots are where they belong": "rebalancing is complete",
}

_Every = Annotated[
    float, typer.Option("--every", metavar="SECONDS", min=0.05, help="Polling interval in seconds.")
]
_Count = Annotated[
    int | None,
    typer.Option(
        "--count", metavar="N", min=1, help="Exit after N polls. Default: run until Ctrl-C."
    ),
]


def _pauses(every: float, count: int | None) -> Iterator[None]:
    """Let time pass before each look, until Ctrl-C."""
    try:
        while count is None or count > 0:
            time.sleep(every)
            yield
            count = None if count is None else count - 1
    except KeyboardInterrupt:
        return


def rates(before: Statuses, after: Statuses, seconds: float) -> list[dict[str, Any]]:
    """Return what each node did in between, a second; None where it was down or new.

    A rate is also None if the node does not report its counter.
    """
    known = {node.id: node for node in before if node.state == "up"}
    rows = []
    for node in sorted(after, key=lambda node: by_name(node.name)):
        row: dict[str, Any] = {"node": node.name, "state": node.state}
        if node.seen_by_peers:
            row["state"] = "unreachable"
        earlier = known.get(node.id)
        same_run = earlier is not None and earlier.incarnation == node.incarnation
        for name, counter in _RATES.items():
            row[name] = None
            if counter in node.counters and earlier is not None and same_run:
                done = node.counters[counter] - earlier.counters.get(counter, 0)
                row[name] = round(max(done, 0) / seconds, 1)
        for name, counter in _GAUGES.items():
            row[name] = node.counters.get(counter, 0) if node.state == "up" else None
        rows.append(row)
    return rows


def _rows_as_text(rows: Sequence[Mapping[str, Any]]) -> list[list[str]]:
    total: dict[str, Any] = {"node": "all", "state": ""}
    for name in (*_RATES, *_GAUGES):
        known = [row[name] for row in rows if row[name] is not None]
        total[name] = sum(known) if known else None
    return [
        [f"{cell:,.0f}" if isinstance(cell, float | int) else cell or "" for cell in row.values()]
        for row in (*rows, total)
    ]


def _busiest(activity: dynakv.Activity, count: int) -> dict[str, list[dict[str, Any]]]:
    def keys(ranked: Sequence[dynakv.HotKey], unit: str) -> list[dict[str, Any]]:
        return [
            {"bucket": it.bucket, **bytes_as_data("key", it.key), unit: round(it.rate, 1)}
            for it in ranked[:count]
        ]

    def traffic(ranked: Sequence[dynakv.Traffic], label: str) -> list[dict[str, Any]]:
        return [
            {
                label: it.name,
                "requests/s": round(it.requests, 1),
                "bytes_received/s": round(it.bytes_received),
                "bytes_sent/s": round(it.bytes_sent),
            }
            for it in ranked[:count]
        ]

    return {
        "users": traffic(activity.users, "user"),
        "buckets": traffic(activity.buckets, "bucket"),
        "hot_keys": keys(activity.hot_keys, "requests/s"),
        "large_keys": keys(activity.large_keys, "bytes/s"),
    }


def _busiest_as_text(
    activity: dynakv.Activity, count: int
) -> Iterator[tuple[list[str], list[list[str]]]]:
    for label, traffic in ("user", activity.users), ("bucket", activity.buckets):
        cells = [
            [
                f"{it.requests:,.1f}",
                f"{it.bytes_received / 1024:,.1f}",
                f"{it.bytes_sent / 1024:,.1f}",
                it.name or "(others)",
            ]
            for it in traffic[:count]
        ]
        yield [">requests/s", ">KiB/s in", ">KiB/s out", label], cells
    for heads, ranked, unit in (
        ([">requests/s", "bucket", "hot key"], activity.hot_keys, 1),
        ([">KiB/s", "bucket", "key with most bytes"], activity.large_keys, 1024),
    ):
        yield (
            heads,
            [[f"{it.rate / unit:,.1f}", it.bucket, readable(it.key)] for it in ranked[:count]],
        )


@reports_errors
def top(
    every: _Every = 1.0,
    count: _Count = None,
    *,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 1.0,
    keys: Annotated[
        int, typer.Option(metavar="N", min=0, help="Number of users, buckets and keys to show.")
    ] = 10,
    as_json: Json = False,
) -> None:
    """Show live request rates, in-flight requests and pending hints for each node.

    It also shows the users, buckets and keys with the most requests and bytes in the last ten
    seconds. Keys are shown only of the buckets that the user may read.

    With --json, each poll prints one JSON object on its own line.
    """
    columns = ["node", "state", *(f">{name}" for name in (*_RATES, *_GAUGES))]
    screen = console()
    live = Live(console=screen, auto_refresh=False) if screen.is_terminal and not as_json else None
    with connect(at) as client, live or nullcontext():
        before, looked_at = client.admin.status(timeout=timeout), monotonic()
        for _ in _pauses(every, count):
            after, now = client.admin.status(timeout=timeout), monotonic()
            rows = rates(before, after, now - looked_at)
            before, looked_at = after, now
            activity = client.admin.activity(timeout=timeout) if keys else dynakv.Activity((), ())
            if as_json:
                print(json.dumps({"nodes": rows, **_busiest(activity, keys)}), flush=True)
                continue
            text = make_table(columns, _rows_as_text(rows))
            for heads, cells in _busiest_as_text(activity, keys):
                if cells:
                    text.append("\n\n").append(make_table(heads, cells))
            if live is not None:
                live.update(text, refresh=True)
            else:
                screen.print(text)


def _moved(before: dynakv.Layout, after: dynakv.Layout) -> list[tuple[str, str]]:
    if before.version == after.version:
        return []
    old = {member.name for member in before.members}
    new = {member.name for member in after.members}
    found = [(name, "is a member now") for name in sorted(new - old, key=by_name)]
    found += [(name, "has left the cluster") for name in sorted(old - new, key=by_name)]
    stages = {
        "moving": "slots are copied to other owners",
        "switched": "the new owners are read",
        "leaving": "members that own nothing any more are about to go",
        "settled": "all slots are where they belong",
    }
    what = stages[after.stage] if before.stage != after.stage else "buckets or users have changed"
    return [*found, ("", f"layout {after.version}: {what}")]


def changes(before: Statuses, after: Statuses) -> list[tuple[str, str]]:
    """Return what has happened to nodes in between: names, and what befell them."""
    earlier = {node.id: node for node in before}
    found = []
    for node in sorted(after, key=lambda node: by_name(node.name)):
        old = earlier.get(node.id, node)
        if old.state != node.state:
            found.append((node.name, "is up" if node.state == "up" else "does not answer"))
        if node.state != "up":
            continue
        if old.incarnation not in (0, node.incarnation):
            found.append((node.name, "was started again"))
        if old.recovering != node.recovering:
            said = "lacks data, and copies it" if node.recovering else "has all its data again"
            found.append((node.name, said))
        if old.state == "up" and bool(old.hints_pending) != bool(node.hints_pending):
            said = "keeps writes for nodes that are away"
            found.append((node.name, said if node.hints_pending else "has brought all hints home"))
    return found


def _event_label(event: str) -> str:
    layout, colon, what = event.rpartition(": ")
    return layout + colon + _EVENT_LABELS.get(what, what)


@reports_errors
def events(
    every: _Every = 1.0,
    count: _Count = None,
    *,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 1.0,
    as_json: Json = False,
) -> None:
    """Print cluster events as they happen, one per line.

    Reports nodes that go down, come up, restart, recover, join or leave, hinted handoff, and layout
    changes. With --json, each line is a JSON object.
    """
    with connect(at) as client:
        before, layout = client.admin.status(timeout=timeout), client.layout
        for _ in _pauses(every, count):
            after, newer = client.admin.status(timeout=timeout), client.layout
            now = datetime.now().astimezone()
            for node, what in (*changes(before, after), *_moved(layout, newer)):
                if as_json:
                    print(
                        json.dumps({"at": now.isoformat(), "node": node, "event": what}), flush=True
                    )
                else:
                    say(f"{now:%H:%M:%S}  {node + ' ' if node else ''}{_event_label(what)}")
            before, layout = after, newer
