r"""The files of a cluster backup. This is a stored format: see docs/reference/formats.md.

A manifest is a JSON object with `format`, `version`, `backup`, and `sha256`: the digest of `backup`
as ASCII JSON with sorted keys and no spaces. `backup` has these fields:

    id, cluster, member_count           the backup's random ID, the cluster's ID and its size
    started_at, finished_at, warnings   times in ISO 8601, and texts for the operator
    defaults, properties                the default bucket properties, and those of single buckets
    indexes                             those of each bucket that has any; absent if there are none
    users                               by name: `grants`, as pairs of a right and a bucket pattern,
                                        and `password_sha256` in hex
    buckets                             all names, in the order in which they are saved
    chunks                              for each: `file`, `bytes`, `bucket` and the number of `keys`

A decompressed chunk begins with one line of JSON: `backup` (the ID), `previous` (the name of the
chunk before), `bucket`, `keys`, and `last_key` in hex. It lets a backup be resumed, or read without
its manifest. Records follow, in the order of a scan (node/disk/backup_records.h). Each object is
encoded as in a data directory, so it carries its own version and kind.

From version 2, a bucket's items are saved like a further bucket, under their keyspace and stored
keys (domain/object/item_key.h). In JSON, the keyspace's last byte is written as \udcff.

From version 3, the `last_key` of a chunk that ends within a strong partition is a placeholder, and
a backup resumes before that chunk. A container of a single-partition bucket is one or more
consecutive records with the same key, which may span chunks. Each object holds a part of its
elements (domain/strong/container_part.h), and `keys` counts only the last.
"""

from __future__ import annotations

import hashlib
import json
import re
import zlib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, NamedTuple

from dynakv import _core
from dynakv._common.exceptions import CorruptionError, VersionMismatch
from dynakv._common.item_keys import bucket_of, is_item_keyspace

FORMAT = "dynakv-backup"
# A backup has the lowest that holds its content: 2 added collections, 3 strong buckets, 4 stamps
# and feeds.
VERSION = 4
STARTED_FILE = "started.json"
MANIFEST_FILE = "manifest.json"
CHUNK_FOLDER = "chunks"
CHUNK_NAME = re.compile(r"([0-9]{8})-([0-9a-f]{64})\.gz")
# Limits for reading, far above what is written; they keep a foreign file from filling the memory.
DOCUMENT_BYTES_MAX = 128 << 20
CHUNK_BYTES_MAX = 160 << 20  # a chunk may end with the largest object that a node can send

_GZIP = 31  # zlib's window size for a gzip container
_SAMPLE_BYTES = 64 << 10
_RECORD_PAGE = 1024

Record = tuple[bytes, bytes, bytes]  # keyspace, stored key, encoded object
Properties = dict[str, Any]
Users = dict[bytes, tuple[list[tuple[str, bytes]], bytes]]  # grants and password digest


def _text(name: bytes) -> str:
    return name.decode(errors="surrogateescape")


def _name(text: str) -> bytes:
    return text.encode(errors="surrogateescape")


@dataclass(frozen=True)
class Settings:
    """What a backup keeps of a cluster besides its keys."""

    cluster: str
    member_count: int
    defaults: Properties
    buckets: Mapping[bytes, Properties]
    """Those with properties of their own."""
    users: Users
    indexes: Mapping[bytes, Sequence[str]] = field(default_factory=dict)

    @classmethod
    def of(cls, layout: _core.Layout) -> Settings:
        digests = layout.password_digests()
        return cls(
            layout.cluster,
            len(layout.members),
            dict(layout.properties(b"")),
            {name: dict(layout.properties(name)) for name in map(_name, layout.buckets)},
            {user: (list(rows), digests.get(user, b"")) for user, rows in layout.users().items()},
            {name: its for name in map(_name, layout.buckets) if (its := layout.indexes(name))},
        )

    def properties(self, bucket: bytes) -> Properties:
        return self.buckets.get(bucket_of(bucket), self.defaults)


class Chunk(NamedTuple):
    """A file of records from one bucket. Its name holds its index and its checksum."""

    file: str
    size: int
    bucket: bytes
    keys: int


class ChunkHeader(NamedTuple):
    """The first line of a chunk; with it, a backup can be resumed or read without a manifest."""

    backup: str
    previous: str
    """The file name of the chunk before; empty in the first."""
    bucket: bytes
    keys: int
    last_key: bytes


@dataclass(frozen=True)
class Manifest:
    """The content of manifest.json; started.json has the same, without an end and chunks."""

    id: str
    started_at: datetime
    settings: Settings
    bucket_names: Sequence[bytes]
    """All keyspaces to be saved, in the order of the chunks."""
    warnings: Sequence[str] = ()
    finished_at: datetime | None = None
    chunks: Sequence[Chunk] = ()
    has_stamps: bool = False


def _checksum(body: object) -> str:
    digest = hashlib.sha256()
    for piece in json.JSONEncoder(sort_keys=True, separators=(",", ":")).iterencode(body):
        digest.update(piece.encode())
    return digest.hexdigest()


def encode_manifest(manifest: Manifest) -> bytes:
    """Return the content of manifest.json or started.json."""
    settings = manifest.settings
    body: dict[str, object] = {
        "id": manifest.id,
        "cluster": settings.cluster,
        "member_count": settings.member_count,
        "started_at": manifest.started_at.isoformat(),
        "finished_at": manifest.finished_at and manifest.finished_at.isoformat(),
        "warnings": list(manifest.warnings),
        "defaults": settings.defaults,
        "properties": {_text(name): each for name, each in settings.buckets.items()},
        "users": {
            _text(user): {
                "grants": [[right, _text(buckets)] for right, buckets in grants],
                "password_sha256": digest.hex(),
            }
            for user, (grants, digest) in settings.users.items()
        },
        "buckets": [_text(name) for name in manifest.bucket_names],
        "chunks": [
            {"file": each.file, "bytes": each.size, "bucket": _text(each.bucket), "keys": each.keys}
            for each in manifest.chunks
        ],
    }
    if settings.indexes:
        body["indexes"] = {_text(name): list(its) for name, its in settings.indexes.items()}
    version = 2 if any(map(is_item_keyspace, manifest.bucket_names)) else 1
    properties = manifest.settings.defaults, *manifest.settings.buckets.values()
    if any(each["conflict"] == "strong" for each in properties):
        version = 3
    if manifest.has_stamps or any("feed" in each for each in properties):
        version = 4
    document = {"format": FORMAT, "version": version, "sha256": _checksum(body), "backup": body}
    return json.dumps(document).encode() + b"\n"


@contextmanager
def _parsing(file: str) -> Iterator[None]:
    try:
        yield
    except (AttributeError, KeyError, RecursionError, TypeError, ValueError, zlib.error):
        raise CorruptionError(f"{file} is truncated or malformed") from None


def decode_manifest(file: str, content: bytes) -> Manifest:
    """Read what `encode_manifest` wrote.

    Raises
    ------
    CorruptionError, VersionMismatch
    """
    with _parsing(file):
        document = json.loads(content)
        if document["format"] != FORMAT:
            raise ValueError
        if document["version"] > VERSION:
            raise VersionMismatch(
                f"{file} has backup format {document['version']}, and this release reads up to "
                f"{VERSION}; use the release that wrote it, or a later one"
            )
        if document["version"] < 1 or document["sha256"] != _checksum(document["backup"]):
            raise CorruptionError(f"{file} does not match its checksum")
        return replace(_manifest_of(document["backup"]), has_stamps=document["version"] >= 4)


def _manifest_of(body: dict[str, Any]) -> Manifest:
    users: Users = {
        _name(name): (
            [(right, _name(buckets)) for right, buckets in user["grants"]],
            bytes.fromhex(user["password_sha256"]),
        )
        for name, user in body["users"].items()
    }
    buckets = {_name(name): dict(each) for name, each in body["properties"].items()}
    indexes = {_name(name): list(map(str, its)) for name, its in body.get("indexes", {}).items()}
    chunks = [
        Chunk(each["file"], int(each["bytes"]), _name(each["bucket"]), int(each["keys"]))
        for each in body["chunks"]
    ]
    if not all(CHUNK_NAME.fullmatch(each.file) for each in chunks):
        raise ValueError
    return Manifest(
        body["id"],
        datetime.fromisoformat(body["started_at"]),
        Settings(
            body["cluster"], body["member_count"], dict(body["defaults"]), buckets, users, indexes
        ),
        [_name(name) for name in body["buckets"]],
        body["warnings"],
        body["finished_at"] and datetime.fromisoformat(body["finished_at"]),
        chunks,
    )


def encode_chunk(index: int, header: ChunkHeader, records: Sequence[bytes]) -> tuple[Chunk, bytes]:
    """Return a chunk's entry in the manifest, and its content."""
    fields = header._asdict() | {"bucket": _text(header.bucket), "last_key": header.last_key.hex()}
    samples = [piece[:_SAMPLE_BYTES] for piece in (records[0], records[len(records) // 2])]
    # Compressing values that are compressed already would take most of a backup's time.
    shrinks = any(len(zlib.compress(each, 1)) < 0.95 * len(each) for each in samples)
    compressor = zlib.compressobj(1 if shrinks else 0, wbits=_GZIP)
    pieces = (json.dumps(fields).encode() + b"\n", *records)
    content = b"".join([*map(compressor.compress, pieces), compressor.flush()])
    file = f"{index:08}-{hashlib.sha256(content).hexdigest()}.gz"
    return Chunk(file, len(content), header.bucket, header.keys), content


def check_chunk(file: str, content: bytes) -> None:
    """Raise `CorruptionError` unless a chunk has the checksum that its name gives."""
    if not file.endswith(f"-{hashlib.sha256(content).hexdigest()}.gz"):
        raise CorruptionError(f"{CHUNK_FOLDER}/{file} does not match its checksum")


def decode_chunk(file: str, content: bytes) -> tuple[ChunkHeader, Iterator[list[Record]]]:
    """Return the header of a chunk, and its records in pages. Both raise `CorruptionError`."""
    where = f"{CHUNK_FOLDER}/{file}"
    with _parsing(where):
        decompressor = zlib.decompressobj(_GZIP)
        plain = decompressor.decompress(content, CHUNK_BYTES_MAX)
        if not decompressor.eof:
            raise ValueError
        end = plain.index(b"\n")
        fields = json.loads(plain[:end])
        header = ChunkHeader(
            fields["backup"],
            fields["previous"],
            _name(fields["bucket"]),
            fields["keys"],
            bytes.fromhex(fields["last_key"]),
        )
    return header, _records(where, plain, end + 1, header.keys)


def _records(where: str, plain: bytes, offset: int, count: int) -> Iterator[list[Record]]:
    while offset < len(plain):
        try:
            page, offset, keys = _core.unpack_records(plain, offset, _RECORD_PAGE)
        except CorruptionError as error:
            raise CorruptionError(f"{where}: {error.message}") from None
        count -= keys
        yield page
    if count != 0:
        raise CorruptionError(f"{where} does not have the number of keys that it states")
