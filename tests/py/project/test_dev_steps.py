"""How ./dev test ends when a step fails or is interrupted, with mocks for the builds and tests."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]

MOCKS = f"""
PYTHON='{sys.executable}'
cmd_setup() {{ mkdir -p .venv cpp/dynakv cmake python; }}
install_quick_build() {{ echo installing; }}
configure_and_build() {{ :; }}
simulate() {{ :; }}
run_pytest() {{ mkdir -p "$1"; echo '<testcase/>' >"$1/pytest.xml"; }}
report() {{ echo "<testcase name='a' status='$1'>${{2-}}</testcase>" >"$results/ctest.xml"; }}
ctest() {{ report run; }}
"""


@pytest.fixture
def dev(tmp_path):
    """Return ``dev(mocks, *arguments)``, which runs ./dev with these further shell functions."""
    shutil.copytree(ROOT / "tools", tmp_path / "tools")
    shutil.copy(ROOT / "dev", tmp_path)

    def run(mocks, *arguments):
        (tmp_path / "tools/dev/zz_mocks.sh").write_text(MOCKS + mocks)
        return subprocess.run(
            ["env", "--default-signal=INT", tmp_path / "dev", *arguments],
            env=os.environ | {"PYTHONPATH": str(ROOT)},
            capture_output=True,
            text=True,
            timeout=60,
            start_new_session=True,
        )

    return run


@pytest.mark.parametrize("arguments", [(), ("-k", "ring")])
@pytest.mark.parametrize(
    ("ctest", "failed"),
    [("report run", 0), ("report fail '<failure/>'; return 8", 1), ("return 137", 1)],
)
def test_a_failure_of_ctest_counts_once_with_or_without_a_report(dev, arguments, ctest, failed):
    done = dev(f"ctest() {{ {ctest}; }}", "test", *arguments)
    assert done.stdout.endswith(f"\n1 passed, {failed} failed, 0 skipped\n")
    assert done.returncode == failed


def test_a_word_that_selects_no_test_is_an_error(dev):
    done = dev("run_pytest() { :; }", "test", "-k", "typo")
    assert done.returncode == 1
    assert "no test ran" in done.stdout


def test_no_test_runs_on_the_old_package_after_a_failed_build(dev):
    done = dev("install_quick_build() { false; }", "test")
    assert done.stdout == "failed steps: install\n0 passed, 1 failed, 0 skipped\n"
    assert done.returncode == 1


@pytest.mark.parametrize("step", ["install_quick_build", "run_pytest"])
def test_ctrl_c_ends_the_run_even_if_the_step_catches_it(dev, step):
    done = dev(f"{step}() {{ trap 'exit 2' INT; kill -INT -- -$$; }}", "test")
    assert done.returncode == 128 + signal.SIGINT
    assert "passed" not in done.stdout


def test_a_changed_preset_installs_the_package_again(dev, tmp_path):
    assert "installing" in dev("", "test").stdout
    assert "installing" not in dev("", "test").stdout
    presets = tmp_path / "CMakePresets.json"
    presets.touch()
    later = (tmp_path / ".venv/.installed").stat().st_mtime + 1
    os.utime(presets, (later, later))
    assert "installing" in dev("", "test").stdout


@pytest.mark.parametrize("arguments", [["--help"], ["-h"], ["test", "--help"]])
def test_the_usual_options_print_the_help(dev, arguments):
    done = dev("", *arguments)
    assert done.returncode == 0
    assert "--nightly" in done.stdout
