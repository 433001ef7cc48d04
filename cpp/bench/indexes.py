"""What an index costs and how fast it answers: ``./dev bench indexes``.

Three nodes run as processes of their own. Each customer has ten records of 1 KB.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import random
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from itertools import chain, islice
from pathlib import Path

import dynakv
import peer_servers
from cassandra.cluster import Session
from cassandra.concurrent import execute_concurrent_with_args
from cassandra_session import start_cassandra
from paired import alternate, ratios, seconds_of, summary

BATCH = 40  # Cassandra refuses batches above 50 KiB
IDLE_CPU_S = 0.05
MATCHES = 10
PART = 1000
QUERIES = 1000
OVERWRITES = 20_000
PASSING = 100_000
SMALL = 100_000
TIMEOUT_S = 120
WORDS = [random.Random(seed).randbytes(16).hex() for seed in range(4096)]


def key_of(number: int) -> bytes:
    return b"order:%012d" % number


def customer_of(number: int) -> str:
    return f"customer{number // MATCHES}"


def record(number: int, state: str = "open") -> bytes:
    """Return a record of about 1 KB with 25 fields."""
    fields = {f"field{i}": WORDS[(number * (2 * i + 1) + i) % len(WORDS)] for i in range(22)}
    own = {"customer": customer_of(number), "state": state, "total": number}
    return json.dumps(fields | own, separators=(",", ":")).encode()


def parts_of(count: int) -> Iterator[range]:
    return (range(first, min(first + PART, count)) for first in range(0, count, PART))


def pass_through(addresses: list[str]) -> None:
    """Put jobs with random keys into the queried state, and then delete them."""
    with dynakv.connect(addresses, timeout=TIMEOUT_S) as kv:
        for part in parts_of(PASSING):
            keys = [random.randbytes(8).hex() for _ in part]
            kv.bucket("jobs").put_many(dict.fromkeys(keys, b'{"state":"due"}'))
            kv.bucket("jobs").delete_many(keys)


def report(name: str, figures: tuple[list[float], list[float]], unit: str) -> None:
    medians = " ".join(f"{statistics.median(each):>9,.1f} {unit}" for each in figures)
    print(f"{name:<48}{medians}  {summary(ratios(*figures))}", flush=True)


def cpu_when_idle(pids: list[int]) -> float:
    """Return the servers' CPU time once their flushes and compactions have ended."""
    used, last = peer_servers.cpu_seconds(pids), 0.0
    while used - last > IDLE_CPU_S:
        time.sleep(1)
        used, last = peer_servers.cpu_seconds(pids), used
    return used


def median_us(read: Callable[[int], int], count: int) -> float:
    """Return the median time that it takes to read the records of a random customer."""
    times = []
    for _ in range(QUERIES):
        first, begun = random.randrange(0, count, MATCHES), time.perf_counter()
        assert read(first) == MATCHES
        times.append((time.perf_counter() - begun) * 1e6)
    return statistics.median(times)


def load_cassandra(session: Session, count: int) -> None:
    """Insert the records in batches, which share their syncs."""
    insert = "INSERT INTO bench.t (k, customer, v) VALUES (?, ?, ?);"
    batch = session.prepare(f"BEGIN UNLOGGED BATCH {insert * BATCH} APPLY BATCH")
    rows = ((key_of(it), customer_of(it), record(it)) for it in range(count))
    values = ([*chain(*islice(rows, BATCH))] for _ in range(count // BATCH))
    execute_concurrent_with_args(session, batch, values, concurrency=16)


class Bench:
    """The parts of the benchmark, on one cluster."""

    def __init__(self, cluster: dynakv.LocalCluster, count: int, rounds: int) -> None:
        self._cluster, self._count, self._rounds = cluster, count, rounds
        self._kv = cluster.client(sessions=False, timeout=TIMEOUT_S)

    def _load(self, bucket: str, count: int) -> None:
        for part in parts_of(count):
            self._kv.bucket(bucket).put_many({key_of(it): record(it) for it in part})

    def _find(self, bucket: str, first: int) -> int:
        return len(
            [it.value for it in self._kv.bucket(bucket).find("customer", customer_of(first))]
        )

    def _get(self, first: int) -> int:
        found = self._kv.bucket("large").get_many(map(key_of, range(first, first + MATCHES)))
        return len([it.value for it in found.values()])

    def cpu(self) -> None:
        """Print the servers' CPU time for an overwrite with two indexes, and with none."""
        pids = [node.pid for node in self._cluster.nodes]
        self._kv.admin.create_bucket("plain")
        for index in "customer", "state":
            self._kv.admin.create_index("two", index)
        writer = self._cluster.client(timeout=TIMEOUT_S)

        def cost(bucket: str) -> float:
            state = random.randbytes(4).hex()
            parts = [{key_of(it): record(it, state) for it in p} for p in parts_of(OVERWRITES)]
            before = cpu_when_idle(pids)
            for part in parts:
                writer.bucket(bucket).put_many(part)
            return (cpu_when_idle(pids) - before) / OVERWRITES * 1e6

        costs = alternate(lambda: cost("two"), lambda: cost("plain"), self._rounds, warm_up=1)
        report("servers' CPU for an overwrite, against no index", costs, "µs")

    def churn(self) -> None:
        """Print the time of a first page while records pass through its term, and before."""
        self._kv.admin.create_index("jobs", "state")
        jobs = self._kv.bucket("jobs")
        jobs.put_many({f"last{i}": b'{"state":"due"}' for i in range(MATCHES)})

        def first_page() -> float:
            return seconds_of(lambda: list(jobs.find("state", "due", limit=MATCHES))) * 1e6

        fresh = statistics.median(first_page() for _ in range(QUERIES))
        context = multiprocessing.get_context("spawn")
        writer = context.Process(target=pass_through, args=(self._cluster.addresses,))
        writer.start()
        times, reads = [], []
        while writer.is_alive():
            times.append(first_page())
            reads.append(
                seconds_of(lambda: jobs.get_many(f"last{i}" for i in range(MATCHES))) * 1e6
            )
        after = statistics.median(first_page() for _ in range(QUERIES))
        during = statistics.median(times)
        report("first page beside passing records, against fresh", ([during], [fresh]), "µs")
        report(
            "the same, against a get_many beside them", ([during], [statistics.median(reads)]), "µs"
        )
        report("first page afterwards, against fresh", ([after], [fresh]), "µs")
        print(f"the longest took {max(times) / 1000:,.0f} ms", flush=True)

    def build(self) -> None:
        """Load the records, and print the time to index them and to scan them."""
        self._load("small", SMALL)
        self._load("large", self._count)
        self._kv.admin.create_index("small", "customer")
        scan = seconds_of(lambda: sum(1 for _ in self._kv.bucket("large").scan()))
        time.sleep(2)  # until the nodes count as idle
        pids = [node.pid for node in self._cluster.nodes]
        for pid in pids:
            Path(f"/proc/{pid}/clear_refs").write_text("5")  # resets the peak
        before = max(map(peer_servers.peak_mib, pids))
        build = seconds_of(lambda: self._kv.admin.create_index("large", "customer"))
        report("building an index, against a scan", ([build], [scan]), "s")
        peak = max(map(peer_servers.peak_mib, pids))
        report("a node's peak memory meanwhile, against before", ([peak], [before]), "MiB")
        while any(each.slots_unbuilt for each in self._kv.admin.activity().indexes):
            time.sleep(0.1)

    def _query_us(self) -> float:
        return median_us(partial(self._find, "large"), self._count)

    def queries(self) -> None:
        """Print the time of a query with ten results."""
        others = {
            "get_many of its keys": lambda: median_us(self._get, self._count),
            f"one on {SMALL:,} records": lambda: median_us(partial(self._find, "small"), SMALL),
        }
        for name, other in others.items():
            times = alternate(self._query_us, other, self._rounds, warm_up=1)
            report(f"a query, against {name}", times, "µs")

    def against_cassandra(self, warm_up: float) -> None:
        """Print the queries a second of one caller, beside a storage-attached index."""
        with ExitStack() as stack:
            _, session = start_cassandra(stack, TIMEOUT_S)
            session.execute("CREATE TABLE bench.t (k blob PRIMARY KEY, customer text, v blob)")
            session.execute("CREATE INDEX ON bench.t (customer) USING 'sai'")
            load_cassandra(session, self._count)
            select = session.prepare("SELECT k, v FROM bench.t WHERE customer = ?")

            def theirs() -> float:
                return 1e6 / median_us(
                    lambda first: len(session.execute(select, (customer_of(first),)).all()),
                    self._count,
                )

            end = time.monotonic() + warm_up
            while time.monotonic() < end:
                theirs()
            rates = alternate(lambda: 1e6 / self._query_us(), theirs, self._rounds, warm_up=1)
        report("queries, against Cassandra", rates, "/s")


def main() -> None:
    """Run all parts."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--warm-up", type=float, default=120, help="seconds of Cassandra's queries")
    parser.add_argument("--without-cassandra", action="store_true")
    arguments = parser.parse_args()
    with dynakv.LocalCluster(3, mode="process") as cluster:
        bench = Bench(cluster, arguments.records, arguments.rounds)
        bench.cpu()
        bench.churn()
        bench.build()
        bench.queries()
        if not arguments.without_cassandra:
            bench.against_cassandra(arguments.warm_up)


if __name__ == "__main__":
    main()
