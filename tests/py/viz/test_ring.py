"""The ring's picture shows each key at its own slot, and each node with its role and state."""

import itertools
import math
import re
from xml.etree import ElementTree

import dynakv
import pytest
from dynakv import viz


def texts(element):
    return [
        "".join([it.text or "", *(part.text for part in it.iterfind("{*}tspan"))])
        for it in element.iterfind(".//{*}text")
    ]


def groups(figure, name):
    return ElementTree.fromstring(figure.svg()).findall(f".//{{*}}g[@class='{name}']")


def marks(figure):
    """Return the slot under each key's sign, and the texts that belong to it."""
    ring = ElementTree.fromstring(figure.svg()).find(".//{*}circle")
    for mark in groups(figure, "mark"):
        pin = mark.find(".//{*}circle")
        dx, dy = (float(pin.get(axis)) - float(ring.get(axis)) for axis in ("cx", "cy"))
        assert math.hypot(dx, dy) == pytest.approx(float(ring.get("r")), abs=0.02)
        yield int(math.atan2(dx, -dy) / math.tau % 1 * 2**14), texts(mark)


def remarks(figure):
    """Return what is written behind each node's name, for those that have a remark."""
    found = {}
    for node in groups(figure, "node"):
        name, *parts = (it.text.removeprefix(" · ") for it in node.iterfind(".//{*}tspan"))
        if parts := [part for part in parts if "slots" not in part]:
            found[name] = ", ".join(parts)
    return found


@pytest.mark.parametrize(("nodes", "n", "highlight"), [(5, 3, None), (5, 1, "n1"), (9, 7, None)])
def test_a_marker_points_at_the_slot_and_nodes_of_its_key(nodes, n, highlight):
    layout = dynakv.Simulation(nodes, seed=1, n=n).layout
    for batch in range(10):
        keys = [b"cart:%d:%d" % (batch, i) for i in range(12)]
        figure = viz.ring(layout, keys=keys, highlight=highlight)
        for key, (slot, words) in zip(keys, marks(figure), strict=True):
            assert (slot, words[-2]) == (layout.slot(key), key.decode())
            assert words[-1].startswith(f"hashes to slot {slot}")
            assert key == keys[0] or f"owners {', '.join(layout.owners(key))};" in words[-1]
        walk = layout.walk(keys[0])
        roles = [f"owner {i + 1}" for i in range(n)] + ["fallback 1", "fallback 2"]
        assert remarks(figure) == dict(zip(walk, roles, strict=False))


def test_the_magnified_slots_and_the_stripes_have_their_true_owners():
    layout = dynakv.Simulation(6, seed=1).layout
    figure, owners = viz.ring(layout, keys=["cart"]), layout.slot_owners()
    columns = [texts(each) for each in groups(figure, "slot")]
    assert int(columns[len(columns) // 2][0]) == layout.slot(b"cart")
    stripes = re.findall(r"<title>slot (\d+): ([^<]*)<", figure.svg())
    assert len(stripes) == 128
    for slot, *names in columns + [[slot, *names.split(", ")] for slot, names in stripes]:
        assert tuple(names) == owners[int(slot)]


def test_the_node_that_is_said_to_stand_in_gets_the_hint():
    sim = dynakv.Simulation(6, seed=1)
    walk = sim.layout.walk(b"cart")
    for name in (walk[1], walk[3]):
        sim.crash(int(name[1:]))
    sim.run_for(10)
    sim.client().put("cart", b"tea")
    sim.run_for(1)
    said = remarks(viz.ring(sim, keys=["cart"]))
    assert (said[walk[1]], said[walk[3]]) == ("down, owner 2", "down, fallback")
    assert [said[hint.node] for hint in sim.hints] == [f"stands in for {walk[1]}"]


@pytest.mark.parametrize("properties", [{"sloppy": False}, {"conflict": "strong"}])
def test_no_node_stands_in_where_fallbacks_do_not_count(properties):
    sim = dynakv.Simulation(5, seed=1, buckets={"b": properties})
    sim.crash(sim.where("cart", bucket="b")[0])
    assert "stands in" not in str(remarks(viz.ring(sim, bucket="b", keys=["cart"])))


@pytest.mark.parametrize("count", [1, 3, 8, 16, 17, 30])
def test_all_nodes_are_drawn_and_their_labels_are_apart(count):
    figure = viz.ring(dynakv.Simulation(count, seed=1, n=1), keys=["cart"])
    nodes = groups(figure, "node")
    assert len(nodes) == count
    lines = [it for node in nodes for it in node.iterfind("{*}text")]
    for one, other in itertools.combinations(lines, 2):
        if one.get("text-anchor") == other.get("text-anchor"):
            assert abs(float(one.get("y")) - float(other.get("y"))) >= 13


def test_the_keys_of_a_single_partition_share_its_slot():
    buckets = {"one": {"conflict": "strong", "single_partition": True}}
    layout = dynakv.Simulation(5, seed=1, buckets=buckets).layout
    (first, _), (second, words) = marks(viz.ring(layout, bucket="one", keys=["a", "b"]))
    assert first == second
    assert ", ".join(layout.owners(b"a", b"one")) in words[-1]


def test_a_ring_without_keys_shows_an_example_of_the_moving_slots():
    layout = dynakv.Simulation(5, seed=7).layout
    moving = layout.with_move(dynakv.plan(layout, join=["n5"]).after)
    figure = viz.ring(moving)
    ((slot, words),) = marks(figure)
    assert words == [f"slot {slot} ●", "an example"]
    owners = {name: f"owner {i}" for i, name in enumerate(moving.slot_owners()[slot], 1)}
    assert remarks(figure) == owners | {"n5": "new owner"}
