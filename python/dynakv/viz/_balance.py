"""How evenly the ring is shared out."""

from __future__ import annotations

import math
from typing import Any

from dynakv._admin.ownership import Ownership, fair_shares, ownership
from dynakv._common.arguments import bucket_name
from dynakv._common.reading import counted
from dynakv._common.tables import table
from dynakv.viz._figure import Figure
from dynakv.viz._lanes import tick_step
from dynakv.viz._sources import ITS_BUCKET, bucket_for, layout_of, members_of
from dynakv.viz._style import BAD, LINK, WARN, WIDTH, label, marker, page, text_class
from dynakv.viz._svg import Element, group

_BARS_MAX = 32
_COLUMNS = 40


def balance(source: object, *, bucket: str = ITS_BUCKET) -> Figure:
    """Draw the number of slot replicas on each node against its fair share.

    A node's fair share is proportional to its capacity. More than 32 nodes are drawn as a
    histogram. During rebalancing, the bars show the replicas that serve reads. Diamonds mark the
    counts after the move or, once reads have switched, before it.

    Parameters
    ----------
    source : LocalCluster, Client, Bucket, Simulation or Layout
    bucket : str
        The bucket that determines the owners. Default: that of a handle, or else "default".
    """
    layout, bucket = layout_of(source), bucket_for(source, bucket)
    owned = ownership(layout, bucket_name(bucket))
    shares = fair_shares({member.name: member.capacity for member in layout.members}, owned.read)
    total = owned.read.total()
    nodes: list[dict[str, Any]] = []
    for member in members_of(layout):
        fair = shares[member.name]
        nodes.append(
            {
                "name": member.name,
                "zone": member.zone,
                "capacity": member.capacity,
                "slots": owned.read[member.name],
                "before": owned.before[member.name],
                "after": owned.after[member.name],
                "fair": round(fair, 3),
                "ratio": round(owned.read[member.name] / fair, 4) if fair else 0.0,
            }
        )
    data: dict[str, Any] = {
        "figure": "balance",
        "copies": total,
        "stage": layout.stage,
        "nodes": nodes,
    }
    if not nodes:
        title = "Balance: no members"
        root = page(90, title, "The cluster has no members.")
        root.add(label("The cluster has no members.", 20, 64))
        return Figure(title, root, title, data | {"heaviest": None, "lightest": None})
    heaviest = max(nodes, key=lambda each: each["ratio"])
    lightest = min((each for each in nodes if each["slots"]), key=lambda each: each["ratio"])
    data |= {"heaviest": heaviest["name"], "lightest": lightest["name"]}
    title = f"Balance: {counted(total, 'slot replica')} on "
    title += counted(len(nodes), "node")
    words = (
        f"Most loaded: {heaviest['name']}, at {heaviest['ratio']:.3f} of its fair share; least: "
        f"{lightest['name']}, at {lightest['ratio']:.3f}."
    )
    if len({each["zone"] for each in nodes}) > 1 and heaviest["ratio"] > 1.10:
        words += " Zone diversity takes priority over balance."
    height = 104 + 22 * len(nodes) if len(nodes) <= _BARS_MAX else 370
    description = f"{words} {owned.words}".rstrip()
    root = page(height + 20 if owned.is_moving else height, title, description, words)
    root.add(_bars(nodes, owned) if len(nodes) <= _BARS_MAX else _columns(nodes))
    if owned.is_moving:
        root.add(label(owned.words, 20, height + 8))
    rows = [
        [
            each["name"],
            each["zone"],
            f"{each['capacity']:g}",
            each["slots"],
            f"{each['fair']:.1f}",
            f"{each['ratio']:.3f}",
        ]
        for each in nodes
    ]
    heading = ["node", "zone", "capacity", "slots", "fair share", "ratio"]
    if owned.is_moving:
        heading += ["before", "after"]
        for row, each in zip(rows, nodes, strict=True):
            row += [each["before"], each["after"]]
    return Figure(title, root, f"{title}\n{description}\n\n" + table(heading, rows), data)


def _shade(ratio: float) -> str:
    """Ten percent too much is much; five are what placement aims at."""
    return BAD if ratio > 1.10 else WARN if ratio > 1.05 else LINK


def _bars(nodes: list[dict[str, Any]], owned: Ownership) -> Element:
    made = group()
    left, right = 130.0, WIDTH - 96.0
    most = max(max(each["before"], each["after"], each["fair"]) for each in nodes) or 1
    for row, each in enumerate(nodes):
        y = 66 + 22 * row
        width = (right - left) * each["slots"] / most
        fair = left + (right - left) * each["fair"] / most
        fill = _shade(each["ratio"])
        bar = group(
            label(each["name"], left - 10, y + 14, anchor="end", width=104),
            Element("rect", x=left, y=y, width=width, height=17, fill=fill),
            tooltip=f"{each['name']}: {each['slots']} slots, fair share {each['fair']:.1f}",
        )
        if owned.is_moving:
            other = left + (right - left) * each[owned.other_time] / most
            bar.add(_diamond(other, y + 8.5))
        if each["fair"]:
            bar.add(
                label(f"{each['slots']:,}", left + 6, y + 13, text_class(fill) + " small"),
                Element("path", d=f"M{fair:.1f} {y - 2}v21", class_="edge", stroke_width=2.2),
                label(f"{each['ratio']:.3f}", right + 14, y + 13, "small"),
            )
        made.add(bar)
    y = 82 + 22 * len(nodes)
    made.add(
        Element("path", d=f"M{left + 1} {y - 1}v14", class_="edge", stroke_width=2.2),
        label("fair share by capacity", left + 10, y + 10, "soft small"),
        label("ratio", right + 14, y + 10, "soft small"),
    )
    if owned.is_moving:
        made.add(_diamond(left + 200, y + 6))
        made.add(label(f"{owned.other_time} the move", left + 210, y + 10, "soft small"))
    return made


def _diamond(x: float, y: float) -> Element:
    return marker("diamond", x, y, 4, class_="hollow edge", stroke_width=1.4)


def _columns(nodes: list[dict[str, Any]]) -> Element:
    made = group()
    ratios = [each["ratio"] for each in nodes if each["slots"]]
    low, high = min(*ratios, 0.9), max(*ratios, 1.1)
    step = (high - low) / _COLUMNS
    counts = [0] * _COLUMNS
    for ratio in ratios:
        counts[min(_COLUMNS - 1, int((ratio - low) / step))] += 1
    left, base, height = 60.0, 318.0, 230.0
    width = (WIDTH - 2 * left) / _COLUMNS
    for i, count in enumerate(counts):
        if count:
            tall = height * count / max(counts)
            a, b = low + i * step, low + (i + 1) * step
            bar = Element(
                "rect",
                x=left + i * width,
                y=base - tall,
                width=width - 1.5,
                height=tall,
                fill=_shade((a + b) / 2),
            )
            made.add(bar.add(Element("title", f"{a:.3f} to {b:.3f} of the fair share: {count}")))
    fair = left + (1 - low) / step * width
    made.add(
        Element("path", d=f"M{left} {base}H{WIDTH - left}", class_="line"),
        Element("path", d=f"M{fair:.1f} {base}v{-height - 12:.0f}", class_="edge dash"),
        label("fair share", fair + 5, base - height - 4, "small"),
        *_ratio_ticks(low, high, left, base),
        label(
            "slots owned relative to the fair share (1.00); bar height is the number of nodes",
            WIDTH / 2,
            base + 36,
            "soft small",
            anchor="middle",
        ),
        Element("path", d=f"M{left} {base - height}h{WIDTH - 2 * left}", class_="rule dash"),
        label(counted(max(counts), "node"), left - 4, base - height - 6, "soft small"),
    )
    return made


def _ratio_ticks(low: float, high: float, left: float, base: float) -> list[Element]:
    step = tick_step(high - low)
    made = []
    for i in range(math.ceil(low / step - 1e-6), math.floor(high / step + 1e-6) + 1):
        x = left + (i * step - low) / (high - low) * (WIDTH - 2 * left)
        made += [
            Element("path", d=f"M{x:.1f} {base}v4", class_="line"),
            label(f"{i * step:.2f}", x, base + 17, "small", anchor="middle"),
        ]
    return made
