"""Change feeds through faults and membership changes."""

import dynakv
import pytest

from tests.feed_copy import Copy

KEYS = [b"k%d" % i for i in range(200)]


def start(nodes=5, **properties):
    """Return a simulation, its administrator and a copy that has 200 keys."""
    sim = dynakv.Simulation(nodes, seed=1, buckets={"b": {"feed": "1MiB", **properties}})
    client = sim.client()
    copy = Copy(client.bucket("b"))
    copy.bucket.put_many(dict.fromkeys(KEYS, b"0"))
    sim.run_for(3)
    assert copy.catch_up() == len(KEYS)
    return sim, client.admin, copy


def recover(sim, node):
    sim.wipe(node)
    sim.restart(node)
    sim.run_for(60)


def test_a_failover_replays_nothing():
    sim, _, copy = start()
    sim.crash(0)
    copy.bucket.put(KEYS[0], b"1")
    assert copy.catch_up() == 1
    assert copy.last.missing == ("n0",)


def test_a_join_and_a_leave_replay_nothing():
    sim, admin, copy = start()
    sim.add_node()
    admin.commit(admin.plan(join=["n5"]))
    sim.run_for(60)
    assert copy.catch_up() == 0
    admin.commit(admin.plan(leave=["n0"]))
    sim.run_for(120)
    assert len(sim.layout.members) == 5
    assert (copy.catch_up(), copy.resets) == (0, 1)


def test_a_consumer_that_keeps_up_survives_any_number_of_lost_disks():
    sim, _, copy = start(3)
    for node in range(3):
        copy.bucket.put(KEYS[node], b"1", w="all")
        recover(sim, node)
        assert copy.catch_up() == 1
    assert copy.resets == 1


def test_a_stopped_consumer_does_not_survive_two():
    sim, _, copy = start(3)
    recover(sim, 0)
    recover(sim, 1)
    with pytest.raises(dynakv.CursorExpired, match="journals were lost"):
        copy.catch_up()


def test_without_a_majority_it_fails_and_the_cursor_stays_valid():
    sim, _, copy = start(3)
    sim.crash(0)
    sim.crash(1)
    with pytest.raises(dynakv.QuorumUnavailable):
        copy.catch_up()
    copy.bucket.put(KEYS[0], b"1", w=1)
    sim.restart(0)
    sim.run_for(5)
    copy.catch_up()
    assert (copy.values[KEYS[0]], copy.resets) == ([b"1"], 1)


def test_a_client_that_reaches_one_node_follows_all_journals():
    sim, _, copy = start()
    sim.partition("client", [1, 2, 3, 4])
    sim.client("writer").bucket("b").put_many(dict.fromkeys(KEYS, b"1"), overwrite=True)
    sim.run_for(10)
    assert copy.catch_up() == len(KEYS)
    assert copy.last.missing == ()


@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt", "strong"])
def test_an_expiry_and_a_reaped_delete_are_changes(conflict):
    sim, _, copy = start(conflict=conflict)
    copy.bucket.put("brief", b"", ttl=5)
    copy.catch_up()
    assert b"brief" in copy.values
    copy.bucket.delete(KEYS[0])
    sim.run_for(300)
    copy.catch_up()
    assert sorted(copy.values) == sorted(KEYS[1:])


def test_full_disks_accept_deletes_and_journal_them():
    sim, _, copy = start(3)
    for node in range(3):
        sim.disk_full(node)
    sim.run_for(5)
    copy.bucket.delete_many(KEYS)
    copy.catch_up()
    assert copy.values == {}


def test_another_n_expires_cursors_and_no_feed_begins_during_the_move():
    sim, admin, copy = start()
    admin.set_bucket("b", n=4)
    with pytest.raises(dynakv.ConfigError, match="moving"):
        admin.create_bucket("other", feed="1MiB")
    sim.run_for(120)
    with pytest.raises(dynakv.CursorExpired):
        copy.catch_up()
    copy.catch_up(restart=True)
    assert sorted(copy.values) == sorted(KEYS)


def test_a_consumer_that_began_beside_paused_nodes_is_woken():
    sim = dynakv.Simulation(3, seed=1, buckets={"b": {"feed": "1MiB"}})
    copy = Copy(sim.client().bucket("b"))
    for node in range(3):
        sim.pause(node)
        sim.at(sim.now + 0.7, lambda node=node: sim.resume(node))
    writer = sim.client("writer").bucket("b")
    sim.at(sim.now + 2, lambda: writer.put("k", b"1"))
    with dynakv.deadline(30):
        for batch in copy.bucket.changes():
            copy.apply(batch)
            if copy.values:
                break
    assert copy.values == {b"k": [b"1"]}


def test_a_later_layout_does_not_turn_planned_removals_into_losses():
    sim, admin, copy = start()
    admin.commit(admin.plan(leave=["n3", "n4"]))
    while len(sim.layout.members) == 5:
        copy.catch_up()
        sim.run_for(10)
    admin.create_bucket("unrelated", w="all")
    copy.catch_up()
    assert copy.resets == 1


def test_a_round_is_bounded_although_the_values_have_grown():
    sim, _, copy = start(3)
    copy.bucket.put_many(dict.fromkeys(KEYS[:60], b"pending"))
    for key in KEYS[:60]:
        copy.bucket.put(key, bytes(1 << 20))
    before = sim.bytes_sent
    first = next(batch for batch in copy.bucket.changes(copy.cursor) if batch)
    assert sim.bytes_sent - before < 40 << 20
    copy.apply(first)
    copy.catch_up()
    assert {len(copy.values[key][0]) for key in KEYS[:60]} == {1 << 20}
