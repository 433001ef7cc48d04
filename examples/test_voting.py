"""Testing an application against a simulated cluster with node failures.

    pip install 'dynakv[test]'
    pytest examples/test_voting.py

The application counts votes. The first test is an ordinary one. In the second, Hypothesis searches
for a sequence of votes, crashes and network partitions that loses a vote.
"""

from __future__ import annotations

import dynakv
from dynakv.resolvers import merge_counters
from dynakv.testing import StoreMachine
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import rule


class Poll:
    """The code under test: each server counts its own votes, and the sum is the result."""

    def __init__(self, kv: dynakv.Client, server: str) -> None:
        self._votes = kv.bucket("votes", codec=dynakv.json_codec, resolver=merge_counters)
        self._server = server

    def vote(self, choice: str) -> None:
        """Count one vote."""
        self._votes.update(choice, self._one_more)

    def result(self, choice: str) -> int:
        """Return the total number of votes."""
        return sum((self._votes.get_value(choice, r="all") or {}).values())

    def _one_more(self, counts: dict[str, int] | None) -> dict[str, int]:
        counts = counts or {}
        return {**counts, self._server: counts.get(self._server, 0) + 1}


def test_votes_of_two_servers_are_added(dynakv_sim: dynakv.Simulation) -> None:
    for server in ("a", "b", "a"):
        Poll(dynakv_sim.client(server), server).vote("tea")
    assert Poll(dynakv_sim.client("reader"), "reader").result("tea") == 3


class Voting(StoreMachine):
    """Interleaves votes and faults in random order."""

    def __init__(self) -> None:
        super().__init__()
        self.voted = 0

    @rule(server=st.sampled_from(["a", "b"]))
    def vote(self, server: str) -> None:
        Poll(self.client(server), server).vote("tea")
        self.voted += 1

    def check(self) -> None:
        assert Poll(self.client("reader"), "reader").result("tea") == self.voted


TestVoting = Voting.TestCase
TestVoting.settings = settings(max_examples=20, stateful_step_count=20, deadline=None)
