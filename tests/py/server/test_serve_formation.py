"""A cluster that is started from configuration files is the one that they describe."""

from __future__ import annotations

import json
import shlex
from contextlib import ExitStack

import dynakv
import pytest

pytestmark = pytest.mark.slow

KEYS = [f"k{i}" for i in range(60)]
VALUE = b"v" * 2000


def machines_per_slot(layout):
    return {len({name.split("/")[0] for name in owners}) for owners in layout.slot_owners(b"x")}


def test_zones_and_capacities_decide_the_placement(machines):
    places = {"a": ("east/r1", 1), "b": ("east/r2", 3), "c": ("west/r1", 1)}
    for name, (zone, capacity) in places.items():
        machines.configure(name, places, n=2, zone=zone, capacity=capacity)
    machines.start(*places)
    with machines.connect("a") as kv:
        assert {m.name: (m.zone, m.capacity) for m in kv.layout.members} == places
        owned = kv.layout.slots_owned()
        assert owned["c"] == 16384
        assert owned["b"] == pytest.approx(3 * owned["a"], rel=0.01)
    assert not any("warning" in machines.log(name) for name in places)


@pytest.mark.extended
def test_a_machine_with_shards_is_lost_and_replaced_as_the_runbook_says(machines):
    machines.form("n1", "n2", "n3", shards=2, buckets={"s": {"conflict": "strong"}})
    machines.wait_until_whole("n1")
    with machines.connect("n1") as kv:
        assert machines_per_slot(kv.layout) == {3}
        for bucket in ("s", "default"):
            kv.bucket(bucket).put_many(dict.fromkeys(KEYS, VALUE))
    machines.kill("n3")
    machines.configure("n4", contacts=["n1"], shards=2)
    machines.start("n4")
    machines.wait_until_known("n1", "n4/0", "n4/1")
    for command in ("plan", "change"):
        machines.run("n1", "cluster", command, "--dead", "n3", "--replace", "n3=n4")
    machines.wait_until_whole("n1")
    machines.kill("n2")
    with machines.connect("n4") as kv:
        assert {member.name[:2] for member in kv.layout.members} == {"n1", "n2", "n4"}
        assert machines_per_slot(kv.layout) == {3}
        for bucket in ("s", "default"):
            assert [kv.bucket(bucket).get(key).value for key in KEYS] == [VALUE] * len(KEYS)


def test_a_plan_takes_a_machine_for_its_shards():
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        shards = [f"{machine}/{number}" for machine in "abc" for number in range(2)]
        zones = {name: f"dc1/r1/{name[0]}" for name in shards}
        layout = dynakv.plan(
            cluster.layout(), join=shards, leave=["n0", "n1", "n2"], zone=zones
        ).after
    replaced = dynakv.plan(layout, dead=["c"], replace={"c": "d"})
    assert [member.name for member in sorted(replaced.dead, key=lambda m: m.name)] == ["c/0", "c/1"]
    assert {member.name for member in replaced.after.members} == {*shards[:4], "d/0", "d/1"}
    moved = dynakv.plan(layout, zone={"a": "dc1/r2"}, capacity={"a/1": 3, "a": 2}).after
    assert {(m.name, m.zone, m.capacity) for m in moved.members if m.name[0] == "a"} == {
        ("a/0", "dc1/r2/a", 2),
        ("a/1", "dc1/r2/a", 3),
    }


STRONG = {"conflict": "strong"}


@pytest.mark.parametrize(
    ("slip", "named"),
    [
        ({"buckets": {"seats": STRONG | {"single_partition": True}}}, "single_partition"),
        pytest.param({"buckets": {}}, "seats", marks=pytest.mark.extended),
        pytest.param({"w": 1}, "w is 1, not quorum", marks=pytest.mark.extended),
        pytest.param({"members": ["a", "b", "c"]}, "a, b, c", marks=pytest.mark.extended),
        pytest.param(
            {"members": [], "n": 1}, "belongs to a cluster without", marks=pytest.mark.extended
        ),
    ],
)
def test_files_that_differ_form_one_cluster_once_corrected(machines, slip, named):
    right = {"members": ["a", "b"], "n": 2, "buckets": {"seats": STRONG}}
    machines.configure("a", **right)
    machines.configure("b", **right | slip)
    machines.launch("a", "b")
    machines.wait_for_log("a", named)
    assert "is ready" not in machines.log("a")
    machines.lose_disk("b")
    machines.configure("b", **right)
    machines.start("b")
    machines.wait_until_whole("a")
    with machines.connect("a") as one, machines.connect("b") as other:
        assert one.layout.cluster == other.layout.cluster
        one.bucket("seats").put("1", b"a", if_absent=True)
        with pytest.raises(dynakv.ConditionFailed):
            other.bucket("seats").put("1", b"b", if_absent=True)


@pytest.mark.extended
def test_a_changed_zone_steers_requests_whatever_the_file_says(machines):
    machines.form("a1", "a2", "b1", "b2", n=2)
    machines.run("a1", "cluster", "change", "--zone", "b1=west/r1", "--zone", "b2=west/r1")
    for bucket in ("running", "restarted"):
        machines.wait_until_whole("b1")
        machines.wait_for_log("b1", "the cluster uses zone west/r1")
        with machines.connect("b1", prefer="b1") as kv:
            for key in KEYS:
                assert {"b1", "b2"} & set(kv.bucket(bucket).put(key, VALUE, w="local_quorum").acked)
        machines.kill("b1")
        machines.start("b1")


@pytest.mark.extended
def test_a_layout_without_the_configured_zones_is_reported_and_repaired(machines):
    names = ("a", "b", "c")
    for name in names:
        machines.configure(name, names, shards=2, capacity=2 if name == "a" else 1)
    with ExitStack() as stack:  # the layout that release 0.2.0 made of these files
        nodes = []
        for name in names:
            config = dynakv.NodeConfig(
                name=name, data_dir=machines.directory / name, listen=machines.address(name)
            )
            nodes += [stack.enter_context(dynakv.Node(each)) for each in config.for_shards(2)]
        for node in nodes:
            node.bootstrap(
                [dynakv.Member(each.member.id, each.name, each.address) for each in nodes]
            )
    machines.start(*names)
    machines.wait_until_whole("a")
    assert "dynakv cluster change --zone a/1=dc1/r1/a --capacity a/1=2" in machines.log("a")
    status = machines.run("a", "status")
    (warning,) = [line for line in status.replace("\n    ", " ").splitlines() if "warning" in line]
    assert "several replicas on one machine" in warning
    command = warning.partition("apply it with: ")[2]
    assert command in status  # in one line, so that it can be copied
    assert command in machines.run("a", "doctor", "--listen", "127.0.0.1:0")
    with machines.connect("a") as kv:
        kv.put_many(dict.fromkeys(KEYS, VALUE))
    machines.run("a", *shlex.split(command)[1:])
    assert json.loads(machines.run("a", "status", "--json"))["warnings"] == []
    with machines.connect("a") as kv:
        assert machines_per_slot(kv.layout) == {3}
        assert all(found.value == VALUE for found in kv.get_many(KEYS).values())


def test_settings_that_differ_between_nodes_are_reported(machines, run_cli):
    machines.configure("a", ["a", "b"], n=2, value_bytes_max=5000, script_timeout=0.25)
    machines.configure("b", ["a", "b"], n=2, value_bytes_max=9000, durability="os")
    machines.start("a", "b")
    machines.wait_for_log("a", "value_bytes_max is 5000 on this node, but 9000 on b")
    machines.wait_for_log("b", "script_timeout is 5 on this node, but 0.25 on a")
    at = machines.address("a")
    status = run_cli("status", "--at", at, "--timeout", 30, "--json").stdout
    assert [warning.partition(";")[0] for warning in json.loads(status)["warnings"]] == [
        "the setting value_bytes_max is 5000 on a, but 9000 on b",
        "the setting script_timeout is 0.25 on a, but 5 on b",
        "the setting durability is group on a, but os on b",
    ]
    doctor = run_cli("doctor", "--at", at, "--listen", "127.0.0.1:0").stdout
    assert "value_bytes_max is 5000 on a, but 9000 on b" in doctor


@pytest.mark.extended
def test_a_majority_of_machines_is_replaced_by_others_with_more_and_fewer_shards(machines):
    machines.form("n1", "n2", "n3", shards=2)
    machines.wait_until_whole("n1")
    with machines.connect("n1") as kv:
        kv.put_many(dict.fromkeys(KEYS, VALUE), w="all")
    machines.kill("n2", "n3")
    machines.configure("n4", contacts=["n1"], shards=3)
    machines.configure("n5", contacts=["n1"])
    machines.start("n4", "n5")
    machines.wait_until_known("n1", "n4/0", "n4/1", "n4/2", "n5")
    change = "cluster change --dead n2 --dead n3 --replace n2=n4 --replace n3=n5 --force"
    machines.run("n1", *change.split())
    machines.wait_until_whole("n1")
    with machines.connect("n5") as kv:
        names = {member.name for member in kv.layout.members}
        assert names == {"n1/0", "n1/1", "n4/0", "n4/1", "n4/2", "n5"}
        assert all(found.value == VALUE for found in kv.get_many(KEYS).values())
        assert machines_per_slot(kv.layout) == {3}
