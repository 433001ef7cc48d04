"""Small requests beside an application that loads the cluster: ``./dev bench neighbours``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import multiprocessing
import os
import statistics
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import NamedTuple

import dynakv
from peer_servers import peak_mib

LARGE_BYTES = 8 << 20
LARGE_KEYS = 32
SMALL_RATE = 50
LEAD_S = 2


class Neighbour(NamedTuple):
    name: str
    kind: str
    clients: int
    tasks: int = 1
    """Of each client."""
    size: int = LARGE_BYTES


NEIGHBOURS = (
    Neighbour("none", "", 0),
    Neighbour("bulk puts", "bulk", 4),
    Neighbour("48 writers of 60 KB", "write", 48, size=60_000),
    Neighbour("48 writers of 1 MiB", "write", 48, size=1 << 20),
    Neighbour("4 writers of 8 MiB", "write", 4),
    Neighbour("16 writers of 8 MiB", "write", 16),
    Neighbour("16 readers of 8 MiB", "read", 16),
    Neighbour('puts with w="all" beside a hung node', "wait", 10, 400),
)


async def _disturb(addresses: list[str], neighbour: Neighbour, seconds: float) -> Counter[str]:
    outcomes: Counter[str] = Counter()
    numbers, large = itertools.count(), os.urandom(neighbour.size)

    async def request(bucket: dynakv.AsyncBucket[bytes]) -> None:
        number = next(numbers)
        if neighbour.kind == "bulk":
            try:
                results = await bucket.put_many({f"{number}.{i}": bytes(100) for i in range(2000)})
            except dynakv.BatchError as error:
                results = error.results
            outcomes.update(r.code if isinstance(r, dynakv.DynakvError) else "ok" for r in results)
            return
        if neighbour.kind == "write":
            await bucket.put(f"large{number % LARGE_KEYS}", large, overwrite=True)
        elif neighbour.kind == "read":
            await bucket.get(f"large{number % LARGE_KEYS}")
        else:
            await bucket.put(f"line{number}", b"x", w="all")
        outcomes["ok"] += 1

    async def repeat(client: dynakv.AsyncClient) -> None:
        while time.monotonic() < end:
            try:
                await request(client.bucket("noisy"))
            except dynakv.DynakvError as error:
                outcomes[error.code] += 1

    clients = [await dynakv.connect_async(addresses) for _ in range(neighbour.clients)]
    end = time.monotonic() + seconds
    await asyncio.gather(*(repeat(client) for client in clients for _ in range(neighbour.tasks)))
    for client in clients:
        await client.aclose()
    return outcomes


def disturb(addresses: list[str], neighbour: Neighbour, seconds: float) -> tuple[float, int]:
    """Return the successful requests per second, and the number of failed ones."""
    began = time.monotonic()
    outcomes = asyncio.run(_disturb(addresses, neighbour, seconds))
    return outcomes["ok"] / (time.monotonic() - began), outcomes.total() - outcomes["ok"]


async def _timed(operation: Callable[[], Awaitable[object]]) -> float | None:
    began = time.monotonic()
    try:
        await operation()
    except dynakv.DynakvError:
        return None
    return time.monotonic() - began


async def small_requests(
    addresses: list[str], seconds: float, begin_fault: Callable[[], object]
) -> list[float | None]:
    """Return the latencies of gets and puts at a fixed rate; None for those that fail."""
    async with await dynakv.connect_async(addresses) as shop:
        await asyncio.sleep(LEAD_S / 2)
        begin_fault()
        tasks = []
        for i in range(int((LEAD_S + seconds) * SMALL_RATE)):
            key = f"cart{i // 2}"
            put, get = (lambda key=key: shop.put(key, b"x")), (lambda key=key: shop.get(key))
            tasks.append(asyncio.create_task(_timed(put if i % 2 else get)))
            await asyncio.sleep(1 / SMALL_RATE)
        latencies = await asyncio.gather(*tasks)
    return [each for i, each in enumerate(latencies) if each is None or i >= LEAD_S * SMALL_RATE]


def peak_memory_mib() -> int:
    """Of the largest child process, which is a node."""
    peaks = [0]
    for children in Path("/proc/self/task").glob("*/children"):
        for pid in children.read_text().split():
            if b"child.py" in Path(f"/proc/{pid}/cmdline").read_bytes():
                peaks.append(peak_mib(pid))
    return max(peaks)


def measure(neighbour: Neighbour, seconds: float, memory: str) -> tuple[float, str]:
    """Return the median latency of the small requests, and the rest of the row."""
    spawn = multiprocessing.get_context("spawn")
    with (
        dynakv.LocalCluster(3, mode="process", memory=memory) as cluster,
        ProcessPoolExecutor(1, spawn) as pool,
    ):
        for i in range(LARGE_KEYS if neighbour.kind == "read" else 0):
            cluster.client().bucket("noisy").put(f"large{i}", os.urandom(LARGE_BYTES), w="all")
        addresses = list(cluster.addresses)
        noise = pool.submit(disturb, addresses, neighbour, seconds + 2 * LEAD_S)
        fault = (lambda: cluster.pause(0)) if neighbour.kind == "wait" else (lambda: None)
        latencies = asyncio.run(small_requests(addresses, seconds, fault))
        rate, failed = noise.result()
        peak = peak_memory_mib()
        cluster.resume(0)
    served = [each for each in latencies if each is not None]
    return statistics.median(served), (
        f"{len(latencies) - len(served)} of {len(latencies)} | {max(served) * 1000:,.0f} ms | "
        f"{rate:,.1f} | {failed:,} | {peak} MiB"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=15)
    parser.add_argument("--memory", default="512MiB")
    arguments = parser.parse_args()
    print(
        "| Neighbour | Median | Against none | Failed | Longest | Its requests a second | "
        "Its failures | Peak memory |\n|" + "---|" * 8
    )
    alone = None
    for neighbour in NEIGHBOURS:
        median, rest = measure(neighbour, arguments.seconds, arguments.memory)
        alone = alone or median
        print(
            f"| {neighbour.name} | {median * 1000:.1f} ms | {median / alone:.0f} | {rest} |",
            flush=True,
        )


if __name__ == "__main__":
    main()
