"""Turns the errors of a command into a message and an exit code."""

from __future__ import annotations

import errno
import functools
import os
import re
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, ParamSpec

import typer

import dynakv
from dynakv import (
    ConditionFailed,
    ConfigError,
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
from dynakv.cli._shared._output import (
    print_data,
    say,
)
from dynakv.cli._shared._passwords import without_passwords

__all__ = [
    "CONFLICT",
    "FAILED",
    "QUORUM",
    "USAGE",
    "error_as_data",
    "exit_code_of",
    "reports_errors",
    "sibling_advice",
]


FAILED, USAGE, QUORUM, CONFLICT = 1, 2, 3, 4
# A node's start raises ConfigError for these too, but a service manager should try it again.
_MAY_PASS = re.compile(
    rf"cannot listen on \S+: ({os.strerror(errno.EADDRINUSE)}|{os.strerror(errno.EADDRNOTAVAIL)}"
    r"|unknown host)|the data directory .* is in use by another process"
)

Parameters = ParamSpec("Parameters")


def exit_code_of(error: DynakvError) -> int:
    """Return what a command ends with that met `error`."""
    if isinstance(error, (SiblingsError, ConditionFailed, dynakv.LockTimeout, dynakv.LockLost)):
        return CONFLICT
    if isinstance(error, QuorumError):
        return QUORUM
    if isinstance(error, (ConfigError, ContextError)) and not _MAY_PASS.match(error.message):
        return USAGE
    return FAILED


def error_as_data(error: DynakvError) -> dict[str, Any]:
    """Return an error as plain data."""
    data: dict[str, Any] = {
        "code": error.code,
        "message": without_passwords(str(error.args[0] if error.args else error)),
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
            for option in kwargs.keys() & {"bucket", "buckets", "into"}:
                kwargs[option] = _stored_names(kwargs[option])
            command(*args, **kwargs)
        except DynakvError as error:
            code = exit_code_of(error)
            if kwargs.get("as_json"):
                print_data({"error": error_as_data(error)})
            else:
                message = error.message if isinstance(error, NotFound) else str(error)
                say(f"dynakv: {without_passwords(message)}", stderr=True)
                if error.in_doubt:
                    say("The write is in doubt: it may have been applied.", stderr=True)
            raise typer.Exit(code) from None
        except KeyboardInterrupt as interrupt:
            for note in getattr(interrupt, "__notes__", ()):
                say(note, stderr=True)
            raise

    return wrapped
