"""The ring: where keys fall, and which nodes store them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from dynakv._admin.ownership import Ownership, ownership
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import ConfigError
from dynakv._common.reading import counted
from dynakv._common.tables import table
from dynakv.viz._figure import Figure
from dynakv.viz._placement import Placement, placement
from dynakv.viz._ring_circle import ARCS, BINS, BOTTOM, circle, thin_words
from dynakv.viz._ring_nodes import Cluster, chosen_nodes, legend, nodes_and_arrows
from dynakv.viz._ring_slots import further_keys, magnified
from dynakv.viz._sources import (
    ITS_BUCKET,
    SLOT_COUNT,
    Key,
    MemberLike,
    bucket_for,
    collection_of,
    layout_of,
    members_of,
    owners_of_slots,
    states_of,
)
from dynakv.viz._style import PALETTE, WIDTH, label, page
from dynakv.viz._svg import group

_KEYS_MAX = 12
_EXAMPLE = 0.1  # as a part of a turn
_HELP = "The owners of a key's slot store the key. While an owner is down, a fallback stands in."


def ring(
    source: object,
    *,
    bucket: str = ITS_BUCKET,
    keys: Iterable[Key] = (),
    highlight: str | None = None,
) -> Figure:
    """Draw the ring with its nodes, and the way from a key to its owners and fallbacks.

    Each node is shown with its slots and its share of all replicas, and is marked if it is down or
    sick. The slots around the first key are magnified; without keys, one slot serves as an example.
    In a cluster of more than eight nodes, the slots of one node are highlighted.

    During rebalancing, a thin inner ring shows the new owners or, once reads have switched, the
    old owners. For a highlighted node, it shows the slots that the node gains and loses.

    Parameters
    ----------
    source : LocalCluster, Client, Bucket, Simulation or Layout
    bucket : str
        The bucket that determines the owners. Default: that of a handle, or else "default".
    keys : iterable of str or bytes
        Keys to mark on the ring. The first gets arrows, and at most twelve are drawn.
    highlight : str, optional
        The node to highlight. In a large cluster, the default is the key's first owner or, during
        rebalancing, the node whose share changes most.

    Raises
    ------
    ConfigError
        `highlight` is not the name of a node.
    """
    layout, bucket = layout_of(source), bucket_for(source, bucket)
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
    keys = [keys] if isinstance(keys, (str, bytes)) else keys
    marked = [placement(layout, owned, key, bucket, collection_of(source)) for key in keys]
    shown = highlight
    if shown is None and len(members) > len(PALETTE):
        is_of_key = marked and not owned.is_moving
        shown = marked[0].owners[0] if is_of_key else _most_changed(names, owned)
    fold = _fold(owned, shown)
    cluster = _cluster(source, layout.properties(bucket_name(bucket)), members, owned)
    data = _as_data(members, owners, owned, marked)
    data |= {"folded": fold, "bucket": bucket}
    for node in data["nodes"]:
        node["state"] = cluster.states.get(node["name"], "unknown")

    title = "The ring" if bucket == "default" else f"The ring of bucket {bucket}"
    title += f": {counted(SLOT_COUNT, 'slot')}, {counted(len(members), 'node')}, N = {data['n']}"
    if owned.is_moving:
        title += f"; {counted(owned.slots_changed, 'slot')} moving"
    place = marked[0] if marked else _example(owners, owned, shown)
    drawn = chosen_nodes(cluster, place, shown)
    notes, bottom = group(legend(cluster, place, BOTTOM + 12)), BOTTOM + 22
    for note in _notes(cluster, drawn, shown, fold):
        notes.add(label(note, WIDTH / 2, bottom + 12, "soft", anchor="middle", width=WIDTH - 24))
        bottom += 18
    slots, bottom = magnified(cluster, owners, place.slot, bottom + 8)
    others, bottom = further_keys(marked[1:_KEYS_MAX], bottom)
    root = page(bottom, title, _describe(names, owned, fold), owned.words or _HELP)
    root.add(circle(owners, owned, names, shown), nodes_and_arrows(cluster, drawn, place))
    root.add(others, notes, slots)
    return Figure(title, root, _as_text(title, owned, data, marked), data)


def _cluster(
    source: object, properties: Mapping[str, Any], members: Sequence[MemberLike], owned: Ownership
) -> Cluster:
    zones = {member.name: member.zone for member in members}
    is_sloppy = bool(properties.get("sloppy")) and properties["conflict"] != "strong"
    datacenters = {zone.partition("/")[0] for zone in zones.values()}
    return Cluster(
        list(zones),
        owned,
        states_of(source),
        zones if len(set(zones.values())) > 1 else {},
        predicts_stand_ins=is_sloppy and len(datacenters) == 1,
    )


def _notes(cluster: Cluster, drawn: Sequence[str], shown: str | None, fold: str) -> list[str]:
    notes = [thin_words(cluster.owned, shown)]
    if shown is None:
        notes.append(
            "Nodes own slots all around the ring, wherever they are drawn. Stripes show "
            f"one slot in {SLOT_COUNT // ARCS}, by its first owner."
        )
    else:
        notes.append(f"{fold[0].upper()}{fold[1:]}.")
    if rest := [cluster.owned.read[name] for name in set(cluster.names) - set(drawn)]:
        notes.append(
            f"and {len(rest):,} more nodes, with {min(rest):,} to {max(rest):,} slots each"
        )
    return list(filter(None, notes))


def _example(owners: Sequence[Sequence[str]], owned: Ownership, shown: str | None) -> Placement:
    """Return a slot, preferably one that moves and one of the highlighted node."""
    others = owned.others or [()] * SLOT_COUNT
    slots = [slot for slot in range(SLOT_COUNT) if others[slot]] or range(SLOT_COUNT)
    slots = [slot for slot in slots if shown in owners[slot] or shown in others[slot]] or slots
    slot = slots[int(_EXAMPLE * len(slots))]
    return Placement(slot, owners[slot], others[slot])


def _most_changed(names: list[str], owned: Ownership) -> str:
    """Return the first node when nothing moves."""
    return max(names, key=lambda name: abs(owned.after[name] - owned.before[name]))


def _fold(owned: Ownership, shown: str | None) -> str:
    if shown is None:
        thin = f"simplified: the thin ring shows one slot in {SLOT_COUNT // ARCS}"
        return thin if owned.is_moving else ""
    return (
        f"simplified: only the {counted(owned.read[shown], 'slot')} of {shown} are drawn, in "
        f"{BINS} blue arcs of {SLOT_COUNT // BINS} slots; darker means more"
    )


def _describe(names: list[str], owned: Ownership, fold: str) -> str:
    copies = owned.read
    heavy = max(names, key=lambda name: copies[name])
    light = min(names, key=lambda name: copies[name])
    words = (
        f"{heavy} owns the most, {counted(copies[heavy], 'slot')}; {light} the fewest, "
        f"{counted(copies[light], 'slot')}."
    )
    if fold:
        words += f" Figure {fold}."
    return f"{owned.words} {words}".lstrip()


def _as_data(
    members: Sequence[MemberLike],
    owners: Sequence[Sequence[str]],
    owned: Ownership,
    marked: Sequence[Placement],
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
        "keys": [{"key": it.key, "slot": it.slot, "owners": list(it.owners)} for it in marked],
        "folded": "",
    }


def _empty() -> Figure:
    title = "The ring: no members"
    root = page(90, title, "The cluster has no members, so no slot has an owner.")
    root.add(label("The cluster has no members, so no slot has an owner.", 20, 60))
    nobody: Counter[str] = Counter()
    data = _as_data([], [], Ownership("settled", nobody, nobody), [])
    return Figure(title, root, f"{title}\n", data)


def _as_text(
    title: str, owned: Ownership, data: dict[str, Any], marked: Sequence[Placement]
) -> str:
    columns = {"node": "name", "zone": "zone", "replicas": "copies", "as first owner": "first"}
    fold = data["folded"] and f"(figure {data['folded']})"
    text = "\n".join(filter(None, (title, owned.words, fold))) + "\n\n"
    if owned.is_moving:
        columns |= {"replicas before": "before", "after": "after"}
    if any(each["state"] not in ("running", "unknown") for each in data["nodes"]):
        columns["state"] = "state"
    rows = [[each[field] for field in columns.values()] for each in data["nodes"]]
    text += table(list(columns), rows)
    if marked:
        rows = [[it.key, it.slot, ", ".join(it.owners), ", ".join(it.fallbacks)] for it in marked]
        text += "\n\n" + table(["key", "slot", "owners", "fallbacks"], rows)
    return text
