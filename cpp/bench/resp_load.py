"""What the benchmarks of the Redis protocol share: one load generator for both stores."""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

import dynakv
import peer_servers
from paired import summary
from peer_report import median_of
from peer_servers import Servers
from peers import BUILD, VALUE, Load, alternate_loads

from tests.resp_client import RespClient, encode

PROGRAM = str(BUILD / "release/bin/dynakv_socket_load")
#: The generator replaces each run of six number signs by a random key number.
KEY = "key:######"
KEYS = 10_000
CONNECTIONS = 50
WAIT = encode("WAIT", 1, 0)
GET = encode("GET", KEY)
SET = encode("SET", KEY, VALUE)

Consistency = Literal["eventual", "strong"]


def parse_arguments(description: str | None, parts: list[str]) -> argparse.Namespace:
    """Read the command line; `only` is the parts to run."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--only", choices=parts, action="append", help="may be repeated")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="of each round")
    arguments = parser.parse_args()
    arguments.only = arguments.only or parts
    return arguments


def servers_of(cluster: dynakv.LocalCluster) -> Servers:
    """Return the running nodes, with their Redis ports."""
    nodes = [node for node, runs in zip(cluster.nodes, cluster.running, strict=True) if runs]
    return Servers([each.pid for each in nodes if each.pid], [each.resp_address for each in nodes])


def fill(servers: Servers) -> None:
    """Give every key a value."""
    with RespClient(servers.addresses[0]) as client:
        client.value("MSET", *(word for i in range(KEYS) for word in (f"key:{i:06}", VALUE)))


@contextmanager
def our_cluster(consistency: Consistency) -> Iterator[dynakv.LocalCluster]:
    """Run three node processes with the default settings, and fill their database."""
    with dynakv.LocalCluster(
        3, mode="process", resp=True, resp_consistency=consistency, http_api=True
    ) as cluster:
        fill(servers_of(cluster))
        yield cluster


@contextmanager
def peer() -> Iterator[Servers]:
    """Run Valkey, and fill its database."""
    with tempfile.TemporaryDirectory() as home, peer_servers.valkey(Path(home)) as servers:
        fill(servers)
        yield servers


def proposer_of(cluster: dynakv.LocalCluster) -> int:
    """Return the index of the node that orders the commands of strong database 0."""
    with cluster.client() as kv:
        return int(kv.bucket("db0").put("probe", b"", explain=True).explain.coordinator[1:])


@dataclass(frozen=True)
class Rounds:
    """Compares loads in alternating rounds."""

    count: int
    seconds: float

    def load(self, servers: Servers, requests: list[bytes], *, waits: bool = False) -> Load:
        """Return the load that sends the requests as one pipeline, with a last WAIT if `waits`."""
        sizes = map(str, (CONNECTIONS, len(requests) + waits, self.seconds, KEYS))
        sent = b"".join(requests) + (WAIT if waits else b"")
        return Load(servers, [PROGRAM, *sizes, *servers.addresses], sent, len(requests))

    def compare(self, name: str, ours: Load, theirs: Load) -> None:
        """Print a row of the table that `print_head` begins."""
        results = alternate_loads(ours, theirs, self.count)
        medians = [median_of(each) for each in results]
        cells = [
            name,
            *(f"{float(f'{each.rate:.3g}'):,.0f}" for each in medians),
            summary([a.rate / b.rate for a, b in zip(*results, strict=True)]),
            *(f"{1e6 * each.server_cores / each.rate:.1f}" for each in medians),
        ]
        print(f"| {' | '.join(cells)} |", flush=True)

    def against_peer(
        self, name: str, stores: tuple[Servers, Servers], requests: list[bytes]
    ) -> None:
        """Compare writes. The peer's pipelines end in a wait for one replica."""
        ours, theirs = stores
        self.compare(name, self.load(ours, requests), self.load(theirs, requests, waits=True))


def print_head() -> None:
    """Print what precedes the rows. CPU time is that of all servers, for each command."""
    print("| Workload | DynaKV/s | Other/s | Ratio (range) | DynaKV's CPU, µs | Other's CPU, µs |")
    print("|---|---|---|---|---|---|")
