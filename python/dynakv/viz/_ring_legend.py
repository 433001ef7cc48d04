"""Beside and below the ring: the nodes with what they hold, and a few slots in full."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence

from dynakv._admin.ownership import Ownership
from dynakv.viz._sources import MemberLike
from dynakv.viz._style import LINK, color, label, member_marker, text_class, text_width
from dynakv.viz._svg import Element, group

STRIP = 12  # neighbouring slots that are shown in full
_ROWS = 12
_X = 430.0
_BAR = 140.0
_BAR_OF_TWO = 92.0  # while slots move, there is a second column with numbers
_OTHER = 700.0  # its right end
_COLUMNS = 52  # of a line of prose
_HELP = (
    "A key hashes to one slot. The slot's nodes, from the",
    "outside in, are the owners of the key. The first",
    "owner usually coordinates its requests.",
    "Adjacent slots have different owners, so all other",
    "nodes share the load of a node that is down.",
)


def legend(
    members: Sequence[MemberLike],
    owned: Ownership,
    first: dict[str, int],
    shown: str | None,
) -> Element:
    """Return a row for each node, and a few words. While slots move, each row tells both counts."""
    names, copies = [member.name for member in members], owned.read
    made = group(
        label("node", _X + 20, 92, "soft small"),
        label(
            "active replicas" if owned.is_moving else "slot replicas", _X + 116, 92, "soft small"
        ),
        label("first owner", 772, 92, "soft small", anchor="end"),
    )
    order = list(range(len(names)))
    if shown is not None:  # the one that is drawn, then those that change most, then the heaviest
        changes = [abs(owned.after[name] - owned.before[name]) for name in names]
        order.sort(key=lambda i: (names[i] != shown, -changes[i], -copies[names[i]], i))
    scale = (_BAR_OF_TWO if owned.is_moving else _BAR) / (max(copies.values()) or 1)
    zones = len({member.zone for member in members}) > 1
    for row, i in enumerate(order[:_ROWS]):
        y, name = 114 + 25 * row, names[i]
        fill = color(i) if shown is None else (LINK if name == shown else "#999999")
        zone = members[i].zone
        row_of = group(
            tooltip=f"{name} in {zone}: {copies[name]} slots, {first[name]} as first owner"
        )
        if shown is None:
            row_of.add(member_marker(i, _X + 7, y - 4))
        row_of.add(
            label(name, _X + 20, y, "strong" if name == shown else "", width=90),
            *_bar(copies[name], copies[name] * scale, y, fill),
            label(f"{first[name]:,}", 772, y, "small", anchor="end"),
        )
        if zones:
            row_of.add(label(zone, _X + 20, y + 10, "soft small", width=90, size=10))
        made.add(row_of)
    if len(names) > _ROWS:
        rest = [copies[names[i]] for i in order[_ROWS:]]
        words = f"and {len(rest):,} more nodes, with {min(rest):,} to {max(rest):,} replicas each"
        made.add(label(words, _X + 20, 114 + 25 * _ROWS, "soft"))
    elif len(names) < _ROWS - len(_HELP):
        top = 150 + 25 * len(names)
        made.add(*(label(line, _X, top + 17 * i, "soft") for i, line in enumerate(_HELP)))
    if owned.is_moving:
        made.add(_other_copies(owned, [names[i] for i in order[:_ROWS]]))
    return made


def _bar(count: int, width: float, y: float, fill: str) -> list[Element]:
    """Return a bar with its number, which stands beside the bar when that is too short for it."""
    text, left = f"{count:,}", _X + 116
    is_inside = width > text_width(text, 11) + 5
    return [
        Element("rect", x=left, y=y - 13, width=width, height=17, fill=fill),
        label(
            text,
            left + 5 if is_inside else left + width + 5,
            y,
            f"{text_class(fill)} small" if is_inside else "small",
        ),
    ]


def _other_copies(owned: Ownership, names: Sequence[str]) -> Element:
    """Return the column with what each node owns before or after the move."""
    counts = owned.after if owned.other_time == "after" else owned.before
    return group(
        label(owned.other_time, _OTHER, 92, "soft small", anchor="end"),
        *(
            label(f"{counts[name]:,}", _OTHER, 114 + 25 * row, "small", anchor="end")
            for row, name in enumerate(names)
        ),
    )


def note(text: str) -> Element:
    """Return a sentence below the nodes."""
    lines = textwrap.wrap(text, _COLUMNS)
    return group(*(label(line, _X, 434 + 16 * i, "soft") for i, line in enumerate(lines)))


def strip(
    owners: Sequence[Sequence[str]],
    owned: Ownership,
    names: list[str],
    start: int,
    marked: dict[int, str],
    *,
    shown: str | None,
) -> Element:
    """Return neighbouring slots with their owners, and below them from whom to whom they move."""
    places = min(len(owners[start]), 3)
    top, width = 480.0, 62.0
    last = start + STRIP - 1
    words = f"Slots {start} to {last} in detail, first owner on top"
    framed = [key for slot, key in marked.items() if start <= slot <= last]
    words += f"; outlined: {', '.join(framed)}" if framed else ""
    words += f"; coloured: {shown}" if shown is not None else ""
    words += "; dashed: moving replicas" if owned.is_moving else ""
    made = group(label(words, 20, top - 12, "strong", width=740))
    index = {name: i for i, name in enumerate(names)}
    for i in range(STRIP):
        slot = start + i
        x = 22 + i * (width + 1)
        cell = group(tooltip=f"slot {slot}: {', '.join(owners[slot])}")
        for place, name in enumerate(owners[slot][:places]):
            fill = color(index[name]) if shown is None else LINK if name == shown else "#999999"
            y = top + place * 18
            cell.add(
                Element(
                    "rect",
                    x=x,
                    y=y,
                    width=width,
                    height=17,
                    fill=fill,
                    class_="edge" if slot in marked else None,
                    stroke_width=1.6 if slot in marked else 0,
                ),
                label(
                    name,
                    x + width / 2,
                    y + 13,
                    text_class(fill) + " small",
                    anchor="middle",
                    width=width - 4,
                    size=11,
                ),
            )
        cell.add(
            label(str(slot), x + width / 2, top + 18 * places + 12, "soft small", anchor="middle")
        )
        if owned.is_moving and owned.gains[slot]:
            cell.add(_way(owned, slot, x, top + 18 * places + 18, width))
        made.add(cell)
    return made


def _way(owned: Ownership, slot: int, x: float, y: float, width: float) -> Element:
    """Return from whom to whom a slot moves; there is room for one copy of it."""
    losses, gains = owned.losses[slot], owned.gains[slot]
    way = f"{', '.join(losses)} → {', '.join(gains)}"
    text = way if len(gains) == 1 else f"{len(gains)} moves"
    return group(
        Element(
            "rect", x=x + 0.5, y=y, width=width - 1, height=17, fill="none", class_="line dash"
        ),
        label(text, x + width / 2, y + 13, "small", anchor="middle", width=width - 4, size=11),
        tooltip=f"slot {slot}: {way}",
    )
