"""A member returns from a lost disk with its unchanged file, and never as a second cluster."""

from __future__ import annotations

import shutil
import signal

import dynakv
import pytest

pytestmark = pytest.mark.thorough

KEYS = [f"k{i}" for i in range(40)]
VALUE = b"v" * 2000
extended = pytest.mark.extended


def grow(machines, founders, joining, **settings):
    """Join machines through the first founder, and store each key on several of them."""
    for name in joining:
        machines.configure(name, contacts=founders[:1], **settings)
    machines.start(*joining)
    shards = settings.get("shards")
    nodes = [f"{name}/{i}" for name in joining for i in range(shards)] if shards else joining
    machines.wait_until_known(founders[0], *nodes)
    with machines.connect(founders[0]) as kv:
        kv.admin.commit(kv.admin.plan(join=nodes, n=kv.properties.n), timeout=60)
        machines.wait(lambda: not kv.admin.moves_left())
        kv.admin.set_bucket("kept", n=3, r=2, w=2, timeout=60)
        machines.wait(lambda: not kv.admin.moves_left())
        kv.bucket("kept").put_many(dict.fromkeys(KEYS, VALUE), w="all")
        return kv.layout.cluster


def assert_back(machines, name, witness, cluster):
    machines.wait_until_whole(witness)
    with machines.connect(name) as kv:
        assert kv.layout.cluster == cluster
        found = kv.bucket("kept").get_many(KEYS, r="all", sloppy=False)
        assert [each.value for each in found.values()] == [VALUE] * len(KEYS)


@pytest.mark.parametrize(
    "founder",
    [
        {},
        pytest.param({"members": ["a"]}, marks=extended),
        pytest.param({"shards": 2}, marks=extended),
    ],
    ids=["alone", "own list", "shards"],
)
def test_a_founder_rejoins(machines, founder):
    machines.configure("a", n=1, **founder)
    machines.start("a")
    cluster = grow(machines, ["a"], ["b", "c"])
    machines.lose_disk("a")
    machines.launch("a")
    assert_back(machines, "a", "b", cluster)
    machines.kill("a")
    machines.start("a")
    assert_back(machines, "a", "b", cluster)


def test_a_founder_that_is_found_during_its_bootstrap_rejoins(machines, monkeypatch):
    machines.configure("a", n=1, r=1, w=1)
    machines.start("a")
    cluster = grow(machines, ["a"], ["b", "c"])
    machines.lose_disk("a")
    monkeypatch.chdir(machines.directory)
    with dynakv.Node(dynakv.NodeConfig.from_toml("a.toml")) as node:
        node.bootstrap()
        machines.wait(lambda: not node.running)
        node.bootstrap()  # as if the first call had been slower than the former cluster
        node.wait_ready(60)
        assert_back(machines, "a", "b", cluster)


@extended
def test_one_shard_of_a_founder_rejoins(machines):
    machines.configure("a", n=1, shards=2)
    machines.start("a")
    cluster = grow(machines, ["a"], ["b", "c"])
    for shard in "01":
        machines.kill("a")
        shutil.rmtree(machines.directory / "a" / shard)
        machines.start("a")
        assert_back(machines, "a", "b", cluster)


@extended
@pytest.mark.parametrize("is_restarted", [False, True])
def test_a_founder_that_has_accepted_a_write_exits_and_names_the_remedy(machines, is_restarted):
    machines.configure("a", n=1)
    machines.start("a")
    cluster = grow(machines, ["a"], ["b", "c"])
    for name in "bc":
        machines.processes[name].send_signal(signal.SIGSTOP)
    machines.lose_disk("a")
    machines.start("a")
    with machines.connect("a") as kv:
        kv.put("new", VALUE)
    if is_restarted:
        machines.kill("a")
        machines.start("a")
    for name in "bc":
        machines.processes[name].send_signal(signal.SIGCONT)
    assert machines.exit_code("a") == 2
    assert f"move {machines.directory / 'a'} away" in machines.log("a")
    machines.launch("a")
    assert machines.exit_code("a") == 2
    assert "listening" not in machines.log("a")

    (machines.directory / "a").rename(machines.directory / "moved")
    machines.start("a", options=["--contact", machines.address("b")])
    assert_back(machines, "a", "b", cluster)
    machines.run("b", "restore", "moved")
    with machines.connect("b") as kv:
        assert kv.get("new").value == VALUE


@extended
@pytest.mark.parametrize("is_acknowledged", [False, True])
def test_only_an_acknowledged_write_keeps_a_founder_out(machines, is_acknowledged):
    machines.configure("a", n=1)
    machines.start("a")
    cluster = grow(machines, ["a"], ["b", "c"])
    for name in "bc":
        machines.processes[name].send_signal(signal.SIGSTOP)
    machines.lose_disk("a")
    machines.start("a")
    with machines.connect("a") as kv:
        with pytest.raises(dynakv.ConfigError, match="out of range"):
            kv.put("new", VALUE, w=2)
        if is_acknowledged:
            kv.delete("stores nothing")
    for name in "bc":
        machines.processes[name].send_signal(signal.SIGCONT)
    if is_acknowledged:
        assert machines.exit_code("a") == 2
    else:
        assert_back(machines, "a", "b", cluster)


@extended
def test_a_start_in_memory_warns_of_the_unused_directory(machines):
    machines.configure("a", n=1)
    machines.start("a")
    machines.kill("a")
    machines.start("a", options=["--storage", "memory"])
    assert f"starts without its data in {machines.directory / 'a'}" in machines.log("a")


@extended
def test_all_initial_members_rejoin_after_losing_their_disks_together(machines):
    machines.form("a", "b", n=2)
    cluster = grow(machines, ["a", "b"], ["c", "d", "e"])
    with machines.connect("c") as kv:
        kv.admin.set_bucket("kept", n=4, r=3, w=3, timeout=60)
        machines.wait(lambda: not kv.admin.moves_left())
    for name in "cde":
        machines.processes[name].send_signal(signal.SIGSTOP)
    machines.lose_disk("a", "b")
    machines.start("a", "b")
    for name in "cde":
        machines.processes[name].send_signal(signal.SIGCONT)
    assert_back(machines, "a", "c", cluster)


@extended
@pytest.mark.parametrize("has_fixed_port", [True, False])
def test_a_member_with_one_contact_rejoins(machines, has_fixed_port):
    machines.form("a", "b", "c")
    cluster = grow(machines, ["a"], ["d"], **({} if has_fixed_port else {"listen": "127.0.0.1:0"}))
    machines.lose_disk("d")
    machines.start("d")
    assert_back(machines, "a", "a", cluster)


@extended
def test_members_rejoin_when_all_peers_in_their_files_have_left(machines):
    machines.form("a", "b", n=2)
    cluster = grow(machines, ["a", "b"], ["c", "d", "e"])
    machines.run("b", "cluster", "change", "--leave", "a")
    assert machines.exit_code("a") == 0
    for name in "bc":  # an initial member, and one that joined through the node that has left
        machines.lose_disk(name)
        machines.start(name)
        assert_back(machines, name, "e", cluster)
        machines.kill(name)
        machines.start(name)
        machines.wait_until_whole("e")


@extended
def test_a_leftover_node_does_not_stop_a_rebuilt_cluster(machines):
    machines.form("a", "b", "c")
    machines.kill("c")
    machines.lose_disk("a", "b")
    machines.form("a", "b", n=2)
    machines.start("c")
    with machines.connect("a") as kv:
        machines.wait(
            lambda: all(s.counters["node.handshakes_refused"] > 8 for s in kv.admin.status())
        )
        kv.put("k", VALUE, w="all")


@pytest.mark.parametrize("knows_directory", [True, pytest.param(False, marks=extended)])
def test_a_start_in_memory_does_not_lock_out_the_directory(machines, knows_directory):
    machines.form("a", "b", n=2, buckets={"single": {"n": 1, "r": 1, "w": 1}})
    machines.wait_until_whole("a")
    with machines.connect("a") as kv:
        kv.bucket("single").put_many(dict.fromkeys(KEYS, VALUE), sloppy=False)
    machines.kill("b")
    if knows_directory:
        machines.launch("b", options=["--storage", "memory"])
        assert machines.exit_code("b") == 2
        assert "holds this node's data" in machines.log("b")
    else:
        machines.start("b", options=["--storage", "memory", "--data-dir", "elsewhere"])
        machines.wait_until_whole("a")
        machines.kill("b")
    machines.start("b")
    machines.wait_until_whole("a")
    with machines.connect("a") as kv:
        found = kv.bucket("single").get_many(KEYS, sloppy=False)
        assert [each.value for each in found.values()] == [VALUE] * len(KEYS)


@extended
@pytest.mark.parametrize(("mode", "tls"), [("thread", True), ("process", False)])
def test_the_founder_of_a_local_cluster_rejoins_with_its_settings(mode, tls):
    with dynakv.LocalCluster(1, mode=mode, tls=tls) as cluster:
        kv = cluster.client(options=dynakv.RequestOptions(timeout=30))
        cluster.add_node()
        kv.admin.commit(kv.admin.plan(join=["n1"], n=1))
        cluster.wait_until("rebalanced", timeout=120)
        kv.admin.set_bucket("kept", n=2, r=1, w=2)
        cluster.wait_until("rebalanced", timeout=120)
        kv.bucket("kept").put("k", VALUE)
        config = cluster.nodes[0].config
        cluster.wipe(0)
        cluster.restart(0, timeout=120)
        assert cluster.nodes[0].config == config
        cluster.wait_until("converged", timeout=120)
        assert kv.bucket("kept").get("k", r="all").value == VALUE
