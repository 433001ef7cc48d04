"""Ordinary Python programs, against redis-py with hiredis on Valkey: ``./dev bench python``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import asyncio
import multiprocessing
import random
import statistics
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from multiprocessing.pool import Pool
from pathlib import Path
from typing import Any, NamedTuple

import dynakv
import redis
import redis.asyncio
from paired import alternate, ratios, summary
from peer_servers import NODES, Servers, cpu_seconds, valkey

KEYS = [f"user:{number}" for number in range(20_000)]
VALUE = random.Random(1).randbytes(500).hex().encode()
VERBS = ("Get", "Overwrite", "Get and put")


class Shape(NamedTuple):
    name: str
    processes: int = 1
    threads: int = 1
    tasks: int = 0


SHAPES = (
    Shape("one call at a time"),
    Shape("16 threads", threads=16),
    Shape("8 processes", processes=8),
    Shape("64 tasks", tasks=64),
)


class Job(NamedTuple):
    is_valkey: bool
    servers: Servers
    verb: str
    shape: Shape
    seconds: float


def set_and_wait(client: Any, key: str) -> Any:
    return client.pipeline(transaction=False).set(key, VALUE).wait(1, 0).execute()


def call_blocking(job: Job, client: Any, key: str) -> None:
    got = None if job.verb == "Overwrite" else client.get(key)
    if job.verb == "Get":
        assert got if job.is_valkey else got.values
    elif job.is_valkey:
        set_and_wait(client, key)
    elif got is None:
        client.put(key, VALUE, overwrite=True)
    else:
        client.put(key, VALUE, context=got.context)


async def call_async(job: Job, client: Any, key: str) -> None:
    got = None if job.verb == "Overwrite" else await client.get(key)
    if job.verb == "Get":
        assert got if job.is_valkey else got.values
    elif job.is_valkey:
        await set_and_wait(client, key)
    elif got is None:
        await client.put(key, VALUE, overwrite=True)
    else:
        await client.put(key, VALUE, context=got.context)


def keys_until(end: float) -> Iterator[str]:
    while time.perf_counter() < end:
        yield random.choice(KEYS)


def run_threads(job: Job, call: Callable[[str], None]) -> tuple[int, float]:
    with ThreadPoolExecutor(job.shape.threads) as threads:
        list(threads.map(call, KEYS[: job.shape.threads]))
        ends, cpu = [time.perf_counter() + job.seconds] * job.shape.threads, time.process_time()
        count = sum(threads.map(lambda end: len([*map(call, keys_until(end))]), ends))
        return count, time.process_time() - cpu


async def run_tasks(job: Job, call: Callable[[str], Awaitable[None]]) -> tuple[int, float]:
    await asyncio.gather(*map(call, KEYS[: job.shape.tasks]))
    end, cpu = time.perf_counter() + job.seconds, time.process_time()

    async def work() -> int:
        return len([await call(key) for key in keys_until(end)])

    count = sum(await asyncio.gather(*(work() for _ in range(job.shape.tasks))))
    return count, time.process_time() - cpu


def run_process(job: Job) -> tuple[int, float]:
    """Return the number of operations, and the CPU seconds that they took here."""
    addresses = job.servers.addresses
    url = f"redis://{addresses[0]}"

    async def with_tasks() -> tuple[int, float]:
        opening = redis.asyncio.from_url(url) if job.is_valkey else dynakv.connect_async(addresses)
        async with opening as client:
            return await run_tasks(job, partial(call_async, job, client))

    if job.shape.tasks:
        return asyncio.run(with_tasks())
    with redis.from_url(url) if job.is_valkey else dynakv.connect(addresses) as client:
        return run_threads(job, partial(call_blocking, job, client))


def measure(pool: Pool, job: Job) -> tuple[float, float, float]:
    """Return the rate, and the clients' and the servers' microseconds for one operation."""
    before = cpu_seconds(job.servers.pids)
    results = pool.map(run_process, [job] * job.shape.processes, 1)
    count, cpu = map(sum, zip(*results, strict=True))
    servers = cpu_seconds(job.servers.pids) - before
    return count / job.seconds, 1e6 * cpu / count, 1e6 * servers / count


def print_row(pool: Pool, ours: Job, theirs: Job, rounds: int) -> None:
    sides = alternate(partial(measure, pool, ours), partial(measure, pool, theirs), rounds)
    medians = [list(map(statistics.median, zip(*side, strict=True))) for side in sides]
    cells = [
        f"{ours.verb}, {ours.shape.name}",
        *(f"{float(f'{rate:.3g}'):,.0f}" for rate, _, _ in medians),
        summary(ratios(*([rate for rate, _, _ in side] for side in sides))),
        *(f"{client:,.0f} + {servers:,.0f}" for _, client, servers in medians),
    ]
    print(f"| {' | '.join(cells)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2, help="of each round")
    arguments = parser.parse_args()
    if not redis.utils.HIREDIS_AVAILABLE:
        raise SystemExit("hiredis is not installed")
    with (
        tempfile.TemporaryDirectory() as home,
        valkey(Path(home)) as peer,
        dynakv.LocalCluster(NODES, mode="process") as cluster,
        multiprocessing.get_context("spawn").Pool(8) as pool,
    ):
        cluster.client().put_many(dict.fromkeys(KEYS, VALUE), w="all", timeout=60)
        redis.from_url(f"redis://{peer.addresses[0]}").mset(dict.fromkeys(KEYS, VALUE))
        own = Servers([node.pid for node in cluster.nodes], cluster.addresses)
        print("| Workload | DynaKV/s | Valkey/s | Ratio (range) | DynaKV's CPU, µs | Valkey's |")
        print("|---" * 6 + "|")
        for shape in SHAPES:
            for verb in VERBS:
                jobs = (Job(it is peer, it, verb, shape, arguments.seconds) for it in (own, peer))
                print_row(pool, *jobs, arguments.rounds)


if __name__ == "__main__":
    main()
