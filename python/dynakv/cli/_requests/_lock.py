"""lock: run a command while holding a lock."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from typing import Annotated

import typer

import dynakv
from dynakv._common.escapes import printable
from dynakv._system.commands import ENDING_SIGNALS, Command
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._durations import parse_duration
from dynakv.cli._shared._encodings import text_as_bytes
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Timeout
from dynakv.cli._shared._output import say

__all__ = ["lock"]

_DEFAULT_BUCKET = "locks"
_TTL_MIN_S = 1.0
# Parts of the TTL after the last extension. The command is gone before the lock can have expired.
_EXTEND_AT, _TERMINATE_AT, _KILL_AT = 0.25, 0.75, 0.9
_RETRY_PAUSE_S = 0.05
_NOT_EXECUTABLE, _NOT_FOUND, _SIGNALLED = 126, 127, 128


def _parse_ttl(text: str) -> float:
    seconds = parse_duration(text)
    if seconds < _TTL_MIN_S:
        raise typer.BadParameter(f"the TTL of a lock must be at least {_TTL_MIN_S:g} s")
    return seconds


@reports_errors
def lock(
    name: Annotated[str, typer.Argument(metavar="NAME", help="The lock's name.")],
    command: Annotated[
        list[str], typer.Argument(metavar="-- COMMAND...", help="The command and its arguments.")
    ],
    *,
    bucket: Annotated[
        str | None,
        typer.Option(
            "--bucket",
            metavar="NAME",
            help=f"A strong bucket. Default: {_DEFAULT_BUCKET}, which is created if necessary.",
        ),
    ] = None,
    ttl: Annotated[
        float,
        typer.Option(
            "--ttl",
            metavar="DURATION",
            parser=_parse_ttl,
            help="Time after which the lock of a dead holder expires, in seconds or as in 5m.",
        ),
    ] = 30.0,
    wait: Annotated[
        float | None,
        typer.Option(
            "--wait",
            metavar="DURATION",
            parser=parse_duration,
            help="Time to wait for the lock, in seconds or as in 5m. Default: no limit.",
        ),
    ] = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
) -> None:
    """Run a command under a lock, and extend the lock until the command exits.

    The command gets the fencing token in DYNAKV_LOCK_TOKEN, and its exit code is passed on. If the
    lock cannot be extended, the command is terminated before the lock expires. The exit code is 4
    if the lock was lost, or was not free within --wait. It is 127 if the command does not exist,
    and 126 if it cannot be run.
    """
    with connect(at, timeout) as client:
        if bucket is None:
            _create_default_bucket(client, timeout)
        handle = client.bucket(bucket or _DEFAULT_BUCKET).lock(
            text_as_bytes(name), ttl=ttl, wait=wait, timeout=timeout
        )
        code = None
        try:
            with handle:
                # The acquisition may have waited at the node, so only an extension dates the TTL.
                extended_at = time.monotonic()
                handle.extend()
                code = _run(command, handle, ttl, extended_at)
        except dynakv.DynakvError as error:
            if code is None or isinstance(error, dynakv.LockLost):
                raise
            say(f"dynakv: the lock was not released, and will expire: {error}", stderr=True)
    raise typer.Exit(code)


def _create_default_bucket(client: dynakv.Client, timeout: float) -> None:
    if client.bucket(_DEFAULT_BUCKET).properties.conflict == "strong":
        return
    try:
        client.admin.create_bucket(_DEFAULT_BUCKET, conflict="strong", timeout=timeout)
    except dynakv.DynakvError as error:
        if client.bucket(_DEFAULT_BUCKET).properties.conflict != "strong":  # or a rival was first
            raise dynakv.ConfigError(
                f"cannot create the strong bucket {_DEFAULT_BUCKET!r}: {error.message}; name "
                "another with --bucket"
            ) from None


def _run(command: list[str], handle: dynakv.Lock, ttl: float, extended_at: float) -> int:
    """Return the command's exit code as a shell would, or raise `LockLost`."""
    with _SignalRelay() as relay:
        try:
            started = Command(command, os.environ | {"DYNAKV_LOCK_TOKEN": str(handle.token)})
        except OSError as error:
            say(f"dynakv: cannot run {printable(command[0])}: {error.strerror}", stderr=True)
            return _NOT_FOUND if isinstance(error, FileNotFoundError) else _NOT_EXECUTABLE
        relay.connect(started)
        child = started.process
        while not _exits_by(child, extended_at + ttl * _EXTEND_AT):
            try:
                extended_at = _extend(handle, extended_at + ttl * _TERMINATE_AT)
            except dynakv.DynakvError as error:
                started.stop(kill_at=extended_at + ttl * _KILL_AT)
                raise dynakv.LockLost(
                    f"the command was terminated, because the lock could not be extended: {error}"
                ) from None
    started.release()
    return child.returncode if child.returncode >= 0 else _SIGNALLED - child.returncode


def _exits_by(child: subprocess.Popen[bytes], end: float) -> bool:
    with suppress(subprocess.TimeoutExpired):
        child.wait(max(0.0, end - time.monotonic()))
    return child.returncode is not None


def _extend(handle: dynakv.Lock, end: float) -> float:
    """Try until `end`, and return when the successful request was sent."""
    while True:
        sent_at = time.monotonic()
        try:
            with dynakv.deadline(min(max(end - sent_at, _RETRY_PAUSE_S), 3600)):
                handle.extend()
        except dynakv.DynakvError as error:
            if not error.retryable or time.monotonic() + _RETRY_PAUSE_S >= end:
                raise
            time.sleep(_RETRY_PAUSE_S)
        else:
            return sent_at


class _SignalRelay:
    """Passes termination signals to the command, including those that arrive while it starts."""

    def __init__(self) -> None:
        self._child: Command | None = None
        self._early: list[int] = []

    def __enter__(self) -> _SignalRelay:
        self._before = {number: signal.signal(number, self._pass_on) for number in ENDING_SIGNALS}
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._before.items():
            signal.signal(number, handler)

    def connect(self, child: Command) -> None:
        self._child = child
        for number in self._early:
            self._send(number)

    def _pass_on(self, number: int, _frame: object) -> None:
        if self._child is None:
            self._early.append(number)
        # A terminal sends its interrupt to the command too.
        elif number != signal.SIGINT or not sys.stdin.isatty():
            self._send(number)

    def _send(self, number: int) -> None:
        if self._child is not None and self._child.process.returncode is None:
            self._child.send(number)
