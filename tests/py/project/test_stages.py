"""The runner of the release checks, on a small repository with stages of its own."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).resolve().parents[3]
# A stage notes that it ran, and then does what the file build/NAME.sh says, if there is one.
PROGRAM = """#!/bin/sh
if [ "$1" = --list ]; then
  echo "build | all timed | | | ${BUILD:-.}"
  echo "lint | all ${LANE:-timed} | | | ."
  echo "unit | all timed | build | |"
  echo "last | nightly timed | unit | | ${LAST:-}"
  exit
fi
echo "$1" >>build/ran
if [ -e "build/$1.sh" ]; then . "build/$1.sh"; fi
"""
ALL = ["build", "lint", "unit", "last"]


class Tree:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        (folder / "build").mkdir()
        (folder / ".gitignore").write_text("/build/\n")
        (folder / "source").write_text("one")
        (folder / "stages").write_text(PROGRAM)
        (folder / "stages").chmod(0o755)
        self.shell("git init -q && git add .")

    def shell(self, command: str) -> None:
        subprocess.run(command, shell=True, cwd=self.folder, check=True)

    def script(self, stage: str, text: str) -> None:
        (self.folder / "build" / f"{stage}.sh").write_text(text)

    def run(self, *arguments: str, exits: int = 0) -> list[str]:
        """Return the stages that ran."""
        ran = self.folder / "build" / "ran"
        ran.write_text("")
        command = [sys.executable, ROOT / "tests/stage_runner.py", "stages", *arguments]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=60)
        self.output = done.stdout + done.stderr
        assert done.returncode == exits, self.output
        self.results = dict(re.findall(r"^(\w+) +(passed|failed|not run) +\d", self.output, re.M))
        return ran.read_text().split()


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path)


def test_stages_run_in_order_after_those_that_they_need(tree: Tree) -> None:
    tree.script("unit", "echo 7 passed, 0 failed, 2 skipped")
    assert tree.run("last", "unit") == ["build", "unit", "last"]
    assert tree.run() == ["lint"]
    assert tree.results == dict.fromkeys(ALL, "passed")
    assert tree.output.endswith("\n10 passed, 0 failed, 2 skipped\n")
    assert tree.run("unit", "--again") == ["unit"]
    assert tree.run("nuit", exits=2) == []


def test_a_suite_has_its_stages_and_those_that_they_need(tree: Tree) -> None:
    assert tree.run("--suite", "nightly") == ["build", "unit", "last"]
    assert tree.run("--suite", "all", "--again") == ALL[:3]
    assert tree.run("--suite", "weekly", exits=2) == []


def test_a_batch_stage_runs_beside_the_others_at_the_lowest_priority(
    tree: Tree, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LANE", "batch")
    tree.shell("mkfifo build/meeting")
    tree.script("lint", "cat build/meeting; nice")
    tree.script("last", "echo met >build/meeting")
    assert sorted(tree.run()) == sorted(ALL)
    assert re.findall(r"(?m)^\[lint\] (.*)", tree.output) == ["met", "19"]


def test_a_result_depends_only_on_the_inputs_of_its_stage_and_of_those_that_it_needs(
    tree: Tree, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("BUILD", "source")
    monkeypatch.setenv("LAST", "data")
    tree.script("build", "touch page")
    assert tree.run("last") == ["build", "unit", "last"]
    assert tree.run() == ["lint"]
    tree.shell("echo text >page")
    assert tree.run() == ["lint"]
    tree.shell("touch data")
    assert tree.run() == ["lint", "last"]
    tree.shell("echo two >source")
    assert tree.run() == ALL


@pytest.mark.parametrize("name", ["TERM", "KILL"])
def test_an_interrupted_run_resumes(tree: Tree, name: str) -> None:
    assert tree.run() == ALL
    tree.script("unit", f"kill -{name} $PPID")
    assert tree.run("--again", exits=1 if name == "TERM" else -9) == ALL[:3]
    tree.script("unit", "")
    assert tree.run() == ["unit"]


@pytest.mark.parametrize(
    ("script", "result", "totals"),
    [
        ("exit 1", "failed", "2 passed, 1 failed, 1 not run"),
        ("echo 5 passed, 0 failed; exit 1", "failed", "7 passed, 1 failed, 1 not run"),
        ("echo 5 passed, 2 failed", "failed", "7 passed, 2 failed, 1 not run"),
        ("echo needs root; exit 77", "not run", "2 passed, 0 failed, 2 not run"),
    ],
)
def test_a_stage_that_did_not_pass_runs_again(
    tree: Tree, script: str, result: str, totals: str
) -> None:
    tree.script("unit", script)
    assert tree.run(exits=1) == ALL[:3]
    assert (tree.results["unit"], tree.results["last"]) == (result, "not run")
    assert tree.output.splitlines()[-1] == totals
    tree.script("unit", "")
    assert tree.run() == ["unit", "last"]


def test_results_hold_for_the_content_of_the_tree(tree: Tree) -> None:
    assert tree.run("lint") == ["lint"]
    for change in ("echo two >source", "touch new", "mv new old", "chmod +x source", "rm source"):
        tree.shell(change)
        assert tree.run("lint") == ["lint"], change
    tree.shell("touch old build/ignored && git add -A")
    assert tree.run("lint") == []


def test_a_stage_does_not_pass_if_the_tree_changes_during_it(tree: Tree) -> None:
    tree.script("lint", "printf two >source")
    assert tree.run(exits=1) == ["build", "lint"]
    assert tree.results["lint"] == "not run"
    tree.script("lint", "")
    tree.shell("printf one >source")
    assert tree.run() == ALL[1:]


def project_stages() -> dict[str, tuple[str, list[str]]]:
    """Return the suite and the needs of each stage."""
    command = [ROOT / "tests/stages.sh", "--list"]
    listed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    rows = [[part.split() for part in line.split("|")] for line in listed.splitlines() if line]
    return {name[0]: (place[0], needs) for name, place, needs, *_ in rows}


def test_each_stage_of_the_project_has_a_function() -> None:
    scripts = "".join(path.read_text() for path in ROOT.glob("tests/*.sh"))
    functions = re.findall(r"^stage_(\w+)\(\)", scripts, re.M)
    assert sorted(name.replace("-", "_") for name in project_stages()) == sorted(functions)


def test_the_nightly_workflow_runs_every_nightly_stage() -> None:
    workflow = yaml.safe_load((ROOT / ".github/workflows/nightly.yml").read_text())
    jobs = workflow["jobs"]["stages"]["strategy"]["matrix"]["include"]
    stages = project_stages()
    run = [name for job in jobs for name in job["stages"].split()]
    for name in run:
        run += stages[name][1]
    assert set(run) >= {name for name, (suite, _) in stages.items() if suite == "nightly"}
