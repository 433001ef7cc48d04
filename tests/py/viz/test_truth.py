"""Figures show where data lies, whether it conflicts, and where values differ."""

import json
import re

import dynakv
import numpy as np
import pytest
from dynakv import viz

BUCKETS = {"orders": {"conflict": "strong", "single_partition": True}}


@pytest.fixture
def sim():
    return dynakv.Simulation(5, seed=1, buckets=BUCKETS)


def drawn_texts(figure):
    """Return what is visible, without tooltips and descriptions."""
    svg = re.sub(r"<(title|desc|style)>.*?</\1>", "", figure.svg(), flags=re.DOTALL)
    return " ".join(re.findall(r"<text[^>]*>([^<]*)", svg))


def write_siblings(sim, values, codec):
    for number, value in enumerate(values):
        bucket = sim.client(f"c{number}").bucket("b", codec=codec)
        bucket.put("k", value, w="all")
    return bucket


def test_balance_shows_a_single_partition_on_its_owners(sim):
    orders = sim.client().bucket("orders")
    orders.put_many({str(i): bytes(1000) for i in range(50)})
    sim.run_for(5)
    owners = {f"n{each}" for each in sim.where("any", bucket="orders")}
    figure = viz.balance(orders)
    nodes = figure.data()["nodes"]
    assert {each["name"] for each in nodes if each["slots"]} == owners
    assert {each["name"] for each in nodes if each["bytes"]} == owners
    assert "one partition" in figure.title


def test_balance_shows_stored_bytes_and_dead_nodes(sim):
    kv = sim.client()
    kv.collection("large").put_many({str(i): bytes(10_000) for i in range(10)}, w="all")
    kv.bucket("other").put("k", bytes(500_000), w="all")
    dead, *alive = sim.where("large")
    sim.crash(dead)
    sim.run_for(30)
    figure = viz.balance(kv)
    sizes = [each["bytes"] for each in figure.data()["nodes"]]
    assert sizes.pop(dead) is None
    assert sorted(size // 10_000 for size in sizes) == [0, 0, 10, 10]
    assert f"n{dead} (down)" in drawn_texts(figure)
    assert re.search(f"Most data: n{alive}".replace(", ", ""), figure.text())
    assert f"n{dead} (down)" in viz.balance(sim).text()


def test_replicas_calls_equal_siblings_a_conflict(sim):
    figure = viz.replicas(write_siblings(sim, [b"tea", b"milk"], dynakv.bytes_codec), "k")
    assert "Conflict: the owners hold the same 2 siblings." in drawn_texts(figure)
    assert "agree" not in figure.text()
    assert (figure.data()["agree"], figure.data()["in_conflict"]) == (True, True)


def vector(at_500):
    return np.where(np.arange(2000) == 500, at_500, 0.5)


@pytest.mark.parametrize("draw", [viz.replicas, viz.versions])
@pytest.mark.parametrize(
    ("codec", "make", "shown"),
    [
        (dynakv.array_codec, vector, "at 500: {}"),
        (dynakv.json_codec, lambda it: {"v": vector(it).tolist()}, "at 500: {}"),
        (dynakv.bytes_codec, lambda it: json.dumps([*range(900), it, 0]).encode(), "at 900: {}"),
        (dynakv.json_codec, lambda it: [*range(int(it) * 100), it], "{}"),
        (dynakv.str_codec, lambda it: f"{'word ' * 500}{it}{' word' * 500}", "word {} word"),
    ],
)
def test_long_values_are_decoded_and_shown_where_they_differ(sim, draw, codec, make, shown):
    numbers = [1.25, 1.75]
    figure = draw(write_siblings(sim, map(make, numbers), codec), "k")
    for number in numbers:
        assert shown.format(number) in drawn_texts(figure)
        assert shown.format(number) in figure.text()


def test_replicas_shows_the_end_of_a_long_record(sim):
    cart = {"address": "x " * 70, "items": ["milk", "eggs"]}
    figure = viz.replicas(write_siblings(sim, [cart], dynakv.json_codec), "k")
    assert "eggs" in drawn_texts(figure)


def test_the_ring_explains_each_style_of_line_that_it_has(sim):
    words = ["the key's slot", "stores the key", "idle fallback", "node is down"]

    def explained():
        return [each for each in words if each in drawn_texts(viz.ring(sim, keys=["k"]))]

    assert explained() == words[:3]
    sim.crash(sim.where("k")[0])
    assert explained() == words
