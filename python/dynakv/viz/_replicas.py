"""One key on every node: its versions, and the hints that wait."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from dynakv._admin.holdings import Holding, holdings
from dynakv._admin.ownership import ownership
from dynakv._common.arguments import bucket_name, encode_key
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.reading import counted, readable
from dynakv._common.tables import table
from dynakv._sim.operation_words import contents
from dynakv._sim.simulation import Simulation
from dynakv._values.codecs import Codec
from dynakv._values.differences import differing_paths, excerpts, field_texts, whole_text
from dynakv._values.results import GetResult
from dynakv.viz._figure import Figure
from dynakv.viz._placement import placement
from dynakv.viz._sources import (
    ITS_BUCKET,
    Key,
    bucket_for,
    codec_of,
    collection_of,
    connection_of,
    layout_of,
    members_of,
    natural,
)
from dynakv.viz._style import WIDTH, color, cross, label, member_marker, page, wrap
from dynakv.viz._svg import Element, group

_ROWS_MAX = 24  # in a larger cluster, nodes that have nothing to do with the key are omitted
_BOXES_MAX = 4
_FIELDS_MAX, _LISTED_MAX = 3, 8
_TEXT_MAX, _LINES_MAX, _LINE = 360, 4, 16
_TOP, _PITCH = 84.0, 46.0

Row = dict[str, Any]


def replicas(sim: object, key: Key, *, bucket: str = ITS_BUCKET) -> Figure:
    """Draw the versions of a key that each node has stored, and the hints that it keeps.

    A version has the same colour wherever it is stored. Values are shown as a handle's codec
    decodes them, and only where they differ if they are records or long. Looking repairs nothing,
    and does not affect a simulation's run.

    Parameters
    ----------
    sim : Simulation, LocalCluster, Client, Bucket or Collection
        Real nodes are asked one by one, and those that do not answer within two seconds are marked.
    key : str or bytes
    bucket : str
        Default: that of a handle, or else "default".

    Raises
    ------
    AuthError
        Without the right to read the bucket.

    Examples
    --------
    >>> kv = cluster.client()
    >>> _ = kv.put("tea", b"green", w="all")
    >>> replicas(kv, "tea").data()["agree"]
    True
    """
    return replicas_figure(sim, encode_key(key), bucket_for(sim, bucket), WIDTH)


def replicas_figure(source: object, key: bytes, bucket: str, width: int) -> Figure:
    """See `replicas`."""
    states: dict[str, str]
    if isinstance(source, Simulation):
        held = _simulated(source, key, bucket)
        states, at = {node.name: node.state for node in source.nodes}, source.now
    else:
        with connection_of(source) as connection:
            if connection is None:
                raise ArgumentTypeError(
                    "replicas needs a Simulation, LocalCluster, Client or Bucket, "
                    f"not {type(source).__name__}"
                )
            held = holdings(connection, bucket, collection_of(source), key)
        held.sort(key=lambda each: natural(each.node))
        states, at = {each.node: each.problem or "running" for each in held}, None
    layout = layout_of(source)
    owned = ownership(layout, bucket_name(bucket))
    place = placement(layout, owned, key, bucket, collection_of(source))
    names = [member.name for member in members_of(layout)]
    roles = dict.fromkeys(names, "fallback")
    roles |= dict.fromkeys(place.others, "new owner" if layout.stage == "moving" else "old owner")
    roles |= {name: f"owner {i}" for i, name in enumerate(place.owners, 1)}
    texts = _texts(held, codec_of(source, bucket))
    rows: list[Row] = [
        {
            "node": each.node,
            "index": number if at is not None else names.index(each.node),
            "role": roles.get(each.node, "not a member"),
            "state": states[each.node],
            "versions": _versions(each.stored, texts),
            "hints": [{"owner": to, "versions": _versions(it, texts)} for to, it in each.hints],
            "other_hints": each.other_hints,
        }
        for number, each in enumerate(held)
    ]
    unknown = [each.node for each in held if each.problem and each.node in place.owners]
    known = [it.stored for it in held if it.node in place.owners and not it.problem]
    agree = all(_content(each) == _content(known[0]) for each in known)
    siblings = max((len(each.siblings) for each in known if each is not None), default=0)
    words = (
        _verdict(siblings, agree=agree, is_partial=bool(unknown)) if known else "No owner answers."
    )
    words += f" Waiting: {counted(sum(len(row['hints']) for row in rows), 'hint')} for this key."
    title = f"Replicas of {place.key}" + ("" if bucket == "default" else f" in bucket {bucket}")
    title += "" if at is None else f" at {at:.2f} s"
    data = {"figure": "replicas", "key": place.key, "at": at, "agree": agree and not unknown}
    data["in_conflict"] = siblings > 1
    shown = rows
    if len(rows) > _ROWS_MAX:
        shown = [r for r in rows if r["role"].startswith("owner") or r["versions"] or r["hints"]]
        words += f" {counted(len(rows) - len(shown), 'node')} without it omitted."
    lines = [
        [row["node"], row["role"], row["state"], _versions_text(row), _hints_text(row)]
        for row in shown
    ]
    text = f"{title}\n{words}\n\n" + table(["node", "role", "state", "versions", "hints"], lines)
    return Figure(title, _draw(title, words, shown, width), text, data | {"nodes": rows})


def _simulated(sim: Simulation, key: bytes, bucket: str) -> list[Holding]:
    name, hints = (readable(bucket_name(bucket)), None, key), sim.hints
    own = [hint for hint in hints if (hint.bucket, hint.collection, hint.key) == name]
    others = Counter(hint.node for hint in hints) - Counter(hint.node for hint in own)
    return [
        Holding(
            replica.node,
            replica.stored,
            [(hint.owner, hint.stored) for hint in own if hint.node == replica.node],
            others[replica.node],
        )
        for replica in sim.replicas(key, bucket=bucket)
    ]


def _verdict(siblings: int, *, agree: bool, is_partial: bool) -> str:
    owners = "owners that answer" if is_partial else "owners"
    if siblings < 2:
        return f"The {owners} {'agree' if agree else 'differ'}."
    if agree:
        return f"Conflict: the {owners} hold the same {siblings} siblings."
    return f"Conflict: the {owners} differ, and hold up to {siblings} siblings."


def _texts(held: Sequence[Holding], codec: Codec[Any]) -> dict[bytes, str]:
    """Return a text for each plain value, which tells it from the others."""
    results = [it for each in held for it in (each.stored, *(hint for _, hint in each.hints))]
    plain = [it for it in results if it is not None and it.type == "value"]
    raws = list(dict.fromkeys(sibling.raw for it in plain for sibling in it.siblings))
    values = [_decoded(raw, codec) for raw in raws]
    if paths := differing_paths(values)[:_FIELDS_MAX]:
        texts = [", ".join(each or ()) for each in field_texts(values, paths)]
    else:
        texts = excerpts(values) or list(map(whole_text, values))
    return {
        raw: text[:_TEXT_MAX] + "…" * (len(text) > _TEXT_MAX)
        for raw, text in zip(raws, texts, strict=True)
    }


def _decoded(raw: bytes, codec: Codec[Any]) -> object:
    try:
        return codec.decode(raw)
    except Exception:  # a value that the codec refuses is still worth a look
        return raw


def _content(stored: GetResult[bytes] | None) -> object:
    """Return what is equal for two replicas exactly if they hold the same."""
    if stored is None:
        return None
    if stored._typed is not None and stored.exists:  # one sibling stands for many writes
        return stored._typed, bytes(stored.context)
    return [(it.dot, it.raw) for it in stored.siblings]


def _versions(stored: GetResult[bytes] | None, texts: dict[bytes, str]) -> list[dict[str, str]]:
    if stored is None:
        return []
    if not stored.exists:
        return [{"dot": "", "value": "(deleted)"}]
    texts = texts if stored.type == "value" else {}
    pairs = zip(stored.siblings, contents(stored), strict=False)
    return [{"dot": str(it.dot or ""), "value": texts.get(it.raw, text)} for it, text in pairs]


def _versions_text(holder: Row) -> str:
    return " | ".join(each["value"] for each in holder["versions"])


def _hints_text(row: Row) -> str:
    parts = [f"for {hint['owner']}: {_versions_text(hint)}" for hint in row["hints"]]
    if row["other_hints"]:
        parts.append(f"{row['other_hints']:,} for other keys")
    return "; ".join(parts)


def _draw(title: str, words: str, rows: list[Row], width: int) -> Element:
    holders = [*rows, *(hint for row in rows for hint in row["hints"])]
    values = {
        it["dot"]: it["value"] for holder in holders for it in holder["versions"] if it["dot"]
    }
    fills = {"": "#999999"} | {dot: color(i) for i, dot in enumerate(sorted(values))}
    # Boxes that share a row have little room, so long values are repeated below.
    is_crowded = any(len(holder["versions"]) > 1 for holder in holders)
    is_long = any(len(value) > (10 if is_crowded else width / 32) for value in values.values())
    listed = sorted(values)[:_LISTED_MAX] if is_long else []
    bottom = _TOP + _PITCH * len(rows) + 10
    legend = group()
    for dot in listed:
        legend.add(
            Element("rect", x=20, y=bottom - 4, width=16, height=12, rx=2, fill=fills[dot]),
            label(dot, 44, bottom + 6, "soft small"),
        )
        for line in wrap(values[dot], width - 152, 12, _LINES_MAX):
            legend.add(label(line, 136, bottom + 6, width=width - 152))
            bottom += _LINE
        bottom += 4
    root = page(bottom, title, words, words, width).add(legend)
    versions_x, hints_x = 62 + width / 8, width * 0.69
    root.add(
        label("stored versions", versions_x, _TOP - 8, "soft small"),
        label("hints to deliver", hints_x, _TOP - 8, "soft small"),
    )
    for number, row in enumerate(rows):
        y = _TOP + _PITCH * number
        is_up = row["state"] == "running"
        root.add(
            Element("path", d=f"M16 {y}H{width - 16}", class_="rule"),
            member_marker(row["index"], 28, y + 22, 7),
            label(row["node"], 44, y + 20, "strong", width=versions_x - 50),
            label(row["role"], 44, y + 35, "soft small"),
        )
        if not is_up:
            root.add(cross(28, y + 22, 7))
        if not is_up and not row["versions"]:
            root.add(label(row["state"], versions_x, y + 27, "strong bad"))
        elif not is_up:
            root.add(label(row["state"], versions_x - 6, y + 20, "small strong bad", anchor="end"))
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
                *_boxes(versions, versions_x, hints_x - 12, y, "edge"),
                *_boxes(hinted, hints_x, width - 16, y, "edge dash"),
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
    step = min(260.0, (right - left) / max(1, len(items)))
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
            label(text, x + 6, y + 20, "strong", width=width - 10, size=13.5),
            label(caption, x + 6, y + 35, "soft small", width=width - 10, size=11),
        )
