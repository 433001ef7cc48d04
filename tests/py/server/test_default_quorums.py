"""R and W are majorities unless they are stated, and a cluster keeps those that it has stored."""

import json

import dynakv
import pytest


def quorums(properties):
    return properties["r"], properties["w"]


@pytest.mark.parametrize("n", [1, 2, 5])
def test_unstated_quorums_are_majorities(n):
    assert quorums(dynakv.NodeConfig(storage="memory", n=n).default_properties()) == ("quorum",) * 2
    simulated = dynakv.Simulation(5, n=n, seed=1).client("c").properties
    assert (simulated.r, simulated.w) == ("quorum", "quorum")
    with dynakv.LocalCluster(n, n=n, storage="memory") as cluster:
        assert quorums(cluster.layout().properties(b"")) == ("quorum", "quorum")


@pytest.mark.parametrize(
    ("inherited", "changes", "expected"),
    [
        ((2, 2), {"n": 5}, ("quorum", "quorum")),
        ((2, 2), {"n": 1}, ("quorum", "quorum")),
        ((2, 2), {"n": 5, "w": 3}, ("quorum", "3")),
        ((2, 2), {"n": 5, "r": 2, "w": 2}, ("2", "2")),
        ((1, "all"), {"n": 5}, ("1", "all")),
        ((1, 1), {"n": 5}, ("1", "1")),
    ],
)
def test_another_n_keeps_the_overlap_of_inherited_quorums(inherited, changes, expected):
    r, w = inherited
    with dynakv.LocalCluster(5, storage="memory", r=r, w=w, buckets={"listed": changes}) as cluster:
        layout = cluster.client().admin.create_bucket("created", **changes)
        assert quorums(layout.coming_properties(b"listed")) == expected
        assert quorums(layout.coming_properties(b"created")) == expected


def test_a_change_of_n_keeps_the_overlap():
    with dynakv.LocalCluster(5, storage="memory", r=2, w=2) as cluster:
        kv = cluster.client()
        kv.put("k", b"v")
        assert quorums(kv.admin.set_defaults(n=5).coming_properties(b"")) == ("quorum", "quorum")


@pytest.mark.parametrize("changes", [{}, {"w": "all"}])
def test_a_node_with_stored_numbers_is_bootstrapped_again(tmp_path, changes):
    config = dynakv.NodeConfig(data_dir=tmp_path, n=1)
    with dynakv.Node(config.changed(r=1, w=1)) as node:
        node.bootstrap()
        node.wait_ready()
        with dynakv.connect(node.address) as kv:
            kv.put("k", b"v")
            if changes:
                kv.admin.set_defaults(**changes)
    with dynakv.Node(config) as node:
        node.bootstrap()
        node.wait_ready()
        with dynakv.connect(node.address) as kv:
            assert kv.get("k").value == b"v"


@pytest.mark.thorough
def test_status_reports_stored_quorums_that_do_not_overlap(machines):
    def warnings():
        return json.loads(machines.run("a", "status", "--json"))["warnings"]

    def is_reported():
        return any("do not overlap (n=4, r=2, w=2)" in each for each in warnings())

    settings = {"n": 4, "buckets": {"votes": {"conflict": "lww"}}}
    machines.form(*"abcd", r=2, w=2, **settings)
    assert not is_reported()
    machines.kill(*"abcd")
    machines.form(*"abcd", **settings)
    assert is_reported()
    machines.run("a", "bucket", "defaults", "--r", "quorum", "--w", "quorum")
    assert not any("overlap" in each for each in warnings())
