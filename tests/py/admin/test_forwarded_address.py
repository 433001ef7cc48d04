"""Administration by a client that reaches one node only, as through ssh -L."""

import json
import socket
from contextlib import ExitStack

import dynakv
import pytest

from tests.py.server.test_addresses import Relay


def forwarded(nodes=3, **arguments):
    """Return a simulation, and its client that reaches only n0."""
    sim = dynakv.Simulation(nodes, seed=1, **arguments)
    kv = sim.client()
    sim.partition("client", range(1, nodes))
    sim.run_for(15)
    return sim, kv


def key_elsewhere(sim, bucket):
    return next(key for key in map(str, range(100)) if 0 not in sim.where(key, bucket=bucket))


@pytest.mark.thorough
def test_through_a_tcp_proxy(free_ports, run_cli):
    with ExitStack() as stack:
        tunnel, *advertised = (stack.enter_context(Relay()) for _ in range(4))
        members = {f"n{i}": relay.address for i, relay in enumerate(advertised)}
        nodes = []
        for name, relay, port in zip(members, advertised, free_ports(3), strict=True):
            tunnel.port = relay.port = port
            addresses = {"listen": f"127.0.0.1:{port}", "advertise": relay.address}
            config = dynakv.NodeConfig(name=name, storage="memory", members=members, **addresses)
            nodes.append(stack.enter_context(dynakv.Node(config)))
        for node in nodes:
            node.wait_ready(20, 2)
        for relay in advertised:  # the members keep their connections
            relay.sockets[0].shutdown(socket.SHUT_RDWR)

        with dynakv.connect(tunnel.address) as kv:
            assert kv.admin.create_bucket("two", n=2).properties(b"two")["n"] == 2
            kv.admin.create_bucket("db", conflict="strong", single_partition=True)
            kv.bucket("db").put("k", b"v")
            assert not {"n0", "n1"} & set(kv.admin.activity().databases[0].lagging)
        output = run_cli("status", "--at", tunnel.address).output
        assert "this client cannot reach n0 and n1" in output
        assert "at risk" not in output


@pytest.mark.parametrize("properties", [{"n": 2}, {"conflict": "lww"}, {"conflict": "strong"}])
def test_an_empty_bucket_is_created(properties):
    sim, kv = forwarded(5)
    key = key_elsewhere(sim, "new")
    kv.bucket("new").put(key, b"old", w="all")
    kv.bucket("new").delete(key, w="all")
    layout = kv.admin.create_bucket("new", **properties)
    assert properties.items() <= layout.properties(b"new").items()
    assert not kv.bucket("new").get(key).exists
    kv.bucket("new").put(key, b"v")
    sim.run_for(90)
    assert kv.bucket("new").get(key).value == b"v"


@pytest.mark.parametrize("is_item", [False, True])
def test_a_key_on_a_single_other_node_is_noticed(is_item):
    sim, kv = forwarded(5, anti_entropy=False, sloppy=False)
    key = key_elsewhere(sim, "used")
    holder = sim.where(key, bucket="used")[-1]
    bucket = sim.client("writer", via=holder).bucket("used")
    sim.partition([holder, "writer"], {*range(5)} - {holder})
    sim.run_for(15)
    (bucket.collection(key) if is_item else bucket).put(key, b"v", w=1)
    sim.mend(holder, {*range(5)} - {holder})
    sim.run_for(15)
    with pytest.raises(dynakv.ConfigError, match="already has keys"):
        kv.admin.create_bucket("used", conflict="lww")
    assert kv.admin.create_bucket("used", n=2).stage == "moving"


@pytest.mark.slow
def test_no_command_reports_a_fault_in_a_healthy_cluster(sim_cli, tmp_path):
    sim, kv = forwarded(5)
    cli = sim_cli(kv, sim.run_for)
    kv.put("k", b"v")
    for command in (
        "status",
        "where k",
        "top --count 1",
        "bucket create two --n 2",
        "bucket set two --n 3",
        "cluster wait",
        f"backup --to {tmp_path}",
        "cluster change --leave n4",
        "bucket drop two --yes",
    ):
        output = cli(command).output
        for fault in (" down", "at risk", "not responding", "reconnecting"):
            assert fault not in output, command
    status = json.loads(cli("status --json").stdout)
    assert status["copies_left"] == {"3": {"3": 16_384}}
    assert "cannot reach n1, n2 and n3" in status["warnings"][0]
    assert "may still be copying" in cli("cluster wait").stderr


def test_a_member_that_is_down_is_still_reported(sim_cli):
    sim, kv = forwarded()
    sim.crash(2)
    sim.run_for(15)
    assert [node.name for node in kv.admin.status() if node.seen_by_peers] == ["n1"]
    output = sim_cli(kv, sim.run_for)("status").output
    assert "2 of 3 nodes are up" in output
    assert "16,384 slots have 2 complete replicas left" in output
    with pytest.raises(dynakv.NoNodesAvailable):
        kv.admin.create_bucket("new", conflict="lww")
    with pytest.raises(dynakv.ConfigError, match="not dead"):
        kv.admin.commit(kv.admin.plan(dead=["n1"], join=[f"n{sim.add_node()}"]))


def test_a_bucket_is_cleared():
    _, kv = forwarded(5)
    kv.put_many({str(i): b"v" for i in range(20)})
    assert kv.admin.clear_bucket("default").pending == ("n1", "n2", "n3", "n4")
    assert not list(kv.scan())


@pytest.mark.parametrize("method", ["create_bucket", "clear_bucket"])
def test_a_partition_that_the_node_has_not_noticed_yet_prevents_the_change(method):
    sim, kv = forwarded(5)
    version = sim.layout.version
    sim.hold([3, 4], [0, 1, 2], 60)
    with pytest.raises((dynakv.QuorumError, dynakv.NoNodesAvailable, dynakv.RequestTimeout)):
        getattr(kv.admin, method)("new", **({"n": 2} if method == "create_bucket" else {}))
    assert sim.layout.version == version


def test_the_async_client_agrees():
    sim, _ = forwarded()

    async def main():
        admin = (await sim.client_async()).admin
        await admin.create_bucket("two", n=2)
        return dynakv.copies_left(admin.layout(), await admin.status(), "two")

    assert sim.run(main()) == {2: 16_384}
