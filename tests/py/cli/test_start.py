"""A program or command imports only what it uses."""

import subprocess
import sys

import dynakv
import pytest

GET = """
import sys
from dynakv.__main__ import main
main(sys.argv[1:])
print(*sys.modules)
"""
EACH_NAME = """
import os, dynakv
for name in dynakv.__all__:
    if name not in vars(dynakv) and os.fork() == 0:
        getattr(dynakv, name)
        os._exit(0)
    assert name in vars(dynakv) or os.wait()[1] == 0, name
"""


def python(*words):
    done = subprocess.run([sys.executable, "-c", *words], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_a_get_imports_neither_other_commands_nor_administration():
    pytest.importorskip("typer")
    with dynakv.LocalCluster(1, storage="memory") as cluster:
        cluster.client().put("k", b"value ")
        value, *modules = python(GET, "get", "k", "--at", cluster.addresses[0]).split()
    assert value == "value"
    unused = "rich", "dynakv._admin", "dynakv._sim", "dynakv._server", "dynakv.cli._operations"
    assert [each for each in modules if each.startswith(unused)] == []


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="it forks")
def test_each_name_can_be_the_first_that_is_used():
    python(EACH_NAME)


def test_the_package_lists_the_names_that_it_imports_late():
    assert set(dynakv.__all__) <= set(dir(dynakv))
    assert not hasattr(dynakv, "Missing")
