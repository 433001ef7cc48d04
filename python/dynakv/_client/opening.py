"""What `connect` and `connect_async` share: their checked arguments, and the connection."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from dynakv import _core
from dynakv._client.contact_points import parse_contact_points, split_login
from dynakv._common.arguments import Seconds, as_seconds, check_number, login_of, utf8
from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._common.lifecycle import fill_standard_streams
from dynakv._common.log import log_events
from dynakv._common.names import datacenter_of
from dynakv._common.options import (
    DEFAULT_TIMEOUT,
    OptionArguments,
    RequestOptions,
    RetryPolicy,
    native_attempts,
)
from dynakv._common.paths import absolute_path
from dynakv._data.connection import Connection
from dynakv._data.flows import ImplicitFlows, no_flow
from dynakv._data.requests import BucketBase
from dynakv._data.waiting import run_blocking
from dynakv._values.codecs import bytes_codec
from dynakv._values.results import Resolver

WINDOW = 4096  # operations of one call that are on their way together


@dataclass(frozen=True)
class Terms:
    """The arguments of `connect`."""

    addresses: Sequence[str] = ()
    options: RequestOptions = field(default_factory=RequestOptions)
    retry: RetryPolicy | None = None
    resolver: Resolver[Any] | None = None
    sessions: bool = True
    connect_timeout: float = 5.0
    max_in_flight: int = WINDOW
    prefer: str | None = None
    credentials: tuple[bytes, bytes, bytes] = field(default=(b"", b"", b""), repr=False)
    waits: bool = True

    @property
    def window(self) -> int:
        return min(WINDOW, self.max_in_flight)

    def check_preference(self, layout: _core.Layout) -> None:
        """Raise unless `prefer` names a member or a datacenter."""
        names = {name for it in layout.members for name in (it.name, datacenter_of(it.zone))}
        if self.prefer is not None and self.prefer not in names:
            raise ConfigError(
                f"prefer is {self.prefer!r}, which is not a member or a datacenter; valid names "
                "are: " + ", ".join(sorted(names))
            )

    def set_up(self, client: BucketBase[bytes], connection: Connection) -> None:
        """Make a new client the handle on the connection's default bucket."""
        client._connection = connection
        client._name = b"default"
        client._codec = bytes_codec
        client._resolver = self.resolver
        client._options = self.options
        client._flow = ImplicitFlows(connection.new_flow).current if self.sessions else no_flow
        if not self.waits:
            client._check_with_layout(lambda: self.check_preference(connection.native.layout()))


def checked_terms(
    contact_points: str | Sequence[str],
    *,
    options: RequestOptions | None,
    retry: RetryPolicy | None,
    resolver: Resolver[Any] | None,
    sessions: bool,
    connect_timeout: Seconds,
    max_in_flight: int,
    prefer: str | None,
    tls: str | os.PathLike[str] | None,
    auth: tuple[str, str] | None,
    wait: bool,
    defaults: OptionArguments,
) -> Terms:
    """Return the arguments of `connect`, or raise `ConfigError`."""
    if unknown := defaults.keys() - OptionArguments.__annotations__.keys():
        raise ArgumentTypeError(
            f'connect() has no argument {min(unknown)!r}; use connect("HOST:PORT"), optionally '
            "with timeout=, tls= or auth=(USER, PASSWORD)"
        )
    contact_points, login = split_login(contact_points)
    if login is not None and auth not in (None, login):
        raise ConfigError("the URL and auth name different credentials; omit one of them")
    chosen = (options or RequestOptions()).merged(defaults)
    addresses, chosen = parse_contact_points(contact_points, chosen)
    patience = as_seconds("connect_timeout", connect_timeout)
    check_number("max_in_flight", max_in_flight, 1, 1 << 20)
    if prefer is not None and not isinstance(prefer, str):
        raise ArgumentTypeError(f'prefer is {prefer!r}; use the name of a member, such as "n2"')
    utf8("prefer", prefer or "")
    if not isinstance(wait, bool):
        raise ArgumentTypeError(f"wait is {wait!r}; use True or False")
    directory = b"" if tls is None else os.fsencode(absolute_path("tls", tls))
    credentials = directory, *login_of(login or auth)
    return Terms(
        addresses,
        chosen,
        retry,
        resolver,
        sessions,
        patience,
        max_in_flight,
        prefer,
        credentials,
        wait,
    )


def open_connection(terms: Terms) -> Connection:
    """Connect to real nodes; this blocks unless `wait` was False."""
    retry = terms.retry or RetryPolicy()
    timeout = terms.options.timeout_s or DEFAULT_TIMEOUT
    fill_standard_streams()
    connect = partial(
        _core.Client.connect,
        list(terms.addresses),
        timeout,
        (native_attempts(retry.attempts), retry.pause_s),
        terms.max_in_flight,
        terms.connect_timeout if terms.waits else 0,
        terms.prefer or "",
        terms.credentials,
    )
    native = run_blocking(connect)
    log_events(native.take_events())
    try:
        if terms.waits:
            terms.check_preference(native.layout())
    except ConfigError:
        native.close()
        raise
    return Connection(native, timeout, terms.window)
