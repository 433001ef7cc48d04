"""A cluster of real nodes on the local machine."""

from __future__ import annotations

import os
import weakref
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any, Literal, Self, Unpack

from dynakv import _core
from dynakv._client.async_client import AsyncClient, connect_async
from dynakv._client.client import Client, ConnectArguments, connect
from dynakv._client.connecting import connecting
from dynakv._client.simulated import running_connector
from dynakv._common.arguments import Seconds, as_seconds, bucket_name
from dynakv._common.build import require_disks
from dynakv._common.clock import monotonic
from dynakv._common.exceptions import (
    ArgumentTypeError,
    ClosedError,
    ConfigError,
    DynakvError,
    ForkedError,
)
from dynakv._common.lifecycle import close_at_exit
from dynakv._common.paths import absolute_path
from dynakv._core import Layout
from dynakv._local.cluster_waits import ClusterWaits
from dynakv._local.temporary import TemporaryDirectory
from dynakv._server.certificates import certify, make_authority
from dynakv._server.cluster_config import (
    ClusterNode,
    cluster_config,
    first_members,
    front_end_addresses,
    load_addresses,
    save_addresses,
)
from dynakv._server.config import BucketChanges, NodeConfig
from dynakv._server.formation import form_cluster
from dynakv._server.node import Node
from dynakv._server.process import ProcessNode
from dynakv._server.shards import check_owner

_CLIENT = "client"


class LocalCluster(ClusterWaits):
    """A cluster of real nodes, named n0, n1, …, on the local machine.

    The constructor returns once the cluster is ready. Used as a context manager, the cluster is
    stopped on exit.

    Parameters
    ----------
    nodes : int
        The number of nodes, from 1 to 64.
    mode : "thread" or "process"
        Run the nodes as threads of this process, or each in its own process. In process mode,
        `kill` sends SIGKILL.
    config : NodeConfig, optional
        A template for the nodes' configuration; name, data_dir and listen are set for each node.
    data_dir : path, optional
        A persistent directory with one subdirectory per node. A cluster started on the same
        directory resumes with its data. Default: a temporary directory that is removed when the
        cluster stops or is garbage collected. On Windows and macOS the default is memory, which
        also outlasts `kill` and `restart`.
    buckets : mapping, optional
        Per-bucket properties, such as ``{"votes": {"conflict": "lww"}}``.
    tls : bool
        Encrypt all connections with certificates generated for this cluster. A client that is not
        created by `client` needs them too: ``connect(cluster.addresses, tls=cluster.tls)``.
    zones : sequence of str
        Zones to assign to the nodes round-robin; ``["dc1/r1", "dc2/r1"]`` creates two datacenters.
    start_timeout : float, seconds, or timedelta
        How long to wait for all nodes to become ready.
    **fields
        `NodeConfig` fields that override `config`: ``LocalCluster(5, storage="memory", w=3)``.
        Without a `config`, n defaults to 3, or to the number of nodes if that is less.
        ``resp=True`` and ``http_api=True`` serve those protocols on free ports; see
        `resp_addresses` and `http_addresses`. With a fixed address, the nodes take consecutive
        ports.

    Raises
    ------
    ConfigError
        If the configuration is invalid: for example, N exceeds the number of nodes, R or W exceeds
        N, a bucket property is unknown, or the directory is in use.
    UnsupportedError
        On Windows and macOS, for a `data_dir`, ``storage="rocksdb"`` or ``mode="process"``.
    RequestTimeout
        If the cluster is not ready within `start_timeout`.

    Examples
    --------
    >>> with dynakv.LocalCluster(nodes=3, storage="memory") as local:
    ...     client = local.client()
    ...     client.put("cart:42", b"milk")
    ...     client.get("cart:42").value
    PutResult(...)
    b'milk'
    """

    _prefers_memory = False

    def __init__(
        self,
        nodes: int = 3,
        *,
        mode: Literal["thread", "process"] = "thread",
        config: NodeConfig | None = None,
        data_dir: str | os.PathLike[str] | None = None,
        buckets: Mapping[str, BucketChanges] | None = None,
        tls: bool = False,
        zones: Sequence[str] = (),
        start_timeout: Seconds = 30.0,
        **fields: Any,
    ) -> None:
        if isinstance(nodes, bool) or not isinstance(nodes, int) or not 1 <= nodes <= 64:
            raise ConfigError(f"nodes is {nodes!r}; use 1 to 64")
        if mode not in ("thread", "process"):
            raise ConfigError(f'mode is {mode!r}; use "thread" or "process"')
        if not isinstance(tls, bool):
            raise ArgumentTypeError(
                f"tls is {tls!r}; use True to have the cluster generate certificates"
            )
        patience = as_seconds("start_timeout", start_timeout)
        _refuse_in_simulation()
        self._mode = mode
        self._owner_pid = os.getpid()
        self._clients: weakref.WeakSet[Client | AsyncClient] = weakref.WeakSet()
        self._nodes: list[ClusterNode] = []
        self._begin_faults()
        self._template = template = cluster_config(nodes, config, buckets, fields)
        has_directory = data_dir is not None or (config is not None and config.data_dir)
        if has_directory and template.storage != "memory":
            require_disks("leave out the directory")
        # Memory that outlives a node can take the place of its temporary directory.
        needs_memory = not _core.has_rocksdb and template.storage != "memory"
        prefers_memory = self._prefers_memory and mode == "thread" and not has_directory
        self._keeps_stores = (needs_memory or prefers_memory) and "storage" not in fields
        if self._keeps_stores:
            self._template = template = template.changed(storage="memory")
        self._temporary: TemporaryDirectory | None = None
        if data_dir is None:
            self._temporary = TemporaryDirectory()
            data_dir = self._temporary.path
        self._directory = Path(absolute_path("data_dir", data_dir))
        check_owner(self._directory)
        self._directory.mkdir(parents=True, exist_ok=True)
        self._certificates = self._directory / "certificates" if tls else None
        close_at_exit(self)
        try:
            self._start(nodes, template, zones or [template.zone], patience)
        except BaseException:
            self.stop()
            raise

    def _start(
        self, count: int, template: NodeConfig, zones: Sequence[str], timeout: float
    ) -> None:
        end = monotonic() + timeout
        self._certificate_of(_CLIENT)
        addresses = load_addresses(self._directory)
        configs = [
            template.changed(
                name=f"n{index}",
                data_dir=str(self._directory / f"n{index}"),
                listen=addresses.get(f"n{index}", template.listen),
                zone=zones[index % len(zones)],
                tls=self._certificate_of(f"n{index}"),
                **front_end_addresses(template, index),
            )
            for index in range(count)
        ]
        first = first_members(self._directory, [config.name for config in configs])
        contacts = tuple(addresses[name] for name in first if name in addresses)
        for config in configs:
            own = config if config.name in first else config.changed(contact_points=contacts)
            self._nodes.append(self._new_node(own))
        processes = [node for node in self._nodes if isinstance(node, ProcessNode)]
        for node in self._nodes:
            if isinstance(node, ProcessNode):
                node.launch()
            else:
                node.start()
        for process in processes:
            process.finish_start()
        form_cluster([node for node in self._nodes if node.name in first])
        self._save_addresses()
        self.wait_until("ready", timeout=max(0.1, end - monotonic()))

    def _new_node(self, config: NodeConfig) -> Node | ProcessNode:
        node = Node(config) if self._mode == "thread" else ProcessNode(config)
        if self._keeps_stores and isinstance(node, Node):
            node._kept_store = _core.KeptStore()
        if self._temporary:
            self._temporary.keep_for(node)
        return node

    def _save_addresses(self) -> None:
        if not self._temporary:
            save_addresses(self._directory, [node.member for node in self._nodes])

    def add_node(self, *, timeout: Seconds = 30.0, **fields: Any) -> int:
        """Start an additional node and return its index.

        The node connects to the cluster, but owns no slots until a membership change adds it.

        Parameters
        ----------
        timeout : float, seconds, or timedelta
            How long to wait for the node to become ready.
        **fields
            `NodeConfig` fields that differ from those of the other nodes.

        Examples
        --------
        >>> with dynakv.LocalCluster(nodes=3, storage="memory") as local:
        ...     admin = local.client().admin
        ...     number = local.add_node()
        ...     admin.commit(admin.plan(join=[local.nodes[number].name])).stage
        ...     local.wait_until("rebalanced")
        'moving'
        """
        patience = as_seconds("timeout", timeout)
        index = len(self._nodes)
        own: dict[str, Any] = {
            "name": f"n{index}",
            "data_dir": str(self._directory / f"n{index}"),
            "tls": self._certificate_of(f"n{index}"),
            "contact_points": tuple(self._contact_points(None)),
        }
        if taken := sorted(own.keys() & fields.keys()):
            raise ArgumentTypeError(f"the cluster chooses a node's {taken[0]}; leave it out")
        config = self._template.changed(**own | front_end_addresses(self._template, index) | fields)
        node = self._new_node(config)
        node.start()
        self._nodes.append(node)
        node.wait_ready(patience, self._reachable(index))
        with self._observer() as client:  # it can join when the members have heard of it
            self.wait_until(
                lambda: any(
                    peer.id == node.member.id
                    for status in client.admin.status()
                    for peer in status.peers
                ),
                timeout=patience,
            )
        self._save_addresses()
        return index

    def client(self, via: int | None = None, **arguments: Unpack[ConnectArguments]) -> Client:
        """Connect a new client, which is closed when the cluster stops.

        Parameters
        ----------
        via : int, optional
            The index of the node that receives every request and forwards those for keys it does
            not own. Other nodes are used while it is unreachable. By default, each request goes to
            an owner of the key.
        **arguments
            See `dynakv.connect`.
        """
        _refuse_in_simulation()
        client = connect(self._contact_points(via), **self._asking(via, arguments))
        self._clients.add(client)
        return client

    @connecting
    async def client_async(
        self, via: int | None = None, **arguments: Unpack[ConnectArguments]
    ) -> AsyncClient:
        """Connect a new asyncio client on the running event loop; see `client`."""
        _refuse_in_simulation()
        client = await connect_async(self._contact_points(via), **self._asking(via, arguments))
        self._clients.add(client)
        return client

    def kill(self, index: int) -> None:
        """Crash a node, with SIGKILL in process mode. Acknowledged writes remain on its disk."""
        self._node(index).kill()
        self._paused.discard(index)

    def restart(self, index: int, *, timeout: Seconds = 30.0) -> None:
        """Restart a node with the same data, address and settings, and wait until it is ready.

        A running node is stopped first.

        Raises
        ------
        ConfigError
            If the node uses "memory" storage, which does not keep its identity or data.
        """
        node = self._node(index)
        patience = as_seconds("timeout", timeout)
        if node.config.storage == "memory" and not self._keeps_stores:
            raise ConfigError(
                'a node with storage="memory" cannot be restarted, because it keeps no state; '
                "leave out the argument storage"
            )
        if node.running:  # one that failed says so again when it is stopped
            node.stop()
        self._paused.discard(index)
        node.start()
        node.wait_ready(patience, self._reachable(index))

    def stop(self) -> None:
        """Close the cluster's clients, stop all nodes, and remove the temporary directory."""
        if os.getpid() != self._owner_pid:
            return
        for client in list(self._clients):
            client._close_at_exit()
        errors = []
        for node in self._nodes:
            try:
                node.stop()
            except DynakvError as error:  # the others must stop too
                errors.append(error)
        if self._temporary:
            self._temporary.remove()
        if errors:
            raise errors[0]

    def layout(self) -> Layout:
        """Return the cluster's layout: its members and the assignment of slots."""
        self._check_process()
        for node in self._nodes:
            if isinstance(node, Node) and node.running and node.layout is not None:
                return node.layout
        with connect(self._contact_points(None), tls=self.tls) as client:
            return client.layout

    @property
    def addresses(self) -> list[str]:
        """The address of each node, including stopped nodes."""
        return [node.address for node in self._nodes]

    @property
    def resp_addresses(self) -> list[str]:
        """Each node's address for the Redis protocol, kept by a restart; needs ``resp=True``."""
        return [node.resp_address for node in self._nodes if node.resp_address]

    @property
    def http_addresses(self) -> list[str]:
        """Each node's HTTP address, as "host:port"; needs ``http_api=True`` or ``http``."""
        return [node.http_address for node in self._nodes if node.http_address]

    @property
    def nodes(self) -> tuple[ClusterNode, ...]:
        """The nodes, each with the attributes name, address, member, running and pid."""
        return tuple(self._nodes)

    def shares(self, bucket: str = "default") -> dict[str, float]:
        """Return the fraction of a bucket's slot replicas that each node owns.

        Examples
        --------
        >>> round(sum(cluster.shares().values()), 6)
        1.0
        """
        counts = self.layout().slots_owned(bucket_name(bucket))
        total = sum(counts.values())
        return {name: count / total for name, count in counts.items()}

    @property
    def running(self) -> list[bool]:
        """Whether each node is running."""
        return [node.running for node in self._nodes]

    @property
    def tls(self) -> str | None:
        """The `tls` argument for `connect`, or None if the cluster does not use TLS."""
        return None if self._certificates is None else str(self._certificates / _CLIENT)

    @property
    def data_dir(self) -> Path:
        """The directory that contains each node's data directory."""
        return self._directory

    def _check_process(self) -> None:
        if os.getpid() != self._owner_pid:
            raise ForkedError(
                "this cluster was started before a fork and belongs to the parent process; use "
                "dynakv.connect(cluster.addresses) to open a client in the child"
            )

    def _node(self, index: int) -> ClusterNode:
        self._check_process()
        if not isinstance(index, int) or not 0 <= index < len(self._nodes):
            raise ConfigError(f"there is no node {index!r}; use 0 to {len(self._nodes) - 1}")
        return self._nodes[index]

    def _contact_points(self, via: int | None) -> list[str]:
        self._check_process()
        if via is not None:
            return [self._node(via).address]
        points = [node.address for node in self._nodes if node.running]
        if not points:
            raise ClosedError("no node of this cluster is running")
        return points

    def _asking(self, via: int | None, arguments: ConnectArguments) -> ConnectArguments:
        asking: ConnectArguments = {"tls": self.tls}
        if via is not None:
            asking["prefer"] = self._node(via).name
        return {**asking, **arguments}

    def _certificate_of(self, name: str) -> str:
        if self._certificates is None:
            return ""
        if not (self._certificates / "ca.key").exists():
            make_authority(self._certificates)
        return str(certify(self._certificates, name, is_node=name != _CLIENT))

    def _observer(self) -> Client:
        return self.client()

    def _close_at_exit(self) -> None:
        self.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.stop()

    def __len__(self) -> int:
        return len(self._nodes)

    def __repr__(self) -> str:
        up = sum(self.running)
        return f"<LocalCluster {up} of {len(self._nodes)} nodes up, mode={self._mode!r}>"


class FixtureCluster(LocalCluster):
    """The cluster of the pytest fixture. Its default storage is memory that outlasts a restart."""

    _prefers_memory = True


def _refuse_in_simulation() -> None:
    if running_connector():
        raise ConfigError(
            "real nodes cannot be used inside Simulation.run, where connect() and connect_async() "
            "reach the simulated cluster"
        )
