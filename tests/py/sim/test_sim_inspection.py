"""Added nodes, the view of replicas and hints, and the full history."""

import json

import dynakv
import pytest
from dynakv import viz


def join(sim, name):
    admin = sim.client().admin
    admin.commit(admin.plan(join=[name]))
    while admin.moves_left():
        sim.run_for(1)


def test_an_added_node_joins_and_takes_faults():
    sim = dynakv.Simulation(3, seed=1, zones=["a/1", "a/2"])
    early = sim.client("early")
    keys = [f"k{number}" for number in range(40)]
    early.put_many(dict.fromkeys(keys, b"v" * 2000))
    assert sim.add_node() == 3
    late = sim.client("late")
    assert len(sim.layout.members) == 3
    join(sim, "n3")
    assert {member.name: member.zone for member in sim.layout.members}["n3"] == "a/2"
    key = next(key for key in keys if 3 in sim.where(key))
    assert sim.replicas(key)[3].values == [b"v" * 2000]
    assert sim.client("near", via=3).get(key).exists
    sim.partition([3, late], [0, 1, 2])
    sim.crash(3)
    assert [node.state for node in sim.nodes] == ["running"] * 3 + ["down"]
    assert {(e.host, e.peer) for e in sim.trace if e.kind == "block"} >= {
        ("late", "n0"),
        ("n3", "n1"),
    }
    fork = sim.fork()
    for each in (sim, fork):
        each.heal()
        each.restart(3)
        assert each.add_node(zone="b/1") == 4
        each.run_for(5)
        assert each.client("late").get(key, r="all").exists
    assert fork.trace_hash == sim.trace_hash


def test_a_bad_zone_adds_no_node():
    sim = dynakv.Simulation(3, seed=1)
    for zone in ("", "z" * 1000, 5):
        with pytest.raises(dynakv.ConfigError):
            sim.add_node(zone=zone)
    assert len(sim.nodes) == 3


@pytest.mark.parametrize("nodes", [3, 5])
def test_hints_are_shown_until_they_are_delivered(nodes):
    sim = dynakv.Simulation(nodes, seed=1)
    owner = sim.where("k")[0]
    sim.crash(owner)
    sim.run_for(10)
    sim.client().put("k", b"v")
    sim.run_for(3)
    unwatched = sim.fork()
    (hint,) = sim.hints
    assert (hint.owner, hint.bucket, hint.key) == (f"n{owner}", "default", b"k")
    assert hint.stored.value == b"v"
    assert sim.replicas("k")[owner].stored is None
    assert not viz.replicas(sim, "k").data()["agree"]
    for each in (sim, unwatched):
        each.restart(owner)
        each.run_for(10)
    assert sim.hints == ()
    assert [each.values for each in sim.replicas("k") if each.is_owner] == [[b"v"]] * 3
    assert viz.replicas(sim, "k").data()["agree"]
    assert sim.trace_hash == unwatched.trace_hash


@pytest.mark.parametrize(
    "properties",
    [
        {"conflict": "siblings"},
        {"conflict": "lww"},
        {"conflict": "crdt"},
        {"conflict": "strong"},
        {"conflict": "strong", "single_partition": True},
    ],
)
def test_replicas_of_each_kind_of_bucket(properties):
    sim = dynakv.Simulation(5, seed=1, buckets={"b": properties}, anti_entropy=False)
    bucket = sim.client().bucket("b")
    bucket.put("k", b"key")
    values = {None: b"key"}
    if properties["conflict"] != "lww":
        values["c"] = b"item"
        bucket.collection("c").put("k", b"item")
    sim.run_for(2)
    for collection, value in values.items():
        replicas = sim.replicas("k", bucket="b", collection=collection)
        assert [each.values for each in replicas] == [[value] * each.is_owner for each in replicas]
    bucket.delete("k")
    sim.run_for(2)
    assert "(deleted)" in viz.replicas(sim, "k", bucket="b").text()


@pytest.fixture
def used():
    sim = dynakv.Simulation(3, seed=1, buckets={"s": {"conflict": "strong"}})
    ann, bob = (sim.client(name).bucket("s") for name in ("ann", "bob"))
    ann.counter("n").add(5)
    ann.set("tags").add("a", "b")
    ann.set("tags").contains("a")
    ann.set("tags").get()
    held = ann.lock("door", ttl=2).acquire()
    with pytest.raises(dynakv.LockTimeout):
        bob.lock("door", wait=0).acquire()
    sim.run_for(3)
    with bob.lock("door"):
        bob.collection("c").transact(lambda tx: tx.put("k", tx.get_value("k", b"") + b"<x>"))
        sim.run_for(1)
    with pytest.raises(dynakv.LockLost):
        held.release()
    list(ann.collection("c").range())
    return sim


def test_the_full_history_names_each_operation_and_its_result(used):
    first, second = (op.token for op in used.history.full() if op.result.startswith("token"))
    assert [(op.verb, op.action, op.result) for op in used.history.full()] == [
        ("operate", "add 5", "5"),
        ("operate", "add a, b", "2 new"),
        ("look_up", "contains a", "yes"),
        ("get", "get", "{a, b}"),
        ("lock", "acquire", f"token {first}"),
        ("lock", "acquire", "held by another"),
        ("lock", "acquire", f"token {second}"),
        ("transact", "read k", "no value"),
        ("transact", "commit k = <x>", ""),
        ("lock", "release", ""),
        ("lock", "release", "lost"),
        ("range", "range", "1 item"),
    ]
    assert len(used.history.of_key("door", bucket="s").full()) == 5
    assert '"action": "acquire"' in used.history.full().to_jsonl()
    assert ":f :lock" in used.history.full().to_edn()


def test_the_default_history_and_its_exports_omit_them(used):
    assert [op.verb for op in used.history] == ["operate", "operate", "get"]
    assert len(used.history.of_key("door", bucket="s")) == 0
    assert all("action" not in json.loads(line) for line in used.history.to_jsonl().splitlines())


def test_the_timeline_shows_who_held_a_lock(used):
    figure = viz.timeline(used)
    ann, bob = figure.data()["locks"]
    assert (ann["client"], ann["expired"], bob["client"], bob["expired"]) == (
        "ann",
        True,
        "bob",
        False,
    )
    assert ann["end"] - ann["start"] == pytest.approx(2)
    assert ann["end"] < bob["start"]
    assert "add 5 → 5 (n in bucket s)" in figure.text()
    assert "operate" not in figure.text() + figure.svg()
    assert "<x>" not in figure.svg()


def test_a_partition_that_is_mended_ends_in_the_timeline():
    sim = dynakv.Simulation(3, seed=1)
    sim.partition(0, [1, 2])
    sim.run_for(1)
    sim.mend(0, 1)
    sim.run_for(1)
    sim.mend(2, 0)
    sim.run_for(5)
    (cut,) = viz.timeline(sim).data()["partitions"]
    assert cut["end"] - cut["start"] == pytest.approx(2)
