"""Fails unless five nodes that use host names cope with a fault of their name server.

Start it behind `network.ISOLATE`, with a directory and the name of a scenario.
"""

import sys
from pathlib import Path

from tests.datacenters.cluster import Cluster
from tests.datacenters.name_server import NameServer
from tests.datacenters.network import Network
from tests.datacenters.timing import wait_until

#: Less than the five seconds after which the C library repeats a query.
SLOW_ANSWER_S = 4
TIMEOUT_S = 90


def restart_a_node(cluster):
    cluster.nodes[-1].kill()
    cluster.nodes[-1].start()
    cluster.wait_until_whole(TIMEOUT_S)


def reset_connections(cluster):
    node = cluster.nodes[-1]

    def accepted():
        return sum(each.metrics()["dynakv_connections_accepted_total"] for each in cluster.nodes)

    expected = accepted() + len(cluster.nodes) - 1
    node.host.reset_connections()
    # Metrics are snapshots, so a cluster can still look whole just after the reset.
    wait_until(lambda: accepted() >= expected, "the nodes connect again", TIMEOUT_S)
    cluster.wait_until_whole(TIMEOUT_S)


def prompt_answers(cluster, names):
    """The control: a failure here is not caused by the speed of DNS."""
    cluster.start()
    restart_a_node(cluster)
    reset_connections(cluster)


def slow_then_no_answers(cluster, names):
    cluster.start()
    names.delay_s = SLOW_ANSWER_S
    restart_a_node(cluster)
    names.delay_s = None
    reset_connections(cluster)


def unknown_name(cluster, names):
    *running, unknown = cluster.nodes
    del names.records[unknown.host_name]
    for node in running:
        node.start()
    text = f"cannot connect to {unknown.address}"

    def has_warned(node):
        return any(text in line and " W [" in line for line in node.log().splitlines())

    wait_until(lambda: any(map(has_warned, running)), f"the warning '{text}'", TIMEOUT_S)


SCENARIOS = {each.__name__: each for each in (prompt_answers, slow_then_no_answers, unknown_name)}


def main(home, scenario):
    network = Network()
    names = NameServer(network.add_host("dc1"), Path(home))
    with Cluster(network, Path(home), ["dc1"] * 5, domain="dynakv.test") as cluster:
        names.records = {node.host_name: node.host.ip for node in cluster.nodes}
        SCENARIOS[scenario](cluster, names)


if __name__ == "__main__":
    main(*sys.argv[1:])
