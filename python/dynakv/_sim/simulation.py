"""A deterministic simulation of a cluster in virtual time, reproducible from a seed."""

from __future__ import annotations

import asyncio
import copy
import functools
import inspect
import threading
import weakref
from collections.abc import Callable, Coroutine, Mapping, Sequence
from random import Random
from typing import Any, Literal, TypeVar

from dynakv import _core
from dynakv._client.connecting import connecting
from dynakv._client.opening import Terms
from dynakv._common.arguments import (
    LIFETIME_MAX_S,
    Key,
    Seconds,
    as_seconds,
    bucket_name,
    check_number,
    check_real,
    encode_key,
)
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, InternalError
from dynakv._common.item_keys import KeyName, encode_partition_key, encode_sort_key
from dynakv._common.options import (
    DEFAULT_TIMEOUT,
    REQUEST_ATTEMPTS,
    Quorum,
    ReadRepair,
    native_attempts,
)
from dynakv._common.sources import Sources, register_virtual_clock
from dynakv._server.cluster_config import cluster_config
from dynakv._server.config import BucketChanges, NodeConfig
from dynakv._sim.application import run_application
from dynakv._sim.connections import Connections
from dynakv._sim.event_loop import LoopOptions
from dynakv._sim.face import Face, Numbers, Setup
from dynakv._sim.hosts import Hosts
from dynakv._sim.random_faults import FaultLedger
from dynakv._sim.replicas import Hint, Replica, hints_of, replicas_of
from dynakv._sim.sim_client import AsyncSimClient, SimClient, SimEvent, check_choice, permille
from dynakv._sim.sim_faults import SimFaults
from dynakv._sim.sim_history import History, Operation, operation_from

R = TypeVar("R")

_NODES_MAX = 1000
_START_LIMIT = 60.0  # virtual seconds until every node has found every other
_INTRODUCTION_LIMIT = 10.0  # until gossip has spread word of a new node


class Simulation(SimFaults):
    """A deterministic, simulated cluster that runs the real node code, with fault injection.

    The same arguments and calls produce the same run, with the same `trace_hash`. A simulation is
    not thread-safe.

    Parameters
    ----------
    nodes : int
        The number of nodes.
    seed : int
        The random seed.
    n : int
        The replication factor.
    r, w : int, "quorum" or "all", optional
        The read and write quorums. Default: "quorum", a majority of ``n``.
    sloppy : bool
        Whether fallback nodes count towards R and W; see `NodeConfig`.
    read_repair : "off", "background" or "blocking"
        When a read updates stale replicas: never, after it replies, or before it replies.
    anti_entropy : bool
        Whether owners continuously compare and repair their replicas, and reap tombstones that no
        member needs.
    buckets : mapping, optional
        Per-bucket properties, such as ``{"votes": {"conflict": "lww"}}``.
    zones : sequence of str
        Zones to assign to the nodes round-robin.
    network : "stream" or "hostile"
        "stream" behaves like TCP. "hostile" drops, duplicates and reorders individual messages.
    loss, repeat : float
        The probability that the hostile network drops or duplicates a message. Default: 0.02 each.
    delay : float, seconds
        The mean message latency.
    distance : float, seconds
        The additional one-way latency between datacenters.
    bandwidth : int, bytes per second
        The capacity of each direction between two datacenters, which all their connections share.
        By default it is unlimited.
    durability : "group" or "os"
        Whether a write is acknowledged after it is synced to disk ("group") or before ("os").
    timeout : float, virtual seconds
        The default request timeout.
    attempts : int
        The maximum number of attempts per request. With 1, a write whose coordinator fails is
        reported as in doubt and is not retried.

    Raises
    ------
    ConfigError
        If an argument is invalid.

    Examples
    --------
    >>> sim = dynakv.Simulation(nodes=3, seed=7)
    >>> left, right = sim.client("left"), sim.client("right")
    >>> sim.partition([0, "left"], [1, 2, "right"])
    >>> left.put("cart", b"milk", w=1, timeout=20) and right.put("cart", b"eggs", timeout=20)
    PutResult(...)
    >>> sim.heal()
    >>> sim.run_for(10)
    >>> found = sim.client("reader").get("cart", r="all")
    >>> sorted(found.values)
    [b'eggs', b'milk']
    """

    def __init__(
        self,
        nodes: int = 5,
        *,
        seed: int,
        n: int = 3,
        r: Quorum | None = None,
        w: Quorum | None = None,
        sloppy: bool = True,
        read_repair: ReadRepair = "background",
        anti_entropy: bool = True,
        buckets: Mapping[str, BucketChanges] | None = None,
        zones: Sequence[str] = (),
        network: Literal["stream", "hostile"] = "stream",
        loss: float | None = None,
        repeat: float | None = None,
        delay: Seconds = 0.0003,
        distance: Seconds = 0.0,
        durability: Literal["group", "os"] = "group",
        timeout: Seconds = DEFAULT_TIMEOUT,
        attempts: int = REQUEST_ATTEMPTS,
        bandwidth: int | None = None,
    ) -> None:
        arguments = {name: value for name, value in locals().items() if name != "self"}
        check_number("nodes", nodes, 1, _NODES_MAX)
        check_number("seed", seed, 0, 2**64 - 1)
        check_choice("network", network, ("stream", "hostile"))
        timeout_s = as_seconds("timeout", timeout)
        check_number("attempts", attempts, 1, 100)
        if bandwidth is not None:
            check_number("bandwidth", bandwidth, 1, 10**12)
        hostile = network == "hostile"
        if not hostile and (loss is not None or repeat is not None):
            raise ConfigError(
                'loss and repeat require network="hostile"; the stream network is reliable'
            )
        fields: dict[str, object] = {
            "n": n,
            "r": r or "quorum",
            "w": w or "quorum",
            "durability": durability,
        }
        fields |= {"sloppy": sloppy, "read_repair": read_repair, "anti_entropy": anti_entropy}
        config = cluster_config(nodes, None, buckets, fields)
        native = _core.Simulation(
            nodes=nodes,
            seed=seed,
            defaults=config.default_properties(),
            buckets=config.bucket_properties(),
            zones=list(zones),
            switches={
                "hostile": hostile,
                "group": durability == "group",
                "anti_entropy": anti_entropy,
            },
            times={
                "timeout": timeout_s,
                "delay": as_seconds("delay", delay),
                "distance": as_seconds("distance", distance, or_zero=True),
                "bandwidth": bandwidth or 0,
            },
            loss_permille=permille("loss", loss) if hostile else 0,
            repeat_permille=permille("repeat", repeat) if hostile else 0,
            attempts=native_attempts(attempts),
        )
        hosts = Hosts()
        for _ in range(nodes):
            hosts.add_node()
        setup = Setup(arguments, timeout_s, hostile, tuple(zones))
        self._become(native, Face(setup, hosts, FaultLedger(), Random(seed)))
        if not self._native.run_until_ready(_START_LIMIT):
            raise InternalError(
                f"the nodes did not connect to each other within {_START_LIMIT:g} s"
            )
        self._setup = setup._replace(started=self._position)

    def _become(self, native: _core.Simulation, face: Face) -> None:
        self._native = native
        self._setup = face.setup
        self._hosts = copy.deepcopy(face.hosts)
        self._faults = copy.deepcopy(face.faults)
        self._sources = Sources(lambda: native.now, copy.copy(face.random))
        register_virtual_clock(self._sources.steady_clock)
        self._numbers = Numbers(face.next_number)
        self._connections = Connections(self)
        self._actions: dict[int, Callable[[], object]] = {}
        self._awaited_actions: set[int] = set()
        self._trace: list[SimEvent] = []
        self._ended: list[Operation | None] = []
        self._native.set_runner(weakref.WeakMethod(self._run_due))

    def client(
        self, name: str = "client", datacenter: str = "", *, via: int | None = None
    ) -> SimClient:
        """Return the client with this name, creating it in `datacenter` on first use.

        The client prefers the nodes of that datacenter. Without a datacenter, it is located with
        the first node and sends requests to any owner. With `via` instead, it is located with the
        node of that index and prefers it.
        """
        return self._connections.client(name, self._preference(name, datacenter, via))

    @connecting
    async def client_async(
        self, name: str = "client", datacenter: str = "", *, via: int | None = None
    ) -> AsyncSimClient:
        """Return an asyncio client, inside `run`. The arguments are those of `client`.

        Clients with the same name are on the same host, so a partition affects all of them.
        """
        terms = Terms(prefer=self._preference(name, datacenter, via))
        return await self._connections.client_async(name, terms)

    def _preference(self, name: str, datacenter: str, via: int | None) -> str:
        if via is not None and datacenter:
            raise ConfigError("datacenter and via are mutually exclusive; pass only one")
        preferred = datacenter if via is None else self._hosts.names[self._node(via)]
        if not isinstance(name, str) or not name:
            raise ArgumentTypeError(
                f'a client\'s name must be a non-empty str such as "alice", not {name!r}'
            )
        return preferred

    def run(
        self,
        main: Coroutine[Any, Any, R],
        *,
        timeout: Seconds = 3600.0,
        inline_threads: bool = False,
    ) -> R:
        """Run a coroutine in virtual time and return its result, as `asyncio.run` does.

        Inside, `connect_async` and `connect` return new clients of this simulation, whatever the
        address. Their names are "app1", "app2" and so on. The module `random` is seeded. A blocking
        call, such as `run_for`, lets time pass while no task runs.

        Parameters
        ----------
        main : coroutine
        timeout : float, virtual seconds
            The time after which the run fails.
        inline_threads : bool
            Whether `asyncio.to_thread` and ``run_in_executor`` call their function directly instead
            of raising. The functions that anyio would run in threads are always called directly.

        Raises
        ------
        SimulationError
            After a deadlock or the timeout, or if the code opens a socket, or asks the event loop
            for a subprocess or a thread.

        Examples
        --------
        >>> async def main():
        ...     async with dynakv.connect_async("db.example:7400") as kv:
        ...         await kv.put("session", b"ann", ttl=60)
        ...         await asyncio.sleep(61)
        ...         return await kv.get_value("session", "expired")
        >>> dynakv.Simulation(nodes=3, seed=1).run(main())
        'expired'
        """
        if not asyncio.iscoroutine(main):
            raise ArgumentTypeError(f"run takes a coroutine, such as main(), not {main!r}")
        try:
            options = LoopOptions(
                self._native,
                self._connections,
                lambda: bool(self._awaited_actions),
                as_seconds("timeout", timeout, most=LIFETIME_MAX_S),
                inline_threads,
                threading.Event(),
            )
            return run_application(main, options, self._sources)
        finally:
            if inspect.iscoroutine(main) and inspect.getcoroutinestate(main) == "CORO_CREATED":
                main.close()

    def add_node(self, *, zone: str | None = None) -> int:
        """Start an additional node, run until the others have heard of it, and return its index.

        The node owns no slots until a membership change adds it. It is on neither side of an
        earlier partition.

        Parameters
        ----------
        zone : str, optional
            Default: the next of the simulation's ``zones``.

        Examples
        --------
        >>> sim = dynakv.Simulation(nodes=3, seed=1)
        >>> sim.add_node()
        3
        >>> admin = sim.client().admin
        >>> admin.commit(admin.plan(join=["n3"])).stage
        'moving'
        """
        count, zones = len(self._hosts.nodes), self._setup.zones
        check_number("nodes", count + 1, 1, _NODES_MAX)
        config = NodeConfig(storage="memory")
        if zone is not None or zones:
            config = config.changed(zone=zones[count % len(zones)] if zone is None else zone)
        self._native.add_node(config.zone)
        index = self._hosts.add_node()
        is_known = functools.partial(self._native.is_known_everywhere, self._node(index))
        self.run_until(is_known, timeout=_INTRODUCTION_LIMIT)
        return index

    @property
    def now(self) -> float:
        """Virtual seconds since the start."""
        return self._native.now

    def time(self) -> float:
        """Return the virtual wall clock, as `time.time` would. It starts at 2026-01-01 UTC."""
        return self._native.wall_ms / 1000

    def _pause(self, seconds: float) -> None:
        self._native.run_for(seconds)

    def run_for(self, seconds: Seconds) -> None:
        """Advance virtual time by `seconds`."""
        self._native.run_for(as_seconds("seconds", seconds))

    def run_until(self, condition: Callable[[], object], *, timeout: Seconds = 60.0) -> bool:
        """Run until `condition()` is true or `timeout` elapses; return whether it is true."""
        end = self.now + as_seconds("timeout", timeout)
        while not condition():
            if self.now >= end or not self._native.step(end - self.now):
                return bool(condition())
        return True

    def step(self, *, within: Seconds = 1.0) -> bool:
        """Run the next event if one is due in `within` seconds; otherwise advance by that time."""
        return self._native.step(as_seconds("within", within))

    def at(self, t: float, fn: Callable[[], object]) -> None:
        """Schedule `fn()` at virtual time `t`. The callback may call the simulation's methods.

        A fork replays the calls that `fn` made, at their original time, without calling `fn`. A
        callback that is not yet due runs only in this simulation, not in its forks.
        """
        if not check_real("t", t, 0, LIFETIME_MAX_S) >= self.now:
            raise ConfigError(
                f"t is {t!r}, which is before the current time {self.now}; use sim.now + seconds"
            )
        self._awaited_actions.add(self._schedule(t, fn))

    def _schedule(self, t: float, fn: Callable[[], object]) -> int:
        number = next(self._numbers)
        self._actions[number] = fn
        self._native.at(t, number)
        return number

    def _schedule_in(self, seconds: float, fn: Callable[[], object]) -> None:
        self._schedule(self.now + seconds, fn)

    def _run_due(self, numbers: list[int]) -> None:
        for number in numbers:
            action = self._actions.pop(number, None)  # a fork has none of before
            self._awaited_actions.discard(number)
            if action is not None:
                action()

    def snapshot(self) -> Snapshot:
        """Return a cheap snapshot from which the current state can be recreated."""
        hosts, random = copy.deepcopy(self._hosts), copy.copy(self._sources.random)
        face = Face(self._setup, hosts, copy.deepcopy(self._faults), random, self._numbers.upcoming)
        return Snapshot(self._native.snapshot(), face)

    @property
    def _position(self) -> tuple[int, float, int]:
        """What changes with every call that affects the run."""
        snapshot = self._native.snapshot()
        return snapshot.calls, snapshot.now, snapshot.trace_hash

    def fork(self) -> Simulation:
        """Return a new, independent simulation in the same state as this one.

        The same calls then produce the same run on both, with the same `trace_hash`. A simulation
        is determined by its arguments and the calls made on it, so a fork replays all of those
        calls. This takes as much memory as the original run, and as much time, excluding Python
        code. The fork's history and trace include everything before the fork.

        Callbacks of `at` that are not yet due, and asyncio tasks, are not copied. A fault of
        `start_faults` lasts in the fork until its `stop_faults`, and no other follows.
        `Pending` requests continue in the fork, but their handles belong to the original.

        Raises
        ------
        InternalError
            If the replay diverged from the original run, which indicates a bug.

        Examples
        --------
        >>> sim = dynakv.Simulation(nodes=3, seed=1)
        >>> _ = sim.client().put("k", b"1")
        >>> other = sim.fork()
        >>> other.trace_hash == sim.trace_hash
        True
        >>> other.crash(0)
        >>> [node.state for node in sim.nodes]
        ['running', 'running', 'running']
        >>> other.client().get("k").value
        b'1'
        """
        return self.snapshot().fork()

    @property
    def layout(self) -> _core.Layout:
        """The latest layout known to any node."""
        return self._native.layout

    def where(self, key: Key, *, bucket: str = "default") -> tuple[int, ...]:
        """Return the indices of the key's owners, in preference order."""
        return self._owners(bucket_name(bucket), encode_key(key))

    def _owners(self, bucket: bytes, key: bytes) -> tuple[int, ...]:
        hosts = self._native.where(self.layout._hashed_key(key, bucket), bucket)
        return tuple(map(self._hosts.nodes.index, hosts))

    def replicas(
        self, key: Key, *, bucket: str = "default", collection: Key | None = None
    ) -> tuple[Replica, ...]:
        """Return what each node has stored for a key, or for an item of `collection`.

        It reads the disks, also of nodes that are down, and does not affect the run.

        Examples
        --------
        >>> sim = dynakv.Simulation(nodes=3, seed=1)
        >>> sim.crash(2)
        >>> _ = sim.client().put("k", b"v")
        >>> [replica.values for replica in sim.replicas("k")]
        [[b'v'], [b'v'], []]
        """
        name = KeyName(bucket_name(bucket), None, encode_key(key))
        if collection is not None:
            name = KeyName(name.bucket, encode_partition_key(collection), encode_sort_key(key))
        owners = self._owners(name.bucket, name.collection or name.key)
        return replicas_of(self._native, name, owners)

    @property
    def hints(self) -> tuple[Hint, ...]:
        """The hints that wait on the nodes' disks. Reading them does not affect the run."""
        return hints_of(self._native)

    @property
    def metrics(self) -> dict[str, dict[str, int]]:
        """Each node's counters, by node name; empty for a node that is down."""
        return {node.name: dict(node.counters) for node in self.nodes}

    @property
    def bytes_sent(self) -> int:
        """The total number of bytes sent by all nodes and clients, including gossip."""
        return self._native.bytes_sent

    @property
    def history(self) -> History:
        """The client operations so far; see `History.full`. Those in flight have no end time."""
        native, names = self._native, list(self._hosts.clients)
        rows = native.history(len(self._ended))
        operations = [operation_from(row, names) for row in rows]
        known = next((i for i, row in enumerate(rows) if row[-1] is None), len(rows))
        self._ended += operations[:known]  # these will not change
        return History._of_keys(op for op in (*self._ended, *operations[known:]) if op is not None)

    @property
    def trace(self) -> tuple[SimEvent, ...]:
        """All trace events so far."""
        for at, kind, host, peer, detail in self._native.trace(len(self._trace)):
            event = SimEvent(at, kind, self._hosts.name_of(host), self._hosts.name_of(peer), detail)
            self._trace.append(event)
        return tuple(self._trace)

    @property
    def trace_hash(self) -> int:
        """A running hash of all delivered messages and faults; identical runs have equal hashes."""
        return self._native.trace_hash

    def __repr__(self) -> str:
        return f"<Simulation of {len(self._hosts.nodes)} nodes at {self.now:.3f} s>"


class Snapshot:
    """A simulation's state, recorded as the calls that led to it; see `Simulation.snapshot`.

    Attributes
    ----------
    now : float
        The virtual time.
    trace_hash : int
    calls : int
        The number of calls that `fork` replays.
    """

    __slots__ = ("_face", "_native")

    def __init__(self, native: _core.SimSnapshot, face: Face) -> None:
        self._native = native
        self._face = face

    @property
    def now(self) -> float:
        return self._native.now

    @property
    def trace_hash(self) -> int:
        return self._native.trace_hash

    @property
    def calls(self) -> int:
        return self._native.calls

    def fork(self) -> Simulation:
        """Return a new, independent simulation in the recorded state.

        It has the same clients and session state; get a client with ``fork.client(name)``. See
        `Simulation.fork`.

        Raises
        ------
        InternalError
            If the replay diverged from the original run, which indicates a bug.
        """
        fork = object.__new__(Simulation)
        fork._become(self._native.fork(), self._face)
        return fork

    def __repr__(self) -> str:
        nodes = len(self._face.hosts.nodes)
        return f"<Snapshot of {nodes} nodes at {self.now:.3f} s, {self.calls} calls>"
