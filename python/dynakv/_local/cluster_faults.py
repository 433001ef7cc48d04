"""Fault injection for `LocalCluster`: pauses, disk loss and network faults."""

from __future__ import annotations

import shutil
from collections.abc import Iterable, Iterator

from dynakv import _core
from dynakv._common.arguments import Seconds, as_seconds, check_real
from dynakv._common.exceptions import ConfigError
from dynakv._server.cluster_config import ClusterNode
from dynakv._server.node import Node

Indices = int | Iterable[int]

_ALL = 1000  # permille


class ClusterFaults:
    """The fault injection methods of `LocalCluster`.

    Network faults affect only traffic between nodes. Clients can reach every running node, on
    either side of a partition. To query one side only, use
    ``cluster.client(via=2, retry=RetryPolicy(attempts=1))``; with more attempts, a request that one
    side rejects is retried on the other.

    The nodes inject the faults themselves by dropping or delaying messages. Connections stay open,
    as with packet loss. A node that starts during a partition is partitioned from the start.
    """

    _nodes: list[ClusterNode]

    def _begin_faults(self) -> None:
        self._paused: set[int] = set()
        self._cuts: set[tuple[int, int]] = set()  # (from, to)
        self._delays: dict[frozenset[int], float] = {}
        self._drops: dict[frozenset[int], float] = {}

    def pause(self, i: int) -> None:
        """Suspend a node until `resume`. Its connections stay open.

        In process mode the process receives SIGSTOP, and all its threads have stopped when this
        returns. In thread mode the node stops processing events.
        """
        self._node(i)._pause()
        self._paused.add(i)

    def resume(self, i: int) -> None:
        """Resume a paused node."""
        node = self._node(i)
        if i in self._paused:
            node._resume()
            self._paused.discard(i)

    def wipe(self, i: int) -> None:
        """Kill a node and delete its data directory; `restart` then starts it empty.

        After a few seconds, once a majority of the other members agree that the old node is down,
        the restarted node takes over its identity and recovers its data. Until then it is not a
        member, and injected partitions do not apply to it.
        """
        node = self._node(i)
        node.kill()
        self._paused.discard(i)
        shutil.rmtree(node.config.data_dir, ignore_errors=True)
        if isinstance(node, Node) and node._kept_store is not None:
            node._kept_store = _core.KeptStore()

    def partition(self, a: Indices, b: Indices, *, one_way: bool = False) -> None:
        """Partition nodes `a` from nodes `b`; with `one_way`, drop only messages from `a` to `b`.

        Nodes in neither group can reach both. Partitions accumulate until `heal`.

        Examples
        --------
        >>> cluster.partition([0], [1, 2])
        >>> cluster.heal()
        """
        left, right = self._indices(a), self._indices(b)
        if set(left) & set(right):
            raise ConfigError(f"partition({a!r}, {b!r}): a node cannot be on both sides")
        self._cuts |= {(i, j) for i in left for j in right}
        if not one_way:
            self._cuts |= {(j, i) for i in left for j in right}
        self._apply_faults()

    def delay(self, i: int, j: int, seconds: Seconds) -> None:
        """Delay every message between two nodes by `seconds`; 0 removes the delay."""
        delay = as_seconds("seconds", seconds, most=3600, or_zero=True)
        self._delays[self._pair(i, j)] = delay
        self._apply_faults()

    def drop(self, i: int, j: int, probability: float) -> None:
        """Drop each message between two nodes with this probability; 0 disables the loss."""
        self._drops[self._pair(i, j)] = check_real("probability", probability, 0, 1)
        self._apply_faults()

    def heal(self) -> None:
        """Remove all partitions, delays and message loss. Paused or stopped nodes are unaffected.

        Dropped messages are not redelivered. Connection attempts made during a fault time out after
        5 seconds, so it can take that long for all nodes to reconnect.
        """
        self._check_process()
        self._cuts.clear()
        self._delays.clear()
        self._drops.clear()
        self._apply_faults()

    def _apply_faults(self) -> None:
        for index, node in enumerate(self._nodes):
            node._set_link_faults(list(self._faults_of(index)))

    def _faults_of(self, i: int) -> Iterator[tuple[str, int, int, float]]:
        for j, peer in enumerate(self._nodes):
            pair = frozenset((i, j))
            sent = _ALL if (i, j) in self._cuts else round(_ALL * self._drops.get(pair, 0))
            received = _ALL if (j, i) in self._cuts else 0
            late = self._delays.get(pair, 0.0)
            if j != i and (sent or received or late):
                yield peer.member.id, sent, received, late

    def _reachable(self, i: int) -> int:
        """How many nodes a node can be connected to."""
        return sum(
            node.running and j not in self._paused and not {(i, j), (j, i)} & self._cuts
            for j, node in enumerate(self._nodes)
            if j != i
        )

    def _indices(self, given: Indices) -> list[int]:
        indices = [given] if isinstance(given, int) else list(given)
        for index in indices:
            self._node(index)
        return indices

    def _pair(self, i: int, j: int) -> frozenset[int]:
        if i == j:
            raise ConfigError(f"nodes {i} and {j} are the same; specify two different nodes")
        return frozenset(self._indices([i, j]))

    def _node(self, index: int) -> ClusterNode:
        raise NotImplementedError

    def _check_process(self) -> None:
        raise NotImplementedError
