"""Waiting for a `LocalCluster` to reach a given state."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Literal

from dynakv._admin.member_changes import missing_moves
from dynakv._client.client import Client
from dynakv._common.arguments import Key, Seconds, as_seconds, encode_key
from dynakv._common.clock import monotonic
from dynakv._common.exceptions import BatchError, ConfigError, DynakvError, RequestTimeout
from dynakv._local.cluster_faults import ClusterFaults
from dynakv._server.status import NodeStatus, equal_ago_of_pairs
from dynakv._values.results import GetResult

STATUS_TIMEOUT = 1.0
READ_TIMEOUT = 5.0


def missing_hints(statuses: Sequence[NodeStatus], running: set[str]) -> str:
    """Say which node still holds hints, or cannot be asked; "" when none does."""
    for status in statuses:
        if status.name not in running:
            continue
        if status.state != "up":
            return f"{status.name} is not responding"
        if status.hints_pending:
            return f"{status.name} holds {status.hints_pending} hints"
    return ""


def missing_peers(statuses: Sequence[NodeStatus], running: set[str]) -> str:
    """Say which running node is not ready or doubts another one; "" when none does."""
    for status in statuses:
        if status.name not in running:
            continue
        if not status.ready:
            return f"{status.name} is not ready"
        if status.recovering:
            return f"{status.name} is recovering lost data"
        for peer in status.peers:
            # A removed node keeps its name, which a running one may have taken since.
            is_running = peer.name in running and peer.state != "left"
            if is_running and (peer.state != "alive" or not peer.connected):
                link = "connected" if peer.connected else "not connected"
                return f"{status.name} reports {peer.name} as {peer.state}, {link}"
    return ""


def missing_equality(statuses: Sequence[NodeStatus], running: set[str], within: float) -> str:
    """Say which running nodes were not found equal in the last seconds; "" when all were."""
    pairs = equal_ago_of_pairs([status for status in statuses if status.name in running])
    left = [pair for pair, ago in pairs.items() if ago is None or ago > within]
    if not left:
        return ""
    return (
        f"{len(left)} of {len(pairs)} pairs of nodes are not confirmed in sync, such as "
        f"{' and '.join(left[0])}"
    )


def differing(client: Client, bucket: str, keys: Sequence[bytes]) -> list[bytes]:
    """Read keys from all their owners; return those whose owners did not all say the same.

    The read repairs what differs, so that a later one can find them equal.
    """
    try:
        outcomes = client.bucket(bucket).get_many(
            keys,
            r="all",
            sloppy=False,
            read_repair="background",
            explain=True,
            timeout=READ_TIMEOUT,
        )
    except BatchError as error:
        outcomes = error.results
    return [key for key in keys if not _owners_are_equal(outcomes[key])]


def _owners_are_equal(outcome: GetResult[bytes] | DynakvError) -> bool:
    if isinstance(outcome, DynakvError) or outcome.explain is None:
        return False
    kinds = {event.event for event in outcome.explain.events}
    # An owner that has nothing sends no digest; that it is behind is known when all have answered.
    return outcome.all_answered and not kinds & {"digest_differs", "repair_planned"}


def hints_left(client: Client, running: set[str]) -> str:
    """Ask the nodes, and say what `missing_hints` says."""
    return missing_hints(client.admin.status(timeout=STATUS_TIMEOUT), running)


def missing_balance(client: Client, running: set[str]) -> str:
    """Say what keeps slots from being where the layout wants them; "" when they are there."""
    statuses = [s for s in client.admin.status(timeout=STATUS_TIMEOUT) if s.name in running]
    silent = [f"{status.name} is not responding" for status in statuses if status.state != "up"]
    return ", ".join(silent or missing_moves(client.layout, statuses))


class _Convergence:
    """What is known of a cluster on its way to "converged"; without keys, all are compared."""

    def __init__(self, client: Client, bucket: str, keys: Sequence[bytes]) -> None:
        self._client = client
        self._bucket = bucket
        # A strong read does not hear all owners.
        self._has_keys = bool(keys) and client.bucket(bucket).properties.conflict != "strong"
        self._pending = list(keys)
        self._settled_at: float | None = None

    def missing(self, running: set[str]) -> str:
        """Say what is missing; "" when nothing is."""
        asked_at = monotonic()
        statuses = self._client.admin.status(timeout=STATUS_TIMEOUT)
        if missing := missing_hints(statuses, running) or missing_peers(statuses, running):
            self._settled_at = None
            return missing
        if self._has_keys:
            self._pending = differing(self._client, self._bucket, self._pending)
            return f"the replicas of {len(self._pending)} keys differ" if self._pending else ""
        if self._settled_at is None:  # what came home until now may have come after a comparison
            self._settled_at = monotonic()
        return missing_equality(statuses, running, asked_at - self._settled_at)


class ClusterWaits(ClusterFaults):
    """The waiting methods of `LocalCluster`."""

    def wait_until(
        self,
        condition: Literal["ready", "hints_drained", "converged", "rebalanced"]
        | Callable[[], object],
        *,
        timeout: Seconds = 30.0,
        keys: Iterable[Key] = (),
        bucket: str = "default",
    ) -> None:
        """Wait until the cluster reaches a named state, or until `condition()` is true.

        "ready"
            All running nodes are ready and connected to every node that they can reach.
        "hints_drained"
            No running node holds a hint. Hints on stopped nodes are not counted, and ongoing writes
            may create new hints at any time.
        "converged"
            All running nodes are connected, none holds a hint, is recovering or suspects another,
            and anti-entropy has since found every pair in sync. This takes a few seconds. With
            `keys`, only those keys are compared, without waiting for anti-entropy: each is read
            from all its owners, which triggers read repair, until they agree. In a strong bucket,
            `keys` has no effect.
        "rebalanced"
            No slots are moving, and no running node holds data that it does not own.

        Parameters
        ----------
        timeout : float, seconds, or timedelta
        keys, bucket : iterable of str or bytes, str
            The keys that "converged" reads, and their bucket. Without keys, nothing is read.

        Raises
        ------
        ConfigError
            If "converged" is used without keys while ``anti_entropy=False``.
        RequestTimeout
            If the condition is not met within `timeout` seconds. The message says what is missing.

        Examples
        --------
        >>> cluster.wait_until("converged")
        >>> cluster.wait_until("converged", keys=["cart:42"])
        """
        patience = as_seconds("timeout", timeout)
        end = monotonic() + patience
        if callable(condition):
            while not condition():
                if monotonic() > end:
                    raise RequestTimeout(f"{condition!r} was not true within {patience:g} s")
                time.sleep(0.01)
        elif condition == "ready":
            for index, node in enumerate(self._nodes):
                if node.running and index not in self._paused:
                    node.wait_ready(max(0.01, end - monotonic()), self._reachable(index))
        elif condition in ("hints_drained", "converged", "rebalanced"):
            with self._observer() as client:
                look = {
                    "hints_drained": partial(hints_left, client),
                    "rebalanced": partial(missing_balance, client),
                }.get(condition) or self._convergence(client, bucket, keys).missing
                while missing := look({node.name for node in self._nodes if node.running}):
                    if monotonic() > end:
                        raise RequestTimeout(f"not {condition} within {patience:g} s: {missing}")
                    time.sleep(0.02)
        else:
            raise ConfigError(
                f'condition is {condition!r}; use "ready", "hints_drained", "converged", '
                '"rebalanced" or a function'
            )

    def _convergence(self, client: Client, bucket: str, keys: Iterable[Key]) -> _Convergence:
        encoded = [encode_key(key) for key in keys]
        if not encoded and not all(node.config.anti_entropy for node in self._nodes):
            raise ConfigError(
                "anti-entropy is off, so replicas are not compared; specify the keys to read: "
                'wait_until("converged", keys=[...])'
            )
        return _Convergence(client, bucket, encoded)

    def _observer(self) -> Client:
        raise NotImplementedError
