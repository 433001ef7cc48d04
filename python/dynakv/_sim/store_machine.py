"""Stateful property-based testing of applications against a simulated cluster."""

from __future__ import annotations

from typing import Any, ClassVar

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from dynakv._sim.sim_client import SimClient
from dynakv._sim.simulation import Simulation

TIMEOUT_S = 60  # virtual seconds: no request fails because a node is away
BACK_AFTER_S = 10  # until all nodes are connected and ready again


class StoreMachine(RuleBasedStateMachine):
    """A Hypothesis state machine that interleaves application rules with node and network faults.

    Write a subclass whose rules call your code with `client`, and assert the expected final state
    in `check`. Hypothesis searches for a failing sequence and shrinks it. At most one node is
    partitioned or down at a time, so with three nodes every request can succeed.

    Attributes
    ----------
    sim : Simulation
    nodes : int
        A class attribute: the number of nodes.
    arguments : dict
        A class attribute: additional keyword arguments for `Simulation`.

    Examples
    --------
    >>> from dynakv.testing import StoreMachine
    >>> from hypothesis.stateful import rule, run_state_machine_as_test
    >>> class Cart(StoreMachine):
    ...     def __init__(self):
    ...         super().__init__()
    ...         self.added = set()
    ...     def carts(self, user):
    ...         return self.client(user).bucket(
    ...             "carts", codec=dynakv.json_codec, resolver=dynakv.resolvers.union
    ...         )
    ...     @rule(item=st.sampled_from("abc"), user=st.sampled_from(["phone", "laptop"]))
    ...     def add(self, item, user):
    ...         self.carts(user).update("42", lambda cart: [*(cart or []), item])
    ...         self.added.add(item)
    ...     def check(self):
    ...         assert set(self.carts("reader").get_value("42", [])) == self.added
    >>> from hypothesis import settings
    >>> few = settings(max_examples=3, stateful_step_count=5, deadline=None, database=None)
    >>> run_state_machine_as_test(Cart, settings=few)
    """

    nodes: ClassVar[int] = 3
    arguments: ClassVar[dict[str, Any]] = {}

    sim: Simulation
    _away: int | None = None
    _is_down: bool = False

    @initialize(seed=st.integers(0, 2**32 - 1))
    def _begin(self, seed: int) -> None:
        self.sim = Simulation(self.nodes, seed=seed, **self.arguments)

    def client(self, name: str = "app") -> SimClient:
        """Return the named client, which is a separate session with a 60-second timeout."""
        return self.sim.client(name).with_options(timeout=TIMEOUT_S)

    @rule(node=st.integers(0, 63), power=st.booleans())
    def node_fails(self, node: int, power: bool) -> None:  # noqa: FBT001  (hypothesis draws it)
        """Crash a node, possibly losing its unsynced data."""
        if self._away is None:
            self._away, self._is_down = node % self.nodes, True
            self.sim.crash(self._away, lose_unsynced=power)

    @rule(node=st.integers(0, 63))
    def network_splits(self, node: int) -> None:
        """Partition one node from the others."""
        if self._away is None:
            self._away = node % self.nodes
            self.sim.partition([self._away], [i for i in range(self.nodes) if i != self._away])

    @rule()
    def everything_is_back(self) -> None:
        """Undo `node_fails` and `network_splits`, and wait for the nodes to reconnect."""
        if self._away is not None and self._is_down:
            self.sim.restart(self._away)
        self.sim.heal()
        if self._away is not None:
            self.sim.run_for(BACK_AFTER_S)
        self._away, self._is_down = None, False

    @rule(seconds=st.sampled_from([0.01, 0.5, 10.0]))
    def time_passes(self, seconds: float) -> None:
        """Advance virtual time."""
        self.sim.run_for(seconds)

    def check(self) -> None:
        """Override this to assert the expected state after all faults have healed."""

    def teardown(self) -> None:
        """Heal all faults, run for 60 virtual seconds, and call `check`."""
        if hasattr(self, "sim"):
            self.everything_is_back()
            self.sim.run_for(60)
            self.check()
