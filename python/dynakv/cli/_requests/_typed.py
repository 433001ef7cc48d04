"""counter, set, map and expire: the data types of crdt and strong buckets."""

from __future__ import annotations

from collections.abc import Callable
from typing import Annotated, Any, NamedTuple

import typer

import dynakv
from dynakv._data.strong_requests import waited
from dynakv._import.typed_json import typed_json
from dynakv.cli._requests._data import KeyArgument
from dynakv.cli._requests._explain import show_failure, show_trace
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._durations import parse_duration
from dynakv.cli._shared._encodings import bytes_as_data, text_as_bytes
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import At, Json, Null, Timeout
from dynakv.cli._shared._output import print_data, print_fields, say
from dynakv.cli._shared._quorums import Mode, ReadQuorum, WriteQuorum, as_quorum

__all__ = ["counter_app", "expire", "map_app", "set_app"]

counter_app = typer.Typer(help="Use a counter in a crdt or strong bucket.", no_args_is_help=True)
set_app = typer.Typer(help="Use a set in a crdt or strong bucket.", no_args_is_help=True)
map_app = typer.Typer(help="Use a map in a crdt or strong bucket.", no_args_is_help=True)

_ADDRESS = "127.0.0.1:7400"
_NEGATIVE_NUMBERS = {"ignore_unknown_options": True}

_Bucket = Annotated[
    str, typer.Option("--bucket", metavar="NAME", help="Bucket with --conflict crdt or strong.")
]
_Amount = Annotated[int, typer.Argument(metavar="AMOUNT", help="The integer to add.")]
_Members = Annotated[list[str], typer.Argument(metavar="MEMBER...", help="The members.")]
_Explain = Annotated[
    bool, typer.Option("--explain", help="Also show a timeline of the replicas' responses.")
]
_Handle = dynakv.Counter | dynakv.Set | dynakv.Map


class _Write(NamedTuple):
    """The arguments that all writing commands have."""

    key: str
    bucket: str
    w: str | None
    sloppy: bool | None
    explain: bool
    at: str
    timeout: float
    as_json: bool

    def run(self, kind: str, operation: Callable[[Any], int]) -> int:
        """Apply an operation to the key's handle of this kind, and print its result."""
        with connect(self.at, self.timeout) as client:
            values: dynakv.Bucket[bytes] = client.bucket(
                self.bucket,
                w=as_quorum(self.w),
                sloppy=self.sloppy,
                timeout=self.timeout,
                explain=self.explain,
            )
            handle: _Handle = getattr(values, kind)(text_as_bytes(self.key))
            try:
                result = int(operation(handle))
            except dynakv.QuorumError as error:
                show_failure(error, as_json=self.as_json)
                raise
        wrote = handle.last_write
        assert wrote is not None
        if self.as_json:
            trace = {"explain": wrote.explain.data()} if wrote.explain else {}
            print_data(
                {**bytes_as_data("key", wrote.key), "result": result, "strict": wrote.strict}
                | trace
            )
        else:
            show_trace(wrote.explain, str(result), as_json=False)
        return result


@counter_app.command("add", context_settings=_NEGATIVE_NUMBERS)
@reports_errors
def counter_add(
    key: KeyArgument,
    amount: _Amount = 1,
    *,
    bucket: _Bucket = "default",
    w: WriteQuorum = None,
    sloppy: Mode = None,
    explain: _Explain = False,
    at: At = _ADDRESS,
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Add to a counter and print its new value."""
    write = _Write(key, bucket, w, sloppy, explain, at, timeout, as_json)
    write.run("counter", lambda counter: counter.add(amount))


@set_app.command("add")
@reports_errors
def set_add(
    key: KeyArgument,
    members: _Members,
    *,
    bucket: _Bucket = "default",
    w: WriteQuorum = None,
    sloppy: Mode = None,
    explain: _Explain = False,
    at: At = _ADDRESS,
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Add members to a set and print how many were new."""
    write = _Write(key, bucket, w, sloppy, explain, at, timeout, as_json)
    write.run("set", lambda handle: handle.add(*map(text_as_bytes, members)))


@set_app.command("remove")
@reports_errors
def set_remove(
    key: KeyArgument,
    members: _Members,
    *,
    bucket: _Bucket = "default",
    w: WriteQuorum = None,
    sloppy: Mode = None,
    explain: _Explain = False,
    at: At = _ADDRESS,
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Remove members from a set and print how many were present."""
    write = _Write(key, bucket, w, sloppy, explain, at, timeout, as_json)
    write.run("set", lambda handle: handle.remove(*map(text_as_bytes, members)))


@map_app.command("put")
@reports_errors
def map_put(
    key: KeyArgument,
    pairs: Annotated[
        list[str], typer.Argument(metavar="FIELD VALUE...", help="Each field, then its value.")
    ],
    *,
    bucket: _Bucket = "default",
    w: WriteQuorum = None,
    sloppy: Mode = None,
    explain: _Explain = False,
    at: At = _ADDRESS,
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Set fields of a map and print how many were new."""
    if len(pairs) % 2:
        raise typer.BadParameter("the last field has no value; give FIELD VALUE pairs")
    given = [text_as_bytes(each) for each in pairs]
    write = _Write(key, bucket, w, sloppy, explain, at, timeout, as_json)
    write.run("map", lambda handle: handle.put(dict(zip(given[::2], given[1::2], strict=True))))


@map_app.command("add", context_settings=_NEGATIVE_NUMBERS)
@reports_errors
def map_add(
    key: KeyArgument,
    field: Annotated[str, typer.Argument(metavar="FIELD", help="The field.")],
    amount: _Amount = 1,
    *,
    bucket: _Bucket = "default",
    w: WriteQuorum = None,
    sloppy: Mode = None,
    explain: _Explain = False,
    at: At = _ADDRESS,
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Add to a counter in a map and print its new value."""
    write = _Write(key, bucket, w, sloppy, explain, at, timeout, as_json)
    write.run("map", lambda handle: handle.add(text_as_bytes(field), amount))


@map_app.command("remove")
@reports_errors
def map_remove(
    key: KeyArgument,
    fields: Annotated[list[str], typer.Argument(metavar="FIELD...", help="The fields.")],
    *,
    bucket: _Bucket = "default",
    w: WriteQuorum = None,
    sloppy: Mode = None,
    explain: _Explain = False,
    at: At = _ADDRESS,
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Remove fields from a map and print how many were present."""
    write = _Write(key, bucket, w, sloppy, explain, at, timeout, as_json)
    write.run("map", lambda handle: handle.remove(*map(text_as_bytes, fields)))


@reports_errors
def expire(
    key: KeyArgument,
    ttl: Annotated[
        str,
        typer.Argument(
            metavar="DURATION",
            help='Time until the key expires, in seconds or as in 5m, or "never" to keep it.',
        ),
    ],
    *,
    bucket: _Bucket = "default",
    w: WriteQuorum = None,
    sloppy: Mode = None,
    explain: _Explain = False,
    at: At = _ADDRESS,
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Set the expiry of a key of any type in a crdt or strong bucket.

    Prints 1 if the key exists. Otherwise prints 0, and the exit code is 1.
    """
    try:
        seconds = None if ttl == "never" else parse_duration(ttl)
    except typer.BadParameter as error:
        raise typer.BadParameter(f"{error.message}, or never") from None
    write = _Write(key, bucket, w, sloppy, explain, at, timeout, as_json)
    if not write.run("counter", lambda handle: handle.expire(seconds)):
        raise typer.Exit(FAILED)


def _print_content(content: Any, *, null: bool) -> None:
    if isinstance(content, dict):
        for field, value in content.items():
            print_fields(field, b"%d" % value if isinstance(value, int) else value, null=null)
    elif isinstance(content, frozenset):
        for member in sorted(content):
            print_fields(member, null=null)
    else:
        say(str(content))


def _add_get_command(app: typer.Typer, kind: str, empty: object, summary: str) -> None:
    @app.command("get", help=summary)
    @reports_errors
    def get(
        key: KeyArgument,
        *,
        bucket: _Bucket = "default",
        r: ReadQuorum = None,
        sloppy: Mode = None,
        null: Null = False,
        at: At = _ADDRESS,
        timeout: Timeout = 5.0,
        as_json: Json = False,
    ) -> None:
        with connect(at, timeout) as client:
            handle: _Handle = getattr(client.bucket(bucket), kind)(text_as_bytes(key))
            found = waited(
                handle._reading({"r": as_quorum(r), "sloppy": sloppy, "timeout": timeout})
            )
        content = handle._content(found, empty)
        if not as_json:
            _print_content(content, null=null)
            return
        value = content if kind == "counter" else typed_json(found) or []
        print_data({**bytes_as_data("key", found.key), "value": value, "ttl": found.ttl})


_add_get_command(counter_app, "counter", 0, "Print a counter's value; 0 if it does not exist.")
_add_get_command(set_app, "set", frozenset(), "Print a set's members, one per line.")
_add_get_command(map_app, "map", {}, "Print a map's fields and values, one pair per line.")
