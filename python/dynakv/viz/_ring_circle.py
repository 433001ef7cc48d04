"""The circle of the ring: the slots of all nodes or of one, and the slots that move."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from dynakv._admin.ownership import Ownership
from dynakv.viz._sources import SLOT_COUNT
from dynakv.viz._style import GOOD, LINK, WARN, color, label
from dynakv.viz._svg import Element, group, polar, wedge

ARCS = 128  # the number of slots that are drawn for a small cluster
BINS = 512  # in which the slots of one node are counted
CENTER = (400.0, 254.0)
OUTER, _INNER = 160.0, 142.0
RADIUS = (OUTER + _INNER) / 2
BOTTOM = CENTER[1] + OUTER + 16
_THIN = (129.0, 133.5, 138.0)  # the thin ring inside it


def position(slot: int, radius: float = RADIUS) -> tuple[float, float]:
    """Return the middle of a slot on the ring."""
    return polar(*CENTER, radius, (slot + 0.5) / SLOT_COUNT)


def circle(
    owners: Sequence[Sequence[str]], owned: Ownership, names: list[str], shown: str | None
) -> Element:
    """Return the ring, with the slots of the node `shown`, or else a sample of all nodes' slots."""
    x, y = CENTER
    band = Element("circle", cx=x, cy=y, r=RADIUS, class_="rule faded", stroke_width=OUTER - _INNER)
    made = group(band, _sample(owners, names) if shown is None else _bins(owners, shown))
    if owned.is_moving:
        made.add(_thin_ring(owned, names, shown))
    return made.add(label("slot 0", x, y - OUTER - 6, "soft small", anchor="middle"))


def thin_words(owned: Ownership, shown: str | None) -> str:
    """Explain the thin ring; nothing when no slot moves."""
    if not owned.is_moving:
        return ""
    if shown is not None:
        return "In the thin ring, green slots are gained and orange ones are lost."
    return f"The thin ring shows the {'new' if owned.stage == 'moving' else 'old'} owners."


def _sample(owners: Sequence[Sequence[str]], names: list[str]) -> Element:
    made = group()
    for arc in range(ARCS):
        slot = arc * SLOT_COUNT // ARCS
        shape = wedge(CENTER, _INNER, OUTER, arc / ARCS, (arc + 0.9) / ARCS)
        stripe = Element(
            "path", d=shape, fill=color(names.index(owners[slot][0])), fill_opacity=0.7
        )
        made.add(stripe.add(Element("title", f"slot {slot}: {', '.join(owners[slot])}")))
    return made


def _bins(owners: Sequence[Sequence[str]], shown: str) -> Element:
    made = group()
    size = SLOT_COUNT // BINS
    counts = Counter(slot // size for slot, names in enumerate(owners) if shown in names)
    most = max(counts.values(), default=1)
    for number, count in counts.items():
        shape = wedge(CENTER, _INNER, OUTER, number / BINS, (number + 1) / BINS)
        tip = f"slots {number * size} to {(number + 1) * size - 1}: {shown} owns {count}"
        ink = Element("path", d=shape, fill=LINK, fill_opacity=0.25 + 0.75 * count / most)
        made.add(ink.add(Element("title", tip)))
    return made


def _thin_ring(owned: Ownership, names: Sequence[str], shown: str | None) -> Element:
    """Return what changes for all nodes, by their colours, or for the one that is shown."""
    if shown is None:
        return _others(owned, names)
    return group(
        _changes(owned.gains, shown, "gains", _THIN[1], GOOD),
        _changes(owned.losses, shown, "loses", _THIN[0], WARN),
    )


def _others(owned: Ownership, names: Sequence[str]) -> Element:
    made = group()
    for arc in range(ARCS):
        slot = arc * SLOT_COUNT // ARCS
        others = owned.others[slot]
        height = (_THIN[2] - _THIN[0]) / max(1, len(others))
        for place, name in enumerate(others):
            outer = _THIN[2] - place * height
            shape = wedge(CENTER, outer - height, outer, arc / ARCS, (arc + 0.9) / ARCS)
            verb = "is a new owner" if owned.stage == "moving" else "is an old owner"
            mark = Element("path", d=shape, fill=color(names.index(name)))
            made.add(mark.add(Element("title", f"slot {slot}: {name} {verb}")))
    return made


def _changes(
    groups: Sequence[Sequence[str]],
    shown: str,
    verb: str,
    inner: float,
    fill: str,
) -> Element:
    made = group()
    size = SLOT_COUNT // BINS
    for number in range(BINS):
        first = number * size
        if count := sum(shown in names for names in groups[first : first + size]):
            shape = wedge(CENTER, inner, inner + 4, number / BINS, (number + 1) / BINS)
            tip = f"slots {first} to {first + size - 1}: {shown} {verb} {count}"
            made.add(Element("path", d=shape, fill=fill).add(Element("title", tip)))
    return made
