"""What calls cost in Python, beside redis-py and one Redis server: ``./dev bench python``.

Three nodes that each hold all keys run as processes of their own, and so does Redis. Both get the
same keys and values. Our nodes sync each write to the disk before they acknowledge it, and Redis
does not, so rows that write say what that costs.
"""

from __future__ import annotations

import argparse
import asyncio
import shutil
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import dynakv
import redis
import redis.asyncio
import verdict

KEYS = [f"key{i}" for i in range(1000)]
VALUE = b"x" * 100
IN_FLIGHT = 256

Work = Callable[[], object]


@dataclass(frozen=True)
class Row:
    """Both do the same to all keys."""

    name: str
    ours: Work
    theirs: Work
    #: Our keys a second against theirs, at least.
    goal: float


def rate_of(work: Work) -> float:
    """Keys a second."""
    begun = time.perf_counter()
    work()
    return len(KEYS) / (time.perf_counter() - begun)


def measure(row: Row, rounds: int) -> None:
    """Let both take turns, so that whatever else the machine does disturbs both."""
    rate_of(row.ours), rate_of(row.theirs)
    pairs = [(rate_of(row.ours), rate_of(row.theirs)) for _ in range(rounds)]
    ours, theirs = (statistics.median(rates) for rates in zip(*pairs, strict=True))
    ratios = [ours / theirs for ours, theirs in pairs]
    ratio = statistics.median(ratios)
    interval = verdict.median_interval(ratios)
    print(
        f"{row.name:<28}{ours:>9,.0f} /s {theirs:>9,.0f} /s"
        f"{ratio:>7.2f} [{min(ratios):.2f} .. {max(ratios):.2f}]"
        f"  goal >= {row.goal:.2f}: {verdict.verdict_on(row.goal, interval)}",
        flush=True,
    )


@contextmanager
def redis_server() -> Iterator[int]:
    """Run a Redis server without persistence, and yield its port."""
    binary = shutil.which("redis-server")
    if binary is None:
        raise SystemExit("redis-server is missing: apt-get install redis-server")
    # Redis takes no port 0, so somebody else could take this one in between.
    with socket.create_server(("127.0.0.1", 0)) as holder:
        port: int = holder.getsockname()[1]
    with tempfile.TemporaryDirectory() as directory:
        options = ["--bind", "127.0.0.1", "--port", str(port), "--dir", directory, "--save", ""]
        server = subprocess.Popen([binary, *options], stdout=subprocess.DEVNULL)
        try:
            yield port
        finally:
            server.terminate()
            server.wait()


def for_each(call: Callable[[str], object]) -> Work:
    def work() -> None:
        for key in KEYS:
            call(key)

    return work


def in_pipeline(client: redis.Redis, add: Callable[[redis.client.Pipeline, str], object]) -> Work:
    def work() -> None:
        pipeline = client.pipeline(transaction=False)
        for key in KEYS:
            add(pipeline, key)
        pipeline.execute()

    return work


def rows(ours: dynakv.Client, theirs: redis.Redis) -> list[Row]:
    items = dict.fromkeys(KEYS, VALUE)
    # Options that are set once cost nothing for each call.
    lean = ours.with_options(read_repair="off")
    leanest = lean.with_options(r=1)
    return [
        Row(
            "put_many",
            lambda: ours.put_many(items),
            in_pipeline(theirs, lambda pipeline, key: pipeline.set(key, VALUE)),
            0.5,
        ),
        Row(
            "get_many",
            lambda: ours.get_many(KEYS),
            in_pipeline(theirs, lambda pipeline, key: pipeline.get(key)),
            1.5,
        ),
        Row(
            'get_many, read_repair="off"',
            lambda: lean.get_many(KEYS),
            in_pipeline(theirs, lambda pipeline, key: pipeline.get(key)),
            1.5,
        ),
        Row("get", for_each(ours.get), for_each(theirs.get), 0.5),
        Row('get, read_repair="off"', for_each(lean.get), for_each(theirs.get), 0.5),
        Row('get, r=1, read_repair="off"', for_each(leanest.get), for_each(theirs.get), 1),
    ]


async def get_all(get: Callable[[str], Awaitable[object]]) -> None:
    """Get every key, so many at a time."""
    left = iter(KEYS)

    async def get_some() -> None:
        for key in left:
            await get(key)

    await asyncio.gather(*(get_some() for _ in range(IN_FLIGHT)))


def measure_asyncio(nodes: dynakv.LocalCluster, port: int, rounds: int) -> None:
    with asyncio.Runner() as runner:
        ours = runner.run(nodes.client_async())
        theirs = redis.asyncio.Redis(port=port, max_connections=IN_FLIGHT)
        row = Row(
            f"asyncio, {IN_FLIGHT} gets at a time",
            lambda: runner.run(get_all(ours.get)),
            lambda: runner.run(get_all(theirs.get)),
            3,
        )
        measure(row, rounds)
        runner.run(ours.aclose())
        runner.run(theirs.aclose())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    rounds = parser.parse_args().rounds
    print(f"{len(KEYS):,} keys of {len(VALUE)} B; median, and range, of {rounds} rounds")
    print(f"{'':<28}{'DynaKV':>12} {'Redis':>12}")
    with redis_server() as port, dynakv.LocalCluster(3, mode="process") as nodes:
        with nodes.client() as ours, redis.Redis(port=port) as theirs:
            for row in rows(ours, theirs):
                measure(row, rounds)
        measure_asyncio(nodes, port, rounds)


if __name__ == "__main__":
    main()
