"""The README's figure of the ring, drawn from a simulated cluster's layout."""

from __future__ import annotations

import dynakv
from dynakv import viz


def render() -> str:
    """Return an SVG of one key with its slot, its owners and its fallbacks. One owner is down."""
    sim = dynakv.Simulation(nodes=6, seed=7)
    sim.crash(sim.where("cart:42")[1])
    return viz.ring(sim, keys=["cart:42"]).svg() + "\n"
