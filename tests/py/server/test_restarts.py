"""A node is started again with other settings, or before it ever reached its cluster."""

from __future__ import annotations

import threading
from contextlib import ExitStack, contextmanager

import dynakv
import pytest

typer_testing = pytest.importorskip("typer.testing")
pytest.importorskip("rich")

from dynakv.cli._app import app  # noqa: E402
from dynakv.cli._machine import _serve  # noqa: E402

KEYS = [f"k{i}" for i in range(50)]


def config_of(directory, shards, **fields):
    return dynakv.NodeConfig(name="a", data_dir=directory, shards=shards, n=1, r=1, w=1, **fields)


@contextmanager
def running(config):
    configs = [config] if config.shards is None else config.for_shards()
    with ExitStack() as stack:
        nodes = [stack.enter_context(dynakv.Node(each)) for each in configs]
        if nodes[0].layout is None:
            for node in nodes:
                node.bootstrap([each.member for each in nodes])
        for node in nodes:
            node.wait_ready(30, peers=len(nodes) - 1)
        yield nodes


@pytest.fixture(scope="module")
def directories(tmp_path_factory):
    made = {shards: tmp_path_factory.mktemp("data") for shards in (None, 2)}
    for shards, directory in made.items():
        with running(config_of(directory, shards)):
            pass
    return made


@pytest.fixture
def serve(monkeypatch):
    """Return a function that runs ``dynakv serve`` in this process until the node is ready."""
    watch = _serve._watch

    def until_ready(nodes, stop, announce):
        patience = threading.Timer(30, stop.set)
        patience.start()
        watch(nodes, stop, lambda: (announce(), stop.set()))
        patience.cancel()

    monkeypatch.setattr(_serve, "_watch", until_ready)
    return lambda *words: typer_testing.CliRunner().invoke(app, ["serve", *map(str, words)])


@pytest.mark.parametrize(
    ("before", "after", "way_back", "way_forward"),
    [
        (None, 1, "without --shards", "--leave a"),
        (None, 2, "without --shards", "--leave a"),
        (2, None, "--shards 2", "--leave a/0 --leave a/1"),
        (2, 1, "--shards 2", "--leave a/1"),
        (2, 3, "--shards 2", "--join a/2"),
    ],
)
def test_another_number_of_shards_is_refused(
    directories, serve, before, after, way_back, way_forward
):
    directory = directories[before]
    entries = sorted(directory.iterdir())
    option = ["--shards", after] if after else []
    result = serve("--name", "a", "-n", 1, "--data-dir", directory, *option)
    assert result.exit_code == 2
    assert way_back in result.stderr
    assert way_forward in result.stderr
    with pytest.raises(dynakv.ConfigError, match=way_back), running(config_of(directory, after)):
        pass
    assert sorted(directory.iterdir()) == entries


def test_shards_can_change_before_the_node_was_in_a_cluster(tmp_path, serve):
    words = ("--name", "a", "--data-dir", tmp_path)
    assert "no cluster is configured" in serve(*words).stderr
    assert "a is ready" in serve(*words, "-n", 1, "--shards", 1).stdout


@pytest.mark.extended
def test_shards_are_added_and_removed_as_the_refusals_say(tmp_path, free_ports, wait_until):
    def change(nodes, **how):
        with dynakv.connect(nodes[0].address) as kv:
            wait_until(lambda: all(node.peers for node in kv.admin.status()))
            kv.admin.commit(kv.admin.plan(**how))
            wait_until(lambda: not kv.admin.moves_left(), timeout_s=60)

    address = f"127.0.0.1:{free_ports(1)[0]}"
    with running(config_of(tmp_path, 1)) as nodes, dynakv.connect(nodes[0].address) as kv:
        kv.put_many(dict.fromkeys(KEYS, b"v"))
    first, second = config_of(tmp_path, 2, contact_points=(address,)).for_shards()
    with dynakv.Node(first.changed(listen=address)) as one, dynakv.Node(second) as two:
        two.wait_ready(30, peers=1)
        change([one], join=["a/1"])
        assert one.layout.slots_owned()["a/1"] > 0
        change([one], leave=["a/1"])
        wait_until(lambda: not two.running)
    with running(config_of(tmp_path, 1)) as nodes, dynakv.connect(nodes[0].address) as kv:
        assert all(found.value == b"v" for found in kv.get_many(KEYS).values())


def test_properties_that_the_cluster_overrides_are_reported(tmp_path, serve):
    file = tmp_path / "node.toml"
    head = f'name = "a"\ndata_dir = "{tmp_path / "data"}"\nn = 1\n'
    file.write_text(head + "sloppy = true\n")
    assert "ignored" not in serve("-c", file).stderr
    file.write_text(head + 'sloppy = false\n[buckets.votes]\nconflict = "lww"\n')
    result = serve("-c", file)
    assert "a is ready" in result.stdout
    assert "sloppy = false is ignored" in result.stderr
    assert "conflict = lww of bucket 'votes' is ignored" in result.stderr


def test_a_first_member_restarts_with_its_list_after_a_join(tmp_path, free_ports, wait_until):
    address = f"127.0.0.1:{free_ports(1)[0]}"
    config = config_of(tmp_path, None, listen=address, members={"a": address})
    joining = dynakv.NodeConfig(name="b", storage="memory", contact_points=(address,))
    with dynakv.Node(config), dynakv.Node(joining), dynakv.connect(address) as kv:
        wait_until(lambda: kv.admin.status()[0].peers)
        kv.admin.commit(kv.admin.plan(join=["b"], n=1))
    with dynakv.Node(config) as again:
        assert sorted(member.name for member in again.layout.members) == ["a", "b"]


def test_an_empty_node_whose_first_start_reached_no_peer_recovers_at_the_second():
    sim = dynakv.Simulation(nodes=3, seed=7)
    kv = sim.client()
    kv.put("kept", b"v")
    kv.put("deleted", b"v")
    kv.delete("deleted")
    sim.run_for(30)
    assert sum(node.counters["tombstones_reaped"] for node in sim.nodes) > 0
    sim.wipe(2)
    sim.partition(2, [0, 1])
    for _ in range(2):
        sim.restart(2)
        sim.run_for(3)
        sim.crash(2)
    sim.heal()
    sim.restart(2)
    sim.run_for(60)
    assert sim.nodes[2].ready
    assert sim.nodes[2].counters["recovered_records"] > 0
    assert kv.get("kept", r="all").value == b"v"


def test_data_survives_a_change_of_memtable(tmp_path):
    for start, custom in enumerate([True, False, True]):
        config = config_of(tmp_path, None, custom_memtable=custom)
        with running(config) as [node], dynakv.connect(node.address) as kv:
            bucket = kv.bucket("b")
            bucket.put(f"k{start}", b"v")
            assert sorted(item.key for item in bucket.scan()) == [
                b"k%d" % i for i in range(start + 1)
            ]
        options = max(tmp_path.rglob("OPTIONS-*")).read_text()
        assert ("SlotMemtableFactory" in options) == custom
