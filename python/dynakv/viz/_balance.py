"""How evenly the ring is shared out."""

from __future__ import annotations

import math
from collections import Counter
from typing import Any

from dynakv._admin.ownership import Ownership, fair_shares, ownership
from dynakv._common.arguments import bucket_name
from dynakv._common.reading import counted, readable_size
from dynakv._common.tables import table
from dynakv.viz._figure import Figure
from dynakv.viz._lanes import tick_step
from dynakv.viz._placement import placement
from dynakv.viz._sources import (
    ITS_BUCKET,
    LayoutLike,
    bucket_for,
    layout_of,
    members_of,
    states_of,
    stored_bytes,
)
from dynakv.viz._style import BAD, LINK, NEUTRAL, WARN, WIDTH, label, marker, page, text_class
from dynakv.viz._svg import Element, group

_BARS_MAX = 32
_COLUMNS = 40
_NAMED_MAX = 6
_SIZES_X, _SIZES_WIDTH = 520.0, 150.0


def balance(source: object, *, bucket: str = ITS_BUCKET) -> Figure:
    """Draw the slots of each node against its fair share, and the bytes that it stores of a bucket.

    A node's fair share is proportional to its capacity. Nodes that are down or sick are marked.
    Bytes are those before compression, and need a real cluster, or a client or handle that may read
    the bucket. More than 32 nodes are drawn as a histogram of their slots.

    During rebalancing, the bars show the replicas that serve reads. Diamonds mark the counts after
    the move or, once reads have switched, before it.

    Parameters
    ----------
    source : LocalCluster, Client, Bucket, Simulation or Layout
    bucket : str
        The bucket that determines the owners. Default: that of a handle, or else "default".
    """
    layout, bucket = layout_of(source), bucket_for(source, bucket)
    owned = ownership(layout, bucket_name(bucket))
    capacities = {member.name: member.capacity for member in layout.members}
    is_partition = bool(
        capacities and layout.properties(bucket_name(bucket)).get("single_partition")
    )
    if is_partition:
        owned, capacities = _of_partition(layout, owned, bucket), dict.fromkeys(capacities, 1.0)
    shares = fair_shares(capacities, owned.read)
    states = states_of(source)
    sizes = stored_bytes(source, bucket, [name for name in states if states[name] != "down"])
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
                "state": states.get(member.name, "unknown"),
                "bytes": sizes.get(member.name),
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
    if is_partition:
        title = f"Balance: bucket {bucket} is one partition, on {total} of {len(nodes):,} nodes"
        words = f"All of its keys are on {', '.join(it['name'] for it in nodes if it['slots'])}."
    notes = list(filter(None, (owned.words, _size_words(nodes), _trouble_words(nodes))))
    height = 104 + 22 * len(nodes) if len(nodes) <= _BARS_MAX else 370
    description = " ".join([words, *notes])
    root = page(height + 20 * len(notes), title, description, words)
    root.add(_bars(nodes, owned) if len(nodes) <= _BARS_MAX else _columns(nodes))
    for number, note in enumerate(notes):
        root.add(label(note, 20, height + 8 + 20 * number, width=WIDTH - 40))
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
    if any(map(_holding, nodes)):
        heading.append("stored")
        for row, each in zip(rows, nodes, strict=True):
            row.append(_holding(each))
    return Figure(title, root, f"{title}\n{description}\n\n" + table(heading, rows), data)


def _of_partition(layout: LayoutLike, owned: Ownership, bucket: str) -> Ownership:
    """Return who owns the one slot that holds a single-partition bucket."""
    place = placement(layout, owned, "any key", bucket, None)
    read = Counter(place.owners)
    if not place.others:
        return Ownership("settled", read, read)
    other = Counter(layout.other_slot_owners(bucket_name(bucket))[place.slot])
    before, after = (other, read) if owned.stage == "switched" else (read, other)
    return Ownership(owned.stage, before, after, [tuple(after - before)], [tuple(before - after)])


def _trouble(node: dict[str, Any]) -> str:
    return "" if node["state"] in ("running", "unknown") else str(node["state"])


def _holding(node: dict[str, Any]) -> str:
    size = "" if node["bytes"] is None else readable_size(node["bytes"])
    return ", ".join(filter(None, (size, _trouble(node))))


def _trouble_words(nodes: list[dict[str, Any]]) -> str:
    named = [f"{each['name']} ({_trouble(each)})" for each in nodes if _trouble(each)]
    more = f" and {len(named) - _NAMED_MAX:,} more" * (len(named) > _NAMED_MAX)
    return f"Down or sick: {', '.join(named[:_NAMED_MAX])}{more}." if named else ""


def _size_words(nodes: list[dict[str, Any]]) -> str:
    known = [each for each in nodes if each["bytes"] is not None]
    if not any(each["bytes"] for each in known):
        return ""
    most, least = (choose(known, key=lambda each: each["bytes"]) for choose in (max, min))
    return (
        f"Most data: {most['name']}, with {readable_size(most['bytes'])}; least: {least['name']}, "
        f"with {readable_size(least['bytes'])}."
    )


def _shade(ratio: float) -> str:
    """Ten percent too much is much; five are what placement aims at."""
    return BAD if ratio > 1.10 else WARN if ratio > 1.05 else LINK


def _bars(nodes: list[dict[str, Any]], owned: Ownership) -> Element:
    made = group()
    has_sizes = any(map(_holding, nodes))
    left, right = 130.0, _SIZES_X - 70 if has_sizes else WIDTH - 96.0
    largest = max(each["bytes"] or 0 for each in nodes) or 1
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
        if each["state"] == "down":
            bar.attributes["class_"] = "faded"
        made.add(bar, *([_size_bar(each, largest, y)] if has_sizes else []))
    y = 82 + 22 * len(nodes)
    made.add(
        Element("path", d=f"M{left + 1} {y - 1}v14", class_="edge", stroke_width=2.2),
        label("slots: fair share by capacity", left + 10, y + 10, "soft small"),
        label("ratio", right + 14, y + 10, "soft small"),
    )
    if any(each["bytes"] is not None for each in nodes):
        made.add(label("stored in this bucket", _SIZES_X, y + 10, "soft small"))
    if owned.is_moving:
        made.add(_diamond(left + 180, y + 6))
        made.add(label(f"{owned.other_time} the move", left + 190, y + 10, "soft small"))
    return made


def _size_bar(node: dict[str, Any], largest: int, y: float) -> Element:
    width = _SIZES_WIDTH * (node["bytes"] or 0) / largest
    x, style = _SIZES_X + width + 6 * bool(width), "small strong bad" if _trouble(node) else "small"
    return group(
        Element("rect", x=_SIZES_X, y=y, width=width, height=17, fill=NEUTRAL),
        label(_holding(node), x, y + 13, style, width=WIDTH - 8 - x, size=11),
    )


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
