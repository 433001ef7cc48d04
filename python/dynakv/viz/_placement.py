"""The slot of a key, and the role that each node has for it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from dynakv._admin.ownership import Ownership
from dynakv._common.arguments import bucket_name, encode_key
from dynakv._common.reading import readable
from dynakv._core import Layout
from dynakv.viz._sources import Key, LayoutLike


@dataclass(frozen=True)
class Placement:
    """A slot and its nodes, in preference order."""

    slot: int
    owners: Sequence[str]
    others: Sequence[str]  # while the slot moves, the owners that do not serve reads
    fallbacks: Sequence[str] = ()
    key: str | None = None


def placement(
    layout: LayoutLike, owned: Ownership, key: Key, bucket: str, collection: bytes | None
) -> Placement:
    """Return where a key is stored, or an item of the collection."""
    hashed = encoded = collection or encode_key(key)
    if isinstance(layout, Layout):
        hashed = layout._hashed_key(encoded, bucket_name(bucket))
    slot = layout.slot(hashed)
    owners = layout.owners(encoded, bucket_name(bucket))
    others = owned.others[slot] if owned.is_moving else ()
    fallbacks = [name for name in layout.walk(hashed) if name not in (*owners, *others)]
    name = "/".join(map(readable, filter(None, (collection, encode_key(key)))))
    return Placement(slot, owners, others, fallbacks, name)
