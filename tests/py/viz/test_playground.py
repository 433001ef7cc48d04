"""The playground's widgets, without a browser, and the tests that it exports."""

import json
import random
import re
from datetime import timedelta
from pathlib import Path
from xml.etree import ElementTree

import dynakv
import pytest
from dynakv import viz

widgets = pytest.importorskip("ipywidgets")

NOTEBOOK = Path(__file__).resolve().parents[3] / "notebooks/14_playground.ipynb"


def parts(widget, kind):
    found = [widget] if isinstance(widget, kind) else []
    return found + [it for child in getattr(widget, "children", ()) for it in parts(child, kind)]


def named(play, kind, description):
    return [each for each in parts(play.widget, kind) if each.description == description]


def click(play, description, which=0):
    named(play, widgets.Button, description)[which].click()


def shown(play):
    return "".join(each.value for each in parts(play.widget, widgets.HTML))


def replayed(play):
    """Run the exported test; return its simulation."""
    names = {}
    exec(play.export() + "    return sim\n", names)
    return names["test_playground"]()


@pytest.fixture
def play():
    return viz.playground(dynakv.Simulation(5, seed=1))


def test_buttons_make_and_merge_a_conflict(play):
    click(play, "Cut")
    click(play, "Put", 0)
    click(play, "Put", 1)
    assert "The owners differ" in shown(play)
    click(play, "Heal")
    click(play, "+10 s")
    click(play, "Get")
    assert "(2 siblings)" in play.log[-1]
    click(play, "Merge siblings", 1)
    click(play, "+1 s")
    assert [each.values for each in play.sim.replicas("cart") if each.is_owner] == [
        [b"eggs, milk"]
    ] * 3
    assert "The owners agree" in shown(play)
    assert replayed(play).trace_hash == play.sim.trace_hash


def test_buttons_kill_restart_and_add_nodes(play):
    owner = play.sim.where("cart")[0]
    click(play, f"Kill n{owner}")
    click(play, "Put")
    click(play, "+10 s")
    assert f"for n{owner}" in shown(play)
    click(play, f"Restart n{owner}")
    click(play, "+10 s")
    assert "Waiting: 0 hints" in shown(play)
    click(play, "Add a node")
    assert "6 nodes" in shown(play)
    assert named(play, widgets.Button, "Kill n5")


def network(play):
    """Return the tooltips of the hosts and links that are drawn."""
    (svg,) = (it.value for it in parts(play.widget, widgets.HTML) if ">The network" in it.value)
    return {title.text for title in ElementTree.fromstring(svg).iterfind(".//{*}g/{*}title")}


def cut_links(play):
    found = (re.fullmatch(r"(.+) to (.+): cut", tip) for tip in network(play))
    return {frozenset(link.groups()) for link in found if link}


def test_the_network_shows_hosts_cut_links_and_dead_nodes(play):
    assert {"left: client", "right: client", "n0: fallback", "n2: owner 1"} <= network(play)
    assert not cut_links(play)
    play.cut([0, 3])
    play.kill(2)
    play.add_node()
    blocked = {frozenset((it.host, it.peer)) for it in play.sim.trace if it.kind == "block"}
    assert cut_links(play) == blocked - {frozenset(("left", "right"))}
    assert "n2: down" in network(play)
    assert "n1 to n2: connected" not in network(play)
    play.heal()
    play.restart(2)
    assert not cut_links(play)
    assert "n1 to n2: connected" in network(play)


def test_a_large_network_keeps_the_owners_and_the_dead_nodes():
    play = viz.playground(dynakv.Simulation(20, seed=1))
    play.kill(19)
    drawn = {tip.partition(":")[0] for tip in network(play)}
    assert {f"n{i}" for i in (19, *play.sim.where("cart"))} <= drawn
    assert "8 nodes omitted" in shown(play)


def follow(exercise):
    """Click the buttons that an exercise has in italics; yield the playground after each step."""
    cells = ["".join(cell["source"]) for cell in json.loads(NOTEBOOK.read_text())["cells"]]
    play = eval(cells[1].splitlines()[-1])
    steps = re.search(rf"\*\*{exercise}\.\*\*\n((?: +- .*\n)+)", cells[2])[1]
    for step in steps.splitlines():
        for button, side in re.findall(r"\*(.+?)\*(?: for the (left|right) client)?", step):
            click(play, button, side == "right")
        yield play


def test_the_exercise_shows_a_hint():
    steps = follow("A hint")
    assert ">for n2</text>" in shown(next(steps))
    (play,) = steps
    assert "The owners agree. Waiting: 0 hints" in shown(play)
    assert play.sim.replicas("cart")[2].values == [b"milk"]


def test_the_exercise_shows_a_conflict():
    steps = follow("A conflict")
    assert "The owners differ" in shown(next(steps))
    assert "(2 siblings)" in next(steps).log[-1]
    (play,) = steps
    assert shown(play).count(">eggs, milk</text>") == 3


def test_the_chosen_quorum_applies_and_a_failure_is_exported(play):
    click(play, "Cut")
    click(play, "+10 s")
    named(play, widgets.Dropdown, "W")[0].value = 3
    click(play, "Put", 1)
    assert "QuorumUnavailable" in shown(play)
    assert "with pytest.raises(dynakv.QuorumUnavailable):" in play.export()
    assert replayed(play).trace_hash == play.sim.trace_hash


def test_keys_and_values_stay_text(play):
    text = "<img src=x onerror=alert(1)>'\"\\\n\x00\u202e</pre>"
    named(play, widgets.Text, "key")[0].value = text
    named(play, widgets.Text, "value")[0].value = text
    click(play, "Put")
    click(play, "Get")
    (details,) = parts(play.widget, widgets.Accordion)
    for index in range(3):
        details.selected_index = index
    assert "<img" not in shown(play)
    assert "&lt;img" in details.children[2].value
    assert replayed(play).client("left").get(text).value == text.encode()


def test_a_bad_key_is_reported_and_changes_nothing(play):
    named(play, widgets.Text, "key")[0].value = "k" * 5000
    click(play, "Put")
    assert "5000 bytes" in shown(play).replace(",", "")
    assert (play.key, play.log) == ("cart", [])


@pytest.mark.parametrize("conflict", ["siblings", "lww", "strong"])
def test_the_export_of_random_actions_repeats_the_run(conflict, tmp_path):
    sim = dynakv.Simulation(
        4, seed=5, delay=timedelta(milliseconds=1), buckets={"b": {"conflict": conflict}}
    )
    play, draw = viz.playground(sim, bucket="b"), random.Random(conflict)
    actions = [
        lambda side: play.put(f"v{draw.randrange(9)}", side=side, w=draw.choice([None, 1, 3])),
        lambda side: play.get(side=side, r=draw.choice([None, 1, "all"])),
        lambda side: play.delete(side=side),
        lambda side: play.merge(side=side),
        lambda _: play.kill(draw.randrange(2)),
        lambda _: play.restart(draw.randrange(2)),
        lambda _: play.cut(draw.sample(range(4), 2)),
        lambda _: play.heal(),
        lambda _: play.advance(draw.choice([0.1, 5])),
    ]
    for number in range(30):
        if number == 20:
            play.add_node()
        draw.choice(actions)(draw.choice(["left", "right"]))
    assert replayed(play).trace_hash == sim.trace_hash
    assert play.export(tmp_path / "test_it.py") == (tmp_path / "test_it.py").read_text()


def test_the_exported_test_fails_if_an_outcome_differs(play):
    play.put("milk")
    play.get()
    names = {}
    exec(play.export().replace("put('cart', b'milk')", "put('cart', b'tea')"), names)
    with pytest.raises(AssertionError):
        names["test_playground"]()


@pytest.mark.parametrize("when", ["before", "between", "after"])
def test_a_run_that_cannot_be_repeated_is_not_exported(when):
    sim = dynakv.Simulation(3, seed=1)
    if when == "before":
        sim.crash(0)
    play = viz.playground(sim)
    if when == "between":
        sim.run_for(1)
    play.put("milk")
    if when == "after":
        sim.client("other")
    with pytest.raises(dynakv.ConfigError, match="outside this playground"):
        play.export()
