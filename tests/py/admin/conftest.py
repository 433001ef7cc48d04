"""Runs the command line against a simulation."""

import shlex
import time
from contextlib import nullcontext

import dynakv
import pytest


@pytest.fixture
def sim_cli(monkeypatch):
    """Return ``sim_cli(client, pause)``, which returns ``run(command_line, exits=0)``.

    The commands use `client`, and call ``pause(seconds)`` where they would sleep.
    """
    runner = pytest.importorskip("typer.testing").CliRunner(env={"COLUMNS": "400"})
    app = pytest.importorskip("dynakv.cli._app").app

    def bind(client, pause):
        def run(command_line, exits=0):
            with monkeypatch.context() as patch:
                patch.setattr(dynakv, "connect", lambda *_, **__: nullcontext(client))
                patch.setattr(time, "sleep", pause)
                result = runner.invoke(app, shlex.split(command_line), catch_exceptions=False)
            assert result.exit_code == exits, result.output
            return result

        return run

    return bind
