"""Connects to a cluster with the certificate and the user that the command line names."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextvars import ContextVar

import typer

import dynakv
from dynakv.cli._shared._passwords import check_address

__all__ = ["certificate_in_use", "connect", "login_in_use", "use_certificate", "use_user"]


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
    at = at if isinstance(at, str) else ",".join(at)
    check_address(at)
    return dynakv.connect(
        at,
        connect_timeout=timeout,
        sessions=sessions,
        tls=_certificate.get(),
        auth=login_in_use(),
    )
