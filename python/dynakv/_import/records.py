"""What a JSON object or a table row means to import: a bucket, a key, a value and an expiry."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from itertools import chain, filterfalse
from pathlib import PurePath
from typing import Any, NamedTuple

from dynakv import BucketProperties, ConfigError, DynakvError, _core, json_codec
from dynakv._common.arguments import bucket_name, checked_value, encode_key
from dynakv._common.escapes import quoted
from dynakv._common.expiry import PERMANENT, Expiry, expiry_of, unix_milliseconds
from dynakv._common.item_keys import encode_partition_key, encode_sort_key
from dynakv._common.names import name_from
from dynakv._import.backslashes import Escapes
from dynakv._import.conversions import HEXADECIMAL, from_hexadecimal, padded, unwrapped_id
from dynakv._import.doubts import Doubts
from dynakv._import.etcd_input import etcd_entries, looks_like_etcd
from dynakv._import.fields import Fields, folded
from dynakv._import.json_input import BLANK, Number, compact_json, json_objects
from dynakv._import.table_input import DELIMITERS, Row, TableFormat, table_rows
from dynakv._import.text_input import LineError
from dynakv._import.typed_json import is_typed

__all__ = ["SINGLE_PARTITION", "Record", "RecordReader", "Schema", "bucket_kind"]

SINGLE_PARTITION = "strong-single-partition"
_BUCKET_KINDS = ("siblings", "lww", "crdt", "strong", SINGLE_PARTITION)
_NUMBER = re.compile(rb"(-)?([0-9]+)(?:\.[0-9]+)?([eE][-+]?[0-9]+)?")
_UNIX_TIME_MIN = 1e9  # the year 2001, or 31 years
_JSON_SUFFIXES = {".json", ".jsonl", ".ndjson"}
_TABLE_SUFFIXES = {".csv", ".tsv", ".tab"}
_CONTENT_TYPE_BYTES_MAX = 255
_BLANK_LINES_MAX = 1000
_INFORMATIVE_FIELDS = ("written_at", "context")  # of an export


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
    stamps: bytes = b""
    """The encoded field stamps of an exported value."""
    names_bucket: bool = False
    """The bucket comes from the input, and not from an option. `Staging` does not keep this."""
    bucket_kind: str = ""
    """Of the bucket that was exported. `Staging` does not keep this either."""

    @property
    def title(self) -> str:
        """The key for messages; an item's with its collection."""
        where = f" in collection {quoted(self.collection)}" if self.collection else ""
        return quoted(self.key) + where


def bucket_kind(properties: BucketProperties) -> str:
    """Return the word by which an export names the properties that a bucket cannot change."""
    return SINGLE_PARTITION if properties.single_partition else properties.conflict


def _utf8(what: str, text: str) -> bytes:
    try:
        return text.encode()
    except UnicodeEncodeError as error:
        half = ord(text[error.start])
        raise ConfigError(f"the {what} has a lone surrogate, \\u{half:04x}") from None


def _key_in(fields: Fields, name: str, option: str) -> bytes:
    key = fields.binary(name)
    if key is None:
        fields.require(name, option)
        if isinstance(nested := fields.get(name), dict) and unwrapped_id(nested) is None:
            inner = ", ".join(repr(f"{name}.{each[:40]}") for each in list(nested)[:20])
            raise ConfigError(f"the key ({name!r}) is an object; its fields are: {inner or 'none'}")
        key = _utf8("key", unwrapped_id(nested) or fields.text(name))
    if not key:
        raise ConfigError(f"the key ({name!r}) is empty or null")
    return key


def _expiry_in(fields: Fields) -> Expiry | None:
    ttl = fields.text("ttl").strip()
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
    if ttl:
        try:
            seconds = float(ttl)
        except ValueError:
            raise ConfigError(f"'ttl' is {ttl[:40]!r}; use seconds, such as 90 or 0.5") from None
        return PERMANENT if seconds in (0, -1) else expiry_of(seconds, None)  # as other stores do
    return None


def _bucket_kind_in(fields: Fields) -> str:
    if (kind := fields.text("bucket_kind")) and kind not in _BUCKET_KINDS:
        raise ConfigError(f"'bucket_kind' is {kind[:40]!r}; use one of {', '.join(_BUCKET_KINDS)}")
    return kind


def _stamps_in(fields: Fields) -> bytes:
    encoded = fields.binary("field_stamps") or b""
    if len(encoded) > _core.STAMP_BYTES_MAX:
        raise ConfigError(f"'field_stamps_base64' may hold {_core.STAMP_BYTES_MAX >> 10} KiB")
    return encoded


def _part_in(fields: Fields) -> tuple[int, int, int] | None:
    if fields.has_any_form("value") or not (fields.has("offset") or fields.has("total")):
        return None
    elements = fields.get("elements")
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

    def record(self, line: int, given: Mapping[str, Any], fields: Fields) -> Record:
        """Return the record in an object or row.

        Raises
        ------
        LineError
            A field is missing, or cannot be stored.
        """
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
                stamps=b"" if self.is_foreign else _stamps_in(fields),
                names_bucket=bool(own_bucket),
                bucket_kind="" if self.is_foreign else _bucket_kind_in(fields),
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


@dataclass
class RecordReader:
    """Reads the files of one import. `kind` is a value of --format."""

    schema: Schema
    doubts: Doubts
    kind: str = "auto"
    delimiter: str | None = None
    quotes: bool = True
    backslash_escapes: bool = False
    _number_width: int | None = None

    def read(
        self, file: str, pieces: Iterator[str], notify: Callable[[str], None]
    ) -> Iterator[Record]:
        """Yield the records of a text. `notify` is told of skipped lines and needless options.

        Raises
        ------
        LineError
            At the first line that cannot be used.
        """
        for line, given in self._rows(file, pieces, notify):
            fields = Fields(given)
            record = self.schema.record(line, given, fields)
            if not self.doubts.as_written:
                self._note_doubts(record, given, fields)
            yield record

    def _rows(
        self, file: str, pieces: Iterator[str], notify: Callable[[str], None]
    ) -> Iterable[tuple[int, Mapping[str, Any]]]:
        kind = self.kind
        if kind == "auto" and self.delimiter is None:
            kind, pieces = _detect_format(file, pieces)
        if kind in ("etcd", "json", "jsonl"):
            given = {
                "--delimiter": self.delimiter,
                "--no-quotes": not self.quotes,
                "--backslash-escapes": self.backslash_escapes,
            }
            for option in filter(given.get, given):
                notify(f"warning: {option} has no effect, because the input is JSON")
            objects = json_objects(pieces)
            return etcd_entries(objects, self.doubts) if kind == "etcd" else objects
        delimiters = self.delimiter or ("\t" if kind == "tsv" else DELIMITERS)
        escapes = Escapes.ONCE if self.backslash_escapes else None
        escapes = Escapes.TWICE if kind == "cqlsh" else escapes
        missing = self.schema.missing
        return table_rows(
            pieces, TableFormat(delimiters, self.quotes, escapes, missing, notify, self.doubts)
        )

    def _note_doubts(self, record: Record, given: Mapping[str, Any], fields: Fields) -> None:
        schema, add = self.schema, partial(self.doubts.add, record.line)
        if isinstance(given, Row):
            self._note_doubts_of_row(record, given, fields)
        if looks_like_etcd(given):
            add("the key and the value look like etcd's Base64", "pass --format etcd")
        elif not schema.is_foreign and (dropped := fields.unused()):
            if record.names_bucket or record.bucket_kind or "written_at" in dropped:
                dropped = [name for name in dropped if name not in _INFORMATIVE_FIELDS]
            if dropped:
                names = ", ".join(repr(name[:40]) for name in dropped[:20])
                advice = "keep all with --whole-record, or choose one with --value-column"
                if record.expiry is not schema.expiry:
                    advice = "--whole-record would keep them, but ignores the record's expiry"
                add(f"these fields would be dropped: {names}", advice)
        if record.expiry is not schema.expiry and record.expiry.ttl >= _UNIX_TIME_MIN:
            advice = "if it is a Unix time, give it as ISO 8601 in 'expires_at'"
            add(f"the 'ttl' would be {record.expiry.ttl:.15g} seconds", advice)
        # The sort keys of an export have always been text.
        is_text = not isinstance(given, Row) and type(given.get("sort_key", "")) is str
        if record.collection and not schema.sort_key_width and (schema.collection or not is_text):
            self._note_numeric_sort_key(record)

    def _note_doubts_of_row(self, record: Record, row: Row, fields: Fields) -> None:
        add = partial(self.doubts.add, record.line)
        for name in filterfalse(self.schema.is_hexadecimal, self.schema.columns):
            cell = fields.text(name)
            if name != self.schema.value and cell != cell.strip():
                add(f"the key {cell[:40]!r} begins or ends with a space", "remove it")
            if row.is_unescaped and HEXADECIMAL.fullmatch(cell):
                advice = f"to store the bytes of a blob, pass --hex-column {shlex.quote(name)}"
                add(f"{name!r} would be stored as hexadecimal text", advice)
        # Spreadsheets use another delimiter where a point can separate thousands.
        has_ttl = record.expiry.ttl and record.expiry is not self.schema.expiry
        if has_ttl and row.delimiter != "," and "." in fields.text("ttl"):
            add(f"the 'ttl' would be {record.expiry.ttl:g} seconds", "write a whole number")

    def _note_numeric_sort_key(self, record: Record) -> None:
        if not (number := _NUMBER.fullmatch(record.key)):
            return
        sign, digits, exponent = number.groups()
        self._number_width = self._number_width or len(digits)
        if sign or exponent or len(digits) != self._number_width:
            what = f"the sort key {quoted(record.key[:40])} would sort as text, so 10 precedes 9"
            advice = "for numeric order, pass --sort-key-width"
            if sign or exponent:
                advice = "for numeric order, convert them to numbers without a sign or an exponent"
            self.doubts.add(record.line, what, advice)
