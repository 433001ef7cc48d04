"""What commands print, and the exit code they end with.

Results go to standard output, everything else to standard error. With ``--json`` standard output is
one JSON object in any case: the result, or ``{"error": …}``. Everything printed through this
module has its control characters escaped.
"""

from __future__ import annotations

import base64
import binascii
import codecs
import errno
import functools
import io
import os
import re
import sys
import warnings
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from itertools import zip_longest
from typing import Annotated, Any, ParamSpec

import typer
from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

import dynakv
from dynakv import (
    ConditionFailed,
    ConfigError,
    Context,
    ContextError,
    DynakvError,
    NotFound,
    QuorumError,
    SiblingsError,
    SiblingsWarning,
    TooManySiblings,
)
from dynakv._common.names import name_from
from dynakv._data.requests import reworded
from dynakv.cli._escapes import json_text, printable, quoted

__all__ = [
    "At",
    "Certificate",
    "Json",
    "Null",
    "Timeout",
    "User",
    "bytes_as_data",
    "certificate_in_use",
    "connect",
    "console",
    "context_from_token",
    "context_token",
    "drop_output",
    "expiry_as_data",
    "login_in_use",
    "make_table",
    "open_streams",
    "print_data",
    "print_fields",
    "print_table",
    "raw_bucket",
    "reports_errors",
    "say",
    "sibling_advice",
    "text_as_bytes",
    "unheard_is_fine",
    "use_certificate",
    "use_user",
    "writes_utf8",
]

FAILED, USAGE, QUORUM, CONFLICT = 1, 2, 3, 4
_PIPE_COLUMNS = 160
# A node's start raises ConfigError for these too, but a service manager should try it again.
_MAY_PASS = re.compile(
    rf"cannot listen on \S+: ({os.strerror(errno.EADDRINUSE)}|{os.strerror(errno.EADDRNOTAVAIL)}"
    r"|unknown host)|the data directory .* is in use by another process"
)

At = Annotated[
    str,
    typer.Option(
        "--at",
        metavar="HOST:PORT",
        envvar="DYNAKV_AT",
        help="Address of a cluster node, or a comma-separated list of addresses.",
    ),
]
Certificate = Annotated[
    str | None,
    typer.Option(
        "--tls",
        metavar="DIR",
        envvar="DYNAKV_TLS",
        help="TLS directory with ca.crt, tls.crt and tls.key; see dynakv certs. A client that logs "
        "in with a password needs only ca.crt.",
    ),
]
User = Annotated[
    str | None,
    typer.Option(
        "--user",
        metavar="NAME",
        envvar="DYNAKV_USER",
        help="Log in as this user. The password is read from DYNAKV_PASSWORD, or prompted for if "
        "that is not set.",
    ),
]
Json = Annotated[bool, typer.Option("--json", help="Print the output as JSON.")]
Null = Annotated[
    bool,
    typer.Option("-0", "--null", help="Print raw bytes, each item followed by NUL, for xargs -0."),
]
Timeout = Annotated[
    float,
    typer.Option(
        "--timeout",
        metavar="SECONDS",
        min=0.001,
        help="Seconds to wait for the cluster to respond.",
    ),
]

Parameters = ParamSpec("Parameters")


_certificate: ContextVar[str | None] = ContextVar("dynakv_certificate", default=None)
_user: ContextVar[str | None] = ContextVar("dynakv_user", default=None)


def use_certificate(directory: str | None) -> None:
    """Have `connect` show this one: dynakv --tls DIR COMMAND."""
    _certificate.set(directory)


def use_user(name: str | None) -> None:
    """Have `connect` log in as this one: dynakv --tls DIR --user NAME COMMAND."""
    _user.set(name)


def login_in_use() -> tuple[str, str] | None:
    """Return who the command line says that we are, and the password."""
    user = _user.get()
    if user is None:
        return None
    password = os.environ.get("DYNAKV_PASSWORD")
    return user, password or typer.prompt("Password", hide_input=True, err=True)


def certificate_in_use() -> str | None:
    """Return the directory that the command line or the environment named."""
    return _certificate.get()


def connect(
    at: str | Sequence[str], timeout: float = 5.0, *, sessions: bool = True
) -> dynakv.Client:
    """Connect as whom the command line names."""
    return dynakv.connect(
        at,
        connect_timeout=timeout,
        sessions=sessions,
        tls=_certificate.get(),
        auth=login_in_use(),
    )


def open_streams() -> None:
    """Have a standard stream that is closed fail when it is used, like one that is full.

    Python leaves ``None`` in its place, and what is printed vanishes without a word. Errors have
    nowhere to go when standard error is closed; those do vanish.
    """
    for name, number, flags in (
        ("stdin", 0, os.O_WRONLY),
        ("stdout", 1, os.O_RDONLY),
        ("stderr", 2, os.O_WRONLY),
    ):
        if getattr(sys, name) is None:
            opened = os.open(os.devnull, flags)
            if opened != number:
                os.dup2(opened, number)
                os.close(opened)
            mode = "r" if name == "stdin" else "w"
            setattr(sys, name, open(number, mode, encoding="utf-8", closefd=False))  # noqa: SIM115
    if isinstance(sys.stdout, io.TextIOWrapper) and not writes_utf8():
        sys.stdout.reconfigure(errors="backslashreplace")


def writes_utf8() -> bool:
    """Return whether standard output can show every character."""
    return codecs.lookup(sys.stdout.encoding or "utf-8").name == "utf-8"


def drop_output() -> None:
    """Let what is left for standard output go nowhere: it has failed, and would again at exit."""
    nowhere = os.open(os.devnull, os.O_WRONLY)
    os.dup2(nowhere, 1)
    os.close(nowhere)


@contextmanager
def unheard_is_fine() -> Iterator[None]:
    """For what a server says of itself: it goes on when nobody can read it."""
    try:
        yield
    except (OSError, SystemExit):  # the latter is how rich leaves a closed pipe
        drop_output()


def exit_code_of(error: DynakvError) -> int:
    """Return what a command ends with that met `error`."""
    if isinstance(error, (SiblingsError, ConditionFailed, dynakv.LockTimeout, dynakv.LockLost)):
        return CONFLICT
    if isinstance(error, QuorumError):
        return QUORUM
    if isinstance(error, (ConfigError, ContextError)) and not _MAY_PASS.match(error.message):
        return USAGE
    return FAILED


class _Console(Console):
    """Escapes the control characters of every string that it prints."""

    def render_str(self, text: str, **options: Any) -> Text:
        return super().render_str(printable(text, keep="\n"), **options)


def console(*, stderr: bool = False) -> Console:
    """Return a console; in a pipe its lines are not cut to the width of a terminal."""
    stream = sys.stderr if stderr else sys.stdout
    columns = None if stream.isatty() else _PIPE_COLUMNS
    return _Console(file=stream, width=columns, highlight=False, emoji=False, soft_wrap=True)


def say(text: str, *, stderr: bool = False) -> None:
    """Print a line of prose."""
    console(stderr=stderr).print(text, markup=False)


def print_data(data: Any) -> None:
    """Print one JSON object."""
    print(json_text(data, indent=2, ascii_only=not writes_utf8()), flush=True)


def print_fields(*fields: bytes, null: bool = False) -> None:
    """Print keys or values as one tab-separated line or, with `null`, raw and NUL-terminated.

    Raises
    ------
    ConfigError
        With `null`, a field contains NUL, so that the reader would take it for two.
    """
    if not null or sys.stdout.isatty():
        print(*map(quoted, fields), sep="\t")
        return
    if any(b"\0" in field for field in fields):
        raise ConfigError(
            f"-0 cannot print {quoted(fields[0])}: the key or its value contains NUL; use --json"
        )
    sys.stdout.buffer.write(b"".join(field + b"\0" for field in fields))


def make_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> Text:
    """Return rows as a table; a column whose name begins with ``>`` is aligned to the right.

    No cell is cut or folded to fit a terminal, so that keys and values can be copied.
    """
    header = [name.removeprefix(">") for name in columns]
    cells = [[printable(cell) for cell in row] for row in (header, *rows)]
    widths = [max(map(cell_len, column)) for column in zip_longest(*cells, fillvalue="")]

    def line(row: Sequence[str]) -> str:
        padded = []
        for name, width, cell in zip(columns, widths, row, strict=False):
            padding = " " * (width - cell_len(cell))
            padded.append(padding + cell if name.startswith(">") else cell + padding)
        return "  ".join(padded).rstrip(" ")

    return Text.assemble((line(cells[0]), "bold"), *(f"\n{line(row)}" for row in cells[1:]))


def print_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    """Print `make_table`."""
    console().print(make_table(columns, rows))


def error_as_data(error: DynakvError) -> dict[str, Any]:
    """Return an error as plain data."""
    data: dict[str, Any] = {
        "code": error.code,
        "message": str(error.args[0] if error.args else error),
        "in_doubt": error.in_doubt,
        "retryable": error.retryable,
        "node_errors": dict(error.node_errors),
    }
    if isinstance(error, QuorumError):
        data |= {
            "required": error.required,
            "received": error.received,
            "acked": list(error.acked),
            "alive": error.alive,
        }
    return data


@contextmanager
def sibling_advice() -> Iterator[None]:
    """Have the warning and the error about a key's siblings name the command line's remedies."""
    advice = (
        "Each run of dynakv is a new session. Merge the siblings with dynakv resolve KEY, "
        "and replace a value with --context or --overwrite."
    )
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", SiblingsWarning)
        try:
            yield
        except TooManySiblings as error:
            raise reworded(error, f"{error.message.partition(';')[0]}. {advice}") from None
    for each in caught:
        if each.category is SiblingsWarning:
            say(f"dynakv: warning: {str(each.message).rpartition('; ')[0]}. {advice}", stderr=True)


def _stored_names(given: object) -> object:
    """Let arguments that are not UTF-8 name the buckets with those bytes."""
    if isinstance(given, list):
        return [_stored_names(each) for each in given]
    if isinstance(given, str):
        with suppress(UnicodeEncodeError):  # the command refuses such a name
            return name_from(given.encode(errors="surrogateescape"))
    return given


def reports_errors(command: Callable[Parameters, None]) -> Callable[Parameters, None]:
    """Have a command end with a message and an exit code instead of a traceback."""

    @functools.wraps(command)
    def wrapped(*args: Parameters.args, **kwargs: Parameters.kwargs) -> None:
        try:
            for option in kwargs.keys() & {"bucket", "buckets"}:
                kwargs[option] = _stored_names(kwargs[option])
            command(*args, **kwargs)
        except DynakvError as error:
            code = exit_code_of(error)
            if kwargs.get("as_json"):
                print_data({"error": error_as_data(error)})
            else:
                message = error.message if isinstance(error, NotFound) else str(error)
                say(f"dynakv: {message}", stderr=True)
                if error.in_doubt:
                    say("The write is in doubt: it may have been applied.", stderr=True)
            raise typer.Exit(code) from None

    return wrapped


def text_as_bytes(text: str) -> bytes:
    """Return the bytes of an argument, whatever the locale made of them."""
    return os.fsencode(text)


def bytes_as_data(name: str, raw: bytes) -> dict[str, str]:
    """Return ``{name: text}``, or ``{name_base64: …}`` when the bytes are no text."""
    try:
        return {name: raw.decode()}
    except UnicodeDecodeError:
        return {f"{name}_base64": base64.b64encode(raw).decode()}


def expiry_as_data(sibling: dynakv.Sibling[Any]) -> dict[str, str]:
    """Return ``{"expires_at": …}``, or nothing for a permanent value."""
    return {} if sibling.expires_at is None else {"expires_at": sibling.expires_at.isoformat()}


def keys_in(
    bucket: dynakv.Bucket[bytes], collection: str | None
) -> dynakv.Bucket[bytes] | dynakv.Collection[bytes]:
    """Return the collection that --collection names, or else the bucket."""
    return bucket if collection is None else bucket.collection(text_as_bytes(collection))


def raw_bucket(client: dynakv.Client, name: str, content_type: str) -> dynakv.Bucket[bytes]:
    """Return a handle that writes bytes unchanged, with this content type."""
    return client.bucket(name, codec=dynakv.Codec("bytes", content_type, bytes, bytes))


def context_token(context: Context) -> str:
    """Return a context in a form to copy and paste."""
    return base64.urlsafe_b64encode(bytes(context)).rstrip(b"=").decode() or "-"


def context_from_token(token: str | None) -> Context | None:
    """Read what `context_token` made.

    Raises
    ------
    ContextError
        It is damaged.
    """
    if token is None:
        return None
    text = "" if token == "-" else token
    try:
        raw = base64.b64decode(text + "=" * (-len(text) % 4), altchars=b"-_", validate=True)
    except (binascii.Error, ValueError):
        raise ContextError(
            f"{token!r} is not a valid context; copy it from the output of get or put"
        ) from None
    return Context.from_bytes(raw)
