"""The comparison with other stores shows ratios round by round, and rows that a client limits."""

from __future__ import annotations

import importlib
from pathlib import Path

import pytest


@pytest.fixture
def report(monkeypatch):
    monkeypatch.syspath_prepend(Path(__file__).parents[3] / "cpp" / "bench")
    return importlib.import_module("peer_report")


def test_a_row_has_the_median_and_the_range_of_its_rounds(report):
    ours = [report.Round(rate, 0.3, 1.5) for rate in (1000, 3000, 2000)]
    theirs = [report.Round(rate, 0.1, 1.0) for rate in (2000, 1000, 2000)]
    assert report.format_row(report.Row("Peer", "put", 192, ours, theirs)) == (
        "| Put, 192 | Peer | 2,000 | 2,000 | 1.00 (0.50 to 3.00) | 0.30 + 1.50 | 0.10 + 1.00 |"
    )


@pytest.mark.parametrize(("client", "servers"), [(0.95, 1.0), (0.5, 0.2)])
def test_a_rate_that_the_client_limits_is_marked(report, client, servers):
    row = report.Row(
        "Peer", "get", 1, [report.Round(10, 0.1, 1)], [report.Round(20, client, servers)]
    )
    assert "| 10 | 20 † |" in report.format_row(row)
