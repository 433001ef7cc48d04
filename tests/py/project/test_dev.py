"""The set-up of ./dev on mock systems, the selection of tests, and their totals."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests import totals

ROOT = Path(__file__).resolve().parents[3]


@pytest.fixture
def set_up(tmp_path):
    """Return ``set_up(libc, **scripts)``, which installs the packages with those mock programs."""

    def run(libc, **scripts):
        query = f'case "$*" in *libc6) {f"echo {libc}" if libc else "exit 1"};; esac'
        scripts = {"dpkg_query": query, "sleep": "", "apt_get": ""} | scripts
        scripts["sudo"] = '[ "$1" != -n ] || shift; exec "$@"'
        scripts["dpkg"] = """[ "$(printf '%s\\n' "$2" "$4" | sort -V | head -1)" = "$4" ]"""
        for name, text in scripts.items():
            path = tmp_path / name.replace("_", "-")
            path.write_text(f'#!/bin/sh\necho "{path.name} $*" >>{tmp_path}/calls\n{text}\n')
            path.chmod(0o755)
        done = subprocess.run(
            ["bash", "-c", "source ./dev; add_test_packages; install_debian_packages"],
            cwd=ROOT,
            env=os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            timeout=60,
        )
        calls = (tmp_path / "calls").read_text().splitlines()
        return done, [call for call in calls if call.startswith("apt-get")]

    return run


@pytest.mark.parametrize(("libc", "clang"), [("2.36-9", 16), ("2.41-12", 19)])
def test_each_debian_gets_a_clang_that_it_has(set_up, libc, clang):
    done, (call,) = set_up(libc)
    assert done.returncode == 0, done.stderr
    assert f"clang-tidy-{clang}" in call.split()


def test_the_set_up_waits_for_the_lock_of_apt(set_up, tmp_path):
    busy = "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (apt)"
    script = f'[ $(grep -c ^apt-get {tmp_path}/calls) -gt 3 ] || {{ echo "{busy}" >&2; exit 100; }}'
    done, calls = set_up("2.36-9", apt_get=script)
    assert done.returncode == 0, done.stderr
    assert done.stdout.count("held by process 7") == 1
    assert len(calls) == 4


def test_another_error_of_apt_ends_the_set_up(set_up):
    done, calls = set_up("2.36-9", apt_get="echo E: No space left on device >&2; exit 100")
    assert done.returncode == 1
    assert "No space left on device" in done.stderr
    assert len(calls) == 2


@pytest.mark.parametrize("libc", [None, "2.35-0ubuntu3"])
@pytest.mark.parametrize("has_libraries", [False, True])
def test_another_system_must_have_the_libraries_already(set_up, libc, has_libraries):
    done, calls = set_up(libc, cmake="" if has_libraries else "echo Missing: asio >&2; exit 1")
    assert calls == []
    assert done.returncode == (not has_libraries)
    for words in ("RocksDB 7.8", "Missing: asio"):
        assert (words in done.stderr) != has_libraries


@pytest.fixture
def suite(tmp_path):
    """Return ``suite(*arguments, **variables)``, which runs pytest and returns the totals."""
    (tmp_path / "conftest.py").write_text(
        "from tests.selection import configure as pytest_configure"
    )
    (tmp_path / "test_library.py").write_text("import pytest; pytest.importorskip('absent')")
    (tmp_path / "test_it.py").write_text("""
import pytest
def test_main(): pass
@pytest.mark.extended
def test_nightly(): assert False
def test_tool(): pytest.skip("curl is not installed")
def test_root(): pytest.skip("not permitted: mounting")
""")

    def run(*arguments, required=""):
        command = [sys.executable, "-m", "pytest", "--junitxml=pytest.xml", *arguments]
        command.append("--continue-on-collection-errors")
        variables = {"PYTHONPATH": str(ROOT), "DYNAKV_REQUIRE_TOOLS": required}
        variables["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
        subprocess.run(command, cwd=tmp_path, env=os.environ | variables, capture_output=True)
        return totals.main(str(tmp_path))

    return run


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("arguments", "required", "line"),
    [
        ((), "", "1 passed, 0 failed, 3 skipped"),
        ((), "1", "1 passed, 2 failed, 1 skipped"),
        (("-m", ""), "", "1 passed, 1 failed, 3 skipped"),
        (("test_it.py::test_nightly",), "", "0 passed, 1 failed, 0 skipped"),
    ],
)
def test_what_runs_and_how_it_is_counted(suite, capsys, arguments, required, line):
    assert suite(*arguments, required=required) == ("0 failed" not in line)
    assert capsys.readouterr().out == f"{line}\n"


def test_a_program_that_crashed_and_a_failed_step_count_as_failures(tmp_path, capsys):
    (tmp_path / "further").mkdir()
    (tmp_path / "further/ctest.xml").write_text(
        '<s><testcase name="whole" status="run"/><testcase name="crashed" status="fail"/></s>'
    )
    (tmp_path / "further/whole.xml").write_text(
        '<s><testcase status="run"/><testcase status="run"><skipped/></testcase></s>'
    )
    assert totals.main(str(tmp_path), "lint") == 1
    assert capsys.readouterr().out == "failed steps: lint\n1 passed, 2 failed, 1 skipped\n"
