"""One key on every node of a simulation: its versions, and the hints that wait."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any

from dynakv._common.arguments import bucket_name, encode_key
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.reading import counted, readable
from dynakv._sim.operation_words import contents
from dynakv._sim.simulation import Simulation
from dynakv._values.results import GetResult
from dynakv.viz._figure import Figure, table
from dynakv.viz._sources import Key
from dynakv.viz._style import WIDTH, color, cross, label, member_marker, page
from dynakv.viz._svg import Element, group

_ROWS_MAX = 24  # in a larger cluster, nodes that have nothing to do with the key are omitted
_BOXES_MAX = 4
_TOP, _PITCH = 84.0, 46.0
_VERSIONS_X, _HINTS_X = 150.0, 500.0

Row = dict[str, Any]


def replicas(sim: Simulation, key: Key, *, bucket: str = "default") -> Figure:
    """Draw the versions of a key that each node has stored, and the hints that it keeps.

    A version has the same colour wherever it is stored. Drawing does not affect the run.

    Parameters
    ----------
    sim : Simulation
    key : str or bytes
    bucket : str
    """
    if not isinstance(sim, Simulation):
        raise ArgumentTypeError(f"replicas needs a Simulation, not {type(sim).__name__}")
    rows = _rows(sim, encode_key(key), bucket)
    named = readable(encode_key(key))
    owners = [row["versions"] for row in rows if row["role"].startswith("owner")]
    agree = all(each == owners[0] for each in owners)
    title = f"Replicas of {named} at {sim.now:.2f} s"
    words = "The owners agree." if agree else "The owners differ."
    words += f" Waiting: {counted(sum(len(row['hints']) for row in rows), 'hint')} for this key."
    data = {"figure": "replicas", "key": named, "at": sim.now, "agree": agree, "nodes": rows}
    shown = rows
    if len(rows) > _ROWS_MAX:
        shown = [r for r in rows if r["role"].startswith("owner") or r["versions"] or r["hints"]]
        words += f" {counted(len(rows) - len(shown), 'node')} without it omitted."
    lines = [
        [row["node"], row["role"], row["state"], _versions_text(row), _hints_text(row)]
        for row in shown
    ]
    text = f"{title}\n{words}\n\n" + table(["node", "role", "state", "versions", "hints"], lines)
    return Figure(title, _draw(title, words, shown), text, data)


def _versions(stored: GetResult[bytes] | None) -> list[dict[str, str]]:
    if stored is None:
        return []
    if not stored.exists:
        return [{"dot": "", "value": "(deleted)"}]
    pairs = zip(stored.siblings, contents(stored), strict=False)
    return [{"dot": str(sibling.dot or ""), "value": text} for sibling, text in pairs]


def _rows(sim: Simulation, key: bytes, bucket: str) -> list[Row]:
    owners = sim.where(key, bucket=bucket)
    members = {member.name for member in sim.layout.members}
    name, hints = (readable(bucket_name(bucket)), None, key), sim.hints
    own = [hint for hint in hints if (hint.bucket, hint.collection, hint.key) == name]
    totals = Counter(hint.node for hint in hints)
    rows = []
    for node, replica in zip(sim.nodes, sim.replicas(key, bucket=bucket), strict=True):
        role = "fallback" if node.name in members else "not a member"
        kept = [
            {"owner": hint.owner, "versions": _versions(hint.stored)}
            for hint in own
            if hint.node == node.name
        ]
        rows.append(
            {
                "node": node.name,
                "index": node.index,
                "role": f"owner {owners.index(node.index) + 1}" if replica.is_owner else role,
                "state": node.state,
                "versions": _versions(replica.stored),
                "hints": kept,
                "other_hints": totals[node.name] - len(kept),
            }
        )
    return rows


def _versions_text(holder: Row) -> str:
    return " | ".join(each["value"] for each in holder["versions"])


def _hints_text(row: Row) -> str:
    parts = [f"for {hint['owner']}: {_versions_text(hint)}" for hint in row["hints"]]
    if row["other_hints"]:
        parts.append(f"{row['other_hints']:,} for other keys")
    return "; ".join(parts)


def _draw(title: str, words: str, rows: list[Row]) -> Element:
    root = page(_TOP + _PITCH * len(rows) + 10, title, words, words)
    root.add(
        label("stored versions", _VERSIONS_X, _TOP - 8, "soft small"),
        label("hints to deliver", _HINTS_X, _TOP - 8, "soft small"),
    )
    holders = [*rows, *(hint for row in rows for hint in row["hints"])]
    dots = sorted({each["dot"] for holder in holders for each in holder["versions"]} - {""})
    fills = {"": "#999999"} | {dot: color(i) for i, dot in enumerate(dots)}
    for number, row in enumerate(rows):
        y = _TOP + _PITCH * number
        is_up = row["state"] == "running"
        root.add(
            Element("path", d=f"M16 {y}H{WIDTH - 16}", class_="rule"),
            member_marker(row["index"], 28, y + 22, 7),
            label(row["node"], 44, y + 20, "strong"),
            label(row["role"], 44, y + 35, "soft small"),
        )
        if not is_up:
            root.add(cross(84, y + 16, 4), label(row["state"], 93, y + 20, "small strong"))
        versions = [(each["value"], each["dot"], fills[each["dot"]]) for each in row["versions"]]
        hinted = [
            (each["value"], f"for {hint['owner']}", fills[each["dot"]])
            for hint in row["hints"]
            for each in hint["versions"]
        ]
        if row["other_hints"]:
            hinted.append((f"{row['other_hints']:,} more", "for other keys", fills[""]))
        root.add(
            group(
                *_boxes(versions, _VERSIONS_X, _HINTS_X - 12, y, "edge"),
                *_boxes(hinted, _HINTS_X, WIDTH - 16, y, "edge dash"),
                class_=None if is_up else "faded",
            )
        )
    return root


def _boxes(
    items: list[tuple[str, str, str]], left: float, right: float, y: float, outline: str
) -> Iterable[Element]:
    """Yield a box for each text, caption and fill."""
    if len(items) > _BOXES_MAX:
        items = [*items[: _BOXES_MAX - 1], (f"{len(items) - _BOXES_MAX + 1} more", "", "#999999")]
    step = min(170.0, (right - left) / max(1, len(items)))
    for number, (text, caption, fill) in enumerate(items):
        x, width = left + number * step, step - 6
        yield group(
            Element(
                "rect",
                x=x,
                y=y + 5,
                width=width,
                height=36,
                rx=4,
                fill=fill,
                fill_opacity=0.35,
                class_=outline,
                stroke_width=0.8,
            ),
            label(text, x + 6, y + 20, "strong", width=width - 10),
            label(caption, x + 6, y + 35, "soft small", width=width - 10, size=11),
        )
