"""The scaling controller, on simulated nodes."""

import random
from dataclasses import replace

import dynakv
import pytest
from dynakv.scaling import Controller

from tests.batches import outcomes_of

pytestmark = pytest.mark.thorough


class Killed(Exception):
    pass


class SimPlatform:
    """Fails the test if a member is stopped, or a volume is deleted."""

    prefix = "n"

    def __init__(self, sim):
        self.sim, self.count, self.marked = sim, len(sim.nodes), set()
        self.kills = lambda: False

    def _acted(self):
        if self.kills():
            raise Killed

    def _owns_slots(self, number):
        return self.sim.layout.slots_owned().get(f"n{number}", 0) > 0

    def node_count(self):
        return self.count

    def set_node_count(self, count):
        for number in range(self.count, count):
            self.sim.restart(number) if number < len(self.sim.nodes) else self.sim.add_node()
        for number in range(count, self.count):
            assert not self._owns_slots(number)
            self.sim.crash(number)
        self.count = count
        self._acted()

    def is_stopped(self, number):
        return number >= self.count

    def mark_volume(self, number, *, marked):
        (self.marked.add if marked else self.marked.discard)(number)
        self._acted()

    def has_marked_volume(self, number):
        return number in self.marked


class Scaled:
    def __init__(self, nodes=3, seed=1, **options):
        buckets = {"db": {"conflict": "strong", "single_partition": True}}
        self.sim = dynakv.Simulation(nodes, seed=seed, buckets=buckets, **options)
        self.platform, self.kv = SimPlatform(self.sim), self.sim.client()
        self.written, self.errors = [], []
        self.restart()

    def restart(self):
        admin = self.sim.client("controller").admin
        self.controller = Controller(admin, self.platform, clock=self.sim.time)

    def step(self, desired):
        for bucket in ("default", "db"):
            key = f"k{len(self.written) + len(self.errors)}"
            try:
                self.kv.bucket(bucket).put(key, key.encode() * 500)
                self.written.append((bucket, key))
            except dynakv.DynakvError as error:
                self.errors.append(error)
        self.sim.run_for(1)
        try:
            return self.controller.step(desired)
        except Killed:
            self.restart()
            return self.step(desired)

    def run(self, desired, until="steady"):
        for _ in range(400):
            if (progress := self.step(desired)).state == until:
                return progress
        pytest.fail(f"stuck: {progress}")

    def check(self, count):
        assert (
            self.run(count).members == self.platform.count == len(self.sim.layout.members) == count
        )
        for bucket, key in self.written:
            assert set(self.kv.bucket(bucket).get(key, timeout=20).values) == {key.encode() * 500}


def test_it_grows_shrinks_and_grows_again_although_it_is_killed_after_each_action():
    scaled = Scaled()
    scaled.platform.kills = iter([True, False] * 100).__next__
    for count in (5, 3, 4):
        scaled.check(count)
    assert (scaled.platform.marked, scaled.errors) == (set(), [])


@pytest.mark.parametrize(
    ("first", "state"), [(5, "starting"), (5, "moving"), (3, "moving"), (3, "stopping")]
)
def test_a_count_can_be_reversed_in_each_state(first, state):
    scaled = Scaled(4)
    scaled.run(first, until=state)
    scaled.check(4)
    assert scaled.errors == []


def test_it_waits_while_a_member_is_down_and_never_removes_it():
    scaled = Scaled(4)
    scaled.sim.crash(3)
    scaled.sim.run_for(600)
    assert scaled.step(3).message == scaled.step(5).message == "not responding: n3"
    assert (scaled.platform.count, scaled.sim.layout.version) == (4, 1)
    scaled.sim.restart(3)
    scaled.check(3)


def test_it_keeps_as_many_members_as_the_largest_n():
    progress = Scaled(5, n=4).run(0, until="waiting")
    assert (progress.members, "n=4" in progress.message) == (4, True)


@pytest.mark.parametrize(
    ("before", "message"),
    [(81, "would not fit: n0 receives"), (71, "no space to grow by 25%: n0"), (70, "is leaving")],
)
def test_it_shrinks_only_if_the_data_fits_and_can_grow(monkeypatch, before, message):
    scaled, plan = Scaled(4), dynakv.Admin.plan
    scaled.run(4)
    # Simulated nodes do not report their disks.
    disks = (dynakv.DiskUse("n0", 100, before, before + 10, before + 10, limit=90, data=40),)
    monkeypatch.setattr(
        dynakv.Admin, "plan", lambda *it, **how: replace(plan(*it, **how), disk_use=disks)
    )
    assert message in scaled.step(3).message
    assert (scaled.sim.layout.version > 1) == bool(scaled.platform.marked) == (before == 70)


def test_it_gives_up_a_stuck_leave_once_the_count_has_risen():
    scaled = Scaled(4)
    members = scaled.sim.layout.members
    scaled.platform.kills = lambda: scaled.sim.crash(0)
    scaled.run(3, until="moving")
    scaled.platform.kills = lambda: False
    scaled.run(3, until="waiting")
    assert scaled.sim.layout.stage == "moving"
    assert scaled.step(4).message == "n3 stays, because its leave was stuck"
    scaled.sim.restart(0)
    scaled.check(4)
    assert (scaled.sim.layout.members, scaled.platform.marked) == (members, set())


@pytest.mark.parametrize("stage", ["moving", "leaving"])
def test_it_grows_although_full_disks_hold_up_a_leave(stage):
    scaled = Scaled(4)
    sim = scaled.sim
    scaled.kv.put_many({str(key): b"v" * 9000 for key in range(100)})
    scaled.run(3, until="moving")
    while stage == "leaving" and scaled.kv.admin.moves_left() != ["the layout is moving"]:
        assert sim.layout.stage == "moving"
    for node in range(3):
        sim.disk_full(node)
    # Only the leaving node stores these.
    late = {f"late{key}": b"v" * 9000 for key in range(20)}
    outcomes_of(scaled.kv.put_many, late, w=1, timeout=0.5)
    sim.run_for(30)
    assert sim.layout.stage == stage
    for count in (5, 6):
        assert any(scaled.step(count).members == count for _ in range(100))
    for node in range(3):
        sim.disk_full(node, on=False)
    scaled.check(6)


def test_a_plan_charges_a_strong_database_to_its_new_owner_alone(wait_until):
    def received(leaver):
        disks = kv.admin.plan(leave=[leaver], timeout=30).disk_use
        return sorted(round((disk.peak - disk.before) / 4e6) for disk in disks)

    buckets = {"db": {"conflict": "strong", "single_partition": True}}
    with dynakv.LocalCluster(5, buckets=buckets) as cluster, cluster.client() as kv:
        for key in range(40):
            kv.bucket("db").put(str(key), random.Random(key).randbytes(100_000))
        owner = cluster.layout().owners(b"any", b"db")[0]
        wait_until(lambda: any(received(owner)), timeout_s=60)
        assert received(owner)[:-1] == [0] * 4


def test_a_node_that_does_not_start_holds_up_only_the_later_ones():
    scaled = Scaled()
    scaled.run(6, until="starting")
    scaled.sim.crash(4)
    progress = scaled.run(6, until="waiting")
    assert (progress.members, progress.message.partition(";")[0]) == (
        4,
        "n4 has not reached all members",
    )


@pytest.mark.parametrize(("was_given_up", "down_s"), [(False, 10), (False, 40), (True, 10)])
def test_it_keeps_the_volume_of_a_member_that_is_declared_dead(was_given_up, down_s):
    scaled = Scaled(4)
    admin = scaled.kv.admin
    admin.create_bucket("solo", n=1, r=1, w=1)
    scaled.run(4)
    key = next(key for key in map(str, range(100)) if scaled.sim.where(key, bucket="solo") == (3,))
    scaled.kv.bucket("solo").put(key, b"the only replica")
    scaled.platform.kills = lambda: scaled.sim.crash(3)
    scaled.run(3, until="moving")
    scaled.platform.kills = lambda: False
    assert scaled.platform.marked == {3}
    if was_given_up:
        admin.give_up()
        scaled.sim.restart(3)
        scaled.check(4)
        assert scaled.platform.marked == set()
        scaled.sim.crash(3)
    scaled.sim.run_for(down_s)
    scaled.step(3)
    admin.commit(admin.plan(dead=["n3"]), force=True)
    scaled.check(3)
    scaled.run(4, until="waiting")
    assert scaled.sim.replicas(key, bucket="solo")[3].values == [b"the only replica"]


@pytest.mark.parametrize("is_killed", [False, True])
def test_it_replaces_the_last_member_if_an_operator_removes_it(is_killed):
    scaled = Scaled(4)
    admin = scaled.kv.admin
    admin.commit(admin.plan(leave=["n3"]))
    scaled.sim.run_for(60)
    assert scaled.sim.nodes[3].state == "down"
    scaled.platform.kills = lambda: is_killed
    if is_killed:
        scaled.restart()
    scaled.check(4)


def test_it_does_not_restart_a_node_that_it_has_started_and_that_is_slow():
    scaled = Scaled(4)
    scaled.check(3)
    scaled.sim.partition([3], [0, 1, 2])
    assert {scaled.step(4).state for _ in range(70)} == {"starting", "waiting"}
    scaled.sim.heal()
    scaled.check(4)


def test_it_leaves_alone_what_an_operator_has_removed():
    scaled = Scaled(5)
    admin = scaled.kv.admin
    admin.commit(admin.plan(leave=["n4"]))
    scaled.sim.run_for(60)
    scaled.check(4)
    admin.commit(admin.plan(leave=["n1"]))
    scaled.sim.run_for(60)
    assert (
        "include n3 and lack n1" in scaled.run(3, until="waiting").message + scaled.step(3).message
    )
    assert scaled.platform.count == 4


@pytest.mark.parametrize(
    "seed", [1, *(pytest.param(it, marks=pytest.mark.extended) for it in range(2, 31))]
)
def test_no_write_is_lost_under_faults_kills_and_changing_counts(seed, request):
    print(f"replay: pytest '{request.node.nodeid}'")
    draw, scaled = random.Random(seed), Scaled(seed=seed)
    scaled.platform.kills = lambda: draw.random() < 0.3
    scaled.sim.start_faults()
    for _ in range(10):
        desired = draw.randint(3, 7)
        for _ in range(draw.randint(1, 15)):
            scaled.step(desired)
    scaled.sim.stop_faults()
    scaled.sim.run_for(30)
    assert scaled.sim.layout.version > 1
    scaled.check(4)


@pytest.mark.extended
def test_it_grows_from_ten_nodes_to_a_hundred():
    scaled = Scaled(10)
    for _ in range(20):
        scaled.step(10)
    scaled.check(100)
    assert scaled.errors == []


def test_a_removal_is_unfinished_until_a_large_strong_database_is_copied():
    scaled = Scaled(4)
    admin, dead = scaled.kv.admin, scaled.sim.layout.owners(b"any", b"db")[0]
    scaled.kv.bucket("db").put_many({str(key): b"v" * 4000 for key in range(2000)})
    scaled.sim.crash(int(dead[1:]))
    scaled.sim.run_for(30)
    admin.commit(admin.plan(dead=[dead]))
    assert any(not admin.moves_left() for _ in range(100_000))
    assert [status.counters["strong_slots_to_copy"] for status in admin.status()] == [0, 0, 0]
