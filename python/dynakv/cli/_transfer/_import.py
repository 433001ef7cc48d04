"""import: JSON Lines, JSON, CSV, TSV or a running Redis into a cluster."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from enum import StrEnum
from functools import partial
from typing import TYPE_CHECKING, Annotated

import typer

from dynakv import ConfigError, DynakvError
from dynakv._common.arguments import bucket_name
from dynakv._common.escapes import printable, quoted
from dynakv._common.expiry import expiry_of
from dynakv._common.item_keys import SORT_KEY_BYTES_MAX
from dynakv._common.reading import counted
from dynakv._data.requests import reworded
from dynakv._import.check import ImportCheck
from dynakv._import.doubts import Doubts
from dynakv._import.fields import folded
from dynakv._import.importer import Counts, Importer
from dynakv._import.records import Record, RecordReader, Schema
from dynakv._import.redis_source import is_redis_url
from dynakv._import.targets import Targets
from dynakv._import.text_input import LineError, line_title, position, read_text
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._durations import parse_duration
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, say
from dynakv.cli._shared._progress import Progress
from dynakv.cli._transfer._import_targets import Defaults

if TYPE_CHECKING:
    from dynakv._import.staging import Staging

__all__ = ["load"]

_INPUT = "Input format"


class _Format(StrEnum):
    AUTO = "auto"
    JSON = "json"
    JSONL = "jsonl"
    CSV = "csv"
    TSV = "tsv"
    CQLSH = "cqlsh"
    ETCD = "etcd"


class _Repeated(StrEnum):
    SIBLINGS = "siblings"
    FIRST = "first"
    LAST = "last"
    ERROR = "error"


def _as_delimiter(text: str | None) -> str | None:
    if text in ("tab", "\\t"):
        return "\t"
    if text is not None and (len(text) != 1 or text in '"\r\n\0'):
        raise typer.BadParameter(
            f"invalid delimiter {text!r}; use one character, or tab", param_hint="--delimiter"
        )
    return text


@contextmanager
def _before_writing(name: str) -> Iterator[None]:
    try:
        yield
    except DynakvError as error:
        raise reworded(error, f"{name}: {error.message}. Nothing was imported.") from None


def _name_of(file: str) -> str:
    return "standard input" if file == "-" else printable(file)


def _notify(prefix: str, text: str) -> None:
    say(f"dynakv: {prefix}{text}", stderr=True)


def _records_of(files: list[str], encoding: str | None, reader: RecordReader) -> Iterator[Record]:
    for number, file in enumerate(files, 1 if len(files) > 1 else 0):
        prefix = reader.doubts.source = f"{_name_of(file)}: " if number else ""
        try:
            with closing(read_text(file, encoding)) as text:
                for record in reader.read(file, text, partial(_notify, prefix)):
                    yield record._replace(line=position(number, record.line)) if number else record
        except ConfigError as error:  # a doubt may be its cause
            sentences = [prefix + error.message, *reader.doubts.sentences()]
            raise ConfigError(". ".join(sentences)) from None
    reader.doubts.source = ""


def _check_columns(schema: Schema) -> None:
    has_default_keys = schema.collection is None and schema.key == "key"
    columns = schema.columns + ["partition_key", "sort_key"] * has_default_keys
    for name in schema.hex_columns:
        if folded(name) not in map(folded, columns):
            raise typer.BadParameter(f"--hex-column {name!r} is neither a key nor the value column")
    if schema.json_strings and (schema.value is None or schema.is_hexadecimal(schema.value)):
        _notify("warning: ", "--json-strings has no effect, because no value is a string")


def _refuse_repetition(staging: Staging) -> None:
    if repetition := staging.first_repetition():
        key, first, last = repetition
        raise LineError(last, f"the key {quoted(key)} already appears in {line_title(first)}")


def _counted(records: Iterator[Record], progress: Progress) -> Iterator[Record]:
    for count, record in enumerate(records):
        progress(count)
        yield record


def _check(staging: Staging, check: ImportCheck) -> None:
    with Progress("checking", staging.key_count()) as progress:
        for count, records in enumerate(staging.by_key()):
            progress(count)
            check.add(records)


def _write(staging: Staging, importer: Importer, name: str) -> None:
    progress = Progress("importing", staging.key_count())
    try:
        for records in staging.by_key():
            importer.add(records)
            progress(importer.counts.keys)
        importer.flush()
    except DynakvError as error:
        written = counted(importer.counts.written, "key")
        message = f"{name}: {error.message}. The import is incomplete ({written} written)"
        raise reworded(error, f"{message}; it is safe to run it again.") from None
    finally:
        progress.end()


def _report(counts: Counts, *, as_json: bool) -> None:
    occasional = {
        "expired": counts.expired,
        "with_siblings": counts.with_siblings,
        "values_dropped": counts.values_dropped,
    }
    if as_json:
        always = {
            "written": counts.written,
            "there_already": counts.there_already,
            "left_alone": counts.left_alone,
            "buckets": dict(sorted(counts.written_to.items())),
        }
        print_data(always | {name: count for name, count in occasional.items() if count})
        return
    say(
        f"wrote {counted(counts.written, 'key')}; {counts.there_already:,} were already present; "
        f"{counts.left_alone:,} have different values and were not changed"
    )
    for name, count in sorted(counts.written_to.items()):
        say(f"  {counted(count, 'key')} in bucket '{printable(name)}'")
    if counts.expired:
        say(f"skipped {counted(counts.expired, 'key')} that had expired")
    if counts.with_siblings:
        say(
            f"stored siblings for {counted(counts.with_siblings, 'repeated key')}; "
            "--repeated last keeps one value instead"
        )
    if counts.values_dropped:
        say(f"dropped {counted(counts.values_dropped, 'value')} of repeated keys")


@reports_errors
def load(
    context: typer.Context,
    file: Annotated[
        str,
        typer.Argument(
            metavar="FILE", help="File to import, - for standard input, or redis://HOST:PORT/DB."
        ),
    ] = "-",
    more: Annotated[
        list[str] | None, typer.Argument(metavar="MORE", help="Further files of the same export.")
    ] = None,
    *,
    bucket: Annotated[
        str | None,
        typer.Option(
            "--bucket",
            metavar="NAME",
            help="Bucket for records that name none, or that all name the same one. For Redis "
            "database n: dbn.",
        ),
    ] = None,
    overwrite: Annotated[
        bool, typer.Option("--overwrite", help="Replace the values of existing keys.")
    ] = False,
    as_written: Annotated[
        bool,
        typer.Option(
            "--as-written", help="Import the input although it may be misread, or lose fields."
        ),
    ] = False,
    repeated: Annotated[
        _Repeated,
        typer.Option(
            "--repeated",
            metavar="RULE",
            help="How to handle a key that appears several times: siblings keeps all its values, "
            "first and last keep one, error rejects the file.",
        ),
    ] = _Repeated.SIBLINGS,
    ttl: Annotated[
        float | None,
        typer.Option(
            "--ttl",
            metavar="DURATION",
            parser=parse_duration,
            help="TTL for records that have no expiry, in seconds or as in 5m.",
        ),
    ] = None,
    kind: Annotated[
        _Format,
        typer.Option(
            "--format",
            metavar="FORMAT",
            help="Input format: auto, json, jsonl, csv, tsv, cqlsh (Cassandra's COPY TO) or etcd "
            "(the JSON output of etcdctl get).",
            rich_help_panel=_INPUT,
        ),
    ] = _Format.AUTO,
    key_column: Annotated[
        str,
        typer.Option(
            metavar="NAME",
            help="Column or field that contains the key. Name a nested field by its path, "
            "such as Item.id.S.",
            rich_help_panel=_INPUT,
        ),
    ] = "key",
    collection_column: Annotated[
        str | None,
        typer.Option(
            metavar="NAME",
            help="Import items of collections: this column or field contains the partition key, "
            "and the key is the sort key.",
            rich_help_panel=_INPUT,
        ),
    ] = None,
    sort_key_width: Annotated[
        int | None,
        typer.Option(
            metavar="DIGITS",
            min=1,
            max=SORT_KEY_BYTES_MAX,
            help="Pad numeric sort keys with zeros to this width, so that they keep their order.",
            rich_help_panel=_INPUT,
        ),
    ] = None,
    value_column: Annotated[
        str,
        typer.Option(
            metavar="NAME", help="Column or field that contains the value.", rich_help_panel=_INPUT
        ),
    ] = "value",
    hex_column: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            help="Decode this key or value column from hexadecimal, as in 0x1f. Can be repeated.",
            rich_help_panel=_INPUT,
        ),
    ] = None,
    whole_record: Annotated[
        bool,
        typer.Option(
            "--whole-record",
            help="Store the whole object or row as a JSON value.",
            rich_help_panel=_INPUT,
        ),
    ] = False,
    json_strings: Annotated[
        bool,
        typer.Option(
            "--json-strings",
            help="Store strings as quoted JSON instead of plain text.",
            rich_help_panel=_INPUT,
        ),
    ] = False,
    encoding: Annotated[
        str | None,
        typer.Option(
            metavar="NAME",
            help="Text encoding of the file. Default: detect UTF-8, UTF-16 or UTF-32.",
            rich_help_panel=_INPUT,
        ),
    ] = None,
    delimiter: Annotated[
        str | None,
        typer.Option(
            metavar="CHAR",
            help="Column separator: one character, or tab. Default: detect a tab, comma, semicolon "
            "or vertical bar.",
            rich_help_panel=_INPUT,
        ),
    ] = None,
    no_quotes: Annotated[
        bool,
        typer.Option(
            "--no-quotes", help="Treat quotes in cells as ordinary text.", rich_help_panel=_INPUT
        ),
    ] = False,
    backslash_escapes: Annotated[
        bool,
        typer.Option(
            "--backslash-escapes",
            help="Decode backslash escapes of quotes and control characters in cells.",
            rich_help_panel=_INPUT,
        ),
    ] = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Import keys from JSON Lines, JSON, CSV or TSV, optionally compressed, or from Redis.

    All input is validated before the first write, and refused if it is ambiguous. Existing keys
    keep their values unless --overwrite is given, so it is safe to run an import again, for example
    after an interruption.

    A redis:// or rediss:// URL copies and verifies a database of a running Redis. The password is
    in the URL or in REDISCLI_AUTH. The exit code is 1 if any key was not copied.
    """
    from dynakv._import.staging import staged  # the other commands work without sqlite3

    if whole_record and value_column != "value":
        raise typer.BadParameter("--whole-record and --value-column are mutually exclusive")
    if bucket is not None:
        bucket_name(bucket)
    value = None if whole_record else value_column
    schema = Schema(
        key_column,
        value,
        bucket,
        expiry_of(ttl, None),
        json_strings,
        collection_column,
        hex_columns=tuple(hex_column or ()),
        sort_key_width=sort_key_width,
    )
    _check_columns(schema)
    files = [file, *(more or ())]
    if len(files) > 1 and (files.count("-") > 1 or any(map(is_redis_url, files))):
        raise typer.BadParameter("give a Redis URL by itself, and standard input only once")
    separator = _as_delimiter(delimiter)
    if backslash_escapes and kind not in (_Format.AUTO, _Format.CSV, _Format.TSV):
        raise typer.BadParameter(f"--backslash-escapes does not apply to --format {kind}")
    if kind is _Format.ETCD and schema != Schema(bucket=bucket, expiry=schema.expiry):
        raise typer.BadParameter("--format etcd defines the key and the value; omit their options")
    if is_redis_url(file):
        from dynakv.cli._transfer._import_redis import import_redis

        is_default = schema == Schema(bucket=bucket) and kind is _Format.AUTO
        has_text_options = encoding or delimiter or no_quotes or backslash_escapes
        if not is_default or has_text_options or repeated != _Repeated.SIBLINGS:
            raise typer.BadParameter("--ttl, --repeated and the input format apply only to files")
        with connect(at, timeout, sessions=False) as client:
            patient = client.with_options(timeout=timeout)
            import_redis(
                file,
                patient,
                bucket,
                timeout,
                overwrite=overwrite,
                as_written=as_written,
                as_json=as_json,
            )
        return
    source = context.get_parameter_source("value_column")
    is_value_chosen = source is not None and source.name != "DEFAULT"
    schema = replace(schema, is_foreign=whole_record or is_value_chosen)
    doubts = Doubts(as_written=as_written)
    reader = RecordReader(schema, doubts, kind, separator, not no_quotes, backslash_escapes)
    name = "the input" if more else _name_of(file)
    defaults = Defaults(schema)
    with connect(at, timeout, sessions=False) as client, ExitStack() as stack:
        patient = client.with_options(timeout=timeout)
        with _before_writing(name):
            records = defaults.observed(_records_of(files, encoding, reader))
            with Progress("checking", unit="records") as progress:
                staging = stack.enter_context(staged(_counted(records, progress)))
            if repeated is _Repeated.ERROR:
                _refuse_repetition(staging)
            defaults.settle(staging)
            targets = Targets(patient)
            for target, target_kind in sorted(defaults.kinds):
                targets.expect(target, target_kind, doubts)
            doubts.refuse()
            _check(staging, ImportCheck(patient, targets, repeated, staging.values_of))
            for target, target_kind in targets.create().items():
                say(f"created the {target_kind} bucket '{printable(target)}'", stderr=True)
        importer = Importer(
            patient, overwrite=overwrite, repeated=repeated, values_of=staging.values_of
        )
        _write(staging, importer, name)
    if not importer.counts.keys:
        say(f"dynakv: warning: {name} has no records", stderr=True)
    _report(importer.counts, as_json=as_json)
