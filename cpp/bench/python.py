"""What calls cost in Python, beside redis-py and one Redis server: ``./dev bench python``.

Three nodes that each hold all keys run as processes of their own, and so does Redis. Both get the
same keys and values. Our nodes sync each write to the disk before they acknowledge it, and Redis
does not, so rows that write say what that costs.
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

import dynakv
import redis
import redis.asyncio
from paired import print_rates
from peer_servers import plain_redis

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

    def measure(self, rounds: int) -> None:
        print_rates(self.name, self.ours, self.theirs, len(KEYS), rounds)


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
        ),
        Row(
            "get_many",
            lambda: ours.get_many(KEYS),
            in_pipeline(theirs, lambda pipeline, key: pipeline.get(key)),
        ),
        Row(
            'get_many, read_repair="off"',
            lambda: lean.get_many(KEYS),
            in_pipeline(theirs, lambda pipeline, key: pipeline.get(key)),
        ),
        Row("get", for_each(ours.get), for_each(theirs.get)),
        Row('get, read_repair="off"', for_each(lean.get), for_each(theirs.get)),
        Row('get, r=1, read_repair="off"', for_each(leanest.get), for_each(theirs.get)),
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
        )
        row.measure(rounds)
        runner.run(ours.aclose())
        runner.run(theirs.aclose())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    rounds = parser.parse_args().rounds
    print(f"{len(KEYS):,} keys of {len(VALUE)} B; median, and range, of {rounds} rounds")
    print(f"{'':<44}{'DynaKV':>12} {'Redis':>12}")
    with plain_redis() as port, dynakv.LocalCluster(3, mode="process") as nodes:
        with nodes.client() as ours, redis.Redis(port=port) as theirs:
            for row in rows(ours, theirs):
                row.measure(rounds)
        measure_asyncio(nodes, port, rounds)


if __name__ == "__main__":
    main()
