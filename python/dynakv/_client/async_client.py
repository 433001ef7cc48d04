"""The asyncio client."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from types import TracebackType
from typing import Any, Never, Self, TypeVar, Unpack, overload

from dynakv._client.async_admin import AsyncAdmin
from dynakv._client.client import Client, Conflict, set_up_bucket
from dynakv._client.connecting import connecting
from dynakv._client.opening import Terms, checked_terms, open_connection
from dynakv._client.simulated import Connector, running_connector
from dynakv._common.arguments import Seconds
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.lifecycle import close_at_exit
from dynakv._common.options import OptionArguments, RequestOptions, RetryPolicy
from dynakv._core import Layout
from dynakv._data.async_bucket import AsyncBucket
from dynakv._data.flows import Flow
from dynakv._data.loop import Wakeup
from dynakv._data.requests import PART, all_buckets
from dynakv._values.classes import ClassLike, OneClass, UnionOfClasses, as_codec
from dynakv._values.codecs import Codec, bytes_codec
from dynakv._values.results import Resolver

V = TypeVar("V")


class AsyncClient(AsyncBucket[bytes]):
    """An asyncio client for a cluster, bound to one event loop; returned by `connect_async`.

    Its own operations use the bucket "default". Each task has its own session. Used as an async
    context manager, the client is closed on exit.

    An operation belongs to the session of the task that calls it, even if `asyncio.wait_for`,
    `shield` or `gather` runs it in another task. However, an application coroutine that runs as a
    task has a separate session, and before Python 3.12 `wait_for` wraps its coroutine in a task.
    Use `asyncio.timeout` or an explicit `session` in that case.
    """

    _is_owner: bool

    def __init__(self, *_args: Never, **_named: Never) -> None:
        if _args or _named:
            raise ArgumentTypeError(
                'to create a client, use await dynakv.connect_async("HOST:PORT")'
            )

    @overload
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        codec: Codec[V] | OneClass[V],
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> AsyncBucket[V]: ...
    @overload
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        codec: UnionOfClasses,
        resolver: Resolver[Any] | None = None,
        **options: Unpack[OptionArguments],
    ) -> AsyncBucket[Any]: ...
    @overload
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        resolver: Resolver[bytes] | None = None,
        **options: Unpack[OptionArguments],
    ) -> AsyncBucket[bytes]: ...
    def bucket(
        self,
        name: str,
        *,
        conflict: Conflict | None = None,
        codec: Codec[Any] | ClassLike[Any] = bytes_codec,
        resolver: Resolver[Any] | None = None,
        **options: Unpack[OptionArguments],
    ) -> AsyncBucket[Any]:
        """Return a handle on a bucket; see `Client.bucket`.

        If `conflict` differs from the cached layout, the call blocks while it asks a node.
        """
        bucket: AsyncBucket[Any] = AsyncBucket()
        bucket._become(self, as_codec(codec))
        bucket._options = self._merged(options)
        set_up_bucket(bucket, name, conflict, resolver)
        bucket._wakeup = self._wakeup
        return bucket

    def with_options(self, **options: Unpack[OptionArguments]) -> Self:
        """Return a handle with different default options; see `Client.with_options`."""
        derived = super().with_options(**options)
        derived._is_owner = False
        return derived

    def session(self) -> AsyncSession:
        """Return an explicit session, which can be passed between tasks."""
        session = AsyncSession()
        session._become(self, self._codec)
        session._wakeup = self._wakeup
        session._is_owner = False
        session._flow = session._own_flow = self._connection.new_flow()
        return session

    async def buckets(self, **options: Unpack[OptionArguments]) -> list[str]:
        """Return the names of all buckets; see `Client.buckets`."""
        merged = self._merged(options)
        native = self._connection.native
        listed: set[bytes] = set()
        place = b""
        while True:
            tag = self._wakeup.next_tag()
            page = native.scan((b"", b"", place, PART, merged._r_number), self._time(merged), tag)
            await self._wakeup.finished(page)
            names, place = page.take_scan()
            listed.update(names)
            if not place:
                return all_buckets(listed, native.layout())

    @property
    def admin(self) -> AsyncAdmin:
        """The administrative API."""
        return AsyncAdmin(self)

    @property
    def layout(self) -> Layout:
        """The latest layout known to this client. Raises `NoNodesAvailable` if it has none yet."""
        return self._connection.native.layout()

    @property
    def closed(self) -> bool:
        """True after `aclose`."""
        return self._connection.native.closed

    async def aclose(self) -> None:
        """Close the connections. Pending requests fail with `ClosedError`."""
        self._close_at_exit()

    def _close_at_exit(self) -> None:
        if self._is_owner:
            self._connection.native.close()
            self._wakeup.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.aclose()

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._connection.state()}>"


class AsyncSession(AsyncClient):
    """An explicit session; see `Session`."""

    _own_flow: Flow

    async def aclose(self) -> None:
        """Discard the session's cached contexts. The client stays open."""
        self._own_flow.forget()


def unbound_client(blocking: Client) -> AsyncClient:
    """Return a client on the same connection, for the event loop that first uses it."""
    client = AsyncClient()
    Terms(options=blocking._options).set_up(client, blocking._connection)
    client._wakeup = Wakeup(blocking._connection.native)
    client._is_owner = True
    return client


@connecting
async def connect_async(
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
) -> AsyncClient:
    """Connect to a cluster with asyncio; see `connect`.

    Await the call, or use it in ``async with``, which also closes the client. Inside
    `Simulation.run`, it connects to the simulated cluster.

    Returns
    -------
    AsyncClient
        A client bound to the running event loop.

    Examples
    --------
    >>> import asyncio
    >>> async def main():
    ...     async with dynakv.connect_async(cluster.addresses) as client:
    ...         return len(client.layout.members)
    >>> asyncio.run(main())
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
    connector: Connector[object, AsyncClient] | None = running_connector()
    if connector:
        return await connector.connect_async(terms)
    client = AsyncClient()
    terms.set_up(client, await asyncio.to_thread(open_connection, terms))
    client._wakeup = Wakeup(client._connection.native)
    client._wakeup.bind()
    client._is_owner = True
    close_at_exit(client, in_children=True)
    return client
