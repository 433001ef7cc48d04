"""The Python clients of four stores: ``./dev bench python_peers``.

One Python process asks each of them with its asyncio client, so this is what a Python program gets.
It compares clients, not servers: ``./dev bench peers`` does that.
The processor time of the servers stands beside the rates: clients have no part in that. All run on
this machine, each as a process of its own, one system at a time.

What an acknowledged write means differs little: DynaKV, etcd and Cassandra have synced it on two
nodes. Valkey has synced it on one, and a second one has received it (``WAIT 1``).

A put replaces the key's value everywhere. For that, all tasks share one session of DynaKV: with a
session for each task, as is the default, each round would leave one more sibling.

The second table has the mixes of YCSB. E reads up to 100 keys that follow another one, with their
values, in the system's own order: by name in etcd, by hash in DynaKV and Cassandra. Valkey has no
such order. As in YCSB's own binding, it keeps the names in a sorted set, but here only for E.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import random
import statistics
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sized
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aetcd
import dynakv
import peer_servers
import redis.asyncio
from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.policies import RoundRobinPolicy, TokenAwarePolicy
from peer_servers import NODES, cpu_seconds

KEYS = [f"key{i}" for i in range(4000)]
VALUE = b"x" * 100
IN_FLIGHT = (1, 16, 64, 192)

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


def port_of(address: str) -> int:
    return int(address.rpartition(":")[2])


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
    with peer_servers.etcd(directory) as servers:
        pids, ports = servers.pids, [port_of(address) for address in servers.addresses]
        clients = [aetcd.Client(host="127.0.0.1", port=port) for port in ports]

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
async def valkey(directory: Path) -> AsyncIterator[Peer]:
    with peer_servers.valkey(directory) as servers:
        pids, port = servers.pids, port_of(servers.addresses[0])
        client = redis.asyncio.Redis(port=port, max_connections=max(IN_FLIGHT))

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
    loop = asyncio.get_running_loop()
    with peer_servers.cassandra(directory) as servers:
        quorum = ExecutionProfile(
            load_balancing_policy=TokenAwarePolicy(RoundRobinPolicy()),
            consistency_level=ConsistencyLevel.QUORUM,
        )
        cluster = Cluster(
            [address.rpartition(":")[0] for address in servers.addresses],
            port=port_of(servers.addresses[0]),
            execution_profiles={EXEC_PROFILE_DEFAULT: quorum},
        )
        session = cluster.connect()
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
            servers.pids,
        )
        cluster.shutdown()


async def ask_for_all(request: Request, in_flight: int) -> None:
    left = iter(KEYS)

    async def ask_for_some() -> None:
        for key in left:
            await request(key)

    await asyncio.gather(*(ask_for_some() for _ in range(in_flight)))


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


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args().rounds
    systems = {"DynaKV": ours, "etcd": etcd, "Valkey": valkey}
    if peer_servers.can_run_cassandra():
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
    print("\nThe tables have the best round.")


if __name__ == "__main__":
    asyncio.run(main())
