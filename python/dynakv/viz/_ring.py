"""The ring: whose is which slot."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from dynakv._admin.ownership import Ownership, ownership
from dynakv._common.arguments import bucket_name, encode_key
from dynakv._common.exceptions import ConfigError
from dynakv._common.reading import counted, readable
from dynakv.viz._figure import Figure, table
from dynakv.viz._ring_circle import ARCS, BINS, circle
from dynakv.viz._ring_legend import STRIP, legend, note, strip
from dynakv.viz._sources import (
    SLOT_COUNT,
    Key,
    MemberLike,
    layout_of,
    members_of,
    owners_of_slots,
)
from dynakv.viz._style import PALETTE, label, page


def ring(
    source: object,
    *,
    bucket: str = "default",
    keys: Iterable[Key] = (),
    highlight: str | None = None,
) -> Figure:
    """Draw the ring with the owners of its slots, in preference order.

    With up to eight nodes, each node has its own colour. In larger clusters, the slots of a single
    node are highlighted.

    During rebalancing, the bands show the owners that serve reads. A thin inner ring shows the
    new owners or, once reads have switched, the old owners. For a highlighted node, it
    shows the slots that the node gains and loses.

    Parameters
    ----------
    source : LocalCluster, Client, Bucket, Simulation or Layout
    bucket : str
        The bucket whose replication factor N determines the number of owners.
    keys : iterable of str or bytes
        Keys to mark on the ring. At most twelve are drawn.
    highlight : str, optional
        The node to highlight. In a large cluster, the default is the first node or, during
        rebalancing, the node whose share changes most.

    Raises
    ------
    ConfigError
        `highlight` is not the name of a node.
    """
    layout = layout_of(source)
    members = members_of(layout)
    names = [member.name for member in members]
    if highlight is not None and highlight not in names:
        raise ConfigError(
            f"there is no node {highlight!r}; the nodes include {', '.join(names[:8])}"
        )
    if not members:
        return _empty()
    owners = owners_of_slots(layout, bucket)
    owned = ownership(layout, bucket_name(bucket))
    colored = len(members) <= len(PALETTE) and highlight is None
    shown = None if colored else (highlight or _most_changed(names, owned))
    marked = [(readable(encode_key(key)), layout.slot(encode_key(key))) for key in keys]
    fold = _fold(owned, shown)
    data = _as_data(members, owners, owned, marked)
    data["folded"] = fold

    title = f"The ring: {counted(SLOT_COUNT, 'slot')}, {counted(len(members), 'node')}, "
    title += f"N = {data['n']}"
    if owned.is_moving:
        title += f"; {counted(owned.slots_changed, 'slot')} moving"
    folded = fold[0].upper() + fold[1:] + "."
    description = _describe(names, owned, fold)
    if owned.is_moving:
        root = page(580, title, description, owned.words).add(note(folded))
    else:
        root = page(560, title, description, folded)
    root.add(circle(owners, owned, names, marked, shown=shown))
    first = {each["name"]: each["first"] for each in data["nodes"]}
    root.add(legend(members, owned, first, shown))
    start = max(0, min(marked[0][1] - 4, SLOT_COUNT - STRIP)) if marked else 0
    slots = {slot: key for key, slot in marked}
    root.add(strip(owners, owned, names, start, slots, shown=shown))
    return Figure(title, root, _as_text(title, owned, data), data)


def _most_changed(names: list[str], owned: Ownership) -> str:
    """Return the first node when nothing moves."""
    return max(names, key=lambda name: abs(owned.after[name] - owned.before[name]))


def _fold(owned: Ownership, shown: str | None) -> str:
    if shown is None:
        return f"simplified: one slot in {SLOT_COUNT // ARCS} is drawn as an arc"
    return (
        f"simplified: only the {counted(owned.read[shown], 'slot')} of {shown} are drawn, in "
        f"{BINS} arcs of {SLOT_COUNT // BINS} slots; darker means more"
    )


def _describe(names: list[str], owned: Ownership, fold: str) -> str:
    copies = owned.read
    heavy = max(names, key=lambda name: copies[name])
    light = min(names, key=lambda name: copies[name])
    words = (
        f"{heavy} owns the most, {counted(copies[heavy], 'slot')}; {light} the fewest, "
        f"{counted(copies[light], 'slot')}. Figure {fold}."
    )
    return f"{owned.words} {words}".lstrip()


def _as_data(
    members: Sequence[MemberLike],
    owners: Sequence[Sequence[str]],
    owned: Ownership,
    marked: Sequence[tuple[str, int]],
) -> dict[str, Any]:
    first = Counter(each[0] for each in owners)
    return {
        "figure": "ring",
        "slots": SLOT_COUNT,
        "n": len(owners[0]) if owners else 0,
        "stage": owned.stage,
        "slots_changed": owned.slots_changed,
        "nodes": [
            {
                "name": member.name,
                "zone": member.zone,
                "copies": owned.read[member.name],
                "before": owned.before[member.name],
                "after": owned.after[member.name],
                "first": first[member.name],
            }
            for member in members
        ],
        "keys": [{"key": key, "slot": slot, "owners": list(owners[slot])} for key, slot in marked],
        "folded": "",
    }


def _empty() -> Figure:
    title = "The ring: no members"
    root = page(90, title, "The cluster has no members, so no slot has an owner.")
    root.add(label("The cluster has no members, so no slot has an owner.", 20, 60))
    nobody: Counter[str] = Counter()
    data = _as_data([], [], Ownership("settled", nobody, nobody), [])
    return Figure(title, root, f"{title}\n", data)


def _as_text(title: str, owned: Ownership, data: dict[str, Any]) -> str:
    columns = {"node": "name", "zone": "zone", "replicas": "copies", "as first owner": "first"}
    text = f"{title}\n(figure {data['folded']})\n\n"
    if owned.is_moving:
        columns |= {"replicas before": "before", "after": "after"}
        text = f"{title}\n{owned.words}\n(figure {data['folded']})\n\n"
    rows = [[each[field] for field in columns.values()] for each in data["nodes"]]
    text += table(list(columns), rows)
    if data["keys"]:
        rows = [[each["key"], each["slot"], ", ".join(each["owners"])] for each in data["keys"]]
        text += "\n\n" + table(["key", "slot", "owners"], rows)
    return text
