"""Starts the other stores of the comparisons, on loopback."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.resp_client import RespClient

NODES = 3
START_SECONDS = 300


@dataclass(frozen=True)
class Servers:
    """The processes of one store, and the addresses that its clients use."""

    pids: list[int]
    addresses: list[str]


def cpu_seconds(pids: Iterable[int | str]) -> float:
    """Return the user and system time of the processes, with all their threads."""
    ticks = 0
    for pid in pids:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def peak_mib(pid: int | str | None) -> int:
    """Return the most resident memory that the process has had."""
    return int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) >> 10


def free_ports(count: int) -> list[int]:
    """Return ports that are free at this moment; none of these servers accepts port 0."""
    holders = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [holder.getsockname()[1] for holder in holders]
    for holder in holders:
        holder.close()
    return ports


def wait_for(what: str, condition: Callable[[], object]) -> None:
    """Retry until the condition is true and raises nothing."""
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        with suppress(Exception):  # each client has errors of its own
            if condition():
                return
        time.sleep(0.2)
    raise SystemExit(f"{what} did not start")


@contextmanager
def processes(commands: list[list[str]]) -> Iterator[list[int]]:
    """Run the commands, and yield their process IDs."""
    if shutil.which(commands[0][0]) is None:
        raise SystemExit(f"{commands[0][0]} is not installed")
    running = [
        subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        for command in commands
    ]
    try:
        yield [process.pid for process in running]
    finally:
        for process in running:
            process.kill()
            process.wait()


@contextmanager
def plain_redis() -> Iterator[int]:
    """Run one Redis server without persistence, and yield its port."""
    (port,) = free_ports(1)
    with processes([["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]]):
        wait_for("Redis", lambda: socket.create_connection(("127.0.0.1", port)).close() is None)
        yield port


@contextmanager
def valkey(directory: Path) -> Iterator[Servers]:
    """Run a primary and two replicas that sync every write. The address is the primary's."""
    ports = free_ports(NODES)
    commands = []
    for i, port in enumerate(ports):
        home = directory / f"r{i}"
        home.mkdir()
        options = {
            "bind": "127.0.0.1",
            "port": str(port),
            "dir": str(home),
            "protected-mode": "no",  # it would refuse other loopback addresses
            "save": "",
            "appendonly": "yes",
            "appendfsync": "always",
            # A rewrite would run on into the rounds of the other store.
            "auto-aof-rewrite-percentage": "0",
            "repl-diskless-sync-delay": "0",
        }
        words = [word for name, value in options.items() for word in (f"--{name}", value)]
        follow = ["--replicaof", "127.0.0.1", str(ports[0])] if i else []
        commands.append(["valkey-server", *words, *follow])
    primary = f"127.0.0.1:{ports[0]}"

    def has_replicas() -> bool:
        with RespClient(primary) as client:
            return bool(client("INFO", "replication")[1].count(b"state=online") == NODES - 1)

    with processes(commands) as pids:
        wait_for("Valkey", has_replicas)
        yield Servers(pids, [primary])


@contextmanager
def sentinels(
    directory: Path, primary: str, down_after_ms: int, source: str = "127.0.0.1"
) -> Iterator[Servers]:
    """Run three Sentinels that watch the primary under the name "mymaster"."""
    host, port = primary.split(":")
    ports = free_ports(NODES)
    commands = []
    for own in ports:
        path = directory / f"sentinel-{own}.conf"
        path.write_text(
            f"bind 127.0.0.1\nport {own}\nsentinel monitor mymaster {host} {port} 2\n"
            f"sentinel down-after-milliseconds mymaster {down_after_ms}\n"
            f"bind-source-addr {source}\nsentinel announce-ip 127.0.0.1\nprotected-mode no\n"
        )
        commands.append(["valkey-server", str(path), "--sentinel"])
    addresses = [f"127.0.0.1:{own}" for own in ports]

    def knows_all(address: str) -> bool:
        with RespClient(address) as client:
            known = (
                client.value("SENTINEL", each, "mymaster") for each in ("REPLICAS", "SENTINELS")
            )
            return all(len(each) == NODES - 1 for each in known)

    with processes(commands) as pids:
        wait_for("Sentinel", lambda: all(map(knows_all, addresses)))
        yield Servers(pids, addresses)


@contextmanager
def etcd(directory: Path) -> Iterator[Servers]:
    """Run three members with the default settings."""
    ports = free_ports(2 * NODES)
    addresses = [f"127.0.0.1:{port}" for port in ports[:NODES]]
    peers = [f"http://127.0.0.1:{port}" for port in ports[NODES:]]
    commands = []
    for i, peer in enumerate(peers):
        options = {
            "name": f"n{i}",
            "data-dir": str(directory / f"n{i}"),
            "listen-client-urls": f"http://{addresses[i]}",
            "advertise-client-urls": f"http://{addresses[i]}",
            "listen-peer-urls": peer,
            "initial-advertise-peer-urls": peer,
            "initial-cluster": ",".join(f"n{i}={url}" for i, url in enumerate(peers)),
        }
        commands.append(["etcd", *(f"--{name}={value}" for name, value in options.items())])
    health = ["etcdctl", "--endpoints", ",".join(addresses), "endpoint", "health"]
    with processes(commands) as pids:
        wait_for("etcd", lambda: subprocess.run(health, capture_output=True, check=True))
        yield Servers(pids, addresses)
