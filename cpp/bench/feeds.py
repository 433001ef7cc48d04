"""What a change feed costs and delivers: ``./dev bench feeds``.

Three nodes run as processes of their own. The comparison with etcd needs Go.
"""

from __future__ import annotations

import argparse
import itertools
import multiprocessing
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import dynakv
import peer_servers
from paired import alternate, print_rates, ratios, summary

GO_LOAD = Path(__file__).resolve().parents[2] / "build/bench/go_load"
BUCKETS = {"fed": {"feed": "1GiB"}, "plain": {"conflict": "siblings"}}
VALUE = b"x" * 100
PART = 1000
ROUND = 30_000


def parts_of(numbers: range) -> Iterator[list[bytes]]:
    """Yield the keys with these numbers, a part at a time."""
    for start in range(0, len(numbers), PART):
        yield [b"key:%016d" % number for number in numbers[start : start + PART]]


def write(addresses: list[str], bucket: str, numbers: range) -> None:
    """Put new keys."""
    with dynakv.connect(addresses, sessions=False) as kv:
        for keys in parts_of(numbers):
            kv.bucket(bucket).put_many(dict.fromkeys(keys, VALUE), timeout=60)


def resident_mib() -> float:
    """Return this process's resident memory."""
    return int(Path("/proc/self/statm").read_text().split()[1]) / 256


class Bench:
    """The parts of the benchmark, on one cluster."""

    def __init__(self, cluster: dynakv.LocalCluster, rounds: int) -> None:
        self._cluster, self._rounds = cluster, rounds
        self._fed = cluster.client(sessions=False).bucket("fed")
        self._firsts = itertools.count(0, 1 << 32)

    def _fresh(self, count: int) -> range:
        return range(first := next(self._firsts), first + count)

    def _end(self) -> str:
        return list(self._fed.changes(existing=False, follow=False))[-1].cursor

    def _print(self, name: str, figures: tuple[list[float], list[float]], unit: str) -> None:
        medians = " ".join(f"{statistics.median(each):>9,.1f} {unit}" for each in figures)
        print(f"{name:<44}{medians}  {summary(ratios(*figures))}", flush=True)

    def cpu(self) -> None:
        """Print the servers' CPU time for a put with a feed, and without."""
        pids = [node.pid for node in self._cluster.nodes]

        def cost(bucket: str) -> float:
            before = peer_servers.cpu_seconds(pids)
            write(self._cluster.addresses, bucket, self._fresh(ROUND))
            return (peer_servers.cpu_seconds(pids) - before) / ROUND * 1e6

        costs = alternate(lambda: cost("fed"), lambda: cost("plain"), self._rounds, warm_up=1)
        self._print("servers' CPU for a put, against no feed", costs, "µs")

    def latency(self) -> None:
        """Print the time from a put's acknowledgement to its delivery, and that of the put."""
        batches, delivered = self._fed.changes(self._end()), threading.Semaphore(0)

        def consume() -> None:
            for _ in itertools.chain.from_iterable(batches):
                delivered.release()

        threading.Thread(target=consume, daemon=True).start()
        writer, puts, waits = self._cluster.client().bucket("fed"), [], []
        for key in next(parts_of(self._fresh(PART))):
            begun = time.perf_counter()
            writer.put(key, VALUE)
            puts.append(((acknowledged := time.perf_counter()) - begun) * 1e6)
            delivered.acquire()
            waits.append((time.perf_counter() - acknowledged) * 1e6)
            time.sleep(0.003)
        batches.close()
        medians = [statistics.median(waits)], [statistics.median(puts)]
        self._print("delivery after a put, against that put", medians, "µs")

    def backlog(self, count: int, rounds: int) -> None:
        """Print the rate at which a backlog is drained, and that of get_many for its keys."""
        cursor, numbers = self._end(), self._fresh(count)
        write(self._cluster.addresses, "fed", numbers)
        before, growth = resident_mib(), [0.0]

        def drain() -> None:
            for batch in self._fed.changes(cursor, follow=False, timeout=60):
                _ = [change.value for change in batch]
                growth[0] = max(growth[0], resident_mib() - before)

        def read() -> None:
            for keys in parts_of(numbers):
                _ = [found.value for found in self._fed.get_many(keys, timeout=60).values()]

        print_rates(f"a backlog of {count:,}, against get_many", drain, read, count, rounds)
        print(f"the reader's process grew by {growth[0]:.1f} MiB", flush=True)

    def against_etcd(self) -> None:
        """Print the changes a second from a writer to a consumer."""

        def ours() -> float:
            arguments = self._cluster.addresses, "fed", self._fresh(ROUND * 2)
            writer = multiprocessing.get_context("spawn").Process(target=write, args=arguments)
            changes = itertools.chain.from_iterable(self._fed.changes(self._end()))
            writer.start()
            keys = {next(changes).key}
            begun = time.perf_counter()
            while len(keys) < ROUND * 2:
                keys.add(next(changes).key)
            writer.join()
            return len(keys) / (time.perf_counter() - begun)

        with tempfile.TemporaryDirectory() as home, peer_servers.etcd(Path(home)) as servers:
            command = [str(GO_LOAD), "follow", "192", "3", "1000000", *servers.addresses]
            rates = alternate(
                ours, lambda: float(subprocess.check_output(command).split()[-1]), self._rounds
            )
        self._print("from writer to consumer, against etcd", rates, "/s")


def main() -> None:
    """Run all parts."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--backlog", type=int, default=1_000_000)
    arguments = parser.parse_args()
    with dynakv.LocalCluster(3, mode="process", buckets=BUCKETS) as cluster:
        bench = Bench(cluster, arguments.rounds)
        bench.latency()
        bench.cpu()
        bench.against_etcd()
        bench.backlog(arguments.backlog, 1)


if __name__ == "__main__":
    main()
