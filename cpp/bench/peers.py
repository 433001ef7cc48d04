"""Three nodes beside three of etcd and of Cassandra, and beside Redis: ``./dev bench peers``.

One Python process asks each of them with its asyncio client, so this is what a Python program gets.
The processor time of the servers stands beside the rates: clients have no part in that. All run on
this machine, each as a process of its own, one system at a time.

What an acknowledged write means differs little: DynaKV, etcd and Cassandra have synced it on two
nodes. Redis has synced it on one, and a second one has received it (``WAIT 1``).

A put replaces the key's value everywhere. For that, all tasks share one session of DynaKV: with a
session for each task, as is the default, each round would leave one more sibling.

The second table has the mixes of YCSB. E reads up to 100 keys that follow another one, with their
values, in the system's own order: by name in etcd, by hash in DynaKV and Cassandra. Redis has no
such order. As in YCSB's own binding, it keeps the names in a sorted set, but here only for E.
"""

from __future__ import annotations

import argparse
import asyncio
import csv
import itertools
import json
import os
import random
import shutil
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sized
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aetcd
import cassandra_nodes
import dynakv
import redis.asyncio
import verdict
from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.policies import RoundRobinPolicy, TokenAwarePolicy

KEYS = [f"key{i}" for i in range(4000)]
VALUE = b"x" * 100
IN_FLIGHT = (1, 16, 64, 192)
NODES = 3
BENCH = Path(__file__).parents[2] / "build" / "release" / "bin" / "dynakv_bench"

Request = Callable[[str], Awaitable[object]]


@dataclass(frozen=True)
class Mix:
    """A workload of YCSB."""

    name: str
    #: The share of reads. The rest updates, inserts, or reads and then writes the same key.
    reads: float
    rest: str = "update"
    #: Each read is a scan.
    scans: bool = False

    @property
    def request_count(self) -> int:
        """Of one round."""
        return len(KEYS) // 4 if self.scans else len(KEYS)


MIXES = (
    Mix("A", 0.5),
    Mix("B", 0.95),
    Mix("C", 1),
    Mix("D", 0.95, "insert"),
    Mix("E", 0.95, "insert", scans=True),
    Mix("F", 0.5, "modify"),
)
MIX_IN_FLIGHT = 64
SCAN_LENGTH_MAX = 100
#: Our rate against theirs, at least, with the most requests in flight.
GOALS = {
    "etcd": {"put": 5.0, "get": 10.0},
    "Redis": {"put": 1.3},
    "Cassandra": {"put": 10.0, "get": 10.0},
}


@dataclass(frozen=True)
class Cell:
    """The rate of each round, and the microseconds of the servers for one request."""

    rates: list[float]
    cost: float


@dataclass(frozen=True)
class Peer:
    """What is measured of one system."""

    put: Request
    get: Request
    #: Returns so many values from behind a key, or those that are left.
    scan: Callable[[str, int], Awaitable[Sized]]
    #: Of its servers.
    pids: list[int]
    #: A put that scans will find, where that takes more.
    put_for_scans: Request | None = None


def free_ports(count: int) -> list[int]:
    """Return ports that nobody has at this moment: neither server takes port 0."""
    holders = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [holder.getsockname()[1] for holder in holders]
    for holder in holders:
        holder.close()
    return ports


@contextmanager
def servers(commands: list[list[str]]) -> Iterator[list[int]]:
    """Run a process for each command, and yield their ids."""
    if shutil.which(commands[0][0]) is None:
        raise SystemExit(f"{commands[0][0]} is missing: apt-get install {commands[0][0]}-server")
    running = [
        subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        for command in commands
    ]
    try:
        yield [process.pid for process in running]
    finally:
        for process in running:
            process.terminate()
        for process in running:
            process.wait()


async def until_it_works(request: Request) -> None:
    """Ask until there is an answer; a cluster needs some seconds to form."""
    async with asyncio.timeout(180):
        while True:
            try:
                await request(KEYS[0])
            except Exception:  # each client has errors of its own
                await asyncio.sleep(0.2)
            else:
                return


@asynccontextmanager
async def ours(directory: Path) -> AsyncIterator[Peer]:
    with dynakv.LocalCluster(NODES, mode="process", data_dir=directory) as cluster:
        client = await cluster.client_async()
        pids = [node.pid for node in cluster.nodes if node.pid is not None]
        session = client.session()

        async def scan(key: str, count: int) -> Sized:
            values = []
            async for found in session.scan(after=key, page_size=count):
                values.append(found.values)
                if len(values) == count:
                    break
            return values

        yield Peer(lambda key: session.put(key, VALUE), session.get, scan, pids)
        await client.aclose()


@asynccontextmanager
async def etcd(directory: Path) -> AsyncIterator[Peer]:
    ports = free_ports(2 * NODES)
    peers = [f"http://127.0.0.1:{port}" for port in ports[NODES:]]
    members = ",".join(f"n{i}={url}" for i, url in enumerate(peers))
    commands = []
    for i, peer in enumerate(peers):
        at = f"http://127.0.0.1:{ports[i]}"
        options = {
            "name": f"n{i}",
            "data-dir": str(directory / f"n{i}"),
            "listen-client-urls": at,
            "advertise-client-urls": at,
            "listen-peer-urls": peer,
            "initial-advertise-peer-urls": peer,
            "initial-cluster": members,
        }
        commands.append(["etcd", *(f"--{name}={value}" for name, value in options.items())])
    with servers(commands) as pids:
        clients = [aetcd.Client(host="127.0.0.1", port=port) for port in ports[:NODES]]

        def one_for(key: str) -> aetcd.Client:
            return clients[hash(key) % NODES]

        async def scan(key: str, count: int) -> Sized:
            # The client's own get_range() has no limit.
            wish = aetcd.rpc.RangeRequest(key=key.encode() + b"\0", range_end=b"\0", limit=count)
            return [each.value for each in (await one_for(key).kvstub.Range(wish)).kvs]

        peer = Peer(
            lambda key: one_for(key).put(key.encode(), VALUE),
            lambda key: one_for(key).get(key.encode()),
            scan,
            pids,
        )
        await until_it_works(peer.put)
        yield peer
        for client in clients:
            await client.close()


@asynccontextmanager
async def redis_with_replicas(directory: Path) -> AsyncIterator[Peer]:
    ports = free_ports(NODES)
    commands = []
    for i, port in enumerate(ports):
        home = directory / f"r{i}"
        home.mkdir()
        command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--dir", str(home)]
        command += ["--save", "", "--appendonly", "yes", "--appendfsync", "always"]
        command += ["--replicaof", "127.0.0.1", str(ports[0])] if i else []
        commands.append(command)
    with servers(commands) as pids:
        client = redis.asyncio.Redis(port=ports[0], max_connections=max(IN_FLIGHT))

        async def put(key: str, *, is_listed: bool = False) -> None:
            both = client.pipeline(transaction=False)
            both.set(key, VALUE)
            if is_listed:
                both.zadd("names", {key: 0})
            both.wait(1, 10_000)
            *_, replicas = await both.execute()
            if replicas < 1:
                raise RuntimeError("no replica has it")

        async def scan(key: str, count: int) -> Sized:
            names = await client.zrangebylex("names", f"({key}", "+", 0, count)
            return list(await client.mget(names)) if names else []

        await until_it_works(put)
        yield Peer(put, client.get, scan, pids, lambda key: put(key, is_listed=True))
        await client.aclose()


@asynccontextmanager
async def cassandra(directory: Path) -> AsyncIterator[Peer]:
    ports = free_ports(2)
    addresses = [f"127.0.0.{i + 1}" for i in range(NODES)]
    commands = [cassandra_nodes.command(directory / at, at, ports) for at in addresses]
    loop = asyncio.get_running_loop()
    with servers(commands) as pids:
        quorum = ExecutionProfile(
            load_balancing_policy=TokenAwarePolicy(RoundRobinPolicy()),
            consistency_level=ConsistencyLevel.QUORUM,
        )
        profiles = {EXEC_PROFILE_DEFAULT: quorum}
        clusters: list[Cluster] = []

        async def connect(_: str) -> None:
            # One that could not connect is of no more use.
            cluster = Cluster(addresses, port=ports[1], execution_profiles=profiles)
            await asyncio.to_thread(cluster.connect)
            if len(cluster.metadata.all_hosts()) < NODES:
                cluster.shutdown()
                raise RuntimeError("some nodes have not joined yet")
            clusters.append(cluster)

        await until_it_works(connect)
        session = clusters[0].connect()
        session.execute(
            "CREATE KEYSPACE bench WITH replication = "
            "{'class': 'SimpleStrategy', 'replication_factor': 3}"
        )
        session.execute("CREATE TABLE bench.kv (key text PRIMARY KEY, value blob)")
        put = session.prepare("INSERT INTO bench.kv (key, value) VALUES (?, ?)")
        get = session.prepare("SELECT value FROM bench.kv WHERE key = ?")
        scan = session.prepare("SELECT * FROM bench.kv WHERE token(key) > token(?) LIMIT ?")

        def ask(statement: object, *values: object) -> asyncio.Future[Any]:
            answer: asyncio.Future[object] = loop.create_future()
            session.execute_async(statement, values).add_callbacks(
                lambda rows: loop.call_soon_threadsafe(answer.set_result, rows),
                lambda error: loop.call_soon_threadsafe(answer.set_exception, error),
            )
            return answer

        # Until all nodes have heard of the table.
        put.consistency_level = ConsistencyLevel.ALL
        await until_it_works(lambda key: ask(put, key, VALUE))
        put.consistency_level = ConsistencyLevel.QUORUM
        yield Peer(
            lambda key: ask(put, key, VALUE),
            lambda key: ask(get, key),
            lambda key, count: ask(scan, key, count),
            pids,
        )
        clusters[0].shutdown()


async def ask_for_all(request: Request, in_flight: int) -> None:
    left = iter(KEYS)

    async def ask_for_some() -> None:
        for key in left:
            await request(key)

    await asyncio.gather(*(ask_for_some() for _ in range(in_flight)))


def cpu_seconds(pids: list[int]) -> float:
    """User and system time of the processes, with all their threads."""
    ticks = 0
    for pid in pids:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


async def measure(peer: Peer, rounds: int) -> dict[tuple[str, int], Cell]:
    """Return a cell for each verb and number of requests in flight."""
    cells = {}
    for verb, request in (("put", peer.put), ("get", peer.get)):
        await ask_for_all(request, max(IN_FLIGHT))
        for in_flight in IN_FLIGHT:
            rates = []
            before = cpu_seconds(peer.pids)
            for _ in range(rounds):
                begun = time.perf_counter()
                await ask_for_all(request, in_flight)
                rates.append(len(KEYS) / (time.perf_counter() - begun))
            cost = (cpu_seconds(peer.pids) - before) / rounds / len(KEYS) * 1e6
            cells[verb, in_flight] = Cell(rates, cost)
    return cells


async def ask_mix(peer: Peer, mix: Mix, seed: int) -> None:
    """Do the requests of one round; the popular keys come most often."""
    draw = random.Random(seed)
    weights = [1 / (rank + 1) ** 0.99 for rank in range(len(KEYS))]
    ranks = iter(draw.choices(range(len(KEYS)), weights, k=mix.request_count))
    written = list(KEYS)
    numbers = itertools.count()
    put = (peer.put_for_scans or peer.put) if mix.scans else peer.put
    shares_found = []

    async def scan(key: str) -> None:
        count = draw.randint(1, SCAN_LENGTH_MAX)
        shares_found.append(len(await peer.scan(key, count)) / count)

    async def ask_for_some() -> None:
        for rank in ranks:
            key = written[-1 - rank]
            if draw.random() < mix.reads:
                await (scan(KEYS[rank]) if mix.scans else peer.get(key))
            elif mix.rest == "insert":
                # Nobody reads it before it is there; two tasks never make the same one.
                fresh = f"{mix.name}{seed}/{next(numbers)}"
                await put(fresh)
                written.append(fresh)
            else:
                if mix.rest == "modify":
                    await peer.get(key)
                await peer.put(key)

    await asyncio.gather(*(ask_for_some() for _ in range(MIX_IN_FLIGHT)))
    if mix.scans and statistics.mean(shares_found) < 0.9:
        raise SystemExit("scans have found too few keys")


async def measure_mixes(peer: Peer, rounds: int) -> list[str]:
    """Return a cell for each mix: the best rate of some rounds."""
    if peer.put_for_scans:
        await ask_for_all(peer.put_for_scans, MIX_IN_FLIGHT)
    cells = []
    for mix in MIXES:
        rates = []
        for seed in range(rounds):
            begun = time.perf_counter()
            await ask_mix(peer, mix, seed)
            rates.append(mix.request_count / (time.perf_counter() - begun))
        cells.append(f"{max(rates):>10,.0f}")
    return cells


def print_goal(what: str, our_rates: list[float], their_rates: list[float], goal: float) -> None:
    """Print the ratio of the medians, and the least and the most that any two rounds give."""
    ratio = statistics.median(our_rates) / statistics.median(their_rates)
    least, most = min(our_rates) / max(their_rates), max(our_rates) / min(their_rates)
    print(
        f"{what:<46}{ratio:>7.2f} [{least:.2f} .. {most:.2f}]"
        f"  goal >= {goal:g}: {verdict.verdict_on(goal, (least, most))}"
    )


async def compare_batches(program: str, rounds: int) -> None:
    """Our row get_many and one Redis take turns, each with a client that is compiled."""
    (port,) = free_ports(1)
    theirs = ["redis-benchmark", "-p", str(port), "-P", "16", "-r", "100000", "-n", "1000000"]
    theirs += ["-d", str(len(VALUE)), "-t", "set,get", "--csv"]
    our_rates, their_rates = [], []
    with servers([["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]]):
        async with redis.asyncio.Redis(port=port) as client:
            await until_it_works(client.get)
        for _ in range(rounds):
            (row,) = json.loads(output_of([program, "--only", "get_many", "--json"]))["rows"]
            our_rates.append(row["store"]["per_second"][0])
            *_, gets = csv.DictReader(output_of(theirs).splitlines())
            their_rates.append(float(gets["rps"]))
    print_goal("get_many against one Redis, pipelined by 16", our_rates, their_rates, 0.5)


def output_of(command: list[str]) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args().rounds
    systems = {"DynaKV": ours, "etcd": etcd, "Redis": redis_with_replicas}
    if shutil.which("java") and shutil.which("mvn"):
        systems["Cassandra"] = cassandra
    else:
        print("without Cassandra, which needs a JDK and Maven")
    print(
        f"{len(KEYS):,} keys of {len(VALUE)} B; requests a second, and microseconds of the servers"
    )
    heads = [f"{what} x {count}" for what in ("put", "get") for count in IN_FLIGHT]
    print(" " * 10 + "".join(f"{head:>15}" for head in heads))
    tables, mixes = {}, {}
    for name, system in systems.items():
        with tempfile.TemporaryDirectory() as directory:
            async with system(Path(directory)) as peer:
                tables[name] = await measure(peer, rounds)
                mixes[name] = await measure_mixes(peer, rounds)
        cells = [f"{max(cell.rates):>8,.0f} {cell.cost:>5.0f}" for cell in tables[name].values()]
        print(f"{name:<10}" + "".join(f"{cell:>15}" for cell in cells), flush=True)
    print(f"\nThe mixes of YCSB, {MIX_IN_FLIGHT} requests at a time; requests a second")
    print(" " * 10 + "".join(f"{mix.name:>10}" for mix in MIXES))
    for name, cells in mixes.items():
        print(f"{name:<10}" + "".join(cells))
    print("\nThe tables have the best round. Goals go by medians:")
    for name, table in tables.items():
        for verb, goal in GOALS.get(name, {}).items():
            column = verb, max(IN_FLIGHT)
            what = f"{verb} x {max(IN_FLIGHT)} against {name}"
            print_goal(what, tables["DynaKV"][column].rates, table[column].rates, goal)
    await compare_batches(str(BENCH), rounds)


if __name__ == "__main__":
    asyncio.run(main())
