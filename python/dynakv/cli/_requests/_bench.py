"""bench: the mixes of YCSB against a running cluster."""

from __future__ import annotations

import asyncio
import random
import time
from typing import Annotated, NamedTuple

import typer

import dynakv
from dynakv.cli._shared._connecting import certificate_in_use, login_in_use
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._passwords import check_address

__all__ = ["bench"]

BUCKET = "dynakv-bench"
LIFETIME_S = 3600  # of what it writes


class _Mix(NamedTuple):
    """What a workload does, in percent (Cooper and others, 2010, "Benchmarking Cloud Serving
    Systems with YCSB"). E is left out: it reads keys in their order, which hashing gives up.
    """

    read: int
    update: int = 0
    insert: int = 0
    change: int = 0  # read, then write


MIXES = {
    "a": _Mix(50, update=50),
    "b": _Mix(95, update=5),
    "c": _Mix(100),
    "d": _Mix(95, insert=5),
    "f": _Mix(50, change=50),
}


class _Tally:
    def __init__(self) -> None:
        self.times: dict[str, list[float]] = {}
        self.failed = 0

    def quantile(self, verb: str, share: float) -> float:
        times = sorted(self.times[verb])
        return 1000 * times[min(len(times) - 1, int(share * len(times)))]


async def _work(bucket: dynakv.AsyncBucket[bytes], mix: _Mix, keys: int, tally: _Tally) -> None:
    """Do one thing after the other. Some keys are far more popular than others."""
    value = random.randbytes(100)
    while True:
        (verb,) = random.choices(mix._fields, mix)
        rank = int(keys ** random.random())
        key = f"user{keys + random.getrandbits(48) if verb == 'insert' else rank}"
        begun = time.perf_counter()
        try:
            if verb in ("read", "change"):
                await bucket.get(key)
            if verb != "read":
                await bucket.put(key, value, overwrite=verb != "change", ttl=LIFETIME_S)
        except dynakv.DynakvError:
            tally.failed += 1
        else:
            tally.times.setdefault(verb, []).append(time.perf_counter() - begun)


async def _run(
    at: str, workloads: str, seconds: float, in_flight: int, keys: int
) -> dict[str, _Tally]:
    check_address(at)
    client = await dynakv.connect_async(at, tls=certificate_in_use(), auth=login_in_use())
    results: dict[str, _Tally] = {}
    async with client:
        bucket = client.bucket(BUCKET)
        await bucket.put_many(
            ((f"user{n}", b"x" * 100) for n in range(keys)), overwrite=True, ttl=LIFETIME_S
        )
        for name in workloads:
            say(f"workload {name}, {seconds:g} s", stderr=True)
            tally = results[name] = _Tally()
            workers = [
                asyncio.create_task(_work(bucket, MIXES[name], keys, tally))
                for _ in range(in_flight)
            ]
            await asyncio.sleep(seconds)
            for worker in workers:
                worker.cancel()
            await asyncio.gather(*workers, return_exceptions=True)
    return results


@reports_errors
def bench(
    workloads: Annotated[
        str,
        typer.Argument(
            metavar="[abcdf]",
            help="YCSB workloads to run, one letter each: a (50% updates), b (5% updates), c (read "
            "only), d (5% inserts), f (50% read-modify-write).",
        ),
    ] = "abcdf",
    *,
    at: At = "127.0.0.1:7400",
    seconds: Annotated[
        float, typer.Option(metavar="S", min=0.1, help="Duration of each workload in seconds.")
    ] = 10.0,
    in_flight: Annotated[
        int, typer.Option(metavar="N", min=1, max=4096, help="Number of concurrent requests.")
    ] = 64,
    keys: Annotated[
        int,
        typer.Option(
            metavar="N",
            min=2,
            max=10_000_000,
            help="Number of keys to load before the first workload.",
        ),
    ] = 10_000,
    as_json: Json = False,
) -> None:
    """Measure throughput and latency with YCSB workloads from one Python client.

    The benchmark writes only to the bucket dynakv-bench, with a TTL of one hour.
    """
    if unknown := set(workloads) - set(MIXES):
        raise typer.BadParameter(
            f"unknown workload {', '.join(sorted(unknown))}; use a, b, c, d and f"
        )
    rows = []
    for name, tally in asyncio.run(_run(at, workloads, seconds, in_flight, keys)).items():
        for verb, times in tally.times.items():
            rows.append(
                {
                    "workload": name,
                    "verb": verb,
                    "per_second": round(len(times) / seconds),
                    "median_ms": round(tally.quantile(verb, 0.5), 2),
                    "p99_ms": round(tally.quantile(verb, 0.99), 2),
                    "failed": tally.failed,
                }
            )
    if as_json:
        print_data({"rows": rows})
    else:
        print_table(
            ["workload", "operation", "ops/s", "p50", "p99", "failed"],
            [
                [
                    str(row["workload"]),
                    "read-modify-write" if row["verb"] == "change" else str(row["verb"]),
                    f"{row['per_second']:,}",
                    f"{row['median_ms']} ms",
                    f"{row['p99_ms']} ms",
                    str(row["failed"]),
                ]
                for row in rows
            ],
        )
