"""The README's figure of a conflict, drawn from a simulated run."""

from __future__ import annotations

import dynakv
from dynakv import viz


def render() -> str:
    """Return an SVG of two writes across a partition, and the write that merges them."""
    sim = dynakv.Simulation(nodes=3, seed=7)
    recorder = viz.Recorder(sim)
    left, right = (recorder.watch(sim.client(name), name) for name in ("left", "right"))
    left.put("cart", b"tea", w="all")
    right.get("cart")
    sim.partition([0, "left"], [1, 2, "right"])
    sim.run_for(10)
    left.put("cart", b"tea, milk", w=1)
    right.put("cart", b"tea, eggs")
    sim.heal()
    sim.run_for(10)
    left.get("cart", r="all")
    left.put("cart", b"tea, milk, eggs")
    return viz.versions(recorder, "cart").svg() + "\n"
