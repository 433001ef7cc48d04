"""Runs the manual's commands that add and remove a datacenter, beside a writer."""

import re
from collections import Counter
from pathlib import Path

import dynakv
import pytest

pytestmark = pytest.mark.slow

MANUAL = Path(__file__).parents[3] / "docs/operations/membership.md"
BUCKETS = {"votes": {"conflict": "lww"}, "money": {"conflict": "strong"}}


def commands_in(heading, first_node=3):
    """Return a section's commands, with the manual's n4 as the node of index `first_node`."""
    section = MANUAL.read_text().split(f"## {heading}\n")[1].split("\n## ")[0]
    section = re.sub(r"\bn(\d)\b", lambda name: f"n{int(name[1]) - 4 + first_node}", section)
    return re.findall(r"^\$ dynakv (.*)", section, re.MULTILINE)


class Deployment:
    """A cluster whose application writes whenever a command waits. No request may fail."""

    def __init__(self, sim_cli):
        self.sim = dynakv.Simulation(3, seed=1, distance=0.02, buckets=BUCKETS)
        self.app = self.sim.client("app", "dc1")
        self.cli = sim_cli(self.sim.client("operator", "dc1"), self.work)
        self.buckets, self.options = ["default", *BUCKETS], {}
        self.stages = Counter()
        self.model = {name: {b"old%d" % i: b"v" for i in range(100)} for name in self.buckets}
        for name, values in self.model.items():
            self.app.bucket(name).put_many(values)

    def work(self, seconds):
        self.stages[self.sim.layout.stage] += 1
        step = self.stages.total()
        for name in self.buckets:
            bucket, model = self.app.bucket(name).with_options(**self.options), self.model[name]
            for key in (b"new%d" % step, b"old%d" % (step % 20)):
                assert bucket.get_value(key, None) == model.get(key)
                model[key] = b"%d" % step
                bucket.put(key, model[key])
            if step % 3 == 0 and model.pop(key := b"new%d" % (step - 2), None):
                bucket.delete(key)
        self.sim.run_for(seconds)

    def start_nodes(self, zone):
        for _ in range(3):
            self.sim.add_node(zone=zone)

    def follow(self, commands):
        for command in commands:
            self.cli(command)
            for name in BUCKETS if "defaults" in command else ():
                self.cli("cluster wait")
                self.cli(command.replace("defaults", f"set {name}"))

    def check(self, **replicas):
        """Check the replicas per datacenter, and all data as each datacenter reads it."""
        layout = self.sim.layout
        datacenters = {member.name: member.zone[:3] for member in layout.members}
        assert Counter(datacenters.values()) == replicas
        for name, model in self.model.items():
            for owners in set(layout.slot_owners(name.encode())):
                assert Counter(map(datacenters.get, owners)) == replicas
            for datacenter in replicas:
                reader = self.sim.client(f"{datacenter}-{layout.version}", datacenter)
                found = reader.bucket(name).scan(r="local_quorum")
                assert {each.key: each.value for each in found} == model


@pytest.fixture
def extended_cluster(sim_cli):
    deployment = Deployment(sim_cli)
    deployment.start_nodes("dc2/r1")
    deployment.follow(commands_in("Adding a datacenter"))
    deployment.check(dc1=3, dc2=3)
    assert deployment.stages["moving"]
    return deployment


@pytest.mark.thorough
def test_a_datacenter_joins_and_leaves(extended_cluster):
    extended_cluster.follow(commands_in("Removing a datacenter"))
    extended_cluster.check(dc1=3)


@pytest.mark.thorough
def test_a_lost_datacenter_is_removed(extended_cluster):
    it = extended_cluster
    it.buckets.remove("money")
    it.options = {"r": "local_quorum", "w": "local_quorum"}
    for node in (3, 4, 5):
        it.sim.crash(node)
    for _ in range(10):
        it.work(2)
    it.start_nodes("dc3/r1")
    it.follow(commands_in("Removing a lost datacenter"))
    it.buckets.append("money")
    it.work(1)
    it.check(dc1=3, dc3=3)
    it.options = {}
    it.follow(commands_in("Removing a datacenter", first_node=6))
    it.check(dc1=3)


def test_doubling_n_of_one_bucket_leaves_the_others_readable(sim_cli):
    it = Deployment(sim_cli)
    it.start_nodes("dc2/r1")
    it.cli("cluster change --join n3 --join n4 --join n5")
    it.cli("bucket defaults --n 6 --r quorum --w quorum")
    it.cli("cluster wait")
    for node in range(6):  # so that the copies outlast a request
        it.sim.slow_disk(node, 0.3)
    it.app.admin.set_bucket("votes", n=6, r="quorum", w="quorum")
    for key, value in it.model["default"].items():
        assert it.app.get_value(key) == value
