"""Fault injection for simulations."""

from __future__ import annotations

import itertools
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from random import Random
from typing import Literal

from dynakv import _core
from dynakv._common.arguments import Seconds, as_seconds, check_number, check_real
from dynakv._common.exceptions import ConfigError
from dynakv._common.sources import Sources
from dynakv._sim.hosts import Hosts
from dynakv._sim.random_faults import (
    KINDS,
    Fault,
    FaultKind,
    FaultLedger,
    RandomFaults,
    Victim,
    checked_kinds,
)
from dynakv._sim.sim_client import AsyncSimClient, SimClient, SimNode

Host = int | str | SimClient | AsyncSimClient

_LONGEST_FAULT_MIN_S = 0.01
_REMOVAL_CHECK_S = 0.5


def _links(senders: list[int], receivers: list[int]) -> set[Fault]:
    return {Fault("blocked", *link) for link in itertools.product(senders, receivers)}


class SimFaults(ABC):
    """The fault injection methods of `Simulation`."""

    _native: _core.Simulation
    _hosts: Hosts
    _faults: FaultLedger
    _sources: Sources
    _random_faults: RandomFaults | None = None

    @property
    def nodes(self) -> tuple[SimNode, ...]:
        """The current state of each node."""
        return tuple(self._node_state(i) for i in range(len(self._hosts.nodes)))

    def start_faults(
        self, kinds: FaultKind | Iterable[FaultKind] = KINDS, *, longest: Seconds = 10.0
    ) -> None:
        """Inject random faults, one at a time, until `stop_faults`. The seed determines them.

        Faults that you inject yourself stay in effect.

        Parameters
        ----------
        kinds : iterable of str
            Some of "crash", "power loss", "pause" and "slow", which affect one node; "partition",
            which separates a minority of the nodes and about half of the clients from the rest;
            and "hold", which delays the messages from or to one node or client.
        longest : float, virtual seconds
            The longest duration of a fault. The shortest is a thousandth of it.
        """
        chosen, seconds = checked_kinds(kinds), as_seconds("longest", longest)
        if seconds < _LONGEST_FAULT_MIN_S:
            raise ConfigError(f"longest is {longest!r}; use {_LONGEST_FAULT_MIN_S} s or more")
        self.stop_faults()
        random = Random(self._sources.random.getrandbits(64))
        victim = Victim(self._native, self._hosts, self._faults, self._schedule_in)
        self._random_faults = RandomFaults(victim, chosen, seconds, random)

    def stop_faults(self) -> None:
        """End the faults of `start_faults`. Messages that are held back still arrive late."""
        if self._random_faults is not None:
            self._random_faults.is_stopped = True
        self._faults.end_random(self._native)

    def partition(
        self, a: Host | Iterable[Host], b: Host | Iterable[Host], *, one_way: bool = False
    ) -> None:
        """Partition hosts `a` from hosts `b`; with `one_way`, drop only messages from `a` to `b`.

        A host is a node index, a client, or a client's name. Hosts in neither group can reach both.
        """
        ones, others = self._numbers_of(a), self._numbers_of(b)
        self._native.partition(ones, others, one_way)
        self._faults.own |= _links(ones, others) | (set() if one_way else _links(others, ones))

    def mend(self, a: Host | Iterable[Host], b: Host | Iterable[Host]) -> None:
        """Remove all partitions between hosts `a` and hosts `b`, leaving the others in place."""
        ones, others = self._numbers_of(a), self._numbers_of(b)
        self._native.mend(ones, others)
        self._faults.own -= _links(ones, others) | _links(others, ones)

    def heal(self) -> None:
        """Remove all partitions."""
        self._native.heal()
        self._faults.own = {fault for fault in self._faults.own if fault.kind != "blocked"}

    def hold(self, a: Host | Iterable[Host], b: Host | Iterable[Host], seconds: Seconds) -> None:
        """Hold back the messages that hosts `a` send to hosts `b` in the next `seconds`.

        They arrive when that time is over. The other direction is not affected.
        """
        span = as_seconds("seconds", seconds, or_zero=True)
        for sender, receiver in itertools.product(self._numbers_of(a), self._numbers_of(b)):
            self._native.hold(sender, receiver, span)

    def crash(self, i: int, *, lose_unsynced: bool = False) -> None:
        """Crash a node. With `lose_unsynced`, simulate a power failure that loses unsynced data."""
        self._native.crash(self._node(i), lose_unsynced)
        self._note_down(i)

    def kill(self, i: int) -> None:
        """Crash a node. It is `crash` under the name that `LocalCluster` uses."""
        self.crash(i)

    def restart(self, i: int) -> None:
        """Restart a node that is down, with the data on its disk.

        A node that has left the cluster and handed over all its data returns as a spare.
        """
        self._native.restart(self._node(i))
        self._faults.own.discard(Fault("down", self._node(i)))
        node = self._node_state(i)
        if node.counters.get("object_bytes") == node.counters.get("hints_pending") == 0:
            self._watch_for_removal(i, node.id)

    def wipe(self, i: int) -> None:
        """Crash a node and erase its disk, so that it restarts without its identity or data."""
        self._native.wipe(self._node(i))
        self._note_down(i)

    def pause(self, i: int) -> None:
        """Suspend a node's process until `resume`."""
        self._native.pause(self._node(i))
        self._faults.own.add(Fault("paused", self._node(i)))

    def resume(self, i: int) -> None:
        """Resume a paused node."""
        self._native.resume(self._node(i))
        self._faults.own.discard(Fault("paused", self._node(i)))

    def slow(self, i: int, factor: int) -> None:
        """Slow a node's processing, disk and messages by `factor`; 1 restores normal speed."""
        check_number("factor", factor, 1, 1_000_000)
        self._native.slow(self._node(i), factor)
        own = self._faults.own
        (own.discard if factor == 1 else own.add)(Fault("slow", self._node(i)))

    def slow_disk(self, i: int, seconds: Seconds) -> None:
        """Add `seconds` to each sync and uncached read of a node's disk; 0 restores its speed."""
        self._native.delay_disk(self._node(i), as_seconds("seconds", seconds, or_zero=True))

    def hang_disk(self, i: int, *, on: bool = True) -> None:
        """Let no sync or uncached read of a node's disk finish; ``on=False`` restores its speed.

        Unlike a paused node, this one still sends the messages that do not wait for its disk.
        """
        self._native.delay_disk(self._node(i), None if on else 0)

    def skew(self, i: int, seconds: float) -> None:
        """Offset a node's wall clock by `seconds`; 0 removes the skew.

        TTLs follow the clocks of the majority, so skew most nodes to expire values.
        """
        self._native.skew(self._node(i), check_real("seconds", seconds, -1e9, 1e9))

    def drift(self, i: int, rate: float) -> None:
        """Make a node's clocks gain `rate` seconds per second, from -0.5 to 0.5; 0 stops the drift.

        Both the monotonic clock and the wall clock drift, so timeouts and gossip rounds fire early
        or late. The wall clock keeps the offset that it has accumulated.
        """
        self._native.drift(self._node(i), round(check_real("rate", rate, -0.5, 0.5) * 1e6))

    def disk_full(self, i: int, *, on: bool = True, room: int | None = None) -> None:
        """Fill a node's disk, or free it again with ``on=False``.

        By default only the reserved space remains: the node rejects puts with `DiskFull` and
        otherwise works normally. With `room`, the disk becomes completely full after that many more
        bytes. The node's work and replies then stall until space is freed.
        """
        if room is not None:
            check_number("room", room, 0, 1 << 40)
        self._native.limit_room(self._node(i), room if on else None)
        self._native.disk_full(self._node(i), on and room is None)

    def disk_capacity(self, i: int, size: int | None) -> None:
        """Limit a node's disk to `size` bytes of objects and hints; None removes the limit.

        At the limit, the node behaves as after `disk_full`, until deletes make space.
        """
        if size is not None:
            check_number("size", size, 0, 1 << 40)
        self._native.disk_capacity(self._node(i), size)

    @abstractmethod
    def _schedule_in(self, seconds: float, fn: Callable[[], object]) -> None: ...

    def _watch_for_removal(self, i: int, node_id: str) -> None:
        """Give an empty non-member a new disk if the members refuse it, which stops it."""
        node, down = self._node_state(i), Fault("down", self._node(i))
        if node.id != node_id or down in self._faults.own:
            return
        if any(member.id == node_id for member in self._native.layout.members):
            return
        if node.state == "down" and down not in self._faults.random:
            self._native.wipe(self._node(i))
            self._native.restart(self._node(i))
        else:
            self._schedule_in(_REMOVAL_CHECK_S, lambda: self._watch_for_removal(i, node_id))

    def _note_down(self, i: int) -> None:
        self._faults.own.discard(Fault("paused", self._node(i)))
        self._faults.own.add(Fault("down", self._node(i)))

    def _node(self, i: int) -> int:
        """Return the host of the node with this index."""
        check_number("node", i, 0, len(self._hosts.nodes) - 1)
        return self._hosts.nodes[i]

    def _node_state(self, i: int) -> SimNode:
        fields = self._native.node(self._node(i))
        state: Literal["running", "paused", "down"] = "running" if fields["running"] else "down"
        if fields["running"] and fields["paused"]:
            state = "paused"
        return SimNode(
            i, fields["name"], fields["id"], state, fields["ready"], dict(fields["counters"])
        )

    def _numbers_of(self, given: Host | Iterable[Host]) -> list[int]:
        single = isinstance(given, (int, str, SimClient, AsyncSimClient))
        hosts: Iterable[Host] = [given] if single else given  # type: ignore[list-item,assignment]
        return [self._host(host) for host in hosts]

    def _host(self, host: Host) -> int:
        name = host.client_name if isinstance(host, (SimClient, AsyncSimClient)) else host
        if not isinstance(name, str):
            return self._node(name)
        if name not in self._hosts.clients:
            raise ConfigError(f"there is no client {name!r}; create it first: sim.client({name!r})")
        return self._hosts.clients[name]
