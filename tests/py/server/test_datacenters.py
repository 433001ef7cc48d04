"""Servers on hosts in network namespaces. The stage datacenters runs this file.

DYNAKV_DATACENTERS_SEED repeats the writes of a run, though not their timing.
DYNAKV_DATACENTERS_SECONDS is the duration of each fault.
"""

import os
import random
import subprocess
import sys

import pytest

from tests.datacenters.dns_faults import SCENARIOS
from tests.datacenters.network import ISOLATE

pytestmark = pytest.mark.extended


@pytest.fixture
def run_isolated(tmp_path, pytestconfig):
    def run(module, *arguments, timeout_s=600):
        program = [sys.executable, "-m", f"tests.datacenters.{module}", tmp_path, *arguments]
        return subprocess.call([*ISOLATE, *program], cwd=pytestconfig.rootpath, timeout=timeout_s)

    return run


def test_local_quorums_and_all_data_survive_faults_of_the_link(run_isolated, request):
    seed = os.environ.get("DYNAKV_DATACENTERS_SEED", str(random.randrange(2**32)))
    seconds = os.environ.get("DYNAKV_DATACENTERS_SECONDS", "16")
    print(
        f"replay: DYNAKV_DATACENTERS_SEED={seed} DYNAKV_DATACENTERS_SECONDS={seconds} "
        f"pytest -m extended {request.node.nodeid}",
        flush=True,
    )
    assert run_isolated("link_faults", seed, seconds, timeout_s=900 + 10 * float(seconds)) == 0


@pytest.mark.parametrize("scenario", SCENARIOS)
def test_nodes_with_host_names(run_isolated, scenario):
    assert run_isolated("dns_faults", scenario) == 0
