"""Figures and tables of a running cluster."""

import asyncio
import json
from pathlib import Path

import dynakv
import pytest
from dynakv import viz

NOTEBOOK = Path(__file__).resolve().parents[3] / "notebooks/15_your_own_cluster.ipynb"
BUCKETS = {
    "wide": {"n": 5, "r": 3, "w": 3},
    "one": {"conflict": "strong", "single_partition": True},
    "strong": {"conflict": "strong"},
    "typed": {"conflict": "crdt"},
}


@pytest.fixture(scope="module")
def five():
    with dynakv.LocalCluster(5, storage="memory", buckets=BUCKETS) as cluster:
        yield cluster


def held(figure):
    nodes = figure.data()["nodes"]
    return {
        it["node"]: [each["value"] for each in it["versions"]] for it in nodes if it["versions"]
    }


@pytest.mark.parametrize("collection", [None, "ann"])
@pytest.mark.parametrize("name", [*BUCKETS, "plain"])
def test_a_handle_chooses_the_bucket_and_the_collection(five, name, collection, wait_until):
    kv = five.client()
    handle = kv.bucket(name).collection(collection) if collection else kv.bucket(name)
    handle.put("cart", b"<b>tea")
    true = kv.admin.where(collection or "cart", bucket=name)
    owners = [owner.name for owner in true.owners]
    (marked,) = viz.ring(handle, keys=["cart"]).data()["keys"]
    assert (marked["slot"], marked["owners"]) == (true.slot, owners)
    assert viz.preference(handle, "cart").data()["slot"] == true.slot
    slots = 1 if handle.properties.single_partition else 1 << 14
    assert viz.balance(handle).data()["copies"] == len(owners) * slots
    assert viz.moves(handle, handle).data()["copies"] == len(owners) << 14
    assert viz.balance(handle, bucket="default").data()["copies"] == 3 << 14
    assert [it["value"] for it in viz.versions(handle, "cart").data()["versions"]] == ["<b>tea"]
    wait_until(lambda: held(viz.replicas(handle, "cart")) == {it: ["<b>tea"] for it in owners})
    assert "<b>" not in viz.replicas(handle, "cart").html()


def test_counters_and_other_sources(five):
    kv = five.client()
    kv.bucket("typed").counter("hits").add(5, w="all")
    assert list(held(viz.replicas(five, "hits", bucket="typed")).values()) == [["5"]] * 3
    assert held(viz.replicas(kv, "never written")) == {}

    async def draw():
        async with await five.client_async() as client:
            return viz.replicas(client.bucket("typed"), "hits")

    assert len(held(asyncio.run(draw()))) == 3
    with pytest.raises(dynakv.ConfigError, match="empty"):
        viz.replicas(kv, "")
    with pytest.raises(dynakv.ArgumentTypeError, match="not Layout"):
        viz.replicas(kv.layout, "k")


def test_looking_shows_hints_and_silent_nodes_and_changes_nothing():
    sim = dynakv.Simulation(5, seed=1)
    kv, (_, second, _) = sim.client(), sim.where("cart")
    kv.put("cart", b"tea", w="all")
    sim.crash(second)
    sim.run_for(10)
    kv.put("cart", b"milk", ttl=3600)
    sim.run_for(1)
    real, known = (viz.replicas(it, "cart").data() for it in (kv, sim))
    assert sum(len(it["hints"]) for it in real["nodes"]) == 1
    assert not real["agree"]
    assert real["nodes"].pop(second)["state"] == "no answer"
    del known["nodes"][second]
    assert real["nodes"] == known["nodes"]
    other = sim.client("other")
    viz.versions(other, "cart")
    other.put("cart", b"eggs")  # its session has still seen nothing
    assert sorted(kv.get("cart").values) == [b"eggs", b"milk"]


def test_looking_needs_the_right_to_read():
    with dynakv.LocalCluster(1, storage="memory", tls=True) as cluster:
        kv = cluster.client()
        kv.admin.grant("client", "admin")
        kv.admin.grant("reports", "read", buckets="files")
        reports = cluster.client(auth=("reports", kv.admin.new_password("reports")))
        for name in ("files", "secrets"):
            kv.bucket(name).put("k", b"plan")
        assert held(viz.replicas(reports.bucket("files"), "k")) == {"n0": ["plan"]}
        assert reports.admin.largest_keys(bucket="files") == [(b"k", 4, None)]
        secrets = reports.bucket("secrets")
        for handle in (secrets, secrets.collection("c")):
            for draw in (viz.replicas, viz.versions):
                with pytest.raises(dynakv.AuthError):
                    draw(handle, "k")


def test_the_ring_and_the_tables_name_a_node_that_is_down(run_cli):
    formatter = pytest.importorskip("IPython.core.formatters").DisplayFormatter()
    zones = [f"a-datacenter-with-a-long-name/and-a-rack-with-a-long-name-{i}" for i in range(3)]
    with dynakv.LocalCluster(3, storage="memory", zones=zones) as cluster:
        kv = cluster.client()
        assert run_cli("status", "--at", cluster.addresses[0]).stdout.startswith(
            "The cluster is healthy."
        )
        cluster.kill(1)
        for source in (cluster, kv, kv.bucket("b")):
            assert [it["state"] for it in viz.ring(source).data()["nodes"]] == [
                "running",
                "down",
                "running",
            ]
        status = run_cli("status", "--at", cluster.addresses[0]).stdout
        assert status.startswith("The cluster is degraded. 2 of 3 nodes are up")
        assert max(map(len, status.splitlines())) <= 100
        assert all(each in status for each in (*zones, *cluster.addresses))
        for shown in (kv.admin.status(), kv.admin.where("<b>\x1b")):
            for text in (*formatter.format(shown)[0].values(), repr(shown)):
                assert "down" in text
                assert len(text) < 1500
                assert "\x1b" not in text
            assert "<b>" not in shown._repr_html_()


@pytest.mark.thorough
def test_the_notebook_writes_nothing_to_a_given_address(five, tmp_path):
    nbformat, nbclient = pytest.importorskip("nbformat"), pytest.importorskip("nbclient")
    for item in ("milk", "eggs"):
        five.client().bucket("carts").put("ann", json.dumps({"items": [item]}).encode(), w="all")
    notebook = nbformat.reads(
        NOTEBOOK.read_text().replace("ADDRESS = None", f"ADDRESS = {five.addresses[0]!r}"), 4
    )
    nbclient.NotebookClient(notebook, resources={"metadata": {"path": tmp_path}}).execute()
    printed = "".join(
        it.get("text", "") for cell in notebook.cells for it in cell.get("outputs", ())
    )
    assert "2 siblings  b'ann'" in printed
    assert "{'items': ['eggs', 'milk']}" in printed or "{'items': ['milk', 'eggs']}" in printed
    assert len(five.client().bucket("carts").get("ann").siblings) == 2


def test_a_split_cluster_is_degraded_and_its_sets_differ():
    sim = dynakv.Simulation(4, seed=1, buckets={"typed": {"conflict": "crdt"}})
    kv = sim.client()
    members = kv.bucket("typed").set("k")
    members.add(*(f"m{number:02}" for number in range(20)), w="all")
    members.add("zz", w="all")
    assert "{m00, m01" in viz.versions(kv, "k", bucket="typed").text()
    last = sim.where("k", bucket="typed")[2]
    sim.partition([last], [node for node in range(4) if node != last])
    sim.run_for(10)
    members.remove("m15")
    assert not viz.replicas(sim, "k", bucket="typed").data()["agree"]
    assert "is degraded" in kv.admin.status()._repr_html_()


def test_a_new_redis_database_is_drawn_through_an_older_client_and_a_ring_through_a_closed_one():
    redis = pytest.importorskip("redis")
    with dynakv.LocalCluster(1, storage="memory", resp=True, resp_consistency="strong") as cluster:
        kv = cluster.client()
        host, _, port = cluster.resp_addresses[0].rpartition(":")
        with redis.Redis(host, int(port), db=3, socket_keepalive=False) as client:
            client.rpush("jobs", 1, 2, 3)
        assert held(viz.replicas(kv.bucket("db3"), "jobs")) == {"n0": ["(list of size 3)"]}
    assert viz.ring(kv).data()["nodes"][0]["state"] == "unknown"
