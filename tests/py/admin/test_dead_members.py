"""Members die during a change: the way out, the advice that names it, and the data that is lost."""

from __future__ import annotations

import json
import re
import shlex
from dataclasses import replace

import dynakv
import pytest
from dynakv._admin.member_changes import with_statuses

typer_testing = pytest.importorskip("typer.testing")
pytest.importorskip("rich")

from dynakv.cli._app import app  # noqa: E402

KEYS = [f"k{i}" for i in range(300)]


def run(cluster, *words):
    at = ",".join(node.address for node in cluster.nodes if node.running)
    return typer_testing.CliRunner().invoke(app, list(words), env={"DYNAKV_AT": at})


def fill(cluster, bucket="default"):
    kv = cluster.client()
    kv.bucket(bucket).put_many({key: key.encode() for key in KEYS}, w="all")
    return kv


def present(cluster, bucket="default"):
    with cluster.client() as kv:
        found = kv.bucket(bucket).get_many(KEYS)
    return sum(list(found[key.encode()].values) == [key.encode()] for key in KEYS)


def replicas(cluster):
    with cluster.client() as kv:
        return dynakv.copies_left(kv.layout, kv.admin.status())


def names(layout):
    return sorted(member.name for member in layout.members)


def kill(cluster, kv, *indices):
    """Kill nodes, and wait until the others have noticed."""
    for index in indices:
        cluster.kill(index)
    dead = {cluster.nodes[index].name for index in indices}
    cluster.wait_until(
        lambda: not any(dead.intersection(node.connected) for node in kv.admin.status())
    )


def follow_advice(cluster, text):
    """Run the command that `text` recommends, and return its result."""
    command = re.search(r"run: dynakv (cluster change[^;\n]*)", text)
    assert command, text
    done = run(cluster, *shlex.split(command[1]))
    assert done.exit_code == 0, done.output
    return done


@pytest.mark.extended
def test_a_member_dies_during_a_join_and_the_joining_node_replaces_it():
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        kv = fill(cluster)
        cluster.add_node()
        planned = kv.admin.plan(join=["n3"])
        kill(cluster, kv, 1)
        moving = kv.admin.commit(planned)

        waited = run(cluster, "cluster", "wait", "--stall-timeout", "0.3")
        assert waited.exit_code == 1
        status = run(cluster, "status").stdout
        for text in (waited.stderr, status):
            assert "n1 is down" in text
            assert "dynakv cluster change --dead n1" in text
            assert "dynakv cluster give-up" in text
        for how in ({}, {"join": ["n3"]}, {"replace": {"n1": "n3"}}):
            removal = dynakv.plan(moving, dead=["n1"], **how)
            assert (names(removal.after), removal.cancels_change) == (["n0", "n2", "n3"], True)

        assert "cancels the change in progress" in follow_advice(cluster, status).stdout
        assert replicas(cluster) == {3: 16_384}
        assert present(cluster) == len(KEYS)

        table = run(cluster, "status").stdout
        assert re.search(r"^n1 .*non-member +left", table, re.MULTILINE)
        assert not re.search("[0-9a-f]{32}", table)


@pytest.mark.extended
def test_the_only_joining_node_of_a_single_node_dies():
    with dynakv.LocalCluster(1, storage="memory") as cluster:
        kv = fill(cluster)
        cluster.add_node()
        planned = kv.admin.plan(join=["n1"], n=1)
        kill(cluster, kv, 1)
        kv.admin.commit(planned)
        with pytest.raises(dynakv.QuorumTimeout, match="--dead n1 --force") as refusal:
            kv.admin.give_up(timeout=0.3)
        assert "give-up" not in str(refusal.value)
        assert "DATA LOSS" not in follow_advice(cluster, str(refusal.value)).output
        assert names(cluster.layout()) == ["n0"]
        assert present(cluster) == len(KEYS)


@pytest.mark.extended
def test_replacing_a_dead_node_needs_the_option_dead():
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        kv = fill(cluster)
        cluster.add_node()
        kill(cluster, kv, 2)
        refused = run(cluster, "cluster", "change", "--replace", "n2=n3")
        assert refused.exit_code == 2
        assert "add --dead n2" in refused.stderr
        assert kv.admin.moves_left() == []

        begun = run(cluster, "cluster", "change", "--replace", "n2=n3", "--no-wait")
        assert "--dead n2" in begun.stderr
        done = run(cluster, "cluster", "change", "--replace", "n2=n3", "--dead", "n2")
        assert done.exit_code == 0, done.output
        assert names(cluster.layout()) == ["n0", "n1", "n3"]
        assert present(cluster) == len(KEYS)


@pytest.mark.extended
def test_a_node_that_answers_cannot_cancel_a_change_by_being_declared_dead():
    with dynakv.LocalCluster(3, storage="memory") as cluster, cluster.client() as kv:
        cluster.add_node()
        planned = kv.admin.plan(join=["n3"])
        kill(cluster, kv, 1)
        kv.admin.commit(planned)
        with pytest.raises(dynakv.ConfigError, match="'n2' is not dead"):
            kv.admin.commit(kv.admin.plan(dead=["n2"]))
        assert cluster.layout().stage == "moving"
        with pytest.raises(dynakv.ConfigError, match=r"already in progress.*--dead n1"):
            kv.admin.commit(kv.admin.plan(capacity={"n0": 2}))


@pytest.mark.extended
def test_a_forced_change_names_the_buckets_that_lose_data():
    buckets = {"two": {"n": 2, "r": 1, "w": 2}}
    with dynakv.LocalCluster(3, storage="memory", buckets=buckets) as cluster:
        fill(cluster)
        kv = fill(cluster, "two")
        cluster.add_node()
        cluster.add_node()
        kill(cluster, kv, 1, 2)
        doomed = sum("n0" not in kv.layout.owners(key.encode(), b"two") for key in KEYS)
        slots = sum("n0" not in owners for owners in kv.layout.slot_owners(b"two"))
        planned = kv.admin.plan(dead=["n1", "n2"], join=["n3", "n4"])
        assert [(x.bucket, x.slots_lost, x.slots_at_risk) for x in planned.data_loss] == [
            ("two", slots, 0),
            (None, 0, 16_384),
        ]
        assert slots / 16_384 == pytest.approx(1 / 3, abs=0.03)  # the nodes' IDs are random
        loss = f"bucket 'two' loses about {slots / 16_384 * 100:.3g}% of its keys ({slots:,} of"
        assert loss in repr(planned)
        with pytest.raises(dynakv.ConfigError, match=r"bucket 'two' loses.*no majority is left"):
            kv.admin.commit(planned)

        change = ["--dead", "n1", "--dead", "n2", "--join", "n3", "--join", "n4"]
        as_data = json.loads(run(cluster, "cluster", "plan", *change, "--json").stdout)
        assert as_data["data_loss"][0]["slots_lost"] == slots
        for words, code in ((["plan"], 0), (["change"], 2), (["change", "--force"], 0)):
            result = run(cluster, "cluster", *words, *change)
            assert result.exit_code == code, result.output
            assert loss in " ".join(result.output.split())
        assert (present(cluster), present(cluster, "two")) == (len(KEYS), len(KEYS) - doomed)


def layout_of(count, **properties):
    members = [dynakv.Member(f"{i + 1:032x}", f"n{i}", "") for i in range(count)]
    return dynakv.Layout(members, {name: str(value) for name, value in properties.items()})


@pytest.mark.thorough
def test_plan_and_commit_report_the_loss_before_anything_changes():
    buckets = {"one": {"n": 1, "r": 1, "w": 1}}
    with dynakv.LocalCluster(4, storage="memory", buckets=buckets) as cluster:
        said = run(cluster, "cluster", "plan", "--dead", "n1").stdout
        assert re.search("DATA LOSS: bucket 'one' loses about 2", said)
        assert "default properties" not in said
        kv = cluster.client()
        kill(cluster, kv, 1)
        refused = run(cluster, "cluster", "change", "--dead", "n1")
        assert refused.exit_code == 2
        assert re.search("'one' loses.*--force", refused.stderr)
        assert len(kv.admin.plan().before.members) == 4
        assert len(kv.admin.commit(kv.admin.plan(dead=["n1"]), force=True).members) == 3


def test_lack_of_space_blocks_a_leave_but_no_removal_of_the_dead():
    sim = dynakv.Simulation(4, seed=1)
    admin, full = sim.client().admin, (dynakv.DiskUse("n0", 100, 80, 120, 120, 90),)
    with pytest.raises(dynakv.ConfigError, match=r"does not fit: n0.*--force"):
        admin.commit(replace(admin.plan(leave=["n3"]), disk_use=full))
    assert sim.layout.stage == "settled"
    sim.kill(3)
    sim.run_for(30)
    assert len(admin.commit(replace(admin.plan(dead=["n3"]), disk_use=full)).members) == 3


def test_an_incomplete_replica_does_not_count_as_a_survivor(kv):
    layout = layout_of(3, n=2)
    slots = [s for s, owners in enumerate(layout.slot_owners()) if set(owners) == {"n0", "n1"}]
    recovering = replace(kv.admin.status()[0], name="n1", incomplete_slots=frozenset(slots[:7]))
    (loss,) = with_statuses(dynakv.plan(layout, dead=["n0"]), [recovering], {}).data_loss
    assert loss.slots_lost == 7


@pytest.mark.parametrize(
    ("counters", "shown"),
    [
        ({"node.disk_full": 1, "node.disk_low": 1}, ["disk full (5.0 MB", "3 with a full disk"]),
        ({"node.disk_low": 1}, ["n0: low disk space (5.0 MB of 1.0 GB free)"]),
    ],
)
def test_status_shows_disks_that_are_full_or_low(cluster, monkeypatch, counters, shown):
    assert "disk" not in run(cluster, "status").stdout
    status = dynakv.Admin.status
    counters = {**counters, "node.disk_free_bytes": 5 * 10**6, "node.disk_total_bytes": 10**9}
    monkeypatch.setattr(
        dynakv.Admin,
        "status",
        lambda *a, **k: [replace(s, counters={**s.counters, **counters}) for s in status(*a, **k)],
    )
    text = run(cluster, "status").stdout
    assert all(words in text for words in shown)
    is_full = "node.disk_full" in counters
    assert ("ready" in text) != is_full
    as_data = json.loads(run(cluster, "status", "--json").stdout)
    assert [member["disk_full"] for member in as_data["members"]] == [is_full] * 3
    assert len(as_data["warnings"]) == 3


def test_a_minority_of_dead_nodes_can_lose_data_too():
    single = layout_of(4, n=1, r=1, w=1)
    (loss,) = dynakv.plan(single, dead=["n0"]).data_loss
    assert (loss.bucket, loss.slots_lost) == (None, single.slots_owned()["n0"])
    assert dynakv.plan(layout_of(4), dead=["n0"]).data_loss == ()


@pytest.mark.parametrize(("count", "cancels"), [(4, True), (7, False)])
def test_a_leave_is_cancelled_openly_or_not_at_all(count, cancels):
    first = layout_of(count)
    moving = first.with_move(dynakv.plan(first, leave=["n0"]).after)
    planned = dynakv.plan(moving, dead=["n1"])
    assert planned.cancels_change == cancels
    if not cancels:
        assert all("n0" not in owners for owners in planned.after.other_slot_owners())


@pytest.mark.extended
@pytest.mark.parametrize(
    ("count", "change", "dead"),
    [
        (3, {"join": ["n3"]}, [3]),
        (3, {"join": ["n3"]}, [1, 2]),
        (3, {"join": ["n3"]}, [1, 3]),
        (3, {"replace": {"n2": "n3"}}, [3]),
        (3, {"replace": {"n2": "n3"}}, [1]),
        (4, {"leave": ["n3"]}, [3]),
        (4, {"leave": ["n3"]}, [1]),
        (5, {"join": ["n5"]}, [1]),
        (3, {"capacity": {"n0": 2}}, [1]),
        (4, {"n": 4}, [1]),
        (3, {"n": 2}, [1]),
    ],
)
def test_the_advice_ends_every_stuck_change(count, change, dead):
    with dynakv.LocalCluster(count, storage="memory") as cluster:
        kv = fill(cluster)
        for _ in range(2):
            cluster.add_node()
        cluster.wait_until("ready")
        first, *rest = dead
        if "n" in change:
            kill(cluster, kv, first)
            kv.admin.set_defaults(n=change["n"], r="quorum", w="quorum")
        else:
            planned = kv.admin.plan(**change)
            kill(cluster, kv, first)
            kv.admin.commit(planned)
        kill(cluster, kv, *rest)
        follow_advice(cluster, "\n".join(kv.admin.moves_left()))
        assert kv.admin.moves_left() == []
        assert {f"n{index}" for index in dead}.isdisjoint(names(cluster.layout()))
        assert replicas(cluster) == {cluster.layout().properties()["n"]: 16_384}
        assert present(cluster) == len(KEYS)


@pytest.mark.extended
def test_a_leaving_node_dies_after_reads_have_switched():
    # With r=1, every previous owner must confirm the switch, so the move stops there.
    with dynakv.LocalCluster(4, storage="memory", r=1, w=3) as cluster:
        kv = fill(cluster)
        kill(cluster, kv, 3)
        kv.admin.commit(kv.admin.plan(leave=["n3"]))
        cluster.wait_until(lambda: cluster.layout().stage == "switched")
        with pytest.raises(dynakv.ConfigError, match=r"already moved.*--dead n3") as refusal:
            kv.admin.give_up()
        assert "cancels" not in follow_advice(cluster, str(refusal.value)).stdout
        assert names(cluster.layout()) == ["n0", "n1", "n2"]
        assert present(cluster) == len(KEYS)
