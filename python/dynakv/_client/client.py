"""The blocking client."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from types import TracebackType
from typing import Any, Self, TypedDict, TypeVar, Unpack, overload

from dynakv import _core
from dynakv._admin.admin import Admin
from dynakv._admin.plan import datacenter_of
from dynakv._admin.users import login_of
from dynakv._common.arguments import Seconds, as_seconds, bucket_name, check_number, utf8
from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._common.lifecycle import close_at_exit, fill_standard_streams
from dynakv._common.options import (
    DEFAULT_TIMEOUT,
    OptionArguments,
    RequestOptions,
    RetryPolicy,
    parse_contact_points,
)
from dynakv._common.paths import absolute_path
from dynakv._data.bucket import Bucket
from dynakv._data.flows import Flow, ImplicitFlows, no_flow
from dynakv._data.requests import PART, Connection, all_buckets
from dynakv._values.codecs import Codec, bytes_codec
from dynakv._values.results import Resolver

V = TypeVar("V")


class ConnectArguments(TypedDict, total=False):
    """The keyword arguments of `connect`."""

    options: RequestOptions | None
    retry: RetryPolicy | None
    resolver: Resolver[Any] | None
    sessions: bool
    connect_timeout: Seconds
    max_in_flight: int
    prefer: str | None
    tls: str | os.PathLike[str] | None
    auth: tuple[str, str] | None


WINDOW = 4096  # operations of one call that are on their way together


class Client(Bucket[bytes]):
    """A thread-safe client for a cluster; returned by `connect`.

    Its own operations use the bucket "default". Each thread or asyncio task has its own session,
    which caches the causal context of each key it accesses and sends it with the next put of that
    key. Used as a context manager, the client is closed on exit.

    Jobs in a thread pool, including those of `asyncio.to_thread`, use the session of whichever
    thread runs them. Give each job an explicit `session`.
    """

    _is_owner: bool

    @overload
    def bucket(
        self,
        name: str,
        *,
        codec: Codec[V],
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> Bucket[V]: ...
    @overload
    def bucket(
        self,
        name: str,
        *,
        resolver: Resolver[bytes] | None = None,
        **options: Unpack[OptionArguments],
    ) -> Bucket[bytes]: ...
    def bucket(
        self,
        name: str,
        *,
        codec: Codec[Any] = bytes_codec,
        resolver: Resolver[Any] | None = None,
        **options: Unpack[OptionArguments],
    ) -> Bucket[Any]:
        """Return a handle on a bucket.

        Parameters
        ----------
        name : str
            The bucket's name. A bucket does not have to be created first; without explicit
            properties, it uses the cluster's defaults.
        codec : Codec
            Encodes and decodes values: `bytes_codec`, `str_codec`, `json_codec` or a custom
            `Codec`.
        resolver : callable, optional
            Merges siblings; see `dynakv.resolvers`.

        Examples
        --------
        >>> carts = kv.bucket("carts", codec=dynakv.json_codec, resolver=dynakv.resolvers.union)
        >>> carts.put("42", ["milk"])
        PutResult(...)
        >>> carts["42"]
        ['milk']
        """
        bucket: Bucket[Any] = Bucket()
        bucket._become(self, codec)
        bucket._name = bucket_name(name)
        bucket._resolver = resolver or self._resolver
        bucket._options = self._merged(options)
        return bucket

    def with_options(self, **options: Unpack[OptionArguments]) -> Self:
        """Return a handle with different default options that shares the same connections.

        Closing the returned handle has no effect.
        """
        derived = super().with_options(**options)
        derived._is_owner = False
        return derived

    def session(self) -> Session:
        """Return an explicit session, which can be passed between threads.

        Examples
        --------
        >>> with kv.session() as session:
        ...     session.put("k", b"1") and session.get("k").value
        b'1'
        """
        session = Session()
        session._become(self, self._codec)
        session._is_owner = False
        session._flow = session._own_flow = Flow(self._connection.native.forget_flow)
        return session

    def buckets(self, **options: Unpack[OptionArguments]) -> list[str]:
        """Return the names of all buckets that contain a key or have explicit properties.

        The nodes search every slot, which takes a few tenths of a second.

        Examples
        --------
        >>> kv.bucket("baskets").put("42", b"milk")
        PutResult(...)
        >>> "baskets" in kv.buckets()
        True
        """
        merged = self._merged(options)
        native = self._connection.native
        listed: set[bytes] = set()
        place = b""
        while True:
            page = native.scan((b"", b"", place, PART, merged._r_number), self._time(merged), 0)
            page.wait()
            names, place = page.take_scan()
            listed.update(names)
            if not place:
                return all_buckets(listed, native.layout())

    @property
    def admin(self) -> Admin:
        """The administrative API."""
        return Admin(self._connection)

    @property
    def layout(self) -> _core.Layout:
        """The latest layout known to this client."""
        return self._connection.native.layout()

    @property
    def closed(self) -> bool:
        """True after `close`."""
        return self._connection.native.closed

    def close(self) -> None:
        """Close the connections. Pending requests fail with `ClosedError`."""
        if self._is_owner:
            self._connection.native.close()

    def _close_at_exit(self) -> None:
        self.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def __repr__(self) -> str:
        state = "closed" if self.closed else f"{len(self.layout.members)} members"
        return f"<{type(self).__name__} {state}>"


class Session(Client):
    """An explicit session with read-your-writes and monotonic reads; returned by `Client.session`.

    Its writes carry the causal contexts of its earlier reads and writes. Leaving its ``with`` block
    discards those contexts; the client stays open.
    """

    _own_flow: Flow

    def close(self) -> None:
        """Discard the session's cached contexts. The client stays open."""
        self._own_flow.forget()


def open_native(
    contact_points: str | Sequence[str],
    options: RequestOptions | None,
    retry: RetryPolicy | None,
    connect_timeout: Seconds,
    max_in_flight: int,
    prefer: str | None,
    tls: str | os.PathLike[str] | None,
    auth: tuple[str, str] | None,
) -> tuple[Connection, RequestOptions]:
    """Connect; shared by both faces."""
    addresses, chosen = parse_contact_points(contact_points, options or RequestOptions())
    retry = retry or RetryPolicy()
    patience = as_seconds("connect_timeout", connect_timeout)
    check_number("max_in_flight", max_in_flight, 1, 1 << 20)
    timeout = chosen.timeout_s or DEFAULT_TIMEOUT
    if prefer is not None and not isinstance(prefer, str):
        raise ArgumentTypeError(f'prefer is {prefer!r}; use the name of a member, such as "n2"')
    utf8("prefer", prefer or "")
    directory = b"" if tls is None else os.fsencode(absolute_path("tls", tls))
    user, password = login_of(auth)
    fill_standard_streams()
    native = _core.Client.connect(
        addresses,
        timeout,
        (retry.attempts, retry.pause_s),
        max_in_flight,
        patience,
        prefer or "",
        (directory, user, password),
    )
    members = native.layout().members
    names = {member.name for member in members} | {datacenter_of(member.zone) for member in members}
    if prefer is not None and prefer not in names:
        native.close()
        raise ConfigError(
            f"prefer is {prefer!r}, which is not a member or a datacenter; valid names are: "
            + ", ".join(sorted(names))
        )
    return Connection(native, timeout, min(WINDOW, max_in_flight)), chosen


def flows_of(connection: Connection, *, sessions: bool) -> Callable[[], Flow]:
    """Return what tells the current flow."""
    return ImplicitFlows(connection.native.forget_flow).current if sessions else no_flow


def connect(
    contact_points: str | Sequence[str] = "127.0.0.1:7400",
    *,
    options: RequestOptions | None = None,
    retry: RetryPolicy | None = None,
    resolver: Resolver[Any] | None = None,
    sessions: bool = True,
    connect_timeout: Seconds = 5.0,
    max_in_flight: int = 16384,
    prefer: str | None = None,
    tls: str | os.PathLike[str] | None = None,
    auth: tuple[str, str] | None = None,
) -> Client:
    """Connect to a cluster.

    Parameters
    ----------
    contact_points : str or sequence of str
        The addresses of one or more nodes: "host:port", a comma-separated list, or a URL such as
        "dynakv://host1,host2/?r=2&w=2". The client discovers the other nodes through them.
    options : RequestOptions, optional
        The default options for all requests.
    retry : RetryPolicy, optional
        How failed requests are retried.
    resolver : callable, optional
        The default resolver for siblings. A bucket or a call can override it.
    sessions : bool
        Whether each thread and task has an implicit session that caches causal contexts. If False,
        a put without a context replaces nothing, so it creates a sibling of any existing value.
    connect_timeout : float, seconds, or timedelta
        The timeout for the initial connection.
    max_in_flight : int
        The maximum number of concurrent requests. Further requests fail with `Overloaded`.
    prefer : str, optional
        The name of a datacenter or a member. With a datacenter, requests go to its nodes, and to
        other nodes only while none of those is reachable. With a member, every request goes to that
        member first, which forwards requests for keys it does not own. By default, each request
        goes to an owner of the key.
    tls : str or path, optional
        For a cluster that uses TLS, the directory with the client's certificate, as created by
        `dynakv certs client`. With `auth`, it needs to contain only ``ca.crt``.
    auth : tuple of (str, str), optional
        A user name and a password from `Admin.new_password`.

    Returns
    -------
    Client

    Raises
    ------
    ConfigError
        If an argument is invalid.
    NoNodesAvailable
        If no contact point responds. The message gives the reason for each.

    Examples
    --------
    >>> with dynakv.connect(cluster.addresses) as client:
    ...     len(client.layout.members)
    3
    """
    connection, chosen = open_native(
        contact_points, options, retry, connect_timeout, max_in_flight, prefer, tls, auth
    )
    client = Client()
    client._connection = connection
    client._name = b"default"
    client._codec = bytes_codec
    client._resolver = resolver
    client._options = chosen
    client._flow = flows_of(connection, sessions=sessions)
    client._is_owner = True
    close_at_exit(client)
    return client
