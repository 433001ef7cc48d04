"""Indexes through faults and membership changes."""

import dynakv
import pytest

KEYS = [b"k%03d" % i for i in range(120)]


def start(nodes=5, **properties):
    """Return a simulation, its administrator and an indexed bucket with 120 keys."""
    sim = dynakv.Simulation(nodes, seed=1, buckets={"b": {"n": 3, **properties}})
    client = sim.client()
    bucket = client.bucket("b", codec=dynakv.json_codec)
    bucket.put_many({key: {"n": number} for number, key in enumerate(KEYS)})
    client.admin.create_index("b", "n")
    sim.run_for(3)
    return sim, client.admin, bucket


def found(bucket, **options):
    return [each.key for each in bucket.find("n", page_size=50, **options)]


@pytest.mark.parametrize("conflict", ["siblings", "strong"])
def test_queries_survive_one_node_and_name_the_missing_when_they_cannot(conflict):
    sim, _, bucket = start(conflict=conflict)
    sim.crash(0)
    assert found(bucket) == KEYS
    sim.crash(1)
    sim.run_for(5)
    with pytest.raises(dynakv.QuorumUnavailable, match=r"down.*(n0, n1|n1, n0)"):
        found(bucket)
    if conflict == "siblings":
        assert found(bucket, r=1) == KEYS


@pytest.mark.parametrize("conflict", ["lww", "strong"])
def test_a_wiped_node_and_a_new_one_get_their_entries_without_a_build(conflict):
    sim, admin, bucket = start(3, conflict=conflict)
    sim.wipe(0)
    sim.restart(0)
    assert found(bucket) == KEYS
    sim.run_for(60)
    sim.add_node()
    admin.commit(admin.plan(join=["n3"]))
    assert found(bucket) == KEYS
    sim.run_for(60)
    sim.crash(1)
    assert found(bucket) == KEYS


def test_an_iteration_continues_after_an_error():
    sim, _, bucket = start(3)
    matches = bucket.find("n", page_size=10)
    first = [next(matches).key for _ in range(10)]
    for node in 0, 1:
        sim.crash(node)
    with pytest.raises(dynakv.DynakvError):
        next(matches)
    sim.restart(0)
    sim.run_for(10)
    assert first + [each.key for each in matches] == KEYS


def test_a_node_that_was_down_builds_the_index_when_it_returns():
    sim, admin, bucket = start(3)
    sim.crash(0)
    admin.create_index("b", "n,m")
    sim.restart(0)
    sim.run_for(10)
    assert [each.key for each in bucket.find("n,m", r="all")] == KEYS


def test_expired_records_are_not_found():
    sim, _, bucket = start(3)
    bucket.put("brief", {"n": -1}, ttl=5)
    assert found(bucket, stop=1) == [b"brief", KEYS[0]]
    sim.run_for(6)
    assert found(bucket, stop=1) == [KEYS[0]]


def test_a_local_quorum_needs_no_other_datacenter():
    zones = [f"{datacenter}/r{rack}" for datacenter in ("east", "west") for rack in range(3)]
    sim = dynakv.Simulation(6, seed=1, zones=zones, n=6)
    client = sim.client(datacenter="east")
    client.admin.create_index("b", "n")
    bucket = client.bucket("b", codec=dynakv.json_codec)
    bucket.put_many({key: {"n": number} for number, key in enumerate(KEYS)}, w="all")
    for node in 3, 4, 5, 0:
        sim.crash(node)
    sim.run_for(5)
    assert found(bucket, r="local_quorum") == KEYS
    with pytest.raises(dynakv.QuorumUnavailable):
        found(bucket, r="each_quorum")
