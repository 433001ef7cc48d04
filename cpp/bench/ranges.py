"""What collections cost, as ratios to plain keys: ``./dev bench ranges``.

Three nodes run as processes of their own. The traffic of a repair is measured by the test
Collections.OneDifferingItemOfManyIsRepairedCheaply, with DYNAKV_ITEMS=1000000.
"""

from __future__ import annotations

import argparse
import statistics
import tracemalloc
from collections.abc import Callable

import dynakv
from paired import alternate, ratios, seconds_of, summary

VALUE = b"x" * 100
BATCH = 10_000

Work = Callable[[], object]


def sort_key(number: int) -> bytes:
    return b"%012d" % number


def compare(name: str, work: Work, baseline: Work, rounds: int) -> None:
    times = alternate(lambda: seconds_of(work), lambda: seconds_of(baseline), rounds, warm_up=1)
    medians = " ".join(f"{statistics.median(each) * 1e3:>9.1f} ms" for each in times)
    print(f"{name:<48}{medians}  {summary(ratios(*times))}", flush=True)


def repeated(count: int, work: Work) -> Work:
    return lambda: [work() for _ in range(count)]


def fill(keys: dynakv.Bucket[bytes] | dynakv.Collection[bytes], first: int, count: int) -> None:
    for start in range(first, first + count, BATCH):
        numbers = range(start, min(start + BATCH, first + count))
        keys.put_many({sort_key(number): VALUE for number in numbers}, timeout=60)


def measure_requests(kv: dynakv.Client, size: int, rounds: int) -> None:
    large, medium, small = (kv.collection(name) for name in ("large", "medium", "small"))
    for keys, count in ((large, size), (medium, BATCH), (small, 100), (kv, BATCH)):
        fill(keys, 0, count)
    last_of_large = repeated(200, lambda: list(large.range(reverse=True, limit=20)))
    last_of_small = repeated(200, lambda: list(small.range(reverse=True, limit=20)))
    compare(f"last 20 of {size:,} items, against 100", last_of_large, last_of_small, rounds)
    one_get = repeated(200, lambda: kv.get(sort_key(7)).value)
    compare("a range of 20, against one get", last_of_small, one_get, rounds)
    names = [sort_key(number) for number in range(BATCH)]
    compare(
        "a whole collection, against get_many",
        lambda: list(medium.range()),
        lambda: kv.get_many(names),
        rounds,
    )
    starts = iter(range(BATCH, 1 << 62, BATCH))
    compare(
        "puts of items, against plain puts",
        lambda: fill(kv.collection("written"), next(starts), 2000),
        lambda: fill(kv, next(starts), 2000),
        rounds,
    )


def measure_memory(kv: dynakv.Client) -> None:
    for name in ("medium", "large"):
        tracemalloc.start()
        count = sum(1 for _ in kv.collection(name).range())
        peak = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        print(f"Python memory while reading {count:,} items: {peak / 1024:,.0f} KiB", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--items", type=int, default=1_000_000)
    arguments = parser.parse_args()
    print(f"values of {len(VALUE)} B; median times of {arguments.rounds} rounds, and their ratio")
    with dynakv.LocalCluster(3, mode="process") as nodes:
        with nodes.client() as kv:
            measure_requests(kv, arguments.items, arguments.rounds)
        with nodes.client(sessions=False) as kv:
            measure_memory(kv)


if __name__ == "__main__":
    main()
