"""Turns the stored records of strong buckets into keys and items (domain/strong/)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from dynakv import _core
from dynakv._backup.format import Settings
from dynakv._common.item_keys import KeyName, item_keyspace

# A keyspace, a key, and the distinct replicas of its record.
Replicas = tuple[bytes, bytes, list[bytes]]

_KEY_TAG = b"k"


def with_effects(records: Iterable[Replicas], settings: Settings) -> Iterator[Replicas]:
    """Replace each head by its effects, which no replica may have applied yet.

    The records are in the order of the store, where a head precedes the items of its partition.
    """
    effects: dict[tuple[bytes, bytes], bytes] = {}
    partition: tuple[bytes, bytes | None] | None = None
    for keyspace, key, replicas in records:
        name = KeyName.from_stored(keyspace, key)
        if partition != (keyspace, name.collection):
            partition = keyspace, name.collection
            yield from ((*place, [record]) for place, record in effects.items())
            effects = {}
        if not name.key and settings.properties(keyspace)["conflict"] == "strong":
            effects = {(keyspace, key + item): it for item, it in _core.newest_effects(replicas)}
        elif (effect := effects.pop((keyspace, key), None)) is not None:
            yield keyspace, key, [*replicas, effect]
        else:
            yield keyspace, key, replicas
    yield from ((*place, [record]) for place, record in effects.items())


def client_name(keyspace: bytes, key: bytes, settings: Settings) -> tuple[bytes, bytes]:
    """Return the keyspace and key under which clients know a record that is not a head."""
    if not settings.properties(keyspace).get("single_partition"):
        return keyspace, key
    bucket, _, name = KeyName.from_stored(keyspace, key)
    return bucket if name.startswith(_KEY_TAG) else item_keyspace(bucket), name[1:]
