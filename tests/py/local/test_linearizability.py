"""The linearizability checker as the chaos runs use it; its own tests are in C++."""

from __future__ import annotations

import pytest
from dynakv import _core

from tests.chaos.calm import Calm


@pytest.mark.parametrize(
    ("total", "verdict"), [(1, "linearizable"), (6, "linearizable"), (2, "violated")]
)
def test_an_increment_in_doubt_counts_once_or_never(total: int, verdict: str) -> None:
    history = [("n", 0, 5, 0, None, None), ("n", 1, 1, 1, 2, total)]
    assert _core.check_counter_history(history)[0] == verdict


@pytest.mark.parametrize(("shown", "verdict"), [(None, "linearizable"), (b"\xff", "violated")])
def test_a_register_has_compare_and_set_and_delete(shown: bytes | None, verdict: str) -> None:
    found, explanation = _core.check_register_history(
        [
            ("k", 0, ("write", b"\xff"), 0, None, None),
            ("k", 1, ("compare_and_set", b"\xff", None), 1, 2, True),
            ("k", 1, ("compare_and_set", b"\xff", b"b"), 3, 4, False),
            ("k", 2, ("read",), 5, 6, shown),
        ]
    )
    assert found == verdict
    assert ("client 2 [5, 6] read" in explanation) == (verdict == "violated")


def test_an_operation_cannot_return_before_its_call() -> None:
    with pytest.raises(ValueError, match="returns before its call"):
        _core.check_counter_history([("n", 0, 1, 2, 1, 1)])


@pytest.mark.parametrize(
    ("last", "step_count_max", "violation"),
    [(9, 100, None), (8, 100, "is not linearizable"), (9, 3, "is undecided after 3 steps")],
)
def test_a_calm_run_needs_linearizable_counters(
    last: int, step_count_max: int, violation: str | None
) -> None:
    history = [("n", 0, 1, 2 * i, 2 * i + 1, min(i, last)) for i in range(1, 10)]
    calm = Calm(1.0, linearizability=_core.check_counter_history(history, step_count_max))
    calm.report.counts["puts"] = 1
    calm.judge(nodes=0)
    assert len(calm.report.violations) == (violation is not None)
    assert (violation or "") in "".join(calm.report.violations)
