"""A server and its files: their number, and their disappearance."""

from __future__ import annotations

import resource
import shutil

import pytest


@pytest.mark.slow
@pytest.mark.parametrize("loss", ["removed", "moved"])
def test_a_server_exits_when_its_directory_is_gone(machines, loss):
    machines.form("n1", n=1)
    directory = machines.directory / "n1"
    if loss == "moved":
        directory.rename(machines.directory / "elsewhere")
    else:
        shutil.rmtree(directory)
    assert machines.exit_code("n1") != 0
    assert "was removed, moved or replaced while the node ran" in machines.log("n1")


def test_a_server_raises_its_soft_limit_on_open_files(machines):
    machines.launcher = ["prlimit", "--nofile=100:900"]
    machines.form("n1", n=1)
    assert resource.prlimit(machines.processes["n1"].pid, resource.RLIMIT_NOFILE) == (900, 900)
