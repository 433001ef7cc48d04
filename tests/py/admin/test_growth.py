"""A cluster that began with fewer than three machines gets its replicas when it grows."""

import asyncio
from dataclasses import replace

import dynakv
import pytest
from dynakv._admin.mismatches import mismatches

DATA = {f"k{number}": b"v" for number in range(50)}
BUCKETS = {"strong": {"conflict": "strong"}, "db": {"conflict": "strong", "single_partition": True}}


def test_a_join_raises_n_of_every_bucket_and_its_quorums():
    sim = dynakv.Simulation(1, seed=1, n=1, r=1, w=1, buckets=BUCKETS)
    kv = sim.client()
    for name in ("default", *BUCKETS):
        kv.bucket(name).put_many(DATA)
    names = [f"n{sim.add_node()}" for _ in range(2)]
    sim.run_for(5)
    for force in (False, True):
        with pytest.raises(dynakv.ConfigError, match="state N with --n 3"):
            kv.admin.commit(kv.admin.plan(join=names), force=force)
    kv.admin.commit(kv.admin.plan(join=names, n=3))
    sim.run_for(60)
    sim.kill(0)
    sim.run_for(30)
    for name in ("default", *BUCKETS):
        bucket = sim.client(name).bucket(name)
        assert (bucket.properties.n, bucket.properties.r, bucket.properties.w) == (
            3,
            "quorum",
            "quorum",
        )
        assert {it.key.decode(): it.value for it in bucket.scan()} == DATA


def test_an_unfinished_join_says_that_n_is_not_raised():
    sim = dynakv.Simulation(1, seed=1, n=1)
    admin = sim.client().admin
    names = [f"n{sim.add_node()}" for _ in range(2)]
    sim.run_for(5)
    planned = admin.plan(join=names, n=3)
    sim.kill(2)
    with pytest.raises(dynakv.RequestTimeout, match=r"n2 is down.*dynakv bucket defaults --n 3"):
        admin.commit(planned)


def layout_of(names, n):
    members = [dynakv.Member(f"{at + 1:032x}", name, "") for at, name in enumerate(names)]
    return dynakv.Layout(members, {"n": str(n)})


@pytest.mark.parametrize(
    ("members", "n", "change", "is_asked"),
    [
        (["a"], 1, {"join": ["x"]}, True),
        (["a", "b"], 2, {"join": ["x"]}, True),
        (["a/0", "a/1"], 1, {"join": ["x/0"]}, True),
        (["a"], 1, {"join": ["x"], "n": 1}, False),
        (["a/0"], 1, {"join": ["a/1"]}, False),
        (["a"], 1, {"replace": {"a": "x"}}, False),
        (["a", "b"], 1, {"join": ["x"]}, False),
        (["a", "b"], 2, {"join": ["x", "y"], "dead": ["a"]}, False),
        (["a", "b", "c"], 3, {"join": ["x"]}, False),
    ],
)
def test_when_n_must_be_stated(members, n, change, is_asked):
    assert bool(dynakv.plan(layout_of(members, n), **change)._question_of_n) == is_asked


@pytest.mark.parametrize("change", [{"n": 2}, {"join": ["x"], "n": 4}, {"join": ["x"], "n": 1}])
def test_an_n_that_a_join_cannot_set_is_refused(change):
    with pytest.raises(dynakv.ConfigError, match=r"^n "):
        dynakv.plan(layout_of(["a", "b"], 2), **change)


def test_a_single_replica_is_reported_unless_all_files_state_it(kv):
    layout, statuses = layout_of(["a", "b", "c"], 1), kv.admin.status()
    assert "bucket defaults --n 3" in str(mismatches(layout, statuses))
    stated = [replace(it, settings={**it.settings, "n": "1"}) for it in statuses]
    assert mismatches(layout, stated) == []


@pytest.mark.slow
def test_nodes_report_settings_that_do_not_match(wait_until):
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        admin = cluster.client().admin
        wait_until(lambda: "is healthy" in admin.status()._repr_html_())
        admin.commit(admin.plan(capacity={"n0": 2}))
        cluster.wait_until("rebalanced")
        subjects = {it.name: [subject for _, subject, _ in it.findings] for it in admin.status()}
        assert ("settings" in subjects["n0"], "settings" in subjects["n1"]) == (True, False)


@pytest.mark.thorough
def test_the_command_and_the_async_client_raise_n(run_cli):
    with dynakv.LocalCluster(1, storage="memory") as cluster:
        kv, change = cluster.client(), ("cluster", "change", "--at", cluster.addresses[0])
        kv.put_many(DATA)
        cluster.add_node()
        assert "--n 2" in run_cli(*change, "--join", "n1", exits=2).stderr
        run_cli(*change, "--join", "n1", "--n", 2, "--no-wait", exits=2)
        run_cli(*change, "--join", "n1", "--n", 2)
        assert cluster.layout().properties(b"")["n"] == 2
        cluster.add_node()

        async def grow():
            async with await cluster.client_async() as client:
                return await client.admin.commit(await client.admin.plan(join=["n2"], n=3))

        assert asyncio.run(grow()).coming_properties(b"")["n"] == 3
