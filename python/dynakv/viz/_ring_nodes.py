"""The nodes around the ring, and the arrows that lead from one key to its nodes."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from dynakv._admin.ownership import Ownership
from dynakv.viz._placement import Placement
from dynakv.viz._ring_circle import CENTER, OUTER, position
from dynakv.viz._style import BAD, WIDTH, arrow, cross, fit, label, member_marker, text_width
from dynakv.viz._svg import Element, group, path

NODES_MAX = 30
_FALLBACKS_MAX = 2  # beyond those that stand in
_ROOMY_MAX = 8  # nodes on one side that can have two lines each
_ORBIT = OUTER + 11
_LEGEND_STEP = 170.0
_HUB = (74.0, 21.0)  # half the size of the key's box

Point = tuple[float, float]


@dataclass(frozen=True)
class Cluster:
    """What the ring says of its nodes."""

    names: Sequence[str]
    owned: Ownership
    states: Mapping[str, str]
    zones: Mapping[str, str]
    """Empty if all nodes are in one zone."""
    predicts_stand_ins: bool
    """The bucket is sloppy, and the order of fallbacks does not depend on the coordinator."""

    def is_down(self, name: str) -> bool:
        return self.states.get(name) == "down"

    def trouble(self, name: str) -> str:
        state = self.states.get(name, "running")
        return "" if state == "running" else state

    def roles(self, place: Placement) -> dict[str, str]:
        """Return what each node is to a slot, for those that get an arrow."""
        roles = {name: f"owner {i}" for i, name in enumerate(place.owners, 1)}
        other = "new owner" if self.owned.stage == "moving" else "old owner"
        roles |= dict.fromkeys(place.others, other)
        down = list(filter(self.is_down, place.owners)) if self.predicts_stand_ins else []
        standing_in = [name for name in place.fallbacks if not self.is_down(name)][: len(down)]
        for i, name in enumerate(place.fallbacks, 1):
            if name in standing_in:
                roles[name] = f"stands in for {down[0]}" if len(down) == 1 else "stands in"
            elif i <= _FALLBACKS_MAX:
                roles[name] = "fallback" if standing_in else f"fallback {i}"
        return roles


def chosen_nodes(cluster: Cluster, place: Placement, shown: str | None) -> list[str]:
    """Return the nodes to draw: of too many, those of the key, those in trouble, the heaviest."""
    roles, owned = cluster.roles(place), cluster.owned

    def rank(name: str) -> tuple[bool, bool, int, int]:
        change = abs(owned.after[name] - owned.before[name])
        is_named = name in roles or name == shown
        return not is_named, not cluster.trouble(name), -change, -owned.read[name]

    kept = set(sorted(cluster.names, key=rank)[:NODES_MAX])
    return [name for name in cluster.names if name in kept]


def nodes_and_arrows(cluster: Cluster, names: Sequence[str], place: Placement) -> Element:
    """Return the nodes, and the way from the key in the middle to its slot and to its nodes."""
    roles, made = cluster.roles(place), group()
    half = (len(names) + 1) // 2
    for side, some in ((1, names[:half]), (-1, names[half:])):
        for number, name in enumerate(some):
            # Equal steps in height, not in angle, keep the labels apart.
            rise = side * 1.88 * _ORBIT * ((number + 0.5) / len(some) - 0.5)
            rise = rise if len(some) > 1 else -side * _ORBIT / 3
            at = (CENTER[0] + side * math.sqrt(_ORBIT**2 - rise**2), CENTER[1] + rise)
            role = roles.get(name, "")
            node = _node(cluster, name, role, at, is_roomy=half <= _ROOMY_MAX)
            if role:
                node.add(_arrow(CENTER, at, role, is_down=cluster.is_down(name), short=10))
            made.add(node)
    return made.add(_hub(place))


def legend(cluster: Cluster, place: Placement, y: float) -> Element:
    """Return a row that explains the styles of line which the figure has."""
    roles = cluster.roles(place)
    up = [role for name, role in roles.items() if not cluster.is_down(name)]
    entries = [("the key's slot", "")]
    if any(not role.startswith("fallback") for role in up):
        entries.append(("stores the key", "owner"))
    if any(role.startswith("fallback") for role in up):
        entries.append(("idle fallback", "fallback"))
    if len(up) < len(roles):
        entries.append(("node is down", "down"))
    made, x = group(class_="legend"), (WIDTH - _LEGEND_STEP * len(entries)) / 2
    for words, role in entries:
        start, end = (x + 10, y - 4), (x + 50, y - 4)
        line = _arrow(start, end, role, is_down=role == "down") if role else _dotted(start, end)
        made.add(line, label(words, x + 58, y, "small"))
        x += _LEGEND_STEP
    return made


def pin(at: Point, text: str = "") -> Element:
    """Return the sign of a key's slot."""
    made = group(Element("circle", cx=at[0], cy=at[1], r=8, class_="ink halo"), class_="pin")
    if text:
        made.add(label(text, at[0], at[1] + 4, "small strong inverse", anchor="middle"))
    return made


def _arrow(start: Point, end: Point, role: str, *, is_down: bool, short: float = 0) -> Element:
    is_idle = role.startswith("fallback")
    stroke = BAD if is_down else None
    width = 1.2 if is_idle or is_down else 2.4
    return arrow(start, end, stroke=stroke, dashed=is_idle or is_down, width=width, short=short)


def _dotted(start: Point, end: Point) -> Element:
    return Element("path", d=path([start, end]), class_="line dotted")


def _hub(place: Placement) -> Element:
    (x, y), (half_width, half_height) = CENTER, _HUB
    heading, remark = place.key, f"hashes to slot {place.slot} ●"
    if heading is None:
        heading, remark = f"slot {place.slot} ●", "an example"
    at = position(place.slot)
    return group(
        _dotted(CENTER, at),
        pin(at),
        Element(
            "rect",
            x=x - half_width,
            y=y - half_height,
            width=2 * half_width,
            height=2 * half_height,
            rx=6,
            class_="panel edge",
        ),
        label(heading, x, y - 3, "strong", anchor="middle", width=2 * half_width - 10),
        label(remark, x, y + 13, "soft small", anchor="middle"),
        class_="mark",
    )


def _node(cluster: Cluster, name: str, role: str, at: Point, *, is_roomy: bool) -> Element:
    (x, y), owned = at, cluster.owned
    is_right = x >= CENTER[0]
    left, anchor = (x + 14, None) if is_right else (x - 14, "end")
    # The circle bends towards the labels of the nodes near its top and bottom.
    left += (1 if is_right else -1) * (10 if abs(y - CENTER[1]) > 0.7 * _ORBIT else 0)
    room = WIDTH - 12 - left if is_right else left - 12
    slots = f"{owned.read[name]:,} slots, {owned.read[name] / (owned.read.total() or 1):.1%}"
    if owned.is_moving:
        slots = f"{owned.before[name]:,} → {owned.after[name]:,} slots"
    whole = slots if owned.is_moving else f"{slots} of replicas"
    share = f"{slots}, {cluster.zones[name]}" if cluster.zones else whole
    trouble = cluster.trouble(name)
    remarks = "".join(f" · {each}" for each in (trouble, role) if each)
    heading = fit(name, max(50.0, room - text_width(remarks)))
    text = Element("text", x=left, y=y + (-2 if is_roomy else 4), text_anchor=anchor)
    text.add(Element("tspan", heading, class_="strong"))
    if trouble:
        text.add(Element("tspan", f" · {trouble}", class_="strong bad"))
    if role:
        text.add(
            Element("tspan", f" · {role}", class_="strong" if "fallback" not in role else None)
        )
    marker = member_marker(cluster.names.index(name), x, y, 8 if is_roomy else 6.5)
    made = group(tooltip=f"{name}{remarks}: {share}", class_="node")
    made.add(
        *([group(marker, class_="faded"), cross(x, y, 7)] if cluster.is_down(name) else [marker])
    )
    if is_roomy:
        return made.add(
            text, label(share, left, y + 12, "soft small", anchor=anchor, width=room, size=11)
        )
    if text_width(heading + remarks) + text_width(f" · {slots}", 11) <= room:
        text.add(Element("tspan", f" · {slots}", class_="soft small"))
    return made.add(text)
