"""The stores and snapshots of nodes that are removed, by an operator or the scaling controller."""

import threading
from contextlib import ExitStack
from unittest import mock

import dynakv
import pytest
from dynakv._server import removed_store
from dynakv.scaling import Controller

from tests.batches import outcomes_of

pytestmark = pytest.mark.thorough

DATA = {b"k%d" % number: b"value %d" % number for number in range(300)}


def contents(bucket):
    return {it.key: it.value for it in bucket.scan()}


def kept_stores(directory):
    return sorted(directory.glob("removed-*"))


class Processes:
    prefix = "n"

    def __init__(self, machines):
        self.machines, self.count, self.marked = machines, 0, set()

    def node_count(self):
        return self.count

    def set_node_count(self, count):
        for name in (f"n{number}" for number in range(self.count, count)):
            self.machines.configure(name, ["n0", "n1", "n2"], allow_spares=True)
            self.machines.launch(name)
        self.machines.kill(*(f"n{number}" for number in range(count, self.count)))
        self.count = count

    def is_stopped(self, number):
        return number >= self.count

    def mark_volume(self, number, *, marked):
        (self.marked.add if marked else self.marked.discard)(number)

    def has_marked_volume(self, number):
        return number in self.marked


class Scaled:
    def __init__(self, machines, kv, platform):
        self.machines, self.kv, self.platform = machines, kv, platform

    def reach(self, count, state="steady"):
        """Use a new controller for each step, as if it were killed each time."""

        def has_arrived():
            progress = Controller(self.kv.admin, self.platform).step(count)
            return progress.state == state or threading.Event().wait(0.1)

        self.machines.wait(has_arrived, f"{count} {state}")

    def snapshots(self, name):
        return sorted(self.machines.directory.glob(f"n?/backups/{name}"))


@pytest.fixture
def scaled(machines):
    platform = Processes(machines)
    platform.set_node_count(3)
    with machines.connect("n0") as kv:
        yield Scaled(machines, kv, platform)


def test_snapshots_survive_shrinking_and_growing(scaled):
    kv, admin = scaled.kv, scaled.kv.admin
    scaled.reach(6)
    admin.create_bucket("strong", conflict="strong")
    buckets = [kv.bucket("default"), kv.bucket("strong")]
    for bucket in buckets:
        bucket.put_many(DATA)
    admin.backup("before")
    scaled.reach(3, "moving")
    made = [it for it in outcomes_of(admin.backup, "during").values() if isinstance(it, str)]
    for count in (3, 6, 4, 6):
        scaled.reach(count)
        assert len(kv.layout.members) == count
        assert [len(scaled.snapshots(it)) for it in ("before", "during")] == [6, len(made)]
    assert not list(scaled.machines.directory.glob("n?/removed-*"))
    for name in ("before", "during"):
        for bucket in buckets:
            assert contents(bucket) == DATA
            bucket.delete_many(DATA)
        assert admin.restore(scaled.snapshots(name)).restored == 2 * len(DATA)
    assert [contents(bucket) for bucket in buckets] == [DATA, DATA]


def test_a_member_that_is_declared_dead_while_leaving_keeps_its_data(scaled):
    machines, admin, solo = scaled.machines, scaled.kv.admin, scaled.kv.bucket("solo")
    scaled.reach(4)
    admin.create_bucket("solo", n=1, r=1, w=1)
    solo.put_many(DATA)
    admin.backup("before")
    leave = admin.plan(leave=["n3"])
    machines.kill("n3")
    scaled.platform.marked.add(3)
    admin.commit(leave)
    machines.wait(lambda: "n3" not in admin.status()[0].connected)
    admin.commit(admin.plan(dead=["n3"]), force=True)
    scaled.reach(3)
    scaled.reach(4)
    (kept,) = kept_stores(machines.directory / "n3")
    machines.wait_for_log("n3", f"{kept.name} holds data")
    assert len(scaled.snapshots("before")) == 4
    with machines.connect("n0") as kv:
        assert 0 < len(contents(kv.bucket("solo"))) < len(DATA)
        machines.run("n0", "restore", str(kept), "--partial", "--bucket", "solo")
        assert contents(kv.bucket("solo")) == DATA


class Pair:
    """Embedded nodes: a cluster of a, and b, which has joined it and has a snapshot."""

    def __init__(self, stack, directory, wait_until):
        self._stack, self._wait_until, self.directory = stack, wait_until, directory / "b"
        self.a = self._start(dynakv.NodeConfig(name="a", data_dir=directory / "a", n=1, r=1, w=1))
        self.a.bootstrap()
        self.a.wait_ready(60)
        self.kv = stack.enter_context(dynakv.connect(self.a.address))
        self.start_b()
        self.join()
        self.kv.put_many(DATA)
        self.kv.admin.backup("before")

    def _start(self, config):
        return self._stack.enter_context(dynakv.Node(config))

    def start_b(self, **settings):
        contacts = (self.a.address,)
        self.b = self._start(
            dynakv.NodeConfig(
                name="b", data_dir=self.directory, contact_points=contacts, **settings
            )
        )

    def wait(self, condition):
        self._wait_until(condition, timeout_s=60)

    def join(self):
        self.b.wait_ready(60, peers=1)
        self.wait(lambda: "b" in self.a.status().connected)
        self.kv.admin.commit(self.kv.admin.plan(join=["b"], n=1))
        self.wait(lambda: not self.kv.admin.moves_left())

    def leave(self):
        self.kv.admin.commit(self.kv.admin.plan(leave=["b"]))
        self.wait(lambda: not self.b.running)
        self.b.stop()


@pytest.fixture
def pair(tmp_path, wait_until):
    with ExitStack() as stack:
        yield Pair(stack, tmp_path, wait_until)


def test_a_node_that_has_left_erases_only_its_store_at_its_next_start(pair):
    former_id = pair.b.member.id
    pair.leave()
    with pytest.raises(dynakv.ClosedError, match="has left"):
        pair.b.wait_ready()
    pair.b.start()
    pair.join()
    assert pair.b.member.id != former_id
    assert not kept_stores(pair.directory)
    assert not (pair.directory / "db.discarded").exists()
    pair.kv.delete_many(DATA)
    pair.kv.admin.restore(list(pair.directory.parent.glob("?/backups/before")))
    assert contents(pair.kv) == DATA


def test_a_spare_keeps_its_store_and_its_id(pair):
    pair.leave()
    pair.b.start().wait_ready(60, peers=1)
    spare_id = pair.b.member.id
    pair.b.stop()
    pair.b.start().wait_ready(60, peers=1)
    assert pair.b.member.id == spare_id


def test_a_node_that_may_not_rejoin_leaves_its_store_alone(pair):
    former_id = pair.b.member.id
    pair.leave()
    pair.start_b(rejoin=False)
    pair.wait(lambda: not pair.b.running)
    with pytest.raises(dynakv.ClosedError, match="has left"):
        pair.b.wait_ready()
    assert pair.b.member.id == former_id


def test_a_store_that_contains_the_backup_directory_is_not_erased(pair):
    pair.leave()
    (pair.directory / "backups").rename(pair.directory / "db/backups")
    pair.start_b(backup_dir=pair.directory / "db/backups")
    pair.join()
    (kept,) = kept_stores(pair.directory)
    assert (kept / "db/backups/before/db").is_dir()


@pytest.mark.parametrize(
    "remains",
    [
        {"next.return_value": ["a replica"]},
        {"hint_owners.return_value": ["a"], "next_hints.return_value": ["a hint"]},
        {"next.side_effect": dynakv.CorruptionError("a block is unreadable")},
    ],
    ids=["replica", "hint", "corruption"],
)
def test_a_store_without_slots_is_kept_unless_it_is_empty(pair, monkeypatch, remains):
    """A real node is in these states only for a moment, so the store's answers are replaced."""
    pair.leave()
    empty = {"layout": pair.a.layout, "next.return_value": [], "hint_owners.return_value": []}
    monkeypatch.setattr(removed_store, "open_stored_copies", lambda _: mock.Mock(**empty | remains))
    pair.b.start().wait_ready(60, peers=1)
    assert len(kept_stores(pair.directory)) == 1


def test_a_store_behind_a_symbolic_link_is_left_to_the_operator(pair):
    pair.leave()
    (pair.directory / "db").symlink_to((pair.directory / "db").rename(pair.directory / "real"))
    with pytest.raises(dynakv.StorageError, match="is a symbolic link"):
        pair.b.start().wait_ready(60, peers=1)
    assert (pair.directory / "db/CURRENT").exists()


def test_a_dead_member_that_exits_does_not_claim_a_handover(machines):
    machines.form("a", "b", "c", n=1)
    with machines.connect("a") as kv:
        kv.put_many(DATA)
        machines.kill("c")
        machines.wait(lambda: all("c" not in it.connected for it in kv.admin.status()))
        kv.admin.commit(kv.admin.plan(dead=["c"]), force=True)
    machines.launch("c")
    assert machines.exit_code("c") == 0
    assert "may hold data that it has not handed over" in machines.log("c")
    assert (machines.directory / "c/db").is_dir()


@pytest.mark.parametrize("mode", ["thread", "process"])
def test_a_local_cluster_restarts_a_dead_member_as_a_spare(tmp_path, mode, wait_until):
    with dynakv.LocalCluster(2, n=2, data_dir=tmp_path, mode=mode) as cluster:
        kv = cluster.client()
        cluster.add_node()
        kv.admin.commit(kv.admin.plan(join=["n2"], n=2))
        cluster.wait_until("rebalanced")
        kv.put_many(DATA)
        cluster.kill(2)
        wait_until(lambda: all("n2" not in it.connected for it in kv.admin.status()))
        kv.admin.commit(kv.admin.plan(dead=["n2"]))
        cluster.restart(2)
        assert len(kept_stores(tmp_path / "n2")) == 1
        wait_until(lambda: any("n2" in it.connected for it in kv.admin.status()))
        kv.admin.commit(kv.admin.plan(join=["n2"], n=2))
        cluster.wait_until("rebalanced")
        assert contents(kv) == DATA
