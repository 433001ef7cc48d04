"""Progress of long commands, on a terminal and in a log."""

from __future__ import annotations

import io
import sys

import pytest

pytest.importorskip("typer")

from dynakv.cli._shared._progress import Progress


class Terminal(io.StringIO):
    def isatty(self):
        return True


def report(steps, total):
    now = 0.0
    with Progress("copying [x]", total, clock=lambda: now) as progress:
        for now, done in steps:  # noqa: B007
            progress(done)


def test_a_log_gets_occasional_lines_with_an_estimate(capsys):
    report([(second, 100 * second) for second in range(15)], total=2000)
    assert capsys.readouterr() == (
        "",
        "copying [x]: 500 of 2,000 keys (25 %), about 15 s left\n"
        "copying [x]: 1,300 of 2,000 keys (65 %), about 7 s left\n",
    )


def test_a_quick_command_prints_nothing(capsys):
    report([(0, 0), (1, 10)], total=10)
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize("total", [None, 0, 400])
def test_without_a_usable_total_the_rate_is_shown(capsys, total):
    report([(0, 100), (5, 600)], total)
    assert capsys.readouterr().err == "copying [x]: 600 keys, 100 per second\n"


def test_a_terminal_gets_a_bar(monkeypatch):
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setenv("COLUMNS", "100")
    monkeypatch.setattr(sys, "stderr", Terminal())
    report([(0, 0), (2, 50)], total=100)
    shown = sys.stderr.getvalue()
    assert "copying [x]" in shown
    assert "50 of 100 keys (50 %), about 2 s left" in shown
    assert "━" in shown or "---" in shown
