"""DynaKV against Valkey and etcd, each with a compiled client: ``./dev bench peers``.

DynaKV and one peer run at the same time and are loaded in alternating rounds. A row reports the
median and the range of the rounds' ratios. docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import dynakv
import peer_servers
from paired import alternate
from peer_report import Round, Row, draw_chart, print_head, print_row
from peer_servers import Servers, cpu_seconds

from tests.resp_client import RespClient, encode

BUILD = Path(__file__).resolve().parents[2] / "build"
KEYS = 100_000
VALUE = "x" * 100
PIPELINE = 64
IN_FLIGHT = 3 * PIPELINE
#: Servers that use fewer cores than this have finished their background work.
QUIET_CORES = 0.15


@dataclass(frozen=True)
class Load:
    """One run of a load generator."""

    servers: Servers
    command: list[str]
    requests: bytes = b""
    #: The operations in each unit of the rate that it prints.
    scale: int = 1

    def run(self) -> Round:
        """Measure from the generator's "ready" to its result."""
        pipe = subprocess.PIPE
        with subprocess.Popen(self.command, stdin=pipe, stdout=pipe) as client:
            assert client.stdin
            assert client.stdout
            client.stdin.write(self.requests)
            client.stdin.close()
            marks = []
            for _ in range(2):
                line = client.stdout.readline()
                cpu = cpu_seconds([client.pid]), cpu_seconds(self.servers.pids)
                marks.append((time.perf_counter(), *cpu))
        if client.returncode:
            raise SystemExit(f"{self.command[0]} has failed")
        seconds, own, servers = (after - before for before, after in zip(*marks, strict=True))
        return Round(float(line) * self.scale, own / seconds, servers / seconds)


class Comparison:
    """Measures the rows of each peer against one DynaKV cluster."""

    def __init__(self, ours: Servers, rounds: int, seconds: float) -> None:
        self._ours, self._rounds, self._seconds = ours, rounds, str(seconds)
        self._our_load("fill", IN_FLIGHT).run()

    def valkey(self, directory: Path) -> Iterator[Row]:
        """Yield the rows against Valkey, whose pipelines end in one wait for a replica."""
        with peer_servers.valkey(directory) as servers:
            with RespClient(servers.addresses[0]) as client:
                client("MSET", *(word for i in range(KEYS) for word in (f"key:{i:06}", VALUE)))
            put, get = encode("SET", "key:######", VALUE), encode("GET", "key:######")
            waits = {"WAIT 1": encode("WAIT", 1, 0), "WAITAOF 1 1": encode("WAITAOF", 1, 1, 0)}
            cases = [(f"Valkey, {name}", "put", put, wait) for name, wait in waits.items()]
            for in_flight in (IN_FLIGHT, 1):
                depth = min(in_flight, PIPELINE)
                for name, verb, request, wait in [*cases, ("Valkey", "get", get, b"")]:
                    # An idle replica may take a second to report its sync: no fair measure.
                    if in_flight == 1 and "WAITAOF" in name:
                        continue
                    sizes = [str(in_flight // depth), str(depth + bool(wait))]
                    program = str(BUILD / "release/bin/dynakv_socket_load")
                    command = [program, *sizes, self._seconds, str(KEYS), *servers.addresses]
                    theirs = Load(servers, command, request * depth + wait, depth)
                    yield self._row(name, verb, in_flight, theirs)

    def etcd(self, directory: Path) -> Iterator[Row]:
        """Yield the rows against etcd."""
        with peer_servers.etcd(directory) as servers:

            def load(verb: str, in_flight: int) -> Load:
                arguments = [verb, str(in_flight), self._seconds, str(KEYS), *servers.addresses]
                return Load(servers, [str(BUILD / "bench/go_load"), *arguments])

            load("fill", IN_FLIGHT).run()
            for verb in ("put", "get"):
                for in_flight in (IN_FLIGHT, 1):
                    yield self._row("etcd", verb, in_flight, load(verb, in_flight))

    def _our_load(self, verb: str, in_flight: int) -> Load:
        arguments = ["--drive", verb, str(in_flight), self._seconds, str(KEYS)]
        program = str(BUILD / "release/bin/dynakv_bench")
        return Load(self._ours, [program, *arguments, *self._ours.addresses])

    def _row(self, peer: str, verb: str, in_flight: int, theirs: Load) -> Row:
        ours = self._our_load(verb, in_flight)
        return Row(peer, verb, in_flight, *alternate_loads(ours, theirs, self._rounds))


def alternate_loads(ours: Load, theirs: Load, rounds: int) -> tuple[list[Round], list[Round]]:
    """Run each load when both stores are quiet."""

    def run(load: Load) -> Round:
        wait_until_quiet(ours.servers.pids + theirs.servers.pids)
        return load.run()

    return alternate(lambda: run(ours), lambda: run(theirs), rounds)


def wait_until_quiet(pids: list[int], seconds_max: int = 10) -> None:
    """Let compactions finish, so that the other store does not pay."""
    interval = 0.2
    for _ in range(round(seconds_max / interval)):
        before = cpu_seconds(pids)
        time.sleep(interval)
        if cpu_seconds(pids) - before <= QUIET_CORES * interval:
            return


def main() -> None:
    """Print a table, and draw its chart."""
    names = ["valkey", "etcd"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=names, action="append", help="may be repeated")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="of each round")
    parser.add_argument("--chart", type=Path, default=BUILD / "bench/peers.svg")
    arguments = parser.parse_args()
    rows = []
    with (
        tempfile.TemporaryDirectory() as home,
        dynakv.LocalCluster(peer_servers.NODES, mode="process", data_dir=home) as cluster,
    ):
        pids = [node.pid for node in cluster.nodes if node.pid is not None]
        ours = Servers(pids, [node.address for node in cluster.nodes])
        comparison = Comparison(ours, arguments.rounds, arguments.seconds)
        print_head()
        for name in arguments.only or names:
            measure: Callable[[Path], Iterator[Row]] = getattr(comparison, name)
            with tempfile.TemporaryDirectory() as directory:
                for row in measure(Path(directory)):
                    print_row(row)
                    rows.append(row)
    draw_chart(rows, arguments.chart)


if __name__ == "__main__":
    main()
