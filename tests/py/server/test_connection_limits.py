"""Connections leave a node its file descriptors, and oversized requests leave it connected."""

import os
import resource
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import dynakv
import pytest

LIMIT = 256


def connect(address):
    host, _, port = address.rpartition(":")
    return socket.create_connection((host, int(port)), timeout=30)


def ping(connection):
    with suppress(ConnectionError):
        connection.sendall(b"PING\r\n")
        return connection.recv(7) == b"+PONG\r\n"
    return False


@pytest.fixture
def server():
    """Yield a node in a process of its own, and the ID of that process."""
    with dynakv.LocalCluster(
        1, mode="process", resp=True, resp_consistency="eventual", http_api=True
    ) as cluster:
        with connect(cluster.resp_addresses[0]) as connection:
            connection.sendall(b"INFO server\r\nQUIT\r\n")
            text = connection.makefile().read()
        yield cluster, int(text.partition("process_id:")[2].split()[0])


def free_descriptors(pid):
    return LIMIT - sum(int(each.name) < LIMIT for each in Path(f"/proc/{pid}/fd").iterdir())


@pytest.mark.slow
def test_idle_connections_to_all_ports_leave_room_for_files_and_clients(server, wait_until):
    cluster, pid = server
    kv = cluster.client()
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (LIMIT, LIMIT))
    with ExitStack() as stack:
        for addresses in (cluster.resp_addresses, cluster.http_addresses, cluster.addresses):
            last = [stack.enter_context(connect(addresses[0])) for _ in range(200)][-1]
        assert last.recv(1) == b""
        assert free_descriptors(pid) >= LIMIT // 16
        kv.put("k", os.urandom(100))
        wait_until(lambda: ping(stack.enter_context(connect(cluster.resp_addresses[0]))))


@pytest.mark.slow
def test_a_lowered_limit_closes_connections_of_front_ends(server, wait_until):
    cluster, pid = server
    with ExitStack() as stack:
        for _ in range(300):
            assert ping(stack.enter_context(connect(cluster.resp_addresses[0])))
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (LIMIT, LIMIT))
        wait_until(lambda: free_descriptors(pid) >= LIMIT // 8)
        with connect(cluster.resp_addresses[0]) as late:
            assert late.recv(100) == b"-ERR max number of clients reached\r\n"
        cluster.client().put("k", b"v")


def test_clients_beyond_the_setting_are_told_so_and_peers_do_not_count():
    with dynakv.LocalCluster(2, n=2, client_count_max=3) as cluster:
        with ExitStack() as stack:
            kv = stack.enter_context(dynakv.connect(cluster.addresses))
            assert "limit of 3 clients" in connect_until_refused(stack, cluster.addresses[0])
            cluster.kill(1)
            cluster.restart(1)
            assert kv.put("k", b"v", w="all").strict
        dynakv.connect(cluster.addresses[0]).close()


@pytest.mark.slow
def test_clients_leave_descriptors_for_a_new_peer(server, tmp_path, wait_until):
    cluster, pid = server
    kv = cluster.client()
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (100, 100))
    with ExitStack() as stack:
        assert "ulimit -n" in connect_until_refused(stack, cluster.addresses[0])
        config = cluster.nodes[0].config.changed(
            name="new", data_dir=str(tmp_path), listen="127.0.0.1:0", resp="", http_api=False
        )
        stack.enter_context(dynakv.Node(config.changed(contact_points=cluster.addresses)))
        wait_until(lambda: any(peer.connected for peer in kv.admin.status()[0].peers))


def connect_until_refused(stack, address):
    try:
        for _ in range(100):
            stack.enter_context(dynakv.connect(address, connect_timeout=1))
    except dynakv.NoNodesAvailable as error:
        return str(error)
    return "none was refused"


@pytest.mark.parametrize("size", [(16 << 20) + 1, 18 << 20])
def test_a_merge_beyond_the_limit_is_refused_by_name(kv, key, size):
    batch = kv._connection.native.merge([(b"default", key.encode(), bytes(size))], 10)
    batch.wait()
    (error,) = batch.take_writes()
    assert isinstance(error, dynakv.ValueTooLarge)
    assert "16 MiB" in str(error)


SHARDED_NODE = """
import resource, sys
from contextlib import ExitStack
import dynakv

resource.setrlimit(resource.RLIMIT_NOFILE, (int(sys.argv[2]),) * 2)
config = dynakv.NodeConfig(name="a", data_dir=sys.argv[1], n=1, r=1, w=1, resp="127.0.0.1:0")
with ExitStack() as stack:
    nodes = [stack.enter_context(dynakv.Node(each)) for each in config.for_shards(2)]
    for node in nodes:
        node.bootstrap([each.member for each in nodes])
    for node in nodes:
        node.wait_ready(30, peers=1)
    print(*(node.resp_address for node in nodes), flush=True)
    sys.stdin.read()
"""


@pytest.mark.slow
def test_shards_share_the_descriptors_of_their_process(tmp_path):
    command = [sys.executable, "-c", SHARDED_NODE, tmp_path, str(LIMIT)]
    with ExitStack() as stack:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        process = stack.enter_context(subprocess.Popen(command, **pipes))
        addresses = process.stdout.readline().split()
        first = [stack.enter_context(connect(address)) for address in addresses]
        assert list(map(ping, first)) == [True, True]
        served = [ping(stack.enter_context(connect(addresses[i % 2]))) for i in range(LIMIT)]
        assert not all(served)
        assert free_descriptors(process.pid) >= LIMIT // 16
        for connection in first:
            connection.sendall(b"SET k v\r\n")
            assert connection.recv(100) == b"+OK\r\n"
