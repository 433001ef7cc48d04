"""A node embedded in the current process."""

from __future__ import annotations

import os
import weakref
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Self

from dynakv import _core
from dynakv._common.arguments import Seconds, as_seconds
from dynakv._common.build import require_disks
from dynakv._common.clock import monotonic
from dynakv._common.exceptions import ClosedError, ConfigError, DynakvError
from dynakv._common.lifecycle import close_at_exit, fill_standard_streams
from dynakv._core import Member
from dynakv._server.config import NodeConfig
from dynakv._server.memory_limits import check_machine_has
from dynakv._server.removed_store import is_without_slots, retire_store
from dynakv._server.second_cluster import (
    check_not_second_cluster,
    discard_stores,
    record_refusal,
    rejoin_remedy,
)
from dynakv._server.shards import check_node_directory, cluster_on_disk, machine_of
from dynakv._server.status import NodeStatus, node_status

_CONTACT_TIMEOUT_S = 2.0

# Which running node of this process has which data directory.
_directories: weakref.WeakValueDictionary[str, Node] = weakref.WeakValueDictionary()


def _by_address(members: Mapping[str, str]) -> list[Member]:
    return [Member("", name, address) for name, address in members.items()]


class Node:
    """A node that runs in the current process, with its own sockets, storage and thread.

    Used as a context manager, it is started on entry and stopped on exit.

    Parameters
    ----------
    config : NodeConfig

    Examples
    --------
    >>> config = dynakv.NodeConfig(name="solo", storage="memory", n=1)
    >>> with dynakv.Node(config) as node:
    ...     node.bootstrap()
    ...     node.wait_ready()
    ...     dynakv.connect(node.address).put("k", b"v")
    PutResult(...)
    """

    def __init__(self, config: NodeConfig) -> None:
        if not isinstance(config, NodeConfig):
            raise ConfigError(f"config is {config!r}; use dynakv.NodeConfig(...)")
        if config.shards is not None:
            raise ConfigError(
                "config has shards set; start one Node for each config in for_shards()"
            )
        self.config = config
        self._native: _core.Node | None = None
        self._address = ""
        self._listen = config.listen
        # The ports that clients of other protocols know, by the setting that chose them.
        self._bound: dict[tuple[str, str], str] = {}
        self._link_faults: list[tuple[str, int, int, float]] = []
        # Stands for config.members where the addresses were not known before the first start.
        self._initial_members: Mapping[str, str] = {}
        self._refusal: DynakvError | None = None
        self._layout_version_at_start: int | None = None  # None: it cannot return as a spare
        # With storage="memory": takes the place of a disk, so that a restart finds the data.
        self._kept_store: _core.KeptStore | None = None

    def start(self) -> Self:
        """Open the storage, load any existing state, and start listening.

        A node without a layout then forms a cluster with ``config.members``, fetches the layout
        from ``config.contact_points``, or waits for `bootstrap`; see `wait_ready`. A node that is
        restarted after `stop` or `kill` keeps its address. One with contact points that was removed
        from its cluster returns as a spare, here or in `wait_ready`.

        Raises
        ------
        ConfigError
            If a setting is invalid, the address or data directory is in use, or the directory
            belongs to another node or was written with a different ``shards`` setting.
        StorageError, CorruptionError
            If the storage cannot be opened.
        """
        config = self.config
        if config._contacts:
            return self._start({}, config._contacts)
        members = config.members or self._initial_members
        # An initial member that has left comes back as a spare.
        others = [address for name, address in members.items() if name != config.name]
        return self._start(members, others if config.allow_spares else [])

    def _start_rejoining(self, contacts: Sequence[str]) -> None:
        self._start({}, contacts)

    def _start(self, members: Mapping[str, str], contacts: Sequence[str]) -> Self:
        if self.running:
            raise ConfigError(f"{self!r} is already running; stop() it first")
        config = self.config
        directory = os.path.realpath(config.data_dir) if os.fspath(config.data_dir) else ""
        holder = _directories.get(directory) if directory else None
        if holder is not None and holder.running:
            raise ConfigError(
                f"data directory {directory} is in use in this process by {holder!r}; call its "
                "stop(), exit its with block, or choose another directory"
            )
        if config.storage != "memory":
            require_disks('use storage="memory"')
            check_node_directory(Path(config.data_dir), config.name)
            check_not_second_cluster(Path(config.data_dir), self._listen)
        check_machine_has(config.memory)
        options = config._native_options()
        options.kept_store = self._kept_store
        options.listen = self._listen
        options.http = self._bound.get(("http", config.http), config.http)
        options.resp = self._bound.get(("resp", config.resp), config.resp)
        options.contact_points = list(contacts)
        options.link_faults = link_faults = self._link_faults
        if config.storage == "memory" and directory:
            options.cluster_on_disk = cluster_on_disk(Path(directory), config.name)
        if members:
            properties = config.default_properties(), config.bucket_properties()
            options.first_cluster = (_by_address(members), *properties)
        fill_standard_streams()
        self._native = _core.Node.start(options)
        self._refusal = self._layout_version_at_start = None
        if self._link_faults is not link_faults:  # another thread has changed them meanwhile
            self._set_link_faults(self._link_faults)
        self._address = self._native.address
        self._bound = {("resp", config.resp): self._native.resp_address}
        if config.http_api:
            self._bound["http", config.http] = self._native.http_address
        if not config.advertised:
            self._listen = self._address
        if directory:
            _directories[directory] = self
        close_at_exit(self)
        if contacts:
            self._check_for_removal()
        return self

    def _check_for_removal(self) -> None:
        """Allow a node that has just started with contact points to return as a spare.

        If it owns no slots, it has probably left, so this waits briefly for a member's answer.
        """
        config, layout = self.config, self.layout
        is_shard = machine_of(config.name) != config.name
        if layout is None or is_shard or config.storage == "memory" or not config.rejoin:
            return
        self._layout_version_at_start = layout.version
        if is_without_slots(layout, config.name):
            with suppress(DynakvError):  # the node's failure stays
                self._running().wait_ready(_CONTACT_TIMEOUT_S, 1)
            self._return_as_spare()

    def _return_as_spare(self) -> bool:
        """Restart with a new store if the members have refused the node as removed, and say so.

        A node that has followed a layout change since its start, as one does that leaves, stays
        stopped. Raises `StorageError` if the former store cannot be moved.
        """
        if not isinstance(self.failure, ClosedError):
            return False
        if self.layout is None or self.layout.version != self._layout_version_at_start:
            return False
        self.stop()
        retire_store(self.config)
        self.start()
        return True

    def _form(self, members: Mapping[str, str]) -> None:
        """Do what a start with these ``config.members`` does, now and at each restart."""
        self._initial_members = members
        if self.running:
            self.bootstrap(_by_address(members))

    def bootstrap(self, members: Sequence[Member] | None = None) -> None:
        """Create the first layout of a new cluster. Pass the same list to every initial member.

        Parameters
        ----------
        members : sequence of Member, optional
            The `member` of each initial node. Alternatively, give every `Member` an empty ID, and
            the nodes learn the IDs, zones and capacities from each other. Default: only this node.

        Raises
        ------
        ConfigError
            If N exceeds the number of members, R or W exceeds N, a bucket property is unknown, or
            the node already has a different layout.
        """
        try:
            native = self._running()
            native.bootstrap(
                [native.member] if members is None else list(members),
                self.config.default_properties(),
                self.config.bucket_properties(),
            )
        except DynakvError:
            # A former cluster can stop the node before its layout is synced; see wait_ready.
            if not self._former_cluster:
                raise

    def wait_ready(self, timeout: Seconds = 10.0, peers: int = 0) -> None:
        """Wait until the node can coordinate writes and is connected to at least `peers` nodes.

        A node that has formed a new cluster after a disk loss stops when its former cluster reaches
        it. Unless it is a shard, this method then restarts it, so that it rejoins.

        Raises
        ------
        RequestTimeout
            If that does not happen within `timeout` seconds.
        ConfigError
            If the node cannot rejoin, because its new cluster has accepted writes.
        """
        patience = as_seconds("timeout", timeout)
        end = monotonic() + patience
        try:
            self._running().wait_ready(patience, peers)
        except (ClosedError, ConfigError):
            is_shard = machine_of(self.name) != self.name
            if is_shard or not (self._return_as_spare() or rejoin_former_cluster([self])):
                raise
            self._running().wait_ready(max(0.001, end - monotonic()), peers)

    def stop(self, *, graceful: bool = True, timeout: Seconds | None = None) -> None:
        """Flush and sync all writes, then stop the node.

        Parameters
        ----------
        graceful : bool
            False is equivalent to `kill`.
        timeout : float, seconds, or timedelta, optional
            How long to wait for a graceful shutdown. Default: no limit.

        Raises
        ------
        RequestTimeout
            If the node has not stopped within `timeout`. The shutdown continues; call `stop` again
            to wait for it.
        StorageError
            If the final write failed.
        """
        patience = None if timeout is None else as_seconds("timeout", timeout)
        if self._native is not None:
            if graceful:
                self._native.stop(patience)
            else:
                self._native.kill()

    def kill(self) -> None:
        """Stop the node immediately without flushing, as if its process had crashed."""
        self.stop(graceful=False)

    def _pause(self) -> None:
        self._running().pause()

    def _resume(self) -> None:
        self._running().resume()

    def _set_link_faults(self, rows: list[tuple[str, int, int, float]]) -> None:
        """Lose or delay messages; a node that does not run begins with it when it is started."""
        self._link_faults = rows
        with suppress(ClosedError):
            self._running().set_link_faults(rows)

    @property
    def running(self) -> bool:
        """Whether the node has been started and has not stopped or failed."""
        return self._native is not None and self._native.running

    @property
    def failure(self) -> DynakvError | None:
        """The error that made the node stop on its own, or None."""
        return self._refusal or (self._native.failure if self._native is not None else None)

    @property
    def _former_cluster(self) -> list[str]:
        """The addresses of the cluster that the node has stopped for, until that is handled."""
        return [] if self._native is None or self._refusal else self._native.former_cluster

    @property
    def name(self) -> str:
        """The node's name."""
        return self.config.name

    @property
    def pid(self) -> int | None:
        """The ID of the node's process, or None if the node is not running."""
        return os.getpid() if self.running else None

    @property
    def address(self) -> str:
        """The address that peers and clients connect to, with the port that was actually bound."""
        self._known()
        return self._address

    @property
    def http_address(self) -> str:
        """The address of the HTTP endpoint as "host:port"; empty if it is disabled."""
        return self._known().http_address

    @property
    def resp_address(self) -> str:
        """The address of the Redis protocol as "host:port"; empty if it is disabled."""
        return self._known().resp_address

    @property
    def member(self) -> Member:
        """The node's `Member` record, as used in a layout."""
        return self._known().member

    @property
    def layout(self) -> _core.Layout | None:
        """The node's current layout, or None if it has none yet."""
        return self._known().layout()

    def status(self) -> NodeStatus:
        """Return the node's status."""
        native = self._known()
        return node_status(native.member, native.status())

    def metrics(self) -> dict[str, int]:
        """Return the node's counters by name."""
        return dict(self._known().status()["counters"])

    def _known(self) -> _core.Node:
        if self._native is None:
            raise ClosedError(f"{self!r} was never started; call start()")
        return self._native

    def _running(self) -> _core.Node:
        native = self._known()
        if not native.running:
            raise self.failure or ClosedError(f"{self!r} is not running; call start()")
        return native

    def _close_at_exit(self) -> None:
        self.stop()

    def __enter__(self) -> Self:
        return self if self.running else self.start()

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.stop()

    def __repr__(self) -> str:
        if self._native is None:
            return f"<Node {self.config.name!r} not started>"
        state = f"at {self._address}" if self.running else "stopped"
        return f"<Node {self.config.name!r} {state}>"


def rejoin_former_cluster(nodes: Sequence[Node]) -> bool:
    """Restart the nodes of a machine empty if one has stopped for its former cluster.

    Returns
    -------
    bool
        Whether they were restarted.

    Raises
    ------
    ConfigError
        If their second cluster has accepted writes, or ``rejoin`` is off. They are stopped then.
    """
    yielded = next((node for node in nodes if node._former_cluster), None)
    if yielded is None:
        return False
    contacts, second = yielded._former_cluster, _cluster_of(yielded)
    affected = [node for node in nodes if _cluster_of(node) in (second, None)]
    for node in affected:
        node.stop()
    own = {node.address for node in affected}
    contacts = [address for address in contacts if address not in own]
    has_writes = not all(node._known().is_discardable for node in affected)
    on_disk = [node for node in affected if node.config.storage != "memory"]
    if has_writes or not yielded.config.rejoin:
        error = ConfigError(rejoin_remedy(yielded.config, contacts[0], has_writes=has_writes))
        for node in affected:
            node._refusal = error
        for node in on_disk:
            record_refusal(node.config, node.address, error)
        raise error
    discard_stores([Path(node.config.data_dir) for node in on_disk])
    for node in affected:
        node._start_rejoining(contacts)
    return True


def _cluster_of(node: Node) -> str | None:
    layout = node.layout
    return None if layout is None else str(layout.cluster)
