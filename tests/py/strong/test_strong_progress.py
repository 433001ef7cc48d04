"""A strong partition serves during each fault that leaves a connected majority."""

import dynakv
import pytest

pytestmark = [pytest.mark.thorough, pytest.mark.parametrize("seed", [1, 2, 3])]


def simulation(seed, nodes, **bucket):
    """Return a cluster with the key "k", and its nodes with the owners first."""
    buckets = {"default": {"conflict": "strong", "single_partition": True, **bucket}}
    sim = dynakv.Simulation(nodes, seed=seed, buckets=buckets)
    sim.client().put("k", b"0")
    owners = list(sim.where("k"))
    return sim, owners + [node for node in range(nodes) if node not in owners]


def write_for(sim, seconds, *clients):
    """Each client writes in turn, and must read what the last one wrote."""
    end, last = sim.now + seconds, clients[0].get("k").value
    while sim.now < end:
        for client in clients:
            assert client.get("k").value == last
            last = b"%d" % (int(last) + 1)
            client.put("k", last)
        sim.run_for(0.1)


@pytest.mark.parametrize("n", [3, 5])
def test_a_first_owner_without_a_majority_is_avoided(seed, n):
    sim, nodes = simulation(seed, n + 1, n=n)
    sim.partition(nodes[0], nodes[n // 2 : n])
    sim.run_for(10)
    write_for(sim, 10, sim.client(), sim.client(via=nodes[1]), sim.client(via=nodes[n]))


@pytest.mark.parametrize("factor", [500, 2000, 10_000])
def test_a_slow_first_owner_is_avoided_until_it_recovers(seed, factor):
    sim, nodes = simulation(seed, 3)
    client = sim.client(via=nodes[2])
    sim.slow(nodes[0], factor)
    write_for(sim, 40, client)
    sim.slow(nodes[0], 1)
    write_for(sim, 40, client)
    before = sim.nodes[nodes[0]].counters["strong_proposals"]
    client.put("k", b"0")
    assert sim.nodes[nodes[0]].counters["strong_proposals"] > before


def test_a_client_does_not_let_every_node_discover_a_slow_owner(seed):
    sim, nodes = simulation(seed, 9)
    client = sim.client()
    client.put("k", b"0")
    sim.slow(nodes[0], 2000)
    client.put("k", b"1", timeout=30)
    assert sum(node.counters["forwarded"] > 0 for node in sim.nodes) == 1


def test_owners_that_cannot_reach_each_other_do_not_stay_rivals(seed):
    sim, nodes = simulation(seed, 3)
    sim.partition(nodes[0], nodes[1])
    sim.run_for(10)
    write_for(sim, 20, sim.client(via=nodes[0]), sim.client(via=nodes[1]))
    assert sum(node.counters["strong_ballots_lost"] for node in sim.nodes) < 50
    sim.crash(nodes[0])
    before = sim.nodes[nodes[2]].counters["forwarded"]
    sim.client(via=nodes[1]).put("k", b"0")
    assert sim.nodes[nodes[2]].counters["forwarded"] < before + 10


@pytest.mark.parametrize("n", [1, 2, 3])
def test_all_owners_are_replaced_under_writes(seed, n):
    sim, nodes = simulation(seed, n + 3, n=n)
    client = sim.client()
    client.transact(lambda tx: [tx.put(f"item{i}", bytes(10_000)) for i in range(100)])
    client.admin.commit(client.admin.plan(leave=[f"n{node}" for node in nodes[:n]]))
    write_for(sim, 30, client)
    assert not set(sim.where("k")) & set(nodes[:n])
    assert client.get("item99").value == bytes(10_000)
