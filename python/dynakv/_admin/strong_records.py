"""Turns the stored records of strong buckets into keys and items (domain/strong/)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import closing

from dynakv import _core
from dynakv._admin.stored_containers import StoredContainers
from dynakv._backup.format import Record, Settings
from dynakv._backup.source import Selection
from dynakv._common.item_keys import KeyName

# A keyspace, a key, and the distinct replicas of its record.
Replicas = tuple[bytes, bytes, list[bytes]]


def _with_effects(records: Iterable[Replicas], settings: Settings) -> Iterator[Replicas]:
    """Follow each head by its effects, which no replica may have applied yet.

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
            yield keyspace, key, replicas
        elif (effect := effects.pop((keyspace, key), None)) is not None:
            yield keyspace, key, [*replicas, effect]
        else:
            yield keyspace, key, replicas
    yield from ((*place, [record]) for place, record in effects.items())


def client_records(
    records: Iterable[Replicas], settings: Settings, selection: Selection, now_ms: int
) -> Iterator[Record]:
    """Yield each selected key that has a value, as a cluster backup would have it."""
    flushed_at = 0
    with closing(StoredContainers()) as containers:
        for keyspace, key, replicas in _with_effects(records, settings):
            properties = settings.properties(keyspace)
            conflict, kind = properties["conflict"], ""
            if conflict == "strong" and not KeyName.from_stored(keyspace, key).key:
                flushed_at = _core.flushed_at(replicas)
                continue
            if properties.get("single_partition"):
                kind, keyspace, key = _core.database_record((keyspace, key))
            if kind == "internal" or (kind != "element" and not selection.has_key(keyspace, key)):
                continue
            if len(replicas) == 1 and conflict != "strong":
                yield keyspace, key, replicas[0]
            elif not (joined := _core.join_stored(conflict, replicas, now_ms)):
                continue
            elif kind == "element":
                containers.add_element(keyspace, key, joined)
            elif kind != "key":
                yield keyspace, key, joined
            elif (stored := _core.stored_key(joined))[0] < flushed_at:
                continue
            elif stored[1] is None:
                yield keyspace, key, joined
            else:
                containers.add_key(keyspace, key, joined)
        yield from containers.parts()
