"""Replication over a long link between two datacenters: ``./dev bench datacenters``.

Each row has a new cluster of 3 + 3 nodes with TLS. A client in dc1 puts random values under new
keys, at local quorum and at a fixed rate. Link bytes include both directions, headers and
background traffic, and are counted until all nodes have all keys and the link is idle again.
"""

from __future__ import annotations

import argparse
import asyncio
import gc
import math
import os
import socket
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dynakv

from tests.datacenters.cluster import Cluster
from tests.datacenters.network import LONG_LINK, Network
from tests.datacenters.timing import wait_until

VALUE_BYTES = 10_000
LINK_BYTES_PER_S = LONG_LINK.mbit_per_s * 1e6 / 8
#: Loads are fractions of the link's rate.
STEADY_LOAD, BURST_LOAD, OVERLOAD, IDLE_LOAD = 0.5, 5, 2, 0.05

#: The description, the result and the goal of each line.
Lines = Iterator[tuple[str, str, str]]


class Run:
    """A cluster and its writer."""

    def __init__(self, network: Network, cluster: Cluster, scale: float, timeout: float) -> None:
        self.network, self.cluster, self.scale, self.timeout = network, cluster, scale, timeout
        self.keys = self.errors = 0
        self.restart_count()

    def restart_count(self) -> None:
        self._link_bytes_before = self.network.link_bytes()

    def write(self, *phases: tuple[float, float]) -> float:
        """Write each load for its seconds. Return the p99 latency, counted from the due times."""
        due_times, start = [], 0.0
        for load, seconds in phases:
            rate = load * LINK_BYTES_PER_S / VALUE_BYTES
            due_times += [start + i / rate for i in range(math.ceil(rate * seconds * self.scale))]
            start += seconds * self.scale
        gc.collect()
        latencies = sorted(asyncio.run(self._write(due_times)))
        return latencies[int(len(latencies) * 0.99)]

    async def _write(self, due_times: list[float]) -> list[float]:
        latencies = []

        async def put(key: str, due: float) -> None:
            try:
                await kv.put(key, os.urandom(VALUE_BYTES))
            except dynakv.DynakvError:
                self.errors += 1
            latencies.append(time.monotonic() - due)

        client = self.cluster.connect("dc1", dynakv.connect_async)
        async with client as kv, asyncio.TaskGroup() as tasks:
            start = time.monotonic()
            for due in due_times:
                await asyncio.sleep(start + due - time.monotonic())
                self.keys += 1
                tasks.create_task(put(f"k{self.keys}", start + due))
        return latencies

    def wait_for_keys(self) -> None:
        if self.errors:
            raise RuntimeError(f"{self.errors} of {self.keys} puts failed")
        self.cluster.wait_for_metrics(self.timeout, keys=self.keys)

    def wait_until_idle(self) -> None:
        """Duplicates can still be queued when the last key has arrived."""

        def is_idle() -> bool:
            before = self.network.link_bytes()
            time.sleep(1)
            return self.network.link_bytes() - before < IDLE_LOAD * LINK_BYTES_PER_S

        self.wait_for_keys()
        self.cluster.wait_for_metrics(self.timeout, hints_pending=0)
        wait_until(is_idle, "the link is idle", self.timeout)

    def link_bytes_per_byte(self) -> float:
        self.wait_until_idle()
        return (self.network.link_bytes() - self._link_bytes_before) / (self.keys * VALUE_BYTES)


def plain_tcp_seconds(network: Network, size: int, timeout: float) -> float:
    """Return the time in which one new connection carries `size` bytes from dc1 to dc2."""
    host = network.add_host("dc2")
    with host.entered():
        listener = socket.create_server((host.ip, 0))
    listener.settimeout(timeout)
    with listener, socket.create_connection(listener.getsockname(), timeout) as sender:
        receiver, _ = listener.accept()
        receiver.settimeout(timeout)
        with receiver, receiver.makefile("rb") as stream, ThreadPoolExecutor() as pool:
            start = time.monotonic()
            pool.submit(sender.sendall, bytes(size))
            stream.read(size)
            return time.monotonic() - start


def steady(run: Run) -> Lines:
    run.write((STEADY_LOAD, 30))
    yield "Link bytes per byte written, steady", f"{run.link_bytes_per_byte():.2f}", "at most 1.3"


def burst(run: Run) -> Lines:
    run.write((BURST_LOAD, 2), (STEADY_LOAD, 30))
    ratio = run.link_bytes_per_byte()
    yield "Link bytes per byte written, after a burst", f"{ratio:.2f}", "at most 1.5"


def outage(run: Run) -> Lines:
    """The drain is timed from the first key that arrives, so it excludes reconnecting."""
    run.network.set_link(loss=1)
    run.write((STEADY_LOAD, 30))
    run.network.set_link()
    repaired, remote = time.monotonic(), run.cluster.nodes_in("dc2")
    wait_until(lambda: not all(each.reports(keys=0) for each in remote), "a key", run.timeout)
    began = time.monotonic()
    run.wait_for_keys()
    drain = time.monotonic() - began
    ratio = run.link_bytes_per_byte()
    yield "Link bytes per byte written, after an outage", f"{ratio:.2f}", "at most 2"
    size = run.keys * VALUE_BYTES
    tcp = plain_tcp_seconds(run.network, size, run.timeout)
    yield (
        "Drain rate of that backlog, against plain TCP",
        f"{tcp / drain:.2f} ({size / 1e6:.1f} MB in {drain:.1f} s against {tcp:.1f} s; "
        f"it began after {began - repaired:.1f} s)",
        "at least 0.6",
    )


def overload(run: Run) -> Lines:
    run.network.set_link(mbit_per_s=math.inf)
    baseline = run.write((OVERLOAD, 60))
    run.wait_until_idle()
    run.network.set_link()
    p99 = run.write((OVERLOAD, 60))
    errors = f"{run.errors:,} of {run.keys // 2:,}"
    yield "Failed local puts at twice the link's rate", errors, "none"
    yield (
        "Their p99, against an unlimited link",
        f"{p99 / baseline:.2f} ({1e3 * p99:,.1f} ms against {1e3 * baseline:,.1f} ms)",
        "at most 2",
    )


def wipe(run: Run) -> Lines:
    run.network.set_link(mbit_per_s=math.inf)
    run.write((1, 20))
    run.wait_until_idle()
    run.network.set_link()
    node = run.cluster.nodes[1]
    node.wipe()
    run.restart_count()
    node.start()
    run.cluster.wait_until_whole(run.timeout)
    share = f"{100 * run.link_bytes_per_byte():.1f} % of {run.keys * VALUE_BYTES / 1e6:.0f} MB"
    yield "Share of a wiped node's data that crosses the link", share, "under 10 %"


ROWS = {row.__name__: row for row in (steady, burst, outage, overload, wipe)}


def print_row(row: Callable[[Run], Lines], network: Network, scale: float, timeout: float) -> bool:
    """Return whether the row could be measured."""
    network.set_link()
    with tempfile.TemporaryDirectory() as home, Cluster(network, Path(home)) as cluster:
        cluster.start()
        run = Run(network, cluster, scale, timeout)
        try:
            run.wait_until_idle()
            run.restart_count()
            for line in row(run):
                print("|", " | ".join(line), "|", flush=True)
        except (TimeoutError, RuntimeError) as error:
            print(f"| {row.__name__} | {error} | |", flush=True)
            return False
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=ROWS, default=list(ROWS), help="rows to run")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the loads' durations")
    parser.add_argument("--timeout", type=float, default=180, help="seconds for each wait")
    given = parser.parse_args()
    gc.disable()  # its pauses would be the tail
    network = Network()
    print(
        f"| 3 + 3 nodes, {1e3 * LONG_LINK.round_trip_s:g} ms round trip, "
        f"{LONG_LINK.mbit_per_s:g} Mbit/s, values of {VALUE_BYTES // 1000} KB | Result | Goal |"
    )
    print("|---" * 3 + "|")
    measured = [print_row(ROWS[name], network, given.scale, given.timeout) for name in given.only]
    raise SystemExit(not all(measured))


if __name__ == "__main__":
    main()
