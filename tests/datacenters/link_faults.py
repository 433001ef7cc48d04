"""Fails unless local quorums work through faults of the link, and all data then matches a model.

Start it behind `network.ISOLATE`, with a directory, a seed and the seconds of each phase.
"""

import math
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from tests.datacenters.cluster import Cluster
from tests.datacenters.loads import Crdts, Siblings, Strong
from tests.datacenters.network import Network
from tests.datacenters.timing import ticks, wait_until

DATACENTERS = ("dc1", "dc2")


class Clients:
    """One in each datacenter. Without sessions, a write has only the context that it is given."""

    def __init__(self, stack, network, cluster, seed, seconds):
        self._seed, self._seconds = seed, seconds
        self._hosts = {name: network.add_host(name) for name in DATACENTERS}
        self._strong = Strong()
        self._loads = [Siblings(), Crdts(), self._strong]
        self._clients = {}
        for name, host in self._hosts.items():
            with host.entered():
                client = cluster.connect(name, sessions=False, timeout=10)
                self._clients[name] = stack.enter_context(client)

    def write(self, phase, datacenters=DATACENTERS, *, is_partitioned=False):
        print(time.strftime("%X"), phase, flush=True)
        self._strong.acknowledged.clear()
        with ThreadPoolExecutor(len(datacenters) * len(self._loads)) as pool:
            writers = [
                pool.submit(self._run, phase, name, load, is_partitioned)
                for name in datacenters
                for load in self._loads
            ]
        for writer in writers:
            writer.result()
        if is_partitioned:
            assert not self._strong.acknowledged, "a strong write succeeded without a majority"

    def check(self):
        for name, host in self._hosts.items():
            with host.entered():
                for load in self._loads:
                    load.check(self._clients[name].with_options(timeout=60))

    def _run(self, phase, name, load, is_partitioned):
        rng = random.Random(f"{self._seed} {phase} {name} {type(load).__name__}")

        def write_has_majority():
            load.write(self._clients[name], name, rng)
            return self._strong.acknowledged[name]

        with self._hosts[name].entered():
            for _ in ticks(load.per_second, self._seconds):
                load.write(self._clients[name], name, rng)
            if load is self._strong and not is_partitioned:
                wait_until(write_has_majority, f"a strong write succeeds in {name}")


def write_through_faults(network, cluster, clients):
    network.set_link(mbit_per_s=math.inf)
    clients.write("delay")
    network.set_link(mbit_per_s=4)
    clients.write("limited bandwidth")
    network.set_link(loss=0.02)
    clients.write("packet loss")
    network.set_link(drops_old_connections=True)
    clients.write("silent drops on open connections")
    network.set_link(loss=1)
    clients.write("silent drops of all packets", is_partitioned=True)
    # The disks of dc2 now hold acknowledged writes that dc1 lacks.
    for node in cluster.nodes_in("dc2"):
        node.kill()
    clients.write("loss of dc2", ["dc1"], is_partitioned=True)
    network.set_link()
    for node in cluster.nodes_in("dc2"):
        node.start()
    clients.write("return of dc2", ["dc1"])
    cluster.wait_until_whole()
    clients.write("both datacenters again")


def wait_until_replicas_agree(cluster):
    """Read no key, since read repair would hide what replication has missed."""
    cluster.wait_for_metrics(300, hints_pending=0, strong_partitions_behind=0)
    first, *others = (node.name for node in cluster.nodes)
    with cluster.connect("dc1") as kv:
        wait_until(
            lambda: not any(kv.admin.uneven_slots(first, other, timeout=60) for other in others),
            "all replicas agree",
            300,
        )


def main(home, seed, seconds):
    network = Network(seed)
    with Cluster(network, Path(home)) as cluster, ExitStack() as stack:
        cluster.start()
        clients = Clients(stack, network, cluster, seed, float(seconds))
        write_through_faults(network, cluster, clients)
        print(time.strftime("%X"), "convergence", flush=True)
        wait_until_replicas_agree(cluster)
        print(time.strftime("%X"), "comparison with the model", flush=True)
        clients.check()


if __name__ == "__main__":
    main(*sys.argv[1:])
