"""A run in time: nodes and clients as lanes, with faults and operations."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable
from dataclasses import asdict
from typing import Any

from dynakv._common.reading import counted, readable
from dynakv._common.tables import table
from dynakv.viz._figure import Figure
from dynakv.viz._lanes import Axis, lane_lines
from dynakv.viz._recorder import Recorded
from dynakv.viz._style import page
from dynakv.viz._timeline_marks import (
    COLUMNS,
    draw_columns,
    draw_cut,
    draw_holding,
    draw_key,
    draw_operations,
    draw_points,
    draw_span,
    said,
)
from dynakv.viz._trace import BELIEFS, Cut, Span, Trace, cuts_of, holdings_of, read_trace, spans_of

_LANES_MAX = 40
_POINTS_MAX = 1500  # more points are counted in columns
_SPANS_MAX = 1500
_TEXT_ROWS_MAX = 100
_LASTING = {
    "crash",
    "power loss",
    "clean stop",
    "storage failed",
    "wipe",
    "start",
    "pause",
    "resume",
    "block",
    "block one way",
    "unblock",
    "heal",
}


def timeline(
    trace: object,
    operations: Iterable[Recorded] | None = None,
    *,
    start: float | None = None,
    end: float | None = None,
    animate: bool = False,
) -> Figure:
    """Draw crashes, pauses, partitions, operations and locks, with a lane for each host.

    Failure detector events are not shown; see `gossip` for those.

    Parameters
    ----------
    trace : Simulation, or iterable of SimEvent and of operations
    operations : Recorder, dynakv.sim.History, or iterable of their operations, optional
        Client operations. Default: the simulation's full history, with locks and transactions,
        which does not record which nodes acknowledged a write.
    start, end : float, seconds, optional
        The time range to draw.
    animate : bool
        Reveal the operations in chronological order.
    """
    read = read_trace(trace, operations)
    read.events = [event for event in read.events if event.kind not in (*BELIEFS, "repair sent")]
    axis = Axis(read.start if start is None else start, read.end if end is None else end)
    spans = [s for s in spans_of(read) if s.end >= axis.start and s.start <= axis.end]
    cuts = [c for c in cuts_of(read) if c.end >= axis.start and c.start <= axis.end]
    locks = [h for h in holdings_of(read) if h.end >= axis.start and h.start <= axis.end]
    done = [o for o in read.operations if axis.start <= o.began <= axis.end]
    points = [
        e
        for e in read.events
        if axis.start <= e.at <= axis.end
        and e.host is not None
        and e.kind not in _LASTING
        and not e.kind.startswith("slowness ")
    ]
    rows, hidden = _rows(read, spans, done)
    outcomes = Counter(operation.outcome for operation in done)
    what = ", ".join(f"{count:,} {outcome}" for outcome, count in sorted(outcomes.items()))
    digits = 2 if axis.end - axis.start >= 0.1 else 4
    title = f"Timeline from {axis.start:.{digits}f} s to {axis.end:.{digits}f} s: "
    title += f"{counted(len(done), 'operation')} on {counted(len(read.hosts), 'host')}"
    words = _words(spans, cuts, what, hidden)
    folded = len(points) + len(done) > _POINTS_MAX
    if folded:
        words += f" Aggregated: {len(points) + len(done):,} points in {COLUMNS} columns."
    bottom = max(rows.values(), default=90.0) + 22
    root = page(bottom + 62, title, words, words)
    busy = {operation.client for operation in done}
    root.add(*(draw_cut(cut, rows, axis, busy) for cut in cuts))
    root.add(lane_lines(rows))
    root.add(*(draw_span(span, rows, axis) for span in spans[:_SPANS_MAX]))
    root.add(*(draw_holding(held, rows, axis) for held in locks[:_SPANS_MAX]))
    if folded:
        root.add(draw_columns(points, done, rows, axis))
    else:
        root.add(
            *draw_points(points, rows, axis), draw_operations(done, rows, axis, animate=animate)
        )
    root.add(axis.draw(bottom), draw_key(bottom + 42, done, () if folded else points))
    data: dict[str, Any] = {
        "figure": "timeline",
        "start": axis.start,
        "end": axis.end,
        "lanes": list(rows),
        "hidden_lanes": hidden,
        "events": len(read.events),
        "operations": dict(sorted(outcomes.items())),
        "spans": [asdict(span) for span in spans],
        "partitions": [asdict(cut) for cut in cuts],
        "locks": [asdict(held) for held in locks],
        "folded": folded,
    }
    return Figure(title, root, _as_text(title, words, read, spans, cuts, done), data)


def _words(spans: list[Span], cuts: list[Cut], what: str, hidden: int) -> str:
    kinds = Counter(span.kind for span in spans)
    parts = [f"{count} × {kind}" for kind, count in sorted(kinds.items())]
    if cuts:
        parts.append(counted(len(cuts), "partition") + " (shaded: sides A and B)")
    words = f"Faults: {', '.join(parts) or 'none'}. Operations: {what or 'none'}."
    return words + (f" {counted(hidden, 'lane')} omitted." if hidden else "")


def _rows(read: Trace, spans: list[Span], done: list[Recorded]) -> tuple[dict[str, float], int]:
    """Place the lanes; of too many, those where something happened come first."""
    hosts = read.hosts
    hidden = max(0, len(hosts) - _LANES_MAX)
    if hidden:
        weight = Counter(event.host for event in read.events)
        weight.update(span.host for span in spans for _ in range(10))
        weight.update(operation.client for operation in done)
        kept = set(sorted(hosts, key=lambda host: -weight[host])[:_LANES_MAX])
        hosts = [host for host in hosts if host in kept]
    pitch = 34.0 if len(hosts) <= 12 else 22.0 if len(hosts) <= 24 else 15.0
    return {host: 84.0 + pitch * i for i, host in enumerate(hosts)}, hidden


def _as_text(
    title: str,
    words: str,
    read: Trace,
    spans: list[Span],
    cuts: list[Cut],
    done: list[Recorded],
) -> str:
    """List the events that ended last, so a fault stays with the operations that it affects."""
    rows: list[tuple[float, float, list[object]]] = []
    for span in spans:
        rows.append(
            (
                span.start,
                span.end,
                [
                    f"{span.start:.3f}",
                    span.host,
                    f"{span.kind} ({span.detail})",
                    f"until {span.end:.3f}",
                ],
            )
        )
    for cut in cuts:
        way = " (one way)" if cut.one_way else ""
        rows.append(
            (
                cut.start,
                cut.end,
                [
                    f"{cut.start:.3f}",
                    ", ".join(cut.a),
                    f"partitioned from {', '.join(cut.b)}{way}",
                    f"until {cut.end:.3f}",
                ],
            )
        )
    for operation in done:
        where = [readable(operation.key)] if operation.key else []
        if operation.bucket != "default":
            where.append(f"in bucket {operation.bucket}")
        what = said(operation) + (f" ({' '.join(where)})" if where else "")
        by = f"{operation.outcome}"
        if operation.verb != "get" and operation.acked:  # only a recorder knows
            by += f", acknowledged by {', '.join(operation.acked)}"
        if operation.verb == "lock" and 0.01 < operation.ended - operation.began < math.inf:
            by += f" at {operation.ended:.3f}"
        by += "".join(f", hint at {hint}" for hint in operation.hinted)
        began, ended = operation.began, operation.ended
        cells: list[object] = [f"{began:.3f}", operation.client, what, by]
        rows.append((began, ended if ended < math.inf else began, cells))
    if (omitted := len(rows) - _TEXT_ROWS_MAX) > 0:
        rows = sorted(rows, key=lambda row: row[1])[omitted:]
        words += f"\n{counted(omitted, 'earlier event')} omitted."
    rows.sort(key=lambda row: row[0])
    heading = ["time (s)", "host", "event", "detail"]
    return f"{title}\n{words}\n\n" + table(heading, [row[2] for row in rows], limit=_TEXT_ROWS_MAX)
