"""Below the ring: the slots around one key, magnified, and the places of further keys."""

from __future__ import annotations

from collections.abc import Sequence

from dynakv.viz._placement import Placement
from dynakv.viz._ring_circle import position
from dynakv.viz._ring_nodes import Cluster, pin
from dynakv.viz._sources import SLOT_COUNT
from dynakv.viz._style import BAD, WIDTH, color, label, text_width
from dynakv.viz._svg import Element, group, path

_LEFT, _RIGHT = 82.0, WIDTH - 20.0
_ROW = 21.0


def magnified(
    cluster: Cluster, owners: Sequence[Sequence[str]], slot: int, top: float
) -> tuple[Element, float]:
    """Return a column for each slot near this one, with its owners, and their lower edge."""
    width = min(130.0, max(46.0, 12 + max(map(text_width, cluster.names))))
    around = int((_RIGHT - _LEFT) / width - 1) // 2
    step, depth = (_RIGHT - _LEFT) / (2 * around + 1), len(owners[slot])
    made = group(
        Element("path", d=f"M16 {top}H{WIDTH - 16}", class_="rule"),
        label("The ring at ●, magnified", 20, top + 20, "strong"),
        label("slot", 20, top + 41, "soft small"),
    )
    first = top + 47
    made.add(
        *(label(f"owner {i + 1}", 20, first + _ROW * i + 14, "soft small") for i in range(depth))
    )
    for column in range(2 * around + 1):
        at, x = (slot - around + column) % SLOT_COUNT, _LEFT + step * column
        style = "small strong" if at == slot else "soft small"
        cells = group(label(str(at), x + step / 2, top + 41, style, anchor="middle"), class_="slot")
        for row, name in enumerate(owners[at]):
            cells.add(_cell(cluster, name, x + 1, first + _ROW * row, step - 2))
        made.add(cells)
    x, height = _LEFT + step * around, _ROW * depth + 22
    frame = Element("rect", x=x - 1, y=top + 27, width=step + 2, height=height, rx=3, fill="none")
    frame.attributes |= {"class_": "edge", "stroke_width": 2}
    return made.add(frame, pin((x + step / 2, top + 17))), first + _ROW * depth + 12


def _cell(cluster: Cluster, name: str, x: float, y: float, width: float) -> Element:
    is_down = cluster.is_down(name)
    fill, opacity = color(cluster.names.index(name)), 0.12 if is_down else 0.45
    made = group(
        Element("rect", x=x, y=y, width=width, height=_ROW - 2, fill=fill, fill_opacity=opacity),
        label(name, x + width / 2, y + 14, "small", anchor="middle", width=width - 2, size=11),
    )
    if is_down:
        made.add(Element("path", d=path([(x, y + _ROW - 2), (x + width, y)]), stroke=BAD))
    return made


def further_keys(places: Sequence[Placement], top: float) -> tuple[Element, float]:
    """Return a numbered sign on the ring and a line of text for each key, and their lower edge."""
    made = group()
    for number, place in enumerate(places):
        y, sign = top + 12 + 22 * number, str(number + 2)
        words = f"hashes to slot {place.slot}; owners {', '.join(place.owners)}"
        if place.fallbacks:
            words += f"; fallbacks {', '.join(place.fallbacks)}"
        made.add(
            group(
                pin(position(place.slot), sign),
                pin((28, y - 4), sign),
                label(place.key or "", 44, y, "strong", width=170),
                label(words, 220, y, width=_RIGHT - 220),
                class_="mark",
            )
        )
    return made, top + 22 * len(places) + (6 if places else 0)
