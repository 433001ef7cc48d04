"""Where the Merkle trees of nodes differ: one icicle for each, the root on top."""

from __future__ import annotations

from typing import Any

from dynakv._admin.merkle import SlotComparison
from dynakv._admin.verify import UnevenKey
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.reading import readable
from dynakv._common.tables import table
from dynakv.viz._figure import Figure
from dynakv.viz._style import LINK, NEUTRAL, SPECIAL, WARN, WIDTH, label, page, text_class
from dynakv.viz._svg import Element, group

_LEFT, _RIGHT = 90.0, WIDTH - 20.0
_ROW = 20.0
_GAP = 18.0
_THINNEST = 2.0
_KEYS_SHOWN = 8
_FILLS = (LINK, WARN, SPECIAL)


def merkle_diff(comparison: SlotComparison) -> Figure:
    """Draw the Merkle trees of a slot's owners, one above the other.

    Each tree has its root at the top and its leaves at the bottom, and each cell shows the first
    digits of its digest. Subtrees that match on all nodes are grey and collapsed. Elsewhere, nodes
    with the same digest share a colour. The divergent keys are listed below the trees.

    Parameters
    ----------
    comparison : SlotComparison
        The result of ``kv.admin.merkle(slot)``.

    Examples
    --------
    >>> figure = merkle_diff(cluster.client().admin.merkle(7))
    >>> figure.data()["equal"]
    True
    """
    if not isinstance(comparison, SlotComparison):
        raise ArgumentTypeError(
            f"merkle_diff needs the result of admin.merkle(slot), not {type(comparison).__name__}"
        )
    parts = _parts_of(comparison)
    leaves = len(comparison.trees[0].leaves)
    title = f"Merkle trees of slot {comparison.slot:,} on {', '.join(comparison.nodes)}"
    words = "All replicas are in sync."
    if not comparison.equal:
        words = f"Divergent leaves: {len(comparison.uneven):,} of {leaves:,}; "
        words += f"keys: {len(comparison.keys):,}{'' if comparison.complete else ' or more'}."
    named = [(leaf.number, key) for leaf in comparison.uneven for key in leaf.keys]
    depth = max(part["depth"] for part in parts)
    panel = _ROW * (depth + 1) + _GAP
    bottom = 66 + panel * len(comparison.trees)
    root = page(bottom + 10 + 17 * min(len(named), _KEYS_SHOWN + 1), title, words, words)
    for row, node in enumerate(comparison.nodes):
        root.add(_tree(node, row, parts, 62 + panel * row))
    root.add(_keys(named, bottom))
    data = {
        "figure": "merkle_diff",
        "slot": comparison.slot,
        "nodes": list(comparison.nodes),
        "leaves": leaves,
        "equal": comparison.equal,
        "parts": parts,
        "keys": [{"leaf": leaf, "key": readable(key.key), "how": _how(key)} for leaf, key in named],
    }
    rows = [[leaf, readable(key.bucket), readable(key.key), _how(key)] for leaf, key in named]
    text = f"{title}\n{words}\n"
    if rows:
        text += "\n" + table(["leaf", "bucket", "key", "difference"], rows)
    return Figure(title, root, text, data)


def _parts_of(comparison: SlotComparison) -> list[dict[str, Any]]:
    """Return what is drawn of each tree, from the root down; below what is equal there is nothing.

    `digests` are those of the nodes, in their order.
    """
    parts: list[dict[str, Any]] = []
    shown = [0]
    for depth in range(comparison.trees[0].depth + 1):
        levels = [tree.level(depth) for tree in comparison.trees]
        below: list[int] = []
        for number in shown:
            digests = [f"{level[number]:016x}" for level in levels]
            equal = len(set(digests)) == 1
            parts.append({"depth": depth, "number": number, "equal": equal, "digests": digests})
            if not equal:
                below += [2 * number, 2 * number + 1]
        shown = below
    return parts


def _tree(node: str, row: int, parts: list[dict[str, Any]], top: float) -> Element:
    made = group(label(node, _LEFT - 10, top + 14, "strong", anchor="end", width=_LEFT - 20))
    for part in parts:
        width = (_RIGHT - _LEFT) / 2 ** part["depth"]
        digest = part["digests"][row]
        kinds = list(dict.fromkeys(part["digests"]))
        empty = int(digest, 16) == 0
        fill = NEUTRAL if part["equal"] else _FILLS[kinds.index(digest) % len(_FILLS)]
        x, y = _LEFT + width * part["number"], top + _ROW * part["depth"]
        said = "no keys" if empty else digest
        cell = group(
            Element(
                "rect",
                x=x,
                y=y,
                width=max(width - 1, _THINNEST),
                height=_ROW - 1,
                fill=None if empty else fill,
                class_="hollow edge" if empty else "faded" if part["equal"] else None,
                stroke_width=0.8 if empty else None,
            ),
            tooltip=f"{node}: {said}, {'equal' if part['equal'] else 'differs'}",
        )
        if width >= 44:
            words = "–" if empty else digest[:4]
            class_ = "small" if empty or part["equal"] else f"{text_class(fill)} small"
            cell.add(label(words, x + width / 2, y + 14, class_, anchor="middle"))
        made.add(cell)
    return made


def _keys(named: list[tuple[int, UnevenKey]], top: float) -> Element:
    made = group()
    for row, (leaf, key) in enumerate(named[:_KEYS_SHOWN]):
        words = f"leaf {leaf}: {readable(key.key)}, {_how(key)}"
        made.add(label(words, _LEFT, top + 12 + 17 * row, "small", width=_RIGHT - _LEFT))
    if len(named) > _KEYS_SHOWN:
        words = f"and {len(named) - _KEYS_SHOWN:,} more"
        made.add(label(words, _LEFT, top + 12 + 17 * _KEYS_SHOWN, "soft small"))
    return made


def _how(key: UnevenKey) -> str:
    """Say in which way nodes differ in a key."""
    lacking = f"not on {', '.join(key.lacking)}" if key.lacking else ""
    return "; ".join(filter(None, [lacking, "different values" if key.differing else ""]))
