"""The warning that a local quorum would be a single node."""

import json
from collections import Counter

import dynakv
import pytest


def plan_for(datacenters, n, **buckets):
    members = [
        dynakv.Member(f"{i + 1:032x}", f"n{i}", f"n{i}:7400", f"{datacenter}/r1")
        for i, datacenter in enumerate(datacenters)
    ]
    named = {name.encode(): properties for name, properties in buckets.items()}
    return dynakv.plan(dynakv.Layout(members, {"n": str(n)}, named))


@pytest.mark.parametrize(
    ("datacenters", "n", "remedy"),
    [
        ("aaa", 3, ""),
        ("aaabbb", 3, "raise n of the defaults to at least 4"),
        ("aaabbb", 4, ""),
        ("aaaab", 4, "add a node to b"),
        ("aabbcc", 5, "--n 6"),
        ("aabbcc", 6, ""),
    ],
)
def test_the_plan_warns_exactly_if_a_datacenter_holds_one_replica(datacenters, n, remedy):
    planned = plan_for(datacenters, n)
    has_single = any(
        1 in Counter(datacenters[int(name[1:])] for name in owners).values()
        for owners in set(planned.after.slot_owners())
    )
    assert bool(planned.local_quorum_warning) == has_single == bool(remedy)
    assert remedy in repr(planned)


def test_only_buckets_that_have_local_quorums_are_named():
    planned = plan_for("aabb", 4, carts={"n": "3"}, locks={"n": "3", "conflict": "strong"})
    assert "raise n of 'carts' to" in planned.local_quorum_warning


@pytest.mark.slow
def test_the_commands_warn_until_the_remedy_is_applied(sim_cli):
    sim = dynakv.Simulation(4, seed=1)
    cli = sim_cli(sim.client(), sim.run_for)
    change, remedy = "--zone n2=dc2/r1 --zone n3=dc2/r1", "--n 4 --r quorum --w quorum"
    assert remedy in cli(f"cluster plan {change}").output
    assert remedy in json.loads(cli(f"cluster plan {change} --json").stdout)["local_quorum_warning"]
    assert remedy in cli(f"cluster change {change}").output
    assert "warning" not in cli(f"bucket defaults {remedy}").output
    cli("cluster wait")
    assert remedy in cli("bucket defaults --n 3").stderr
