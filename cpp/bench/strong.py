"""Strong buckets against etcd and against themselves: ``./dev bench strong``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import itertools
import random
import subprocess
import tempfile
from functools import partial
from pathlib import Path

import dynakv
import peer_servers
from paired import alternate, ratios, seconds_of, summary
from peer_report import Row, print_head, print_row
from peer_servers import Servers, peak_mib, wait_for
from peers import BUILD, IN_FLIGHT, KEYS, VALUE, Load, alternate_loads, wait_until_quiet

ITEMS = 1_000_000
TRANSACTION_ITEMS = 10_000
CATCH_UP_SECONDS = 300


class Bench:
    """The parts of the benchmark, on one cluster."""

    def __init__(self, cluster: dynakv.LocalCluster, rounds: int, seconds: float) -> None:
        self._cluster, self._rounds, self._seconds = cluster, rounds, seconds
        self._kv = cluster.client(options=dynakv.RequestOptions(timeout=60))
        self._bucket = self._kv.bucket("strong")

    def rates(self) -> None:
        """Print the rates against etcd's, against plain puts, and on one hot counter."""
        plain = partial(self._load, mode="--drive")
        self._load("fill").run()
        plain("fill").run()
        print_head()
        with tempfile.TemporaryDirectory() as home, peer_servers.etcd(Path(home)) as servers:

            def etcd(verb: str, in_flight: int = IN_FLIGHT) -> Load:
                sizes = map(str, (in_flight, self._seconds, KEYS))
                return Load(
                    servers, [str(BUILD / "bench/go_load"), verb, *sizes, *servers.addresses]
                )

            etcd("fill").run()
            for verb, in_flight in (("cas", IN_FLIGHT), ("get", IN_FLIGHT), ("cas", 1)):
                self._row(
                    "etcd", verb, in_flight, self._load(verb, in_flight), etcd(verb, in_flight)
                )
        self._row("Default bucket", "put", IN_FLIGHT, self._load("put"), plain("put"))
        self._row("Many counters", "add", IN_FLIGHT, self._load("add", keys=1), self._load("add"))

    def failover(self) -> None:
        """Print how long a write takes that follows the failure of its proposer."""
        cluster = self._cluster
        proposer = self._owners(b"failover", b"strong")[0]
        for name, fail, mend in (
            ("kill -9", cluster.kill, cluster.restart),
            ("SIGSTOP", cluster.pause, cluster.resume),
        ):
            seconds = []
            for _ in range(self._rounds):
                # A node that was sick stores writes before it proposes them again.
                wait_for("the proposer", lambda: self._proposer_of("failover") == proposer)
                fail(proposer)
                seconds.append(seconds_of(lambda: self._write("failover")))
                mend(proposer)
                cluster.wait_until("converged", timeout=120)
            print(f"A write after {name} of its proposer: {summary(seconds)} s", flush=True)

    def large(self) -> None:
        """Print how an owner catches up with a large partition, and what its size costs."""
        large, small = self._bucket.collection("large"), self._bucket.collection("small")
        late = self._owners(b"large", b"strong")[-1]
        self._cluster.kill(late)
        for first in range(0, ITEMS, TRANSACTION_ITEMS):
            large.transact(partial(_fill, range(first, first + TRANSACTION_ITEMS)))
        load = self._load("item", keys=ITEMS, seconds=CATCH_UP_SECONDS).command
        with subprocess.Popen(load, stdout=subprocess.DEVNULL) as writer:
            self._cluster.restart(late)
            before = self._peak_mib(late)
            seconds = seconds_of(
                lambda: wait_for("the owner", lambda: f"n{late}" in large.put("probe", b"").acked)
            )
            if writer.poll() is not None:
                raise SystemExit("the load ended before the owner had caught up")
            writer.kill()
        print(
            f"An owner catches up with {ITEMS:,} items under load in {seconds:.0f} s; its peak "
            f"memory grows from {before} to {self._peak_mib(late)} MiB",
            flush=True,
        )
        small.transact(partial(_fill, range(100)))
        self._cluster.wait_until("converged", timeout=300)
        wait_until_quiet(self._servers().pids)
        seeds = itertools.count()
        times = alternate(
            lambda: seconds_of(partial(_swaps, large, ITEMS, next(seeds))),
            lambda: seconds_of(partial(_swaps, small, 100, next(seeds))),
            self._rounds,
        )
        print(f"A transaction on {ITEMS:,} items against one on 100: {summary(ratios(*times))}")

    def _write(self, key: str) -> dynakv.PutResult:
        return self._bucket.put(key, b"")

    def _proposer_of(self, key: str) -> int:
        return int(self._bucket.put(key, b"", explain=True).explain.coordinator[1:])

    def _owners(self, key: bytes, bucket: bytes) -> list[int]:
        return [int(name[1:]) for name in self._kv.layout.owners(key, bucket)]

    def _peak_mib(self, node: int) -> int:
        return peak_mib(self._cluster.nodes[node].pid)

    def _servers(self) -> Servers:
        nodes = self._cluster.nodes
        return Servers([n.pid for n in nodes if n.pid], [n.address for n in nodes])

    def _load(
        self,
        verb: str,
        in_flight: int = IN_FLIGHT,
        *,
        keys: int = KEYS,
        seconds: float | None = None,
        mode: str = "--drive-strong",
    ) -> Load:
        servers = self._servers()
        sizes = map(str, (in_flight, seconds or self._seconds, keys))
        program = str(BUILD / "release/bin/dynakv_bench")
        return Load(servers, [program, mode, verb, *sizes, *servers.addresses])

    def _row(self, peer: str, verb: str, in_flight: int, ours: Load, theirs: Load) -> None:
        print_row(Row(peer, verb, in_flight, *alternate_loads(ours, theirs, self._rounds)))


def _fill(numbers: range, tx: dynakv.Transaction[bytes]) -> None:
    for number in numbers:
        tx.put(f"key:{number}", VALUE.encode())


def _swap(one: str, other: str, tx: dynakv.Transaction[bytes]) -> None:
    values = tx.get(one).value, tx.get(other).value
    tx.put(one, values[1])
    tx.put(other, values[0])


def _swaps(items: dynakv.Collection[bytes], size: int, seed: int) -> None:
    chance = random.Random(seed)
    for _ in range(300):
        items.transact(partial(_swap, *(f"key:{each}" for each in chance.sample(range(size), 2))))


def main() -> None:
    """Run each part on a new cluster."""
    parts = ["rates", "failover", "large"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=parts, action="append", help="may be repeated")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="of each round")
    arguments = parser.parse_args()
    buckets = {"strong": {"conflict": "strong"}}
    for part in arguments.only or parts:
        with dynakv.LocalCluster(peer_servers.NODES, mode="process", buckets=buckets) as cluster:
            getattr(Bench(cluster, arguments.rounds, arguments.seconds), part)()


if __name__ == "__main__":
    main()
