"""Requests at a fixed rate while one of three nodes is sick: ``./dev bench sick_node``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import asyncio
import gc
import itertools
import signal
import tempfile
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, AsyncExitStack, nullcontext, suppress
from pathlib import Path
from typing import NamedTuple

import dynakv
from peer_servers import NODES, processes, wait_for

from tests.sick_hosts import ADDRESSES, SickHosts, signalled

VERBS = ("put", "get", "overwrite", "update", "delete")
#: Each key passes through the verbs in their order, this many keys apart.
KEY_SPACING = 200
#: A single busy client stays with one coordinator, and so might never meet the sick node.
CLIENTS = 4
VALUE = "v" * 100
LEAD_S = 2
SETTLED_S = 5
WARM_UP_S = 20

_numbers = itertools.count()
Fault = Callable[[], AbstractContextManager[object]]


class Outcome(NamedTuple):
    due: float
    """Seconds into the fault."""
    latency: float
    has_failed: bool


class DynaKV:
    """Default options. Each request is a task, and so a session, of its own."""

    async def start(self, stack: AsyncExitStack, hosts: SickHosts) -> list[int]:
        pids: list[int] = stack.enter_context(processes([hosts.serve(i) for i in range(NODES)]))
        wait_for("DynaKV", lambda: dynakv.connect(ADDRESSES).close() is None)
        self._buckets = itertools.cycle(
            [
                (await stack.enter_async_context(dynakv.connect_async(ADDRESSES))).bucket(
                    "carts", codec=dynakv.json_codec, resolver=dynakv.resolvers.union
                )
                for _ in range(CLIENTS)
            ]
        )
        return pids

    async def run(self, verb: str, key: str) -> None:
        carts = next(self._buckets)
        if verb == "update":
            await carts.update(key, lambda cart: [*(cart or []), "item"])
        elif verb in ("put", "overwrite"):
            await carts.put(key, [VALUE], overwrite=verb == "overwrite")
        else:
            await getattr(carts, verb)(key)


async def measure(store: DynaKV, fault: Fault, rate: int, seconds: float) -> list[Outcome]:
    """Return the outcomes of the requests that ended after the fault had begun."""
    outcomes, fault_at = [], time.perf_counter() + LEAD_S

    async def request(due: float) -> None:
        turn, place = divmod(next(_numbers), len(VERBS))
        has_failed = True
        with suppress(dynakv.DynakvError):
            await store.run(VERBS[place], f"k{turn - place * KEY_SPACING}")
            has_failed = False
        if (ended := time.perf_counter() - fault_at) >= 0:
            outcomes.append(Outcome(due, ended - due, has_failed))

    async with AsyncExitStack() as stack, asyncio.TaskGroup() as tasks:
        for number in range(-LEAD_S * rate, round(seconds * rate)):
            if (early := fault_at + number / rate - time.perf_counter()) > 0:
                await asyncio.sleep(early)
            tasks.create_task(request(number / rate))
            if number == 0:
                tasks.create_task(asyncio.to_thread(stack.enter_context, fault()))
    return outcomes


async def print_rows(hosts: SickHosts, rate: int, seconds: float) -> None:
    store = DynaKV()
    async with AsyncExitStack() as stack:
        victim = (await store.start(stack, hosts))[-1]
        faults: dict[str, Fault] = {
            "None": nullcontext,
            "Syncs take 400 ms": hosts.slow_disk,
            "Paused": lambda: signalled(victim, signal.SIGSTOP),
            "Cut off": hosts.cut_off,
            "Killed": lambda: signalled(victim, signal.SIGKILL),
        }
        await measure(store, nullcontext, 2 * rate, WARM_UP_S)
        healthy = 0.0
        for name, fault in faults.items():
            await measure(store, nullcontext, rate, 12)  # the node recovers and gets its hints
            gc.collect()
            outcomes = await measure(store, fault, rate, seconds)
            late = sorted(each.latency for each in outcomes if each.due >= SETTLED_S)
            tail = late[int(len(late) * 0.999)]
            healthy = healthy or tail
            print(
                f"| {name} "
                f"| {sum(each.has_failed for each in outcomes):,} of {len(outcomes):,} "
                f"| {1e3 * max(each.latency for each in outcomes):,.0f} "
                f"| {1e3 * late[len(late) // 2]:.1f} | {1e3 * tail:,.1f} | {tail / healthy:.1f} |",
                flush=True,
            )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=25, help="of each fault")
    parser.add_argument("--rate", type=int, default=1000, help="requests per second")
    given = parser.parse_args()
    gc.disable()  # its pauses would be the tail
    print("| Fault | Failed | Longest, ms | Median, ms | p99.9, ms | Against no fault |")
    print("|---" * 6 + "|")
    with tempfile.TemporaryDirectory() as home:
        asyncio.run(print_rows(SickHosts(Path(home)), given.rate, given.seconds))


if __name__ == "__main__":
    main()
