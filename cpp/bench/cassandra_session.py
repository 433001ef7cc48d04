"""Cassandra's Python driver in its fastest configuration, at the level QUORUM."""

from __future__ import annotations

import socket
import tempfile
from contextlib import ExitStack
from pathlib import Path

from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, Session
from cassandra.io.libevreactor import LibevConnection
from cassandra.query import tuple_factory
from cassandra_servers import HOSTS, cassandra
from peer_servers import NODES, wait_for


def start_cassandra(stack: ExitStack, timeout: float) -> tuple[list[int], Session]:
    """Return the IDs of the servers' processes, and a session. The keyspace is ``bench``."""
    home = stack.enter_context(tempfile.TemporaryDirectory())
    servers = stack.enter_context(cassandra(Path(home)))
    profile = ExecutionProfile(
        consistency_level=ConsistencyLevel.QUORUM,
        request_timeout=timeout,
        row_factory=tuple_factory,
    )
    cluster = Cluster(
        HOSTS,
        port=int(servers.addresses[0].rpartition(":")[2]),
        execution_profiles={EXEC_PROFILE_DEFAULT: profile},
        connection_class=LibevConnection,
        sockopts=[(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)],
        protocol_version=4,  # version 5 has checksums, which the driver computes in Python
        compression=False,
    )
    session = stack.enter_context(cluster).connect(wait_for_all_pools=True)
    wait_for("Cassandra's ring", lambda: len(session.get_pool_state()) == NODES)
    session.execute(
        "CREATE KEYSPACE bench WITH replication = "
        f"{{'class': 'SimpleStrategy', 'replication_factor': {NODES}}}"
    )
    return servers.pids, session
