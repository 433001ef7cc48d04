"""The servers' CPU time on data that is larger than the caches: ``./dev bench large_data``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import itertools
import os
import random
import statistics
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any

import dynakv
from peer_servers import NODES, cpu_seconds
from peers import wait_until_quiet

BATCH = 200
ROUND_SECONDS = 2


class Loads:
    """Each public method makes some requests to a filled cluster, and returns their number."""

    def __init__(self, cluster: dynakv.LocalCluster, key_count: int) -> None:
        self._key_count = key_count
        self._kv = cluster.client().with_options(timeout=60)
        for first in range(0, key_count, 1000):
            self._put(f"k{number}" for number in range(first, min(first + 1000, key_count)))
        self._scanned = itertools.chain.from_iterable(self._kv.scan() for _ in itertools.count())

    def _keys(self) -> list[str]:
        return [f"k{number}" for number in random.sample(range(self._key_count), BATCH)]

    def _put(self, keys: Iterable[str], **options: Any) -> int:
        items = {key: os.urandom(500).hex().encode() for key in keys}
        return len(self._kv.put_many(items, **options))

    def get_many(self) -> int:
        return len([each.value for each in self._kv.get_many(self._keys()).values()])

    def get(self) -> int:
        return len([self._kv.get(key).value for key in self._keys()])

    def scan(self) -> int:
        return len(list(itertools.islice(self._scanned, BATCH)))

    def overwrite(self) -> int:
        return self._put(self._keys(), overwrite=True)


def read_tables(cluster: dynakv.LocalCluster, *, is_cached: bool) -> None:
    """Put the SST files into the page cache, or remove them from it."""
    for path in cluster.data_dir.rglob("*.sst"):
        with suppress(FileNotFoundError), path.open("rb") as table:
            while is_cached and table.read(1 << 20):
                pass
            if not is_cached:
                os.posix_fadvise(table.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(cluster: dynakv.LocalCluster, load: Callable[[], int], *, is_cached: bool) -> float:
    """Return the microseconds of all servers for one key."""
    pids = [node.pid for node in cluster.nodes]
    wait_until_quiet(pids, 60)
    read_tables(cluster, is_cached=is_cached)
    count, cpu, began = 0, cpu_seconds(pids), time.perf_counter()
    while time.perf_counter() - began < ROUND_SECONDS:
        count += load()
    return 1e6 * (cpu_seconds(pids) - cpu) / count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    print("| Workload | Values are in | CPU, µs |\n|---|---|---|")
    for place, settings, names in [
        ("The object cache", {"memory": "2GiB"}, ["get_many"]),
        ("The page cache", {}, ["get_many", "get", "scan", "overwrite"]),
        ("The disk", {}, ["get_many", "get"]),
    ]:
        with dynakv.LocalCluster(NODES, mode="process", **settings) as cluster:
            loads = Loads(cluster, arguments.keys)
            for name in names:
                run = partial(measure, cluster, getattr(loads, name), is_cached=place != "The disk")
                cost = statistics.median(run() for _ in range(arguments.rounds))
                print(f"| {name} | {place} | {cost:.0f} |", flush=True)


if __name__ == "__main__":
    main()
