"""The examples in the documentation run, and the paths, tests and commands it names exist."""

from __future__ import annotations

import re
import subprocess
import sys
import textwrap
from pathlib import Path

import dynakv
import pytest

ROOT = Path(__file__).resolve().parents[3]
PAGES = sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md"))
DOCUMENTS = ["README.md", "ARCHITECTURE.md", "CHANGELOG.md", "SECURITY.md", *PAGES]
WRITTEN = {"../reference/metrics.md"}  # by docs/build.py

# A path in backquotes: from the root, or below the core's folder. Places are no promises of files.
PATH = re.compile(r"`([\w.*/-]+/[\w.*/-]*|[\w.-]+\.(?:md|h|cc|py|toml)|dev|LICENSE)`")
LINK = re.compile(r"\]\(([^)#:]+)\)")
STARTS = (ROOT, ROOT / "cpp/dynakv")


def blocks(document: str, language: str) -> list[str]:
    """Return the fenced blocks of a language."""
    text = (ROOT / document).read_text()
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)


def named_paths(document: str) -> list[str]:
    prose = re.sub(r"^```.*?^```$", "", (ROOT / document).read_text(), flags=re.M | re.S)
    found = {*PATH.findall(prose), *LINK.findall(prose)}
    # Absolute paths are on the reader's machine, and media types only look like paths.
    return sorted(path for path in found - WRITTEN if not path.startswith(("/", "application/")))


@pytest.mark.parametrize("document", DOCUMENTS)
def test_named_paths_exist(document: str) -> None:
    here = (ROOT / document).parent  # where links start
    missing = [
        path
        for path in named_paths(document)
        if not any(any(start.glob(path.rstrip("/"))) for start in (*STARTS, here))
    ]
    assert not missing


def test_paths_are_found_at_all() -> None:
    assert "docs/tutorial.md" in named_paths("README.md")
    assert "protocol/core/node_core.h" in named_paths("ARCHITECTURE.md")


def test_each_layer_is_described() -> None:
    text = (ROOT / "ARCHITECTURE.md").read_text()
    for folder in (ROOT / "cpp/dynakv").iterdir():
        if any(folder.rglob("*.h")):
            assert f"| `{folder.name}` |" in text, folder.name


README_EXAMPLES = blocks("README.md", "python")


def test_readme_has_examples() -> None:
    assert len(README_EXAMPLES) >= 3
    assert "dynakv.LocalCluster" in README_EXAMPLES[0]


@pytest.mark.parametrize("number", range(len(README_EXAMPLES)))
def test_readme_example_runs(number: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    code = textwrap.dedent(README_EXAMPLES[number])
    exec(compile(code, f"README.md, example {number + 1}", "exec"), {"__name__": "readme"})
    assert not list(tmp_path.iterdir()), "an example leaves files behind"


@pytest.mark.parametrize("page", [page for page in PAGES if blocks(page, "python")])
def test_the_examples_of_a_page_run_one_after_the_other(
    page: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    names = {"__name__": "page"}
    for number, code in enumerate(blocks(page, "python")):
        exec(compile(code, f"{page}, example {number + 1}", "exec"), names)
    assert not list(tmp_path.iterdir()), "an example leaves files behind"


@pytest.mark.slow
def test_the_site_is_built_without_a_warning() -> None:
    """It also draws each figure."""
    built = subprocess.run(
        [sys.executable, ROOT / "docs/build.py"], capture_output=True, text=True, timeout=300
    )
    assert (built.returncode, built.stderr) == (0, ""), built.stdout
    tutorial = (ROOT / "build/docs/html/tutorial.html").read_text()
    assert "<svg" in tutorial


def test_tests_that_documents_name_exist() -> None:
    sources = "\n".join(path.read_text() for path in (ROOT / "tests/py").rglob("test_*.py"))
    named = {
        each for page in PAGES for each in re.findall(r"`(test_\w+)`", (ROOT / page).read_text())
    }
    assert len(named) > 10
    assert named <= set(re.findall(r"def (test_\w+)", sources))


def test_the_configuration_of_a_node_in_the_page_on_running_clusters_is_one(
    tmp_path: Path,
) -> None:
    (configuration,) = blocks("docs/operations/deployment.md", "toml")
    path = tmp_path / "node.toml"
    path.write_text(configuration)
    assert dynakv.NodeConfig.from_toml(path).advertised == "10.0.0.1:7400"


def test_commands_that_documents_name_exist() -> None:
    app = pytest.importorskip("dynakv.cli._app").app
    names = {command.name or command.callback.__name__ for command in app.registered_commands}
    names |= {group.name for group in app.registered_groups}
    shown = "\n".join(each for page in ("README.md", *PAGES) for each in blocks(page, "console"))
    assert set(re.findall(r"\$ dynakv (\w+)", shown)) <= names
    described = set(re.findall(r"^cmd_(\w+)\(\)", (ROOT / "dev").read_text(), re.MULTILINE))
    assert set(re.findall(r"\$ \./dev (\w+)", shown)) <= described
