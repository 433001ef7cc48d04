"""A cluster that serves the Redis protocol and the HTTP API."""

import shutil
import socket
from contextlib import ExitStack

import dynakv
import pytest

from tests.resp_client import RespClient


@pytest.fixture(scope="session")
def served():
    """Yield four nodes, so that every key has a node that does not own it."""
    buckets = {"typed": {"conflict": "crdt"}, "votes": {"conflict": "lww"}}
    with dynakv.LocalCluster(
        4, storage="memory", buckets=buckets, resp=True, resp_consistency="eventual", http_api=True
    ) as it:
        yield it


@pytest.fixture
def resp(served):
    """Yield a connection to an empty database 0."""
    with RespClient(served.resp_addresses[0]) as client:
        assert client("FLUSHALL") == ("+", b"OK")
        yield client


@pytest.fixture(scope="session")
def served_strong():
    """Yield four nodes whose Redis databases are strong."""
    options = {"resp": True, "resp_consistency": "strong", "script_timeout": 1, "http_api": True}
    with dynakv.LocalCluster(4, storage="memory", **options) as it:
        yield it


@pytest.fixture
def connect_strong(served_strong):
    """Return ``connect_strong(node=0)``: a connection to the empty strong database 0."""
    with ExitStack() as stack:

        def connect(node=0):
            return stack.enter_context(RespClient(served_strong.resp_addresses[node]))

        first = connect()
        assert (first("SET", "k", 1), first("FLUSHALL")) == (("+", b"OK"),) * 2
        yield connect


@pytest.fixture
def strong(connect_strong):
    return connect_strong()


@pytest.fixture
def strong_url(served_strong, strong):
    return f"redis://{served_strong.resp_addresses[1]}"


@pytest.fixture
def redis_url(served, resp):
    return f"redis://{served.resp_addresses[1]}"


class Failover:
    """A cluster with a strong database 0, and the address of a node that tests do not kill."""

    def __init__(self, cluster):
        self.cluster, self._admin = cluster, cluster.client().admin
        self._survivor = (self._find_proposer() + 1) % len(cluster)
        self.survivor = cluster.resp_addresses[self._survivor]

    def proposer(self):
        """Wait until a node other than the survivor is the only proposer, and return its index."""
        return self._find_proposer(excluded=self._survivor)

    def _find_proposer(self, excluded=None):
        def proposals():
            by_name = {it.name: it.counters for it in self._admin.status(timeout=30)}
            return [by_name[node.name]["strong_proposals"] for node in self.cluster.nodes]

        def is_found():
            before = proposals()
            client.value("INCR", "probe")
            found[:] = [index for index, now in enumerate(proposals()) if now > before[index]]
            return len(found) == 1 and found != [excluded]

        found = []
        with RespClient(self.cluster.resp_addresses[excluded or 0]) as client:
            self.cluster.wait_until(is_found, timeout=60)
        return found[0]


@pytest.fixture
def failover():
    class Cluster(dynakv.LocalCluster):
        def kill(self, index):
            """Keep the node's ports bound, or a parallel test may get one before the restart."""
            super().kill(index)
            for address in (self.addresses[index], self.resp_addresses[index]):
                holder = holders.enter_context(socket.socket())
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                holder.bind(("127.0.0.1", int(address.rpartition(":")[2])))

    with (
        ExitStack() as holders,
        Cluster(3, mode="process", resp=True, resp_consistency="strong") as cluster,
    ):
        yield Failover(cluster)


@pytest.fixture
def program():
    """Return a function that finds a program, or skips the test."""
    return lambda name: shutil.which(name) or pytest.skip(f"./dev test --all installs {name}")
