"""The pause after ``kill -9``, and the acknowledged writes that it loses: ``./dev bench failover``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import itertools
import os
import signal
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path

import peer_servers
from paired import summary
from resp_load import WAIT, Consistency, our_cluster, parse_arguments, peer, proposer_of

from tests.resp_client import RespClient, encode

WRITERS = 8
#: Sentinel's default is 30 s. Its manual's example uses 5 s.
DOWN_AFTER_MS = 1000
LOAD_SECONDS = 1.0

#: The pause in seconds, the failed and the acknowledged writes, and how many of these are lost.
Outcome = tuple[float, int, int, int]


def measure(locate: Callable[[], str], kill: Callable[[], object], *, waits: bool) -> Outcome:
    """Kill a server while writers set fresh keys. They reconnect at once to what `locate` says."""
    stop = threading.Event()
    acknowledged: list[list[tuple[float, str]]] = [[] for _ in range(WRITERS)]
    sent = [0] * WRITERS

    def write(number: int) -> None:
        keys = (f"{number}:{i}" for i in itertools.count())
        while not stop.wait(0.005):
            with suppress(OSError), RespClient(locate()) as client:
                for key in itertools.takewhile(lambda _: not stop.is_set(), keys):
                    sent[number] += 1
                    client.socket.sendall(encode("SET", key, 1) + (WAIT if waits else b""))
                    if client.read()[0] == "-" or (waits and client.read()[0] == "-"):
                        break
                    acknowledged[number].append((time.monotonic(), key))

    with ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write, number) for number in range(WRITERS)]
        time.sleep(LOAD_SECONDS)
        kill()
        late = time.monotonic() + LOAD_SECONDS
        peer_servers.wait_for(
            "the failover", lambda: all(each[-1][0] > late for each in acknowledged)
        )
        stop.set()
    for writer in writers:
        writer.result()
    pause = max(b[0] - a[0] for own in acknowledged for a, b in itertools.pairwise(own))
    keys = [key for own in acknowledged for _, key in own]
    with RespClient(locate()) as client:
        found = sum(client.value("EXISTS", *keys[i : i + 1000]) for i in range(0, len(keys), 1000))
    return pause, sum(sent) - len(keys), len(keys), len(keys) - found


def fail_ours(consistency: Consistency) -> Outcome:
    """Kill the proposer, or any node of an eventual database. The writers use another node."""
    with our_cluster(consistency) as cluster:
        victim = proposer_of(cluster) if consistency == "strong" else 0
        address = cluster.resp_addresses[(victim + 1) % 3]
        return measure(lambda: address, partial(cluster.kill, victim), waits=False)


def fail_peer(*, waits: bool) -> Outcome:
    """Kill Valkey's primary. The writers ask a Sentinel for the present one."""
    with (
        peer() as valkey,
        tempfile.TemporaryDirectory() as home,
        peer_servers.sentinels(Path(home), valkey.addresses[0], DOWN_AFTER_MS) as sentinels,
    ):

        def locate() -> str:
            with RespClient(sentinels.addresses[0]) as client:
                return str(
                    b":".join(client.value("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")),
                    "ascii",
                )

        return measure(locate, partial(os.kill, valkey.pids[0], signal.SIGKILL), waits=waits)


def main() -> None:
    """Print a row for each store."""
    stores: dict[str, Callable[[], Outcome]] = {
        "strong": partial(fail_ours, "strong"),
        "eventual": partial(fail_ours, "eventual"),
        "valkey-wait": partial(fail_peer, waits=True),
        "valkey": partial(fail_peer, waits=False),
    }
    arguments = parse_arguments(__doc__, list(stores))
    print("| Store | Longest pause of a writer, s | Failed | Acknowledged | Lost |")
    print("|---" * 5 + "|")
    for name in arguments.only:
        pauses, *counts = zip(*(stores[name]() for _ in range(arguments.rounds)), strict=True)
        totals = " | ".join(f"{sum(each):,}" for each in counts)
        print(f"| {name} | {summary(list(pauses))} | {totals} |", flush=True)


if __name__ == "__main__":
    main()
