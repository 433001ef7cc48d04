"""The notebooks: committed with outputs, each tells a story with figures, and all run."""

from __future__ import annotations

import ast
import importlib.util
import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).resolve().parents[3]
FOLDER = ROOT / "notebooks"
NOTEBOOKS = sorted(path.stem for path in FOLDER.glob("*.ipynb"))


def cells(name: str) -> list[dict[str, Any]]:
    loaded: list[dict[str, Any]] = json.loads((FOLDER / f"{name}.ipynb").read_bytes())["cells"]
    return loaded


def sources(name: str, kind: str) -> list[str]:
    return ["".join(cell["source"]) for cell in cells(name) if cell["cell_type"] == kind]


def test_the_notebooks_are_found() -> None:
    assert {"00_quickstart", "02_life_of_a_request", "05_sloppy_quorum", "10_simulator"} <= set(
        NOTEBOOKS
    )


def test_the_notebooks_are_small_and_listed() -> None:
    assert sum(path.stat().st_size for path in FOLDER.glob("*.ipynb")) < 5_000_000
    page = (ROOT / "docs/notebooks.md").read_text(encoding="utf-8")
    assert [name for name in NOTEBOOKS if f"../notebooks/{name}.ipynb" not in page] == []


@pytest.mark.parametrize("name", NOTEBOOKS)
def test_a_notebook_is_committed_with_portable_outputs(name: str) -> None:
    assert all(cell["metadata"] == {} for cell in cells(name))
    code = [cell for cell in cells(name) if cell["cell_type"] == "code"]
    counts = [cell["execution_count"] for cell in code]
    assert counts == list(range(1, len(code) + 1)), "run ./dev notebooks"
    types = [kind for cell in code for output in cell["outputs"] for kind in output.get("data", ())]
    assert set(types) == {"image/svg+xml", "text/plain"}
    assert types.count("image/svg+xml") >= 2
    metadata = json.loads((FOLDER / f"{name}.ipynb").read_bytes())["metadata"]
    assert metadata == {
        "kernelspec": {"display_name": "Python 3", "language": "python", "name": "python3"},
        "language_info": {"name": "python"},
    }


@pytest.mark.parametrize("name", NOTEBOOKS)
def test_a_notebook_tells_a_story(name: str) -> None:
    prose, code = "\n".join(sources(name, "markdown")), sources(name, "code")
    assert prose.startswith(f"# {name[:2]} · ")
    assert "Dynamo, SOSP 2007" in prose.split("\n\n")[1] + prose.split("\n\n")[2]
    assert "**Try:**" in prose
    assert "viz." in "\n".join(code)
    last = ast.parse(code[-1])
    assert sum(isinstance(each, ast.Assert) for each in last.body) >= 3


def build(*arguments: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, str(FOLDER / "build.py"), *map(str, arguments)],
        capture_output=True,
        text=True,
        timeout=900,
        check=False,
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name",
    [
        name if name[:2] in ("00", "03") else pytest.param(name, marks=pytest.mark.extended)
        for name in NOTEBOOKS
    ],
)
def test_a_notebook_runs(name: str, tmp_path: Path) -> None:
    for module in ("nbclient", "nbconvert", "ipykernel"):
        assert importlib.util.find_spec(module), f"{module}: the extra notebooks is missing"
    before = (FOLDER / f"{name}.ipynb").read_bytes()
    done = build(name, "--keep", "--out", tmp_path, "--no-pictures")
    assert done.returncode == 0, done.stdout + done.stderr
    page = (tmp_path / f"{name}.html").read_text()
    assert page.count("image/svg+xml;base64") >= 2
    assert (FOLDER / f"{name}.ipynb").read_bytes() == before


@pytest.mark.extended
@pytest.mark.parametrize(
    "name", [name for name in NOTEBOOKS if "LocalCluster" not in "".join(sources(name, "code"))]
)
def test_a_simulated_notebook_has_the_same_outputs_in_each_run(name: str, tmp_path: Path) -> None:
    for run in ("first", "second"):
        assert build(name, "--keep", "--out", tmp_path / run, "--no-pictures").returncode == 0
    first, second = (path.read_text() for path in tmp_path.glob("*/*.ipynb"))
    assert first == second


@pytest.mark.extended
@pytest.mark.parametrize("source", ["assert 1 == 2", "import os; os.getcwd()"])
def test_a_failed_assertion_or_a_local_path_fails(source: str, tmp_path: Path) -> None:
    shutil.copy(FOLDER / "build.py", tmp_path / "build.py")
    notebook = json.loads((FOLDER / f"{NOTEBOOKS[0]}.ipynb").read_bytes())
    notebook["cells"] = [
        {
            "cell_type": "code",
            "id": "a",
            "metadata": {},
            "execution_count": None,
            "outputs": [],
            "source": [source],
        }
    ]
    (tmp_path / "wrong.ipynb").write_text(json.dumps(notebook))
    command = [sys.executable, str(tmp_path / "build.py"), "--out", str(tmp_path / "out")]
    done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == 1
    assert "wrong: failed" in done.stderr


@pytest.mark.thorough
def test_a_name_that_is_no_notebook_is_said() -> None:
    pytest.importorskip("nbclient")
    done = build("nonsense")
    assert done.returncode == 2
    assert "no notebook name begins with nonsense" in done.stdout
