"""The versions of one key: what superseded what, and what stands side by side."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from dynakv._admin.tombstones import stored_name
from dynakv._backup.requests import Requests
from dynakv._common.arguments import encode_key
from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._common.reading import counted, readable
from dynakv._common.tables import table
from dynakv._data.connection import Connection
from dynakv._values.differences import differing_paths, excerpts, field_texts
from dynakv._values.results import GetResult, PutResult
from dynakv.viz._figure import Figure
from dynakv.viz._recorder import Recorded
from dynakv.viz._sources import ITS_BUCKET, Key, bucket_for, codec_of, collection_of, connection_of
from dynakv.viz._style import label, page
from dynakv.viz._version_drawing import draw
from dynakv.viz._version_graph import (
    Version,
    actors_of,
    collect,
    generations,
    name_of,
    relate,
    shown,
)

_FIELDS_MAX, _VALUE_MAX = 20, 200
_READ_TIMEOUT_S = 5.0


def versions(
    source: object,
    key: Key | None = None,
    *,
    show: Callable[[Any], str] | None = None,
    bucket: str = ITS_BUCKET,
) -> Figure:
    """Draw the causal history of a key from top to bottom, with concurrent writes side by side.

    An arrow leads from a write to a later one whose context covered it, and which therefore
    replaced it. The current siblings are those of the last read or, without a read, all writes that
    no recorded write has replaced. If siblings are JSON objects or instances of a class, the figure
    shows the fields in which they differ. Long lists and texts are shown where they differ.

    Parameters
    ----------
    source : Recorder, or iterable of Recorded, PutResult and GetResult; or one of those; or Bucket
        Operations in chronological order. A single read shows the current siblings, but not their
        history. With a client, bucket or collection, `key` is read outside of any session and
        without read repair.
    key : str or bytes, optional
        The key to draw, if the source covers several.
    show : callable, optional
        Converts a value to the short label in its box.
    bucket : str, optional
        The key's bucket. Default: that of a handle; of recorded operations, any.
    """
    wanted = None if key is None else encode_key(key)
    with connection_of(source) as connection:
        if connection is not None:
            source = _read(connection, source, bucket_for(source, bucket), wanted)
    items = [source] if isinstance(source, (GetResult, PutResult, Recorded)) else source
    if not isinstance(items, Iterable):
        raise ArgumentTypeError(
            "versions needs a Recorder, a bucket, or the results of puts and gets in their order, "
            f"not {type(source).__name__}"
        )
    if bucket is not ITS_BUCKET:
        items = [each for each in items if getattr(each, "bucket", bucket) == bucket]
    found, read, first_key, dropped = collect(items, wanted, show or shown)
    named = readable(wanted if wanted is not None else (first_key or b""))
    if not found:
        return _empty(named, read=read)
    relate(found)
    if not read:
        for version in found:
            version.present = version.dot is not None and not version.superseded
    lanes = actors_of(found)
    present = [version for version in found if version.present]
    plural = "siblings" if all(it.may_have_siblings for it in present) else "of them concurrent"
    title = f"Versions of {named}: {counted(len(found), 'write')}, " + (
        f"{len(present)} {plural}" if len(present) > 1 else f"{len(present) or 'no'} current value"
    )
    for version in present:
        version.is_sibling |= len(present) > 1 and version.may_have_siblings
    rows = generations(found)
    forks = [[found[i] for i in row if found[i].is_sibling] for row in rows]
    siblings = next((fork for fork in reversed(forks) if len(fork) > 1), [])
    paths = [] if show else differing_paths([version.content for version in siblings])
    for fork in forks if show is None else ():
        contents = [version.content for version in fork]
        if len(fork) > 1 and not differing_paths(contents):
            for version, excerpt in zip(fork, excerpts(contents), strict=False):
                version.excerpt = excerpt
    names = ", ".join(name_of(version) for version in present[:20]) or "none"
    description = f"Current: {names}. {counted(len(lanes), 'actor')}."
    if dropped:
        description += f" {counted(dropped, 'older write')} omitted."
    data = _data(named, found, lanes, dropped)
    data["differing_fields"] = [".".join(path) for path in paths]
    root = draw(title, description, found, dropped, shows_fields=show is None)
    lines = [
        [
            each["dot"],
            version.excerpt or each["value"][:_VALUE_MAX] + "…" * (len(each["value"]) > _VALUE_MAX),
            each["writer"],
            each["node"],
            ", ".join(each["replaced"]),
            "current" if each["present"] else "superseded" if each["superseded"] else "",
        ]
        for version, each in zip(found, data["versions"], strict=True)
    ]
    heading = ["dot", "value", "writer", "coordinator", "replaces", "state"]
    text = f"{title}\n{description}\n\n" + table(heading, lines, limit=120)
    if paths:
        texts = field_texts([version.content for version in siblings], paths[:_FIELDS_MAX])
        pairs = zip(siblings, texts, strict=True)
        lines = [[name_of(version), "; ".join(each or ())] for version, each in pairs]
        text += "\n\n" + table(
            ["sibling", f"differs in {counted(len(paths), 'field')}"], lines, limit=20
        )
    return Figure(title, root, text, data)


def _read(connection: Connection, source: object, bucket: str, key: bytes | None) -> GetResult[Any]:
    if key is None:
        raise ConfigError("versions needs a key when it is given a cluster, client or bucket")
    keyspace, stored_key = stored_name(bucket, collection_of(source), key)
    (got,) = Requests(connection, _READ_TIMEOUT_S).read(keyspace, [stored_key]).wait()
    return GetResult(key, got, codec_of(source, bucket))


def _data(named: str, found: list[Version], lanes: dict[int, str], dropped: int) -> dict[str, Any]:
    names = [name_of(version) for version in found]
    return {
        "figure": "versions",
        "key": named,
        "actors": {name: f"{actor:016x}" for actor, name in lanes.items()},
        "versions": [
            {
                "dot": names[i],
                "value": version.value,
                "writer": version.writer,
                "node": version.node,
                "replaced": [names[j] for j in version.parents],
                "present": version.present,
                "superseded": version.superseded,
            }
            for i, version in enumerate(found)
        ],
        "siblings": [names[i] for i, version in enumerate(found) if version.present],
        "left_out": dropped,
    }


def _empty(named: str, *, read: bool) -> Figure:
    words = (
        "The key was read and has no value; no write to it was recorded."
        if read
        else "The record contains no write to this key."
    )
    title = f"Versions of {named or 'a key'}: none"
    root = page(90, title, words)
    root.add(label(words, 20, 62))
    data = {
        "figure": "versions",
        "key": named,
        "actors": {},
        "versions": [],
        "siblings": [],
        "left_out": 0,
        "differing_fields": [],
    }
    return Figure(title, root, f"{title}\n{words}", data)
