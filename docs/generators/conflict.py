"""The README's figure of a conflict, drawn from a simulated run."""

from __future__ import annotations

import dynakv
from dynakv import viz


def render() -> str:
    """Return an SVG of two writes across a partition, and the write that merges them."""
    sim = dynakv.Simulation(nodes=3, seed=7)
    recorder = viz.Recorder(sim)
    alice, bob = (
        recorder.watch(sim.client(name).bucket("carts", codec=dynakv.json_codec), name)
        for name in ("alice", "bob")
    )

    def cart(*items: str) -> dict[str, object]:
        return {"customer": 42, "currency": "EUR", "items": list(items)}

    alice.put("cart", cart("tea"), w="all")
    bob.get("cart")
    sim.partition([0, "alice"], [1, 2, "bob"])
    sim.run_for(10)
    alice.put("cart", cart("tea", "milk"), w=1)
    bob.put("cart", cart("tea", "eggs"))
    sim.heal()
    sim.run_for(10)
    alice.get("cart", r="all")
    alice.put("cart", cart("tea", "milk", "eggs"))
    return viz.versions(recorder, "cart").svg() + "\n"
