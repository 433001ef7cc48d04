"""The blocking client."""

from __future__ import annotations

import os
from collections.abc import Sequence
from types import TracebackType
from typing import Any, Literal, Never, Self, TypeVar, Unpack, overload

import dynakv
from dynakv import _core
from dynakv._client.opening import checked_terms, open_connection
from dynakv._client.simulated import Connector, running_connector
from dynakv._common.arguments import Seconds, bucket_name
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.item_keys import item_keyspace
from dynakv._common.lifecycle import close_at_exit
from dynakv._common.options import DEFAULT_TIMEOUT, OptionArguments, RequestOptions, RetryPolicy
from dynakv._data.bucket import Bucket
from dynakv._data.flows import Flow
from dynakv._data.requests import PART, BucketBase, all_buckets
from dynakv._values.classes import ClassLike, OneClass, UnionOfClasses, as_codec
from dynakv._values.codecs import Codec, bytes_codec
from dynakv._values.results import Resolver

V = TypeVar("V")
Conflict = Literal["siblings", "lww", "crdt", "strong"]


class ConnectArguments(OptionArguments, total=False):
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
    wait: bool


def set_up_bucket(
    bucket: BucketBase[Any], name: str, conflict: Conflict | None, resolver: Resolver[Any] | None
) -> None:
    """Make a copy of a client the handle on a bucket; see `Client.bucket`."""
    connection = bucket._connection
    bucket._name = bucket_name(name)
    bucket._use_resolver(resolver or bucket._resolver)
    keyspaces = bucket._name, item_keyspace(bucket._name)
    if bucket._continues:
        connection.record_keyspaces.update(keyspaces)
    if bucket._would_stamp(bucket._resolver):
        connection.stamped_keyspaces.update(keyspaces)
    if conflict is None:
        return
    from dynakv._admin.bucket_changes import check_conflict, check_conflict_name

    check_conflict_name(conflict)
    admin = dynakv.Admin(connection)
    if not connection.native.has_layout:
        connection.native.expect_conflict(bucket._name, conflict)
    bucket._check_with_layout(
        lambda: admin._run(check_conflict(admin.layout, name, conflict), DEFAULT_TIMEOUT)
    )


class Client(Bucket[bytes]):
    """A thread-safe client for a cluster; returned by `connect`.

    Its own operations use the bucket "default". Each thread or asyncio task has its own session,
    which caches the causal context of each key it accesses and sends it with the next put of that
    key. Used as a context manager, the client is closed on exit.

    Jobs in a thread pool, including those of `asyncio.to_thread`, use the session of whichever
    thread runs them. Give each job a `session_scope` or an explicit `session`.

    In a forked child, the client opens new connections and starts with new sessions.
    """

    _is_owner: bool

    def __init__(self, *_args: Never, **_named: Never) -> None:
        if _args or _named:
            raise ArgumentTypeError('to create a client, use dynakv.connect("HOST:PORT")')

    @overload
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        codec: Codec[V] | OneClass[V],
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> Bucket[V]: ...
    @overload
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        codec: UnionOfClasses,
        resolver: Resolver[Any] | None = None,
        **options: Unpack[OptionArguments],
    ) -> Bucket[Any]: ...
    @overload
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        resolver: Resolver[bytes] | None = None,
        **options: Unpack[OptionArguments],
    ) -> Bucket[bytes]: ...
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        codec: Codec[Any] | ClassLike[Any] = bytes_codec,
        resolver: Resolver[Any] | None = None,
        **options: Unpack[OptionArguments],
    ) -> Bucket[Any]:
        """Return a handle on a bucket.

        Parameters
        ----------
        name : str
            The bucket's name. A bucket does not have to be created first; without explicit
            properties, it uses the cluster's defaults.
        conflict : "siblings", "lww", "crdt" or "strong", optional
            The conflict policy that the bucket must have. Unless it is the default, a mistyped
            name is then an error. The call sends a request only if the cached layout disagrees.
        codec : Codec or class
            Encodes and decodes values: `bytes_codec`, `str_codec`, `json_codec` or a custom
            `Codec`. Instances of a class are stored as JSON; see `class_codec`.
        resolver : callable, optional
            Merges siblings; see `dynakv.resolvers`.

        Raises
        ------
        ConfigError
            If the bucket has a different conflict policy than `conflict`.

        Examples
        --------
        >>> carts = kv.bucket("carts", codec=dynakv.json_codec, resolver=dynakv.resolvers.union)
        >>> carts.put("42", ["milk"])
        PutResult(...)
        >>> carts["42"]
        ['milk']
        """
        bucket: Bucket[Any] = Bucket()
        bucket._become(self, as_codec(codec))
        bucket._options = self._merged(options)
        set_up_bucket(bucket, name, conflict, resolver)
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
        session._flow = session._own_flow = self._connection.new_flow()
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
    def admin(self) -> dynakv.Admin:
        """The administrative API."""
        return dynakv.Admin(self._connection)

    @property
    def layout(self) -> _core.Layout:
        """The latest layout known to this client."""
        return self._connection.layout()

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
        return f"<{type(self).__name__} {self._connection.state()}>"


class Session(Client):
    """An explicit session with read-your-writes and monotonic reads; returned by `Client.session`.

    Its writes carry the causal contexts of its earlier reads and writes. Leaving its ``with`` block
    discards those contexts; the client stays open.
    """

    _own_flow: Flow

    def close(self) -> None:
        """Discard the session's cached contexts. The client stays open."""
        self._own_flow.forget()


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
    wait: bool = True,
    **defaults: Unpack[OptionArguments],
) -> Client:
    """Connect to a cluster; inside `Simulation.run`, to the simulated one.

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
        A user name and a password from `Admin.new_password`. A URL can have them instead:
        "dynakv://user:password@host".
    wait : bool
        If False, return at once and connect in the background, so that an application can start
        while the cluster is down. Each request waits for a node until its timeout. `prefer` and a
        bucket's ``conflict`` are then checked by the first requests.
    **defaults
        Fields of `RequestOptions`, such as ``timeout=2``. They override `options`, and those in a
        URL override both.

    Returns
    -------
    Client

    Raises
    ------
    ConfigError
        If an argument is invalid.
    NoNodesAvailable
        If no contact point responds. The message gives the reason for each.
    AuthError
        If the cluster refuses the password or the certificate.

    Examples
    --------
    >>> with dynakv.connect(cluster.addresses) as client:
    ...     len(client.layout.members)
    3
    """
    terms = checked_terms(
        contact_points,
        options=options,
        retry=retry,
        resolver=resolver,
        sessions=sessions,
        connect_timeout=connect_timeout,
        max_in_flight=max_in_flight,
        prefer=prefer,
        tls=tls,
        auth=auth,
        wait=wait,
        defaults=defaults,
    )
    connector: Connector[Client, object] | None = running_connector()
    if connector:
        return connector.connect(terms)
    client = Client()
    terms.set_up(client, open_connection(terms))
    client._is_owner = True
    close_at_exit(client, in_children=True)
    return client
