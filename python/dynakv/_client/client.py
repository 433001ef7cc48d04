"""The sync client."""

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
    """The keywords of `connect`."""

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
    """A connection to a cluster; its own verbs act on the bucket "default".

    `connect` makes one. Safe to use from any thread. Each thread (or asyncio task) is a session of
    its own: what it saw of a key goes with its next put of that key. A context manager: leaving the
    block closes it.

    Jobs that run in a pool, also by `asyncio.to_thread`, share the sessions of its threads by
    chance. Give each job a `session`.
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
            A bucket that the layout does not name has the cluster's default properties.
        codec : Codec
            How values become bytes: `bytes_codec`, `str_codec`, `json_codec` or one of your own.
        resolver : callable, optional
            Reconciles siblings, see `dynakv.resolvers`.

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
        """Return a handle on the same connections with other defaults; closing it does nothing."""
        derived = super().with_options(**options)
        derived._is_owner = False
        return derived

    def session(self) -> Session:
        """Return a handle with a memory of its own, to be handed from thread to thread.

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
        """Return the names of all buckets that hold a key or have properties of their own.

        The nodes look for them in all places where keys can be, which takes some tenths of a
        second.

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
            page = native.scan((b"", b"", place, PART), self._time(merged), 0)
            page.wait()
            names, place = page.take_scan()
            listed.update(names)
            if not place:
                return all_buckets(listed, native.layout())

    @property
    def admin(self) -> Admin:
        """Members, health and placement."""
        return Admin(self._connection)

    @property
    def layout(self) -> _core.Layout:
        """The newest layout that this client knows."""
        return self._connection.native.layout()

    @property
    def closed(self) -> bool:
        """True after `close`."""
        return self._connection.native.closed

    def close(self) -> None:
        """End all requests with `ClosedError` and give the connections back."""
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
    """An explicit session: reads within it never go back, writes carry what it has seen.

    `Client.session` makes one. Leaving its block forgets what it saw; the client stays open.
    """

    _own_flow: Flow

    def close(self) -> None:
        """Forget what this session saw."""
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
            f"prefer is {prefer!r}, no member and no datacenter; there are: "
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
        Addresses of any of its nodes: "host:port", several with commas between, or a URL such as
        "dynakv://host1,host2/?r=2&w=2". The other nodes are found through them.
    options : RequestOptions, optional
        Defaults of all requests.
    retry : RetryPolicy, optional
    resolver : callable, optional
        Reconciles siblings wherever a bucket or a request names no other.
    sessions : bool
        Whether each thread and task remembers what it saw. Without it, a put without a context
        replaces nothing.
    connect_timeout : float, seconds, or timedelta
    max_in_flight : int
        Requests on their way at a time; beyond it, `Overloaded`.
    prefer : str, optional
        Name of the client's datacenter: its nodes are asked first, and the others while none of
        them can be reached. Or name of the member that every request goes to first; it forwards
        what it does not own. Default: an owner of the key.
    tls : str or path, optional
        For a cluster behind TLS: directory with the client's certificate, as `dynakv certs client`
        makes it. With `auth`, the file ``ca.crt`` is enough there.
    auth : tuple of (str, str), optional
        Name and password of a user, as `Admin.new_password` gave it.

    Returns
    -------
    Client

    Raises
    ------
    ConfigError
        An argument cannot be used.
    NoNodesAvailable
        No contact point answers; the error says why for each.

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
