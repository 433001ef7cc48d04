"""What a change of members would move, asked of layouts alone."""

from __future__ import annotations

import dynakv
import pytest


def layout_of(count: int) -> dynakv.Layout:
    members = [dynakv.Member(f"{i + 1:032x}", f"n{i}", f"host{i}:7400") for i in range(count)]
    return dynakv.Layout(members, {"n": "3"})


def test_a_join_moves_only_to_the_new_node() -> None:
    before = layout_of(10)
    planned = dynakv.plan(before, join=["n10"])
    assert planned.before is before
    assert planned.after.version == before.version + 1
    assert planned.after.cluster == before.cluster
    assert {to for _, to in planned.moves} == {"n10"}
    assert sum(planned.moves.values()) == planned.moved == planned.least
    assert planned.after.slots_owned()["n10"] == planned.moved
    assert 0 <= planned.excess < 1
    assert "11 members" in repr(planned)


def test_names_may_come_from_an_iterator() -> None:
    layout = dynakv.Simulation(5, seed=1).layout
    planned = dynakv.plan(layout, leave=iter(["n1"]))
    assert "n1" not in {member.name for member in planned.after.members}


def test_plans_follow_each_other() -> None:
    grown = dynakv.plan(layout_of(5), join=["n5"]).after
    shrunk = dynakv.plan(grown, leave=["n5"])
    assert {giver for giver, _ in shrunk.moves} == {"n5"}
    assert shrunk.after.version == 3
    same = dynakv.plan(grown)
    assert same.moves == {}
    assert same.after.slot_owners() == grown.slot_owners()


def test_a_replacement_is_like_the_old_one() -> None:
    before = dynakv.plan(layout_of(6), zone={"n2": "dc1/r2"}, capacity={"n2": 2}).after
    planned = dynakv.plan(before, replace={"n2": "n2"})
    old, new = (
        next(member for member in layout.members if member.name == "n2")
        for layout in (before, planned.after)
    )
    assert (new.zone, new.capacity) == ("dc1/r2", 2)
    assert new.id != old.id
    assert planned.moves == {("n2", "n2"): before.slots_owned()["n2"]}


def test_zones_are_reported_where_there_are_too_few() -> None:
    planned = dynakv.plan(layout_of(4), zone={"n0": "dc1/r2", "n1": "dc1/r3"})
    assert planned.sharing_zone == 0
    assert dynakv.plan(planned.after, leave=["n0"]).sharing_zone == 1 << 14


@pytest.mark.parametrize(
    ("change", "advice"),
    [
        ({"leave": ["n7"]}, "no member 'n7'; it has n0, n1, n2, n3"),
        ({"join": ["n1"]}, "already has a member 'n1'"),
        ({"leave": ["n0", "n1"]}, "add nodes or lower n"),
        ({"capacity": {"n0": 99}}, "use 0.01 to 16"),
        ({"capacity": {"n0": -1}}, "use 0.01 to 16"),
        ({"capacity": {"n0": float("nan")}}, "use 0.01 to 16"),
        ({"join": "n9"}, "a list of names"),
    ],
)
def test_an_impossible_change_says_what_to_do(change: dict[str, object], advice: str) -> None:
    with pytest.raises(dynakv.ConfigError, match=advice):
        dynakv.plan(layout_of(4), **change)  # type: ignore[arg-type]


def test_copies_are_on_different_hosts() -> None:
    hosts = {f"n{i}": f"dc1/r1/h{i // 2}" for i in range(6)}
    planned = dynakv.plan(layout_of(6), zone=hosts)
    for owners in planned.after.slot_owners():
        assert len({hosts[name] for name in owners}) == 3
    found = {loss.lost: loss for loss in planned.survival()}
    assert found["any host"] == dynakv.Loss("any host", 2, reads=True, writes=True)
    assert found["any zone"].copies == 0  # all hosts are in one rack


def test_survival_counts_what_is_left() -> None:
    zones = {"n0": "eu/a", "n1": "eu/a", "n2": "eu/b", "n3": "us/a"}
    found = {loss.lost: loss for loss in dynakv.plan(layout_of(4), zone=zones).survival()}
    assert found["any node"] == dynakv.Loss("any node", 2, reads=True, writes=True)
    assert found["any 2 nodes"] == dynakv.Loss("any 2 nodes", 1, reads=False, writes=False)
    assert found["any zone"].copies == 2
    assert found["any datacenter"].copies == 1


def test_a_name_zone_or_address_that_messages_cannot_carry_is_refused(kv) -> None:
    assert dynakv.plan(kv.layout, zone={"n0": "x" * 255}).after.version > kv.layout.version
    with pytest.raises(dynakv.ConfigError, match="zone has 256 bytes"):
        kv.admin.plan(zone={"n0": "x" * 256})
    with pytest.raises(dynakv.ConfigError, match="name has 256 bytes"):
        dynakv.plan(kv.layout, join=["x" * 256])
    with pytest.raises(dynakv.ConfigError, match="address has 301 bytes"):
        dynakv.Member("", "n9", "x" * 301)
