"""Python's puts and gets against Cassandra with its Python driver: ``./dev bench leaderless``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import random
import statistics
import time
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

import dynakv
from cassandra_session import start_cassandra
from paired import alternate, ratios, summary
from peer_servers import NODES, cpu_seconds
from peers import wait_until_quiet

KEYS = 20_000
SIZES = (100, 10_000)
IN_FLIGHT = 64
TIMEOUT_S = 60

#: A key, and for a put its value.
Requests = Iterator[tuple[bytes, ...]]


class Workload(NamedTuple):
    verb: str
    size: int
    in_flight: int


SUSTAINED = Workload("put", 10_000, IN_FLIGHT)


class Figures(NamedTuple):
    rate: float
    median_ms: float
    p99_ms: float
    cpu_us: float


def requests_of(verb: str, size: int) -> list[tuple[bytes, ...]]:
    """Return one for each key, in a random order. Values compress to half."""
    draw = random.Random(size)
    keys = [b"%d:%d" % (size, number) for number in draw.sample(range(KEYS), KEYS)]
    if verb == "get":
        return [(key,) for key in keys]
    return [(key, draw.randbytes(size // 2) + bytes(size // 2)) for key in keys]


class DynaKV:
    """One request at a time uses the blocking client, and more use that for asyncio."""

    def __init__(self, stack: ExitStack) -> None:
        cluster = stack.enter_context(dynakv.LocalCluster(NODES, mode="process"))
        self.pids = [node.pid for node in cluster.nodes]
        self._runner = stack.enter_context(asyncio.Runner())
        client = self._runner.run(cluster.client_async())
        stack.callback(lambda: self._runner.run(client.aclose()))
        # Each has its own keys, because a put replaces only what its session has seen.
        self._blocking = cluster.client().bucket("alone", timeout=TIMEOUT_S)
        self._async = client.session().bucket("many", timeout=TIMEOUT_S)

    def fill(self, puts: list[tuple[bytes, ...]]) -> None:
        self._blocking.put_many(dict(puts))
        self.run("put", iter(puts), IN_FLIGHT)

    def run(self, verb: str, requests: Requests, in_flight: int) -> list[float]:
        """Return the latencies."""
        call = getattr(self._blocking if in_flight == 1 else self._async, verb)
        latencies = []

        async def work() -> None:
            for request in requests:
                began = time.perf_counter()
                result = await call(*request)
                assert verb == "put" or result.value
                latencies.append(time.perf_counter() - began)

        async def work_together() -> None:
            await asyncio.gather(*(work() for _ in range(in_flight)))

        if in_flight > 1:
            self._runner.run(work_together())
        for request in requests:
            began = time.perf_counter()
            result = call(*request)
            assert verb == "put" or result.value
            latencies.append(time.perf_counter() - began)
        return latencies


class Cassandra:
    """Each reply's callback sends the next prepared statement: the driver's fastest way."""

    def __init__(self, stack: ExitStack) -> None:
        self.pids, session = start_cassandra(stack, TIMEOUT_S)
        self._session = session
        session.execute("CREATE TABLE bench.kv (k blob PRIMARY KEY, v blob)")
        self._statements = {
            "put": session.prepare("INSERT INTO bench.kv (k, v) VALUES (?, ?)"),
            "get": session.prepare("SELECT v FROM bench.kv WHERE k = ?"),
        }

    def fill(self, puts: list[tuple[bytes, ...]]) -> None:
        self.run("put", iter(puts), IN_FLIGHT)

    def run(self, verb: str, requests: Requests, in_flight: int) -> list[float]:
        """Return the latencies."""
        latencies = []

        def send(chain: Future[None]) -> None:
            if (request := next(requests, None)) is None:
                chain.set_result(None)
                return
            done = partial(receive, chain, time.perf_counter())
            sent = self._session.execute_async(self._statements[verb], request)
            sent.add_callbacks(done, chain.set_exception)

        def receive(chain: Future[None], began: float, rows: list[object] | None) -> None:
            latencies.append(time.perf_counter() - began)
            send(chain) if verb == "put" or rows else chain.set_exception(KeyError())

        chains: list[Future[None]] = [Future() for _ in range(in_flight)]
        for chain in chains:
            send(chain)
        for chain in chains:
            chain.result()
        return latencies


def measure(
    store: DynaKV | Cassandra, load: Workload, requests: Requests, seconds: float
) -> Figures:
    cpu, began = cpu_seconds(store.pids), time.perf_counter()
    timely = itertools.takewhile(lambda _: time.perf_counter() < began + seconds, requests)
    latencies = sorted(store.run(load.verb, timely, load.in_flight))
    count = len(latencies)
    return Figures(
        count / (time.perf_counter() - began),
        *(1e3 * latencies[int(count * share)] for share in (0.5, 0.99)),
        1e6 * (cpu_seconds(store.pids) - cpu) / count,
    )


def print_row(load: Workload, ours: list[Figures], theirs: list[Figures]) -> None:
    both = [Figures(*map(statistics.median, zip(*each, strict=True))) for each in (ours, theirs)]
    cells = [
        f"{load.verb.title()}, {load.size:,} B, {load.in_flight}",
        *(f"{float(f'{each.rate:.3g}'):,.0f}" for each in both),
        summary(ratios((each.rate for each in ours), (each.rate for each in theirs)), 1),
        *(f"{each.median_ms:.3g} and {each.p99_ms:.3g}" for each in both),
        *(f"{each.cpu_us:,.0f}" for each in both),
    ]
    print(f"| {' | '.join(cells)} |", flush=True)


def print_sustained() -> None:
    """Short rounds would leave out the compactions, which are much of the cost."""
    with ExitStack() as stack:
        store, puts = DynaKV(stack), requests_of(*SUSTAINED[:2])
        store.fill(puts)
        print(measure(store, SUSTAINED, itertools.cycle(puts), 60))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=3, help="of each round")
    parser.add_argument("--warm-up", type=float, default=600, help="seconds of load on Cassandra")
    parser.add_argument("--sustained", action="store_true", help="only DynaKV's 10 KB puts")
    arguments = parser.parse_args()
    if arguments.sustained:
        print_sustained()
        return
    loads = list(map(Workload._make, itertools.product(("put", "get"), SIZES, (1, IN_FLIGHT))))
    requests = {(verb, size): requests_of(verb, size) for verb in ("put", "get") for size in SIZES}
    endless = {kind: itertools.cycle(each) for kind, each in requests.items()}
    with ExitStack() as stack:
        ours, theirs = DynaKV(stack), Cassandra(stack)
        for store, size in itertools.product((ours, theirs), SIZES):
            store.fill(requests["put", size])
        for load in loads * 10:
            measure(theirs, load, endless[load[:2]], arguments.warm_up / 10 / len(loads))

        def run(store: DynaKV | Cassandra, load: Workload) -> Figures:
            wait_until_quiet(ours.pids + theirs.pids)
            return measure(store, load, endless[load[:2]], arguments.seconds)

        print(
            "| Workload, in flight | DynaKV/s | Cassandra/s | Ratio (range) "
            "| DynaKV's median and p99, ms | Cassandra's | DynaKV's CPU, µs | Cassandra's |\n"
            + "|---" * 8
            + "|"
        )
        loads.remove(SUSTAINED)
        for load in loads:
            sides = (partial(run, store, load) for store in (ours, theirs))
            print_row(load, *alternate(*sides, arguments.rounds))


if __name__ == "__main__":
    main()
