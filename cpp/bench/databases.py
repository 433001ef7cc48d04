"""Strong Redis databases against Valkey and against themselves: ``./dev bench databases``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from functools import partial

import dynakv
import redis
import rq
from paired import summary
from peer_servers import Servers
from peers import VALUE, wait_until_quiet
from resp_load import (
    CONNECTIONS,
    GET,
    KEY,
    SET,
    Rounds,
    our_cluster,
    parse_arguments,
    peer,
    print_head,
    proposer_of,
    servers_of,
)

from tests.resp_client import RespClient, encode

ELEMENTS = 1_000_000
CHUNK = 5000
SAMPLES = 300
JOBS = 500
ZADD = encode("ZADD", "scores", "######", KEY)
SCRIPT = (
    "redis.call('hset', KEYS[1], 'state', ARGV[1]) redis.call('expire', KEYS[1], 600) "
    "return redis.call('incr', KEYS[2])"
)

Words = Sequence[object]


def median_seconds(run: Callable[[], object], before: Callable[[], object] = lambda: None) -> float:
    """Return the median time of `run`, one call at a time."""
    times = []
    for _ in range(SAMPLES):
        before()
        start = time.perf_counter()
        run()
        times.append(time.perf_counter() - start)
    return statistics.median(times)


def add_elements(client: RespClient, command: str, key: str, numbers: range) -> None:
    """Add an element for each number to a list, hash or sorted set."""
    for start in range(0, len(numbers), CHUNK):
        part = numbers[start : start + CHUNK]
        pairs = (word for i in part for word in (i, f"{i:06}"))
        client.value(command, key, *(part if command == "RPUSH" else pairs))


class Bench:
    """The parts of the benchmark, on one cluster."""

    def __init__(self, cluster: dynakv.LocalCluster, valkey: Servers, rounds: Rounds) -> None:
        self._cluster, self._valkey, self._rounds = cluster, valkey, rounds

    def rates(self) -> None:
        """Print the rates of writes against Valkey's."""
        stores = servers_of(self._cluster), self._valkey
        for servers in stores:
            with RespClient(servers.addresses[0]) as client:
                digest = client.value("SCRIPT", "LOAD", SCRIPT)
                client.value("RPUSH", "queue", *[VALUE] * 100)
        print_head()
        for name, requests in [
            ("SET", [SET]),
            ("INCR", [encode("INCR", f"n{KEY}")]),
            ("LPUSH with RPOP", [encode("LPUSH", "queue", VALUE), encode("RPOP", "queue")]),
            ("ZADD", [ZADD]),
            ("A script of three commands", [encode("EVALSHA", digest, 2, f"h{KEY}", f"n{KEY}", 1)]),
        ]:
            self._rounds.against_peer(name, stores, requests)

    def proposer(self) -> None:
        """Print the rates of clients that are all connected to the proposer."""
        ours, rounds = self._at_proposer(), self._rounds
        print_head()
        for name, requests, connections in [
            ("SET, one at a time", [SET], 1),
            ("SET", [SET], CONNECTIONS),
            ("SET, pipelined by 16", [SET] * 16, CONNECTIONS),
            ("GET, one at a time", [GET], 1),
            ("GET", [GET], CONNECTIONS),
            ("ZADD", [ZADD], CONNECTIONS),
        ]:
            load = partial(rounds.load, requests=requests, connections=connections)
            rounds.compare(name, load(ours), load(self._valkey, waits=GET not in requests))

    def steady(self) -> None:
        """Print the rate of changing scores over a minute."""
        load = Rounds(1, 10).load(self._at_proposer(), [ZADD])
        print("ZADD/s, in each 10 s:", *(f"{load.run().rate:,.0f}" for _ in range(6)), flush=True)

    def _at_proposer(self) -> Servers:
        servers = servers_of(self._cluster)
        return Servers(servers.pids, [servers.addresses[proposer_of(self._cluster)]])

    def sizes(self) -> None:
        """Print the time of commands on a large key against that on a small one."""
        with self._connect() as client:
            for command, key in (("HSET", "hash"), ("ZADD", "scored"), ("RPUSH", "list")):
                for size in (10, ELEMENTS):
                    add_elements(client, command, f"{key}{size}", range(size))
            wait_until_quiet(servers_of(self._cluster).pids)
            numbers = iter(range(7919, sys.maxsize, 7919))

            def seconds(name: str, size: int) -> float:
                def run() -> None:
                    number = next(numbers)
                    words: dict[str, Words] = {
                        "HSET": (f"hash{size}", number % size, number),
                        "HGET": (f"hash{size}", number % size),
                        "ZADD": (f"scored{size}", number % 999_983, f"{number % size:06}"),
                        "LPOP": (f"list{size}",),
                    }
                    client.value(name, *words[name])

                refill = partial(client.value, "RPUSH", f"list{size}", 1)
                return median_seconds(run, refill) if name == "LPOP" else median_seconds(run)

            for name in ("HSET", "HGET", "ZADD", "LPOP"):
                ratios = [
                    seconds(name, ELEMENTS) / seconds(name, 10) for _ in range(self._rounds.count)
                ]
                print(f"{name} on {ELEMENTS:,} elements against 10: {summary(ratios)}", flush=True)

    def churn(self) -> None:
        """Print what a million elements that have passed through a key add to a pop."""
        self._pass_through("all nodes up")
        down = (proposer_of(self._cluster) + 1) % 3
        self._cluster.kill(down)
        self._pass_through("one node down")

    def _pass_through(self, state: str) -> None:
        with self._connect() as client:
            for add, pop in (("RPUSH", "LPOP"), ("ZADD", "ZPOPMIN")):
                used, fresh = f"{pop} {state}", f"fresh {pop} {state}"
                backlog = SAMPLES * self._rounds.count + 2000
                add_elements(client, add, used, range(backlog))
                for start in range(backlog, backlog + ELEMENTS, 2000):
                    add_elements(client, add, used, range(start, start + 2000))
                    client.value(pop, used, 2000)
                add_elements(client, add, fresh, range(backlog))
                ratios = [
                    median_seconds(partial(client.value, pop, used))
                    / median_seconds(partial(client.value, pop, fresh))
                    for _ in range(self._rounds.count)
                ]
                print(f"{pop} after {ELEMENTS:,} elements, {state}: {summary(ratios)}", flush=True)

    def wake(self) -> None:
        """Print the time from a push to the reply of a waiting pop, against that of a SET."""
        proposer = proposer_of(self._cluster)
        addresses = [each for i, each in enumerate(self._cluster.resp_addresses) if i != proposer]
        with RespClient(addresses[0]) as pusher, RespClient(addresses[1]) as waiter:

            def block() -> None:
                waiter.send("BRPOP", "woken", 0)
                time.sleep(0.002)

            def push() -> None:
                pusher.send("LPUSH", "woken", VALUE)
                waiter.read()
                pusher.read()

            write = partial(pusher.value, "SET", "lone", VALUE)
            ratios = [
                median_seconds(push, block) / median_seconds(write, partial(time.sleep, 0.002))
                for _ in range(self._rounds.count)
            ]
        print(f"From LPUSH to the reply of BRPOP on another node, against SET: {summary(ratios)}")

    def jobs(self) -> None:
        """Print the rate of RQ's jobs against that on Valkey, where RQ waits for no replica."""
        addresses = self._cluster.resp_addresses[0], self._valkey.addresses[0]
        rates = [[_job_rate(each) for each in addresses] for _ in range(self._rounds.count)]
        ours, theirs = (statistics.median(each) for each in zip(*rates, strict=True))
        print(f"RQ: {ours:.0f} and {theirs:.0f} jobs/s, {summary([a / b for a, b in rates])}")

    def _connect(self) -> RespClient:
        return RespClient(servers_of(self._cluster).addresses[0], timeout=120)


def _job_rate(address: str) -> float:
    """Return how many waiting jobs a second four workers without forks finish."""
    url = f"redis://{address}/1"
    with redis.Redis.from_url(url) as client:
        client.flushdb()
        queue = rq.Queue(connection=client)
        queue.enqueue_many([queue.prepare_data("os.getpid") for _ in range(JOBS)])
        command = [sys.executable, "-m", "rq.cli", "worker", "--burst", "--quiet", "--url", url]
        workers = [subprocess.Popen([*command, "-w", "rq.SimpleWorker"]) for _ in range(4)]
        if any(worker.wait() for worker in workers) or len(queue.finished_job_registry) != JOBS:
            raise SystemExit("not all jobs have finished")
        done = rq.job.Job.fetch_many(queue.finished_job_registry.get_job_ids(), client)
        ends = sorted(job.ended_at.timestamp() for job in done if job and job.ended_at)
    # The workers start one after the other.
    return (JOBS - 1 - JOBS // 5) / (ends[-1] - ends[JOBS // 5])


def main() -> None:
    """Run the chosen parts."""
    arguments = parse_arguments(
        __doc__, ["proposer", "rates", "steady", "wake", "jobs", "sizes", "churn"]
    )
    with peer() as valkey, our_cluster("strong") as cluster:
        bench = Bench(cluster, valkey, Rounds(arguments.rounds, arguments.seconds))
        for part in arguments.only:
            getattr(bench, part)()


if __name__ == "__main__":
    main()
