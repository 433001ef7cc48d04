"""Where nodes say they are, and how they and their clients find each other when all have moved."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import dynakv
import pytest

WaitUntil = Callable[..., None]
FreePorts = Callable[[int], list[int]]


@contextmanager
def running(directory: Path, ports: list[int], **fields: object) -> Iterator[list[dynakv.Node]]:
    """Run first members at these ports, whatever was there before."""
    members = {f"n{i}": f"127.0.0.1:{port}" for i, port in enumerate(ports)}
    with ExitStack() as stack:
        nodes = [
            dynakv.Node(
                dynakv.NodeConfig.from_fields(
                    {"name": name, "data_dir": directory / name, "listen": at, "members": members}
                    | fields
                )
            )
            for name, at in members.items()
        ]
        for node in nodes:
            stack.enter_context(node)
        for node in nodes:
            node.wait_ready(20, len(nodes) - 1)
        yield nodes


class Relay:
    """An address that stays, in front of one that changes: what a name in DNS is to a client."""

    def __init__(self) -> None:
        self.port = 0
        self.sockets = [socket.create_server(("127.0.0.1", 0))]
        self.address = f"127.0.0.1:{self.sockets[0].getsockname()[1]}"
        self.forgotten: list[socket.socket] = []
        self.threads: list[threading.Thread] = []
        self._run(self._accept)

    def __enter__(self) -> Relay:
        return self

    def __exit__(self, *_: object) -> None:
        self._end(*self.sockets)
        for thread in self.threads:
            thread.join()
        for each in self.sockets:
            each.close()

    def _run(self, work: Callable[..., None], *arguments: socket.socket) -> None:
        self.threads.append(threading.Thread(target=work, args=arguments))
        self.threads[-1].start()

    def _accept(self) -> None:
        with suppress(OSError):  # the end
            while True:
                client, _ = self.sockets[0].accept()
                self.sockets.append(client)
                try:
                    node = socket.create_connection(("127.0.0.1", self.port))
                except OSError:
                    self._end(client)
                    continue
                self.sockets.append(node)
                self._run(self._copy, client, node)
                self._run(self._copy, node, client)

    def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        with suppress(OSError):
            while data := source.recv(65536):
                if source not in self.forgotten:
                    sink.sendall(data)
        self._end(source, sink)

    @staticmethod
    def _end(*sockets: socket.socket) -> None:
        for each in sockets:
            with suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


def test_all_move_and_find_each_other_and_are_found(
    tmp_path: Path, wait_until: WaitUntil, free_ports: FreePorts
) -> None:
    old, new = free_ports(3), free_ports(3)
    with Relay() as relay, ExitStack() as stack:
        with running(tmp_path, old):
            relay.port = old[0]
            client = stack.enter_context(dynakv.connect(relay.address))
            client.put("k", b"v")
        relay.port = new[1]
        with running(tmp_path, new) as nodes:

            def knows_all() -> bool:
                with suppress(dynakv.DynakvError):
                    client.get("k", timeout=1)
                return {m.address for m in client.layout.members} == {n.address for n in nodes}

            wait_until(knows_all, timeout_s=30, what="the client learns the new addresses")
            assert client.get("k", r=3, timeout=10).value == b"v"


def test_a_client_replaces_a_connection_that_a_firewall_has_forgotten(free_ports):
    with Relay() as relay:
        (relay.port,) = free_ports(1)
        config = dynakv.NodeConfig(
            name="n0",
            storage="memory",
            listen=f"127.0.0.1:{relay.port}",
            advertise=relay.address,
            members={"n0": relay.address},
            n=1,
            r=1,
            w=1,
        )
        with dynakv.Node(config), dynakv.connect(relay.address, timeout=30) as client:
            client.put("k", b"v")
            relay.forgotten = list(relay.sockets)
            assert client.get_value("k") == b"v"


def test_a_client_keeps_its_connection_to_a_node_that_hangs():
    with dynakv.LocalCluster(1, storage="memory") as cluster, cluster.client() as client:
        client.admin.create_bucket("counts", conflict="crdt")
        cluster.pause(0)
        with ThreadPoolExecutor(1) as pool:
            increment = pool.submit(client.bucket("counts", timeout=30).counter("c").add, 1)
            with pytest.raises(dynakv.RequestTimeout):
                client.get("k", timeout=2.5)
            cluster.resume(0)
            increment.result()


def test_a_client_follows_one_member(
    tmp_path: Path, wait_until: WaitUntil, free_ports: FreePorts
) -> None:
    with running(tmp_path, free_ports(3)) as nodes, dynakv.connect(nodes[0].address) as client:
        nodes[2].stop()
        config = nodes[2].config.changed(listen=f"127.0.0.1:{free_ports(1)[0]}")
        with dynakv.Node(config) as moved:
            wait_until(
                lambda: moved.address in {member.address for member in client.layout.members},
                timeout_s=30,
                what="the client learns where n2 is now",
            )


@pytest.mark.parametrize("host", ["0.0.0.0", "[::]"])
def test_a_wildcard_is_told_to_nobody(host: str, free_ports: FreePorts) -> None:
    (port,) = free_ports(1)
    fields = {"storage": "memory", "n": 1, "r": 1, "w": 1, "insecure": True}
    config = dynakv.NodeConfig.from_fields({"listen": f"{host}:{port}"} | fields)
    with pytest.raises(dynakv.ConfigError, match="set a reachable address with advertise"):
        dynakv.Node(config).start()
    here = f"localhost:{port}"
    for changes in ({"members": {"n0": here}}, {"advertise": here}):
        with dynakv.Node(config.changed(**changes)) as node:
            if "advertise" in changes:
                node.bootstrap()
            node.wait_ready()
            assert node.address == here
            with dynakv.connect(here) as client:
                assert client.put("k", b"v").acked
                assert [member.address for member in client.layout.members] == [here]
            node.stop()
            node.start()  # it listens where it did
            assert node.address == here


def test_nobody_is_reached_at_port_0() -> None:
    fields = {"storage": "memory", "n": 1, "r": 1, "w": 1}
    for wrong in (
        {"advertise": "127.0.0.1:0"},
        {"members": {"n0": "127.0.0.1:0"}},
        {"contact_points": ("127.0.0.1:0",)},
    ):
        with pytest.raises(dynakv.ConfigError, match="specify the port"):
            dynakv.Node(dynakv.NodeConfig.from_fields(fields | wrong)).start()
    with pytest.raises(dynakv.ConfigError):
        dynakv.connect("127.0.0.1:0")


def test_a_kept_directory_says_what_differs(tmp_path: Path) -> None:
    with dynakv.LocalCluster(
        2, data_dir=tmp_path, n=2, w=1, buckets={"votes": {"conflict": "lww"}}
    ):
        pass
    with pytest.raises(
        dynakv.ConfigError, match=r"w is 1, not 2; it has separate properties for bucket 'votes'"
    ):
        dynakv.LocalCluster(2, data_dir=tmp_path, n=2, w=2)
    with pytest.raises(dynakv.ConfigError, match=r"members are n0, n1, not n0"):
        dynakv.LocalCluster(1, data_dir=tmp_path, n=1)
