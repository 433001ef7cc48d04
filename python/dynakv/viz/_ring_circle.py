"""The circle of the ring: bands of owners, what changes in them while slots move, and keys."""

from __future__ import annotations

from collections.abc import Sequence

from dynakv._admin.ownership import Ownership
from dynakv.viz._sources import SLOT_COUNT
from dynakv.viz._style import GOOD, LINK, WARN, color, label, marker
from dynakv.viz._svg import Element, group, polar, wedge

ARCS = 128  # in which a small cluster is shown: each is one slot out of so many
BINS = 512  # in which the slots of one node are counted
_CENTER = (212.0, 262.0)
_OUTER = 172.0
_INNER = 84.0
_THIN = (71.0, 75.5, 80.0)  # the thin ring within the bands
_KEYS_MAX = 12


def circle(
    owners: Sequence[Sequence[str]],
    owned: Ownership,
    names: list[str],
    marked: Sequence[tuple[str, int]],
    *,
    shown: str | None,
) -> Element:
    """Return the slots with their owners, by the colours of all nodes, or of the one shown.

    `marked` are keys with their slots.
    """
    n = len(owners[0])
    made = group(_bands(owners, names, n) if shown is None else _bins(owners, shown, n))
    if owned.is_moving:
        made.add(_thin_ring(owned, names, shown))
    return made.add(_middle(n, _thin_words(owned, shown)), _key_marks(marked))


def _radius(place: int, n: int) -> float:
    return _OUTER - (_OUTER - _INNER) * place / n


def _bands(owners: Sequence[Sequence[str]], names: list[str], n: int) -> Element:
    made = group()
    for arc in range(ARCS):
        slot = arc * SLOT_COUNT // ARCS
        walk = owners[slot]
        cell = group(tooltip=f"slot {slot}: {', '.join(walk)}")
        for place, name in enumerate(walk):
            shape = wedge(
                _CENTER,
                _radius(place + 1, n) + 1.5,
                _radius(place, n),
                arc / ARCS,
                (arc + 0.9) / ARCS,
            )
            cell.add(Element("path", d=shape, fill=color(names.index(name))))
        made.add(cell)
    return made


def _bins(owners: Sequence[Sequence[str]], shown: str, n: int) -> Element:
    made = group()
    size = SLOT_COUNT // BINS
    counts = [[0] * BINS for _ in range(n)]
    for slot, walk in enumerate(owners):
        if shown in walk:
            counts[walk.index(shown)][slot // size] += 1
    most = max(max(each) for each in counts) or 1
    for place, each in enumerate(counts):
        outer, inner = _radius(place, n), _radius(place + 1, n) + 3
        width = outer - inner
        made.add(
            Element(
                "circle",
                cx=_CENTER[0],
                cy=_CENTER[1],
                r=(outer + inner) / 2,
                fill="none",
                stroke="#999999",
                stroke_opacity=0.18,
                stroke_width=width,
            )
        )
        for position, count in enumerate(each):
            if count:
                shape = wedge(_CENTER, inner, outer, position / BINS, (position + 1) / BINS)
                tip = f"slots {position * size} to {(position + 1) * size - 1}: {count}"
                ink = Element("path", d=shape, fill=LINK, fill_opacity=0.25 + 0.75 * count / most)
                made.add(ink.add(Element("title", f"{tip} with {shown} as owner {place + 1}")))
    return made


def _thin_ring(owned: Ownership, names: Sequence[str], shown: str | None) -> Element:
    """Return what changes for all nodes, by their colours, or for the one that is shown."""
    if shown is None:
        return _others(owned, names)
    return group(
        _changes(owned.gains, shown, "gains", _THIN[1], GOOD),
        _changes(owned.losses, shown, "loses", _THIN[0], WARN),
    )


def _thin_words(owned: Ownership, shown: str | None) -> list[str]:
    """Return the lines that explain the thin ring; none when nothing moves."""
    if not owned.is_moving:
        return []
    if shown is not None:
        return ["green: slots gained", "orange: slots lost"]
    return ["thin: new owners" if owned.stage == "moving" else "thin: old owners"]


def _others(owned: Ownership, names: Sequence[str]) -> Element:
    made = group()
    for arc in range(ARCS):
        slot = arc * SLOT_COUNT // ARCS
        others = owned.others[slot]
        height = (_THIN[2] - _THIN[0]) / max(1, len(others))
        for place, name in enumerate(others):
            outer = _THIN[2] - place * height
            shape = wedge(_CENTER, outer - height, outer, arc / ARCS, (arc + 0.9) / ARCS)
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
            shape = wedge(_CENTER, inner, inner + 4, number / BINS, (number + 1) / BINS)
            tip = f"slots {first} to {first + size - 1}: {shown} {verb} {count}"
            made.add(Element("path", d=shape, fill=fill).add(Element("title", tip)))
    return made


def _middle(n: int, thin: list[str]) -> Element:
    x, y = _CENTER
    lines = ["from the outside in:", "owner 1"]
    lines += [f"owner {place}" for place in range(2, min(n, 4) + 1)]
    if n > 4:
        lines.append(f"… to owner {n}")
    lines += thin
    top = y - 8 * (len(lines) - 1)
    return group(
        *(
            label(line, x, top + 16 * i, "soft small", anchor="middle")
            for i, line in enumerate(lines)
        )
    )


def _key_marks(marked: Sequence[tuple[str, int]]) -> Element:
    made = group()
    drawn: list[tuple[bool, float]] = []
    for key, slot in sorted(marked[:_KEYS_MAX], key=lambda each: each[1]):
        turn = (slot + 0.5) / SLOT_COUNT
        x, y = polar(*_CENTER, _OUTER + 8, turn)
        right = turn < 0.5
        tx, ty = polar(*_CENTER, _OUTER + 17, turn)
        while (crowd := [at for side, at in drawn if side == right and abs(at - ty) < 12]) != []:
            ty = max(crowd) + 12 if right else min(crowd) - 12
        drawn.append((right, ty))
        mark = marker("diamond", x, y, 4.5, class_="ink")
        text = label(key, tx, ty + 4, "small", anchor=None if right else "end", width=66, size=11)
        made.add(group(mark, text, tooltip=f"{key}: slot {slot}"))
    return made
