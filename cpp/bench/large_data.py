"""The servers' CPU time on data that is larger than the caches: ``./dev bench large_data``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from functools import partial
from typing import Any

import dynakv
from paired import alternate, ratios, summary
from peer_servers import NODES, cpu_seconds
from peers import wait_until_quiet

BATCH = 200


def count_good(outcomes: Iterable[object]) -> int:
    outcomes = list(outcomes)
    for outcome in outcomes:
        if isinstance(outcome, Exception):
            raise outcome
    return len(outcomes)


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
        return count_good(self._kv.put_many(items, **options))

    def get_many(self, **options: Any) -> int:
        return len([each.value for each in self._kv.get_many(self._keys(), **options).values()])

    def get_many_without_repair(self) -> int:
        return self.get_many(read_repair="off")

    def get(self) -> int:
        return len([self._kv.get(key).value for key in self._keys()])

    def scan(self) -> int:
        return count_good(itertools.islice(self._scanned, BATCH))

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


def serve_rounds(key_count: int, settings: dict[str, str]) -> None:
    """Run the round that each line of input names, and print its rate and its CPU time."""
    with dynakv.LocalCluster(NODES, mode="process", **settings) as cluster:
        loads, pids = Loads(cluster, key_count), [node.pid for node in cluster.nodes]
        wait_until_quiet(pids, 60)
        print("ready", flush=True)
        for name, is_cached, seconds in map(json.loads, sys.stdin):
            read_tables(cluster, is_cached=is_cached)
            count, cpu, began = 0, cpu_seconds(pids), time.perf_counter()
            while (took := time.perf_counter() - began) < seconds:
                count += getattr(loads, name)()
            figures = count / took, 1e6 * (cpu_seconds(pids) - cpu) / count
            wait_until_quiet(pids, 60)
            print(json.dumps(figures), flush=True)


class Side:
    """A cluster and its client, which may be those of another release."""

    def __init__(self, stack: ExitStack, python: str, key_count: int, **settings: str) -> None:
        own_packages = [] if python == sys.executable else ["env", "-u", "PYTHONPATH"]
        command = [*own_packages, python, __file__, "--side", json.dumps([key_count, settings])]
        self._process = stack.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        )
        if not self._process.stdout.readline():
            raise SystemExit("a cluster could not be filled")

    def round_of(self, load: str, *, is_cached: bool = True) -> Callable[[], list[float]]:
        return partial(self._run, json.dumps([load, is_cached, 2]))

    def _run(self, line: str) -> list[float]:
        print(line, file=self._process.stdin, flush=True)
        return json.loads(self._process.stdout.readline())


def print_row(rounds: int, name: str, *runs: Callable[[], list[float]]) -> None:
    sides = alternate(*runs, rounds)
    rates, costs = ([[each[column] for each in side] for side in sides] for column in (0, 1))
    cells = [f"{statistics.median(each):.0f}" for each in costs]
    cells += summary(ratios(*costs)), summary(ratios(*rates))
    print(f"| {name} | {' | '.join(cells)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--baseline", metavar="PYTHON", help="has the release to compare with")
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--side", type=json.loads, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.side:
        serve_rounds(*arguments.side)
        return
    row = partial(print_row, arguments.rounds)
    print("| Workload | Compared with | CPU, µs | Other's | Ratio of CPU | Ratio of rates |")
    print("|---" * 6 + "|")
    with ExitStack() as stack:
        ours = Side(stack, sys.executable, arguments.keys)
        without, usual = map(ours.round_of, ("get_many_without_repair", "get_many"))
        row('`get_many`, `read_repair="off"` | The default', without, usual)
        if arguments.baseline:
            both = ours, Side(stack, arguments.baseline, arguments.keys)
            for load in ("get_many", "get"):
                row(f"`{load}` | Baseline", *(side.round_of(load) for side in both))
                cold = (side.round_of(load, is_cached=False) for side in both)
                row(f"`{load}`, empty page cache | Baseline", *cold)
            for load in ("scan", "overwrite"):
                row(f"{load.title()} | Baseline", *(side.round_of(load) for side in both))
    with ExitStack() as stack:
        counts = arguments.keys, arguments.keys // 25
        both = [Side(stack, sys.executable, count, memory="2GiB") for count in counts]
        name = f'`get_many`, `memory="2GiB"` | The same on {counts[1] // 1000} MB'
        row(name, *(side.round_of("get_many") for side in both))


if __name__ == "__main__":
    main()
