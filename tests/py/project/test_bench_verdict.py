"""A benchmark says that a goal is reached, or missed, only when its rounds show that."""

from __future__ import annotations

import runpy
from pathlib import Path

VERDICT = runpy.run_path(str(Path(__file__).parents[3] / "cpp" / "bench" / "verdict.py"))


def test_more_rounds_leave_out_more_of_the_extremes() -> None:
    ranks = {0: None, 4: None, 5: (1, 5), 8: (2, 7), 15: (4, 12), 100: (42, 59), 2000: (963, 1038)}
    for count, expected in ranks.items():  # those of the sign test at 10 %
        assert VERDICT["median_interval"](list(range(count, 0, -1))) == expected


def test_a_goal_within_the_noise_is_undecided() -> None:
    verdicts = {0.7: "reached", 0.971: "undecided", 1.32: "undecided", 1.4: "not reached"}
    for goal, expected in verdicts.items():
        assert VERDICT["verdict_on"](goal, (0.7, 1.32)) == expected
    assert VERDICT["verdict_on"](1, None) == "undecided"
