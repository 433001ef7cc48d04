"""The chapters around load and conflict: who is there, what is there, how fast, how safe."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable
from dataclasses import asdict

from dynakv import _core
from dynakv.demo._figures import Latency, latency
from dynakv.demo._run import NODE_COUNT, R, Run, W
from dynakv.demo._traffic import Reading

__all__ = ["introduce", "measure_single_operations", "read_back", "read_without_second_victim"]

SINGLE_OPERATIONS_MAX = 1000
_BAR_COLUMNS = 60

DURABILITY = {
    "group": "group: acknowledged after fsync, which concurrent writes share",
    "os": "os: acknowledged once the kernel has the write; survives kill -9, not power loss",
}


def introduce(run: Run) -> None:
    """Show the nodes, the ring, and what will be written."""
    screen, data = run.screen, run.data
    screen.stage("A cluster of three processes")
    layout = run.cluster.layout()
    first = Counter(layout.owners(key)[0] for key in data.base)
    screen.table(
        ["node", "address", ">pid", ">first owner of", ""],
        [
            [
                run.name(index),
                address,
                str(run.pid(index)),
                f"{first[run.name(index)]:,} records",
                "█" * round(first[run.name(index)] / len(data.base) * _BAR_COLUMNS),
            ]
            for index, address in enumerate(run.cluster.addresses)
        ],
    )
    screen.say()
    screen.say(f"N={NODE_COUNT}: each record has three replicas; requests go to its first owner.")
    screen.say(f"W={W}: a write needs two acknowledgements. R={R}: a read needs two responses.")
    screen.say("R + W > N, so every read reaches at least one replica with the latest write.")
    screen.say(f"Durability {DURABILITY[run.durability]}.")
    screen.say(f"Dataset: {len(data.base):,} records, {data.record_bytes / 1e6:.1f} MB,")
    screen.say(f"from {data.source}.")
    if _core.is_quick_build:
        screen.say("The rates below are those of a quick build, which is barely optimised.")
    run.summary.figures |= {
        "source": data.source,
        "records": len(data.base),
        "record_bytes": data.record_bytes,
        "seed": run.seed,
        "durability": run.durability,
        "quick_build": _core.is_quick_build,
        "n": NODE_COUNT,
        "r": R,
        "w": W,
        "first_owner_of": dict(sorted(first.items())),
    }


def _reading_figures(reading: Reading) -> dict[str, float]:
    return {
        "found": reading.found,
        "missing": len(reading.missing),
        "wrong": len(reading.wrong),
        "retried": reading.retried,
        "reads_per_s": round(reading.phase.per_second, 1),
    }


def read_back(run: Run) -> None:
    """Read everything with a client that knows only the node that was dead."""
    run.screen.stage(f"Reading everything back through {run.name(run.victim)}")
    reading = run.read_everything(run.victim)
    run.claim_complete("no acknowledged write was lost", reading)
    run.summary.figures["read_back"] = _reading_figures(reading)


def measure_single_operations(run: Run) -> None:
    """Time reads and writes one by one, as a client that waits for each would see them."""
    run.screen.stage("Latency of single operations")
    keys = run.draw.sample(list(run.expected), min(SINGLE_OPERATIONS_MAX, len(run.expected)))
    bucket = run.bucket(via=run.survivor)

    def timed(operation: Callable[[bytes], object]) -> Latency:
        seconds = []
        for key in keys:
            started = time.perf_counter()
            operation(key)
            seconds.append(time.perf_counter() - started)
        return latency(seconds)

    # The reads come first: then each write replaces what its session has seen.
    measured = {
        f"get, R={R}": timed(lambda key: bucket.get(key, r=R)),
        f"put, W={W}": timed(lambda key: bucket.put(key, run.expected[key], w=W)),
    }
    run.screen.table(
        ["", ">operations", ">p50", ">p95", ">p99", ">max"],
        [
            [
                name,
                f"{row.count:,}",
                *(f"{ms:.2f} ms" for ms in (row.p50_ms, row.p95_ms, row.p99_ms, row.max_ms)),
            ]
            for name, row in measured.items()
        ],
    )
    run.summary.figures["latency"] = {
        name.partition(",")[0]: asdict(row) for name, row in measured.items()
    }


def read_without_second_victim(run: Run) -> None:
    """Read everything while a node that received every write is down."""
    victim, second = run.name(run.victim), run.name(run.second_victim)
    run.screen.stage(f"Reading everything from the other two nodes while {second} is down")
    reading = run.read_everything(run.survivor)
    run.claim_complete(f"all records are readable without {second}", reading)
    missed = run.summary.figures["load"]["acknowledged_without_victim"]
    run.screen.say(f"  {missed:,} of them were acknowledged without {victim}, while it was down.")
    run.summary.figures["read_without_second"] = _reading_figures(reading)
