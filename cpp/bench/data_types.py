"""What counters and sets cost beside plain puts: ``./dev bench data_types``.

Three nodes run as processes and sync each write. Both sides of a row take turns with 64 operations
in flight from one asyncio client.
"""

from __future__ import annotations

import argparse
import asyncio
import statistics
import time
from collections.abc import Awaitable, Callable

import dynakv

IN_FLIGHT = 64
EACH = 50
MEMBERS = 100

#: Called with the number of the task and that of its operation.
Operation = Callable[[int, int], Awaitable[object]]


async def rate_of(operation: Operation) -> float:
    """Return operations per second."""

    async def task(number: int) -> None:
        for step in range(EACH):
            await operation(number, step)

    begun = time.perf_counter()
    await asyncio.gather(*map(task, range(IN_FLIGHT)))
    return IN_FLIGHT * EACH / (time.perf_counter() - begun)


async def measure(name: str, sides: tuple[Operation, Operation], goal: float, rounds: int) -> None:
    """Print the median rates and the median of their ratios, after one round to warm up."""
    pairs = [(await rate_of(sides[0]), await rate_of(sides[1])) for _ in range(rounds + 1)][1:]
    ours, baseline = (statistics.median(rates) for rates in zip(*pairs, strict=True))
    ratios = sorted(a / b for a, b in pairs)
    ratio = statistics.median(ratios)
    verdict = "met" if ratio >= goal else "missed"
    print(
        f"{name:<44} {ours:>8,.0f}/s {baseline:>8,.0f}/s  {ratio:.2f} x "
        f"({ratios[0]:.2f} to {ratios[-1]:.2f})  goal {goal}: {verdict}"
    )


async def run(addresses: list[str], rounds: int) -> None:
    """Measure all rows."""
    client = await dynakv.connect_async(addresses)
    async with client, client.session() as plain:
        typed = client.bucket("typed")
        counters = [typed.counter(f"counter{i}") for i in range(IN_FLIGHT)]

        def put(task: int, step: int) -> Awaitable[object]:
            return plain.put(f"plain{task}", b"%d" % step)

        def increment(task: int, _: int) -> Awaitable[object]:
            return counters[task].add()

        await measure("increments, against plain puts", (increment, put), 0.7, rounds)
        for size in (10, MEMBERS):
            sets = [typed.set(f"set{size}-{i}") for i in range(IN_FLIGHT)]
            await asyncio.gather(*(each.add(*map(str, range(size))) for each in sets))

            def add(
                task: int, step: int, sets: list[dynakv.AsyncSet] = sets, size: int = size
            ) -> Awaitable[object]:
                return sets[task].add(str(step % size))

            await measure(f"adds to sets of {size}, against plain puts", (add, put), 0.7, rounds)
        hot = (lambda _, step: increment(0, step), increment)
        await measure("one hot counter, against 64 counters", hot, 0.8, rounds)


def main() -> None:
    """Start a cluster and run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    rounds = parser.parse_args().rounds
    with dynakv.LocalCluster(3, mode="process", buckets={"typed": {"conflict": "crdt"}}) as cluster:
        asyncio.run(run(list(cluster.addresses), rounds))


if __name__ == "__main__":
    main()
