"""The pytest plugin with async tests and many seeds."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests.inner_runs import WARNINGS_FAIL

pytest_plugins = ["pytester"]

LEDGER = Path(__file__).resolve().parents[3] / "examples/fenced_ledger.py"
RUNNERS = {
    "alone": ("", ["-p", "no:asyncio", "-p", "no:anyio"]),
    "asyncio, auto": ("", ["--asyncio-mode=auto"]),
    "asyncio, strict": ("pytestmark = pytest.mark.asyncio", []),
    "anyio": ("pytestmark = pytest.mark.anyio", ["-p", "no:asyncio"]),
}
SOURCE = """
import asyncio
import functools
import dynakv
import hypothesis
import pytest
{mark}

@pytest.fixture
def anyio_backend():
    return "asyncio"

@pytest.mark.dynakv(seeds=2, inline_threads=True)
async def test_simulated(dynakv_async_sim):
    async with dynakv.connect_async("db.example:7400") as kv:
        await kv.put("k", await asyncio.to_thread(bytes, 3), ttl=100)
        await asyncio.sleep(101)
        assert not (await kv.get("k")).exists
    assert dynakv_async_sim.now > 101

class TestMethods:
    async def test_failing(self, dynakv_async_sim):
        assert await asyncio.sleep(1, False)

@pytest.mark.dynakv(run_timeout=5)
async def test_too_long(dynakv_async_sim):
    await asyncio.sleep(7)

def passing_seven(test):
    @functools.wraps(test)
    def call(*arguments, **fixtures):
        return test(*arguments, **fixtures, number=7)

    return call

@pytest.mark.filterwarnings("ignore:The test .* is not an async function")
class TestDecorated:
    @passing_seven
    async def test_decorated(self, dynakv_async_sim, number=0):
        await asyncio.sleep(number)
        assert dynakv_async_sim.now > 7

@hypothesis.settings(max_examples=2, suppress_health_check=list(hypothesis.HealthCheck))
@hypothesis.given(seconds=hypothesis.strategies.integers(1, 3))
async def test_hypothesis(dynakv_async_sim, seconds):
    await asyncio.sleep(seconds)
    assert asyncio.get_running_loop().time() == dynakv_async_sim.now

async def test_real(dynakv_async_client, dynakv_client):
    await dynakv_async_client.put("k", b"v")
    assert dynakv_client["k"] == b"v"
"""


@pytest.fixture(autouse=True)
def configuration(pytester):
    pytester.makeini("[pytest]\nasyncio_default_fixture_loop_scope = function")


@pytest.mark.parametrize("runner", RUNNERS)
def test_async_tests_run_with_any_plugin(pytester, runner):
    pytest.importorskip("pytest_asyncio")
    mark, arguments = RUNNERS[runner]
    pytester.makepyfile(test_it=SOURCE.format(mark=mark))
    result = pytester.runpytest_inprocess(
        *WARNINGS_FAIL, "-W", "ignore::pytest.PytestConfigWarning", *arguments
    )
    result.assert_outcomes(passed=5, failed=2)
    result.stdout.fnmatch_lines(["FAILED*test_failing*", "FAILED*test_too_long*"])
    assert "within 5 virtual seconds" in result.stdout.str()


def test_an_async_test_of_dynakv_sim_keeps_its_real_loop(pytester):
    pytest.importorskip("pytest_asyncio")
    pytester.makepyfile(
        "import asyncio\n"
        "async def test_it(dynakv_sim): await asyncio.to_thread(dynakv_sim.run_for, 1)"
    )
    pytester.runpytest_inprocess("--asyncio-mode=auto").assert_outcomes(passed=1)


def test_what_would_not_be_simulated_is_refused(pytester):
    pytester.makepyfile(
        """
        import unittest
        import pytest

        @pytest.mark.dynakv(faults=True)
        def test_real(dynakv_client): ...

        @pytest.mark.usefixtures("dynakv_async_sim")
        class TestCase(unittest.IsolatedAsyncioTestCase):
            async def test_unittest(self): ...
        """
    )
    result = pytester.runpytest_inprocess()
    result.assert_outcomes(errors=2)
    result.stdout.fnmatch_lines(
        ["*faults in the dynakv marker needs*", "*unittest runs its tests*"]
    )


@pytest.mark.parametrize(
    ("arguments", "seeds"),
    [
        ([], [1, 2, 3]),
        (["--dynakv-seeds=2"], [1, 2]),
        (["--dynakv-seed=70"], [70]),
        (["--dynakv-seed=70", "--dynakv-seeds=2"], [70, 71]),
    ],
)
def test_the_options_select_the_seeds(pytester, arguments, seeds):
    pytester.makepyfile("import pytest\n@pytest.mark.dynakv(seeds=3)\ndef test_it(dynakv_sim): ...")
    listed = pytester.runpytest_inprocess("--collect-only", "-q", *arguments).stdout.str()
    assert [int(seed) for seed in re.findall(r"\[seed(\d+)\]", listed)] == seeds


@pytest.mark.thorough
def test_random_seeds_are_the_same_on_all_workers(pytester):
    pytester.makepyfile("import pytest\n@pytest.mark.dynakv(seeds=3)\ndef test_it(dynakv_sim): ...")
    pytester.runpytest_subprocess("-n2", "--dynakv-seed=random").assert_outcomes(passed=3)


@pytest.mark.thorough
def test_the_example_exposes_the_lock_without_its_token(tmp_path):
    (tmp_path / "test_ledger.py").write_text(LEDGER.read_text())

    def run(*arguments, **environment):
        command = [sys.executable, "-m", "pytest", "-q", *arguments]
        return subprocess.run(
            command, cwd=tmp_path, env=os.environ | environment, capture_output=True, text=True
        ).stdout

    output = run(PYTHONHASHSEED="7")
    failed = re.findall(r"(?m)^FAILED \S+\[seed\d+-(\w+)\]", output)
    assert set(failed) == {"deposit"}, output
    setting, _, *arguments = shlex.split(re.search(r"(?m)^replay: (.*)", output)[1])
    assert setting == "PYTHONHASHSEED=7"
    first = re.search(r"(?m)^seed \d+, .* hash \w+", output)[0]
    assert first in run(*arguments, PYTHONHASHSEED="7")
