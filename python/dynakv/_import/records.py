"""What a JSON object or a table row means to import: a bucket, a key, a value and an expiry."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from itertools import chain, filterfalse
from pathlib import PurePath
from typing import Any, NamedTuple

from dynakv import ConfigError, DynakvError, json_codec
from dynakv._common.arguments import bucket_name, checked_value, encode_key
from dynakv._common.escapes import quoted
from dynakv._common.expiry import PERMANENT, Expiry, expiry_of, unix_milliseconds
from dynakv._common.item_keys import encode_partition_key, encode_sort_key
from dynakv._common.names import name_from
from dynakv._import.backslashes import Escapes
from dynakv._import.conversions import from_hexadecimal, padded, unwrapped_id
from dynakv._import.doubts import Doubts
from dynakv._import.etcd_input import etcd_entries, looks_like_etcd
from dynakv._import.fields import Fields, folded
from dynakv._import.json_input import BLANK, Number, compact_json, json_objects
from dynakv._import.table_input import DELIMITERS, Row, TableFormat, table_rows
from dynakv._import.text_input import LineError
from dynakv._import.typed_json import is_typed

__all__ = ["Record", "Schema", "read_records"]

_JSON_SUFFIXES = {".json", ".jsonl", ".ndjson"}
_TABLE_SUFFIXES = {".csv", ".tsv", ".tab"}
_CONTENT_TYPE_BYTES_MAX = 255
_BLANK_LINES_MAX = 1000


class Record(NamedTuple):
    """One value of a key."""

    line: int
    bucket: str
    collection: bytes
    """The partition key of an item; empty for a plain key."""
    key: bytes
    value: bytes
    content_type: str
    is_typed: bool
    """The value is the JSON of a data type."""
    expiry: Expiry
    part: tuple[int, int, int] | None = None
    """If the key's elements take several records: the offsets of this one's first and of the next
    one's, and their total."""
    rest: int = 0
    """Unless zero, identifies the further records of such a key; see `Staging.values_of`."""
    names_bucket: bool = False
    """The bucket comes from the input, and not from an option. `Staging` does not keep this."""

    @property
    def title(self) -> str:
        """The key for messages; an item's with its collection."""
        where = f" in collection {quoted(self.collection)}" if self.collection else ""
        return quoted(self.key) + where


def _utf8(what: str, text: str) -> bytes:
    try:
        return text.encode()
    except UnicodeEncodeError as error:
        half = ord(text[error.start])
        raise ConfigError(f"the {what} has a lone surrogate, \\u{half:04x}") from None


def _key_in(fields: Fields, name: str, option: str) -> bytes:
    key = fields.binary(name)
    if key is None:
        try:
            fields.require(name, option)
            text = unwrapped_id(fields.get(name)) or fields.text(name)
        except ConfigError as error:
            raise ConfigError(error.message + fields.nesting_advice(name, option)) from None
        key = _utf8("key", text)
    if not key:
        raise ConfigError(f"the key ({name!r}) is empty or null")
    return key


def _expiry_in(fields: Fields) -> Expiry | None:
    if text := fields.text("expires_at").strip():
        try:
            moment = datetime.fromisoformat(text)
        except ValueError:
            moment = None
        if moment is None or moment.tzinfo is None:
            raise ConfigError(
                f"'expires_at' is {text[:40]!r}; use ISO 8601 with a time zone, such as "
                "2030-01-31T12:00:00Z"
            )
        return Expiry(at_ms=unix_milliseconds(moment))
    if text := fields.text("ttl").strip():
        try:
            seconds = float(text)
        except ValueError:
            raise ConfigError(f"'ttl' is {text[:40]!r}; use seconds, such as 90 or 0.5") from None
        return PERMANENT if seconds in (0, -1) else expiry_of(seconds, None)  # as other stores do
    return None


def _part_in(fields: Fields) -> tuple[int, int, int] | None:
    elements = fields.get("elements")
    if fields.has_any_form("value") or not (fields.has("offset") or fields.has("total")):
        return None
    numbers = fields.text("offset"), fields.text("total")
    if not isinstance(elements, list) or not all(re.fullmatch("[0-9]{1,18}", n) for n in numbers):
        raise ConfigError("a part of a key needs the array 'elements', 'offset' and 'total'")
    offset, total = map(int, numbers)
    return offset, offset + len(elements), total


@dataclass(frozen=True)
class Schema:
    """Which fields hold what, and what applies where a record is silent."""

    key: str = "key"
    value: str | None = "value"
    """None: the whole record is the value."""
    bucket: str | None = None
    expiry: Expiry = PERMANENT
    json_strings: bool = False
    collection: str | None = None
    """The field with a partition key; `key` then has the sort key."""
    is_foreign: bool = False
    """An option has chosen the value, so the other fields may have meanings of their own."""
    hex_columns: tuple[str, ...] = ()
    sort_key_width: int | None = None

    def is_hexadecimal(self, name: str) -> bool:
        return folded(name) in map(folded, self.hex_columns)

    @property
    def columns(self) -> list[str]:
        """The fields that are stored by themselves."""
        return [name for name in (self.collection, self.key, self.value) if name is not None]

    def missing(self, names: Iterable[str]) -> list[str]:
        """Return the required fields that are not among these."""
        fields = Fields(dict.fromkeys(names))
        required = (*self._key_fields(fields), self.value)
        return [name for name in required if name is not None and not fields.has_any_form(name)]

    def _key_fields(self, fields: Fields) -> tuple[str | None, str]:
        """Return the fields that have the partition key, if there is one, and the key."""
        is_default = self.collection is None and self.key == "key"
        if is_default and not fields.has_any_form("key") and fields.has_any_form("sort_key"):
            return "partition_key", "sort_key"
        return self.collection, self.key

    def record(self, line: int, given: Mapping[str, Any]) -> Record:
        """Return the record in an object or row.

        Raises
        ------
        LineError
            A field is missing, or cannot be stored.
        """
        fields = Fields(given)
        try:
            collection, key = self._keys(fields)
            value, content_type = self._value(fields, given)
            expiry = literal_type = None
            # In a file with a schema of its own, these names may mean something else.
            if self.value == "value":
                content_type = fields.text("content_type") or content_type
                literal_type = fields.binary("content_type")
                expiry = None if self.is_foreign else _expiry_in(fields)
            raw_type = literal_type or _utf8("content type", content_type)
            if len(raw_type) > _CONTENT_TYPE_BYTES_MAX:
                raise ConfigError(f"a content type has at most {_CONTENT_TYPE_BYTES_MAX} bytes")
            own_bucket = self._own_bucket(fields)
            if not (bucket := own_bucket or self.bucket):
                raise ConfigError("the record has no bucket; specify one with --bucket")
            bucket_name(bucket)
            is_data_type = not literal_type and is_typed(content_type)
            return Record(
                line,
                bucket,
                collection,
                key,
                checked_value(value),
                name_from(raw_type),
                is_data_type,
                expiry or self.expiry,
                _part_in(fields) if is_data_type else None,
                names_bucket=bool(own_bucket),
            )
        except DynakvError as error:
            cause = error.message
            if looks_like_etcd(given):
                cause = f"{cause.partition('; ')[0]}; for the output of etcdctl, pass --format etcd"
            raise LineError(line, cause) from None
        except RecursionError:
            raise LineError(line, "the JSON is nested too deeply") from None

    def _own_bucket(self, fields: Fields) -> str:
        if (self.is_foreign and self.bucket) or "bucket" in map(folded, self.columns):
            return ""
        return name_from(fields.binary("bucket") or b"") or fields.text("bucket")

    def _key(self, fields: Fields, name: str, option: str) -> bytes:
        key = _key_in(fields, name, option)
        return from_hexadecimal(name, fields.text(name)) if self.is_hexadecimal(name) else key

    def _keys(self, fields: Fields) -> tuple[bytes, bytes]:
        collection_field, key_field = self._key_fields(fields)
        key = self._key(fields, key_field, "--key-column")
        if collection_field is None:
            if self.sort_key_width:
                raise ConfigError("--sort-key-width needs --collection-column")
            return b"", encode_key(key)
        partition_key = self._key(fields, collection_field, "--collection-column")
        if self.sort_key_width:
            key = padded(key, self.sort_key_width)
        return encode_partition_key(partition_key), encode_sort_key(key)

    def _value(self, fields: Fields, given: Mapping[str, Any]) -> tuple[bytes, str]:
        value: Any = given
        if self.value is not None:
            if (raw := fields.binary(self.value)) is not None:
                return raw, ""
            name = self.value
            if name == "value" and not fields.has(name) and fields.has("elements"):
                name = "elements" if is_typed(fields.text("content_type")) else name
            fields.require(name, "--value-column, or pass --whole-record")
            if self.is_hexadecimal(name):
                return from_hexadecimal(name, fields.text(name)), ""
            value = fields.get(name)
        if isinstance(value, str) and not isinstance(value, Number) and not self.json_strings:
            return _utf8("value", value), ""
        return _utf8("value", compact_json(value)), json_codec.content_type


def _detect_format(file: str, pieces: Iterator[str]) -> tuple[str, Iterator[str]]:
    """Return "json" or "csv", and the text from its beginning."""
    start = []
    for piece in pieces:
        start.append(piece)
        if piece.strip(BLANK) or len(start) == _BLANK_LINES_MAX:
            break
    first = "".join(start).lstrip(BLANK)[:1]
    suffixes = {suffix.lower() for suffix in PurePath(file).suffixes[-2:]}
    # "[" may also begin a title above a header, and a file's name may be wrong.
    is_json = first in ("", "{") or (first == "[" and not suffixes & _TABLE_SUFFIXES)
    return "json" if is_json or suffixes & _JSON_SUFFIXES else "csv", chain(start, pieces)


def read_records(
    file: str,
    pieces: Iterator[str],
    schema: Schema,
    *,
    kind: str,
    delimiter: str | None,
    quotes: bool,
    notify: Callable[[str], None],
    backslash_escapes: bool = False,
) -> Iterator[Record]:
    """Yield the records of a text whose `kind` is a value of --format.

    `notify` is told of skipped lines and of doubtful records.

    Raises
    ------
    LineError
        At the first line that cannot be used.
    """
    if kind == "auto" and delimiter is None:
        kind, pieces = _detect_format(file, pieces)
    if kind in ("etcd", "json", "jsonl"):
        given = {
            "--delimiter": delimiter,
            "--no-quotes": not quotes,
            "--backslash-escapes": backslash_escapes,
        }
        for option in filter(given.get, given):
            notify(f"warning: {option} has no effect, because the input is JSON")
    if kind == "etcd":
        return _records(etcd_entries(json_objects(pieces), notify), schema, notify)
    if kind in ("json", "jsonl"):
        return _records(json_objects(pieces), schema, notify)
    delimiters = delimiter or ("\t" if kind == "tsv" else DELIMITERS)
    escapes = Escapes.TWICE if kind == "cqlsh" else Escapes.ONCE if backslash_escapes else None
    table = TableFormat(delimiters, quotes, escapes, schema.missing, notify)
    return _records(table_rows(pieces, table), schema, notify)


def _is_exported(fields: Mapping[str, Any], schema: Schema) -> bool:
    """Whether it is an item as `export` writes it, whose sort key has always been text."""
    is_text = type(fields.get("sort_key", "")) is str
    return schema.collection is None and not isinstance(fields, Row) and is_text


def _records(
    rows: Iterable[tuple[int, Mapping[str, Any]]], schema: Schema, notify: Callable[[str], None]
) -> Iterator[Record]:
    doubts = Doubts()
    for line, fields in rows:
        record = schema.record(line, fields)
        delimiter = fields.delimiter if isinstance(fields, Row) else None
        if delimiter is not None:
            doubts.check_cell(line, record.key)
        doubts.check_encoding(line, fields)
        if record.collection and not schema.sort_key_width and not _is_exported(fields, schema):
            doubts.check_sort_key(line, record.key)
        if isinstance(fields, Row) and fields.is_unescaped:
            for name in filterfalse(schema.is_hexadecimal, schema.columns):
                doubts.check_blob(line, name, Fields(fields).text(name))
        if record.expiry.ttl and record.expiry is not schema.expiry:
            doubts.check_ttl(line, Fields(fields).text("ttl").strip(), record.expiry.ttl, delimiter)
        yield record
    for warning in doubts.warnings():
        notify(f"warning: {warning}")
