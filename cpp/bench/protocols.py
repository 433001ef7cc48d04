"""The Redis protocol against Valkey, and the HTTP API against it: ``./dev bench protocols``.

Both systems have three processes and sync each write. The same program, dynakv_socket_load, drives
them in alternating rounds; its argument is the first one of this script.
"""

from __future__ import annotations

import argparse
import resource
import statistics
import subprocess
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import dynakv
import peer_servers

from tests.resp_client import RespClient, encode

#: dynakv_socket_load replaces each run of six number signs by a random key number.
KEY = "key:######"
KEYS = 10_000
VALUE = "x" * 100
WAIT = encode("WAIT", 1, 0)
IDLE_CONNECTIONS = 5000

Rate = Callable[[], float]


def compare(name: str, ours: Rate, theirs: Rate, goal: float | None, rounds: int) -> None:
    """Print the median rates, and the median and range of their ratios."""
    pairs = [(ours(), theirs()) for _ in range(rounds)]
    ratios = sorted(a / b for a, b in pairs)
    first, second = (statistics.median(rates) for rates in zip(*pairs, strict=True))
    print(
        f"{name:<26}{first:>9,.0f}/s {second:>9,.0f}/s  {statistics.median(ratios):.2f} x "
        f"({ratios[0]:.2f} to {ratios[-1]:.2f})" + (f"  goal {goal}" if goal else ""),
        flush=True,
    )


def measure_idle_memory() -> None:
    """Print by how much one idle connection grows a node's resident memory."""
    with dynakv.LocalCluster(1, mode="process", resp=True) as cluster, ExitStack() as stack:
        status = Path(f"/proc/{cluster.nodes[0].pid}/statm")
        before = int(status.read_text().split()[1])
        for _ in range(IDLE_CONNECTIONS):
            stack.enter_context(RespClient(cluster.resp_addresses[0]))("GET", "k")
        pages = int(status.read_text().split()[1]) - before
    print(f"idle connection: {pages * resource.getpagesize() / IDLE_CONNECTIONS / 1024:.1f} KiB")


def main() -> None:
    """Run all rows."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("load", help="the path of dynakv_socket_load")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2)
    arguments = parser.parse_args()
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))

    def load(
        at: list[str], request: bytes, depth: int = 1, wait: bytes = b"", clients: int = 50
    ) -> Rate:
        replies = depth + bool(wait)
        command = [
            arguments.load,
            str(clients),
            str(replies),
            str(arguments.seconds),
            str(KEYS),
            *at,
        ]
        sent = request * depth + wait
        return lambda: depth * float(subprocess.check_output(command, input=sent).split()[-1])

    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        redis = stack.enter_context(peer_servers.valkey(directory)).addresses
        cluster = stack.enter_context(
            dynakv.LocalCluster(3, mode="process", resp=True, http_api=True)
        )
        nodes, rounds = cluster.resp_addresses, arguments.rounds
        put, get, incr = encode("SET", KEY, VALUE), encode("GET", KEY), encode("INCR", f"n{KEY}")
        for address in (nodes[0], redis[0]):
            with RespClient(address) as client:
                client("MSET", *(word for i in range(KEYS) for word in (f"key:{i:06}", VALUE)))
        compare("SET", load(nodes, put), load(redis, put, wait=WAIT), 1.0, rounds)
        compare("INCR", load(nodes, incr), load(redis, incr, wait=WAIT), 1.0, rounds)
        compare(
            "SET, pipelined by 16", load(nodes, put, 16), load(redis, put, 16, WAIT), 0.7, rounds
        )
        compare("GET", load(nodes, get), load(redis, get), 0.5, rounds)
        compare("GET, pipelined by 16", load(nodes, get, 16), load(redis, get, 16), 0.35, rounds)
        with RespClient(nodes[0]) as client:
            for size in (10, 9000):
                client("HSET", f"hash{size}", *(w for i in range(size) for w in (f"f{i}", i)))
        large, small = (
            load(nodes, encode("HGET", f"hash{n}", "f5"), clients=1) for n in (9000, 10)
        )
        compare("HGET of 9,000, against 10", large, small, None, rounds)
        head = f"/v1/buckets/db0/keys/{KEY} HTTP/1.1\r\nHost: localhost\r\n"
        for name, request, own in [
            ("HTTP GET, against RESP", f"GET {head}\r\n", get),
            ("HTTP PUT, against RESP", f"PUT {head}Content-Length: 100\r\n\r\n{VALUE}", put),
        ]:
            over_http = load(cluster.http_addresses, request.encode(), clients=64)
            compare(name, over_http, load(nodes, own, clients=64), 0.5, rounds)
    measure_idle_memory()


if __name__ == "__main__":
    main()
