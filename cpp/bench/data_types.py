"""What counters and sets cost beside plain puts: ``./dev bench data_types``.

Three nodes run as processes and sync each write. Both sides of a row take turns with 64 operations
in flight from one asyncio client.
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Awaitable, Callable

import dynakv
from paired import print_rates

IN_FLIGHT = 64
EACH = 50
MEMBERS = 100

#: Called with the number of the task and that of its operation.
Operation = Callable[[int, int], Awaitable[object]]


async def run_all(operation: Operation) -> None:
    async def task(number: int) -> None:
        for step in range(EACH):
            await operation(number, step)

    await asyncio.gather(*map(task, range(IN_FLIGHT)))


def run(runner: asyncio.Runner, client: dynakv.AsyncClient, rounds: int) -> None:
    """Measure all rows."""
    plain, typed = client.session(), client.bucket("typed")
    counters = [typed.counter(f"counter{i}") for i in range(IN_FLIGHT)]

    def measure(name: str, ours: Operation, theirs: Operation) -> None:
        sides = (lambda each=each: runner.run(run_all(each)) for each in (ours, theirs))
        print_rates(name, *sides, IN_FLIGHT * EACH, rounds)

    def put(task: int, step: int) -> Awaitable[object]:
        return plain.put(f"plain{task}", b"%d" % step)

    def increment(task: int, _: int) -> Awaitable[object]:
        return counters[task].add()

    measure("increments, against plain puts", increment, put)
    for size in (10, MEMBERS):
        sets = [typed.set(f"set{size}-{i}") for i in range(IN_FLIGHT)]
        for each in sets:
            runner.run(each.add(*map(str, range(size))))

        def add(
            task: int, step: int, sets: list[dynakv.AsyncSet] = sets, size: int = size
        ) -> Awaitable[object]:
            return sets[task].add(str(step % size))

        measure(f"adds to sets of {size}, against plain puts", add, put)
    measure("one hot counter, against 64 counters", lambda _, step: increment(0, step), increment)


def main() -> None:
    """Start a cluster and run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    rounds = parser.parse_args().rounds
    with (
        dynakv.LocalCluster(3, mode="process", buckets={"typed": {"conflict": "crdt"}}) as cluster,
        asyncio.Runner() as runner,
    ):
        client = runner.run(cluster.client_async())
        run(runner, client, rounds)
        runner.run(client.aclose())


if __name__ == "__main__":
    main()
