"""The examples in the documentation run, and the paths, tests and commands it names exist."""

from __future__ import annotations

import importlib
import re
import subprocess
import sys
import textwrap
import urllib.request
from pathlib import Path

import dynakv
import pytest

from tests.py.project.programs import blocks

ROOT = Path(__file__).resolve().parents[3]
PAGES = sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md"))
DOCUMENTS = ["README.md", "ARCHITECTURE.md", "CHANGELOG.md", "SECURITY.md", *PAGES]
GENERATED = [
    f"{name}.md"
    for name in ("cli", "configuration", "errors", "formats", "limits", "metrics", "redis")
]

# A path in backquotes: from the root, or below the core's folder. Places are no promises of files.
PATH = re.compile(r"`([\w.*/-]+/[\w.*/-]*|[\w.-]+\.(?:md|h|cc|py|toml)|dev|LICENSE)`")
LINK = re.compile(r"\]\(([^)#:]+)\)")
STARTS = (ROOT, ROOT / "cpp/dynakv")


def named_paths(document: str) -> list[str]:
    prose = re.sub(r"^```.*?^```$", "", (ROOT / document).read_text(), flags=re.M | re.S)
    found = {*PATH.findall(prose), *LINK.findall(prose)}
    # Absolute paths are on the reader's machine, and media types only look like paths.
    return sorted(path for path in found if not path.startswith(("/", "application/")))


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


@pytest.mark.parametrize("document", DOCUMENTS)
def test_links_to_headings_resolve(document: str) -> None:
    source = ROOT / document
    for path, anchor in re.findall(r"\]\(([^)#:]*)#([^)]+)\)", source.read_text()):
        target = source.parent / path if path else source
        headings = re.findall(r"^#+ (.+)", target.read_text(), re.MULTILINE)
        assert anchor in {re.sub(r"[^\w -]", "", it.lower()).replace(" ", "-") for it in headings}


def test_each_feature_folder_is_described() -> None:
    text = (ROOT / "ARCHITECTURE.md").read_text()
    for layer in ("domain", "protocol", "node"):
        for folder in (ROOT / "cpp/dynakv" / layer).iterdir():
            assert not folder.is_dir() or f"`{layer}/{folder.name}/`" in text


def test_each_layer_is_described() -> None:
    text = (ROOT / "ARCHITECTURE.md").read_text()
    for folder in (ROOT / "cpp/dynakv").iterdir():
        if any(folder.rglob("*.h")):
            assert f"| `{folder.name}` |" in text, folder.name


README_EXAMPLES = blocks("README.md", "python")


def test_readme_has_examples() -> None:
    assert len(README_EXAMPLES) >= 2
    assert "dynakv.LocalCluster" in README_EXAMPLES[0]


@pytest.mark.parametrize("number", range(len(README_EXAMPLES)))
def test_readme_example_runs(number: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    code = textwrap.dedent(README_EXAMPLES[number])
    exec(compile(code, f"README.md, example {number + 1}", "exec"), {"__name__": "readme"})
    assert not list(tmp_path.iterdir()), "an example leaves files behind"


def test_the_readme_test_passes_under_pytest(tmp_path: Path) -> None:
    (example,) = [code for code in README_EXAMPLES if "def test_" in code]
    (tmp_path / "test_readme.py").write_text(example)
    command = [sys.executable, "-m", "pytest", "-q"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout
    assert "1 passed" in done.stdout


@pytest.mark.parametrize("page", [page for page in PAGES if blocks(page, "python")])
def test_the_examples_of_a_page_run_one_after_the_other(
    page: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if any("viz.playground" in code for code in blocks(page, "python")):
        pytest.importorskip("ipywidgets")
    monkeypatch.chdir(tmp_path)
    names = {"__name__": "page"}
    for number, code in enumerate(blocks(page, "python")):
        exec(compile(code, f"{page}, example {number + 1}", "exec", dont_inherit=True), names)
    assert not list(tmp_path.iterdir()), "an example leaves files behind"


@pytest.mark.slow
@pytest.mark.extended
def test_the_site_is_built_without_a_warning() -> None:
    built = subprocess.run(
        [sys.executable, ROOT / "docs/build.py"], capture_output=True, text=True, timeout=1200
    )
    assert (built.returncode, built.stderr) == (0, ""), built.stdout
    assert "dynakv.Bucket.update" in (ROOT / "build/docs/html/reference/python.html").read_text()
    assert ".svg" in (ROOT / "build/docs/html/notebooks/00_quickstart.html").read_text()


def test_the_configuration_of_a_node_in_the_page_on_running_clusters_is_one(
    tmp_path: Path,
) -> None:
    (configuration,) = blocks("docs/operations/deployment.md", "toml")
    path = tmp_path / "node.toml"
    path.write_text(configuration)
    assert dynakv.NodeConfig.from_toml(path).advertised == "10.0.0.1:7400"


@pytest.fixture
def docs_module(monkeypatch: pytest.MonkeyPatch):
    """Return a function that imports a module of the docs folder."""
    pytest.importorskip("typer")
    monkeypatch.syspath_prepend(ROOT / "docs")
    return importlib.import_module


def test_commands_and_options_that_documents_name_exist(docs_module) -> None:
    cli = docs_module("generators.cli")
    root = cli.typer.main.get_command(cli.app)
    text = "\n".join((ROOT / page).read_text() for page in DOCUMENTS if page != "CHANGELOG.md")
    lines = re.findall(r"(?:\$ (?:\w+=\S+ )?|`|-- )dynakv ([^`#|\n]+)", text)
    assert len(lines) > 50
    for line in lines:
        command, known = root, {"--", "--help"}
        words = iter(line.split())
        for word in words:
            known |= {name for it in command.params for name in (*it.opts, *it.secondary_opts)}
            if word.startswith("--"):
                assert word.partition("=")[0] in known, line
                if command is root:
                    next(words, None)  # the value of a global option
            elif hasattr(command, "commands") and word.islower():
                assert word in command.commands, line
                command = command.commands[word]
    listed = subprocess.run([ROOT / "dev", "help"], capture_output=True, text=True, check=True)
    described = set(re.findall(r"^  (\w+) ", listed.stdout, re.MULTILINE))
    assert set(re.findall(r"\./dev (\w+)", text)) <= described


@pytest.mark.parametrize("page", GENERATED)
def test_the_generated_reference_is_current(page: str, docs_module) -> None:
    current = docs_module("generate").regenerated(page)
    assert (ROOT / "docs/reference" / page).read_text() == current, "run: python docs/generate.py"


def test_every_exported_bound_is_a_documented_limit_or_internal(docs_module) -> None:
    assert not docs_module("generators.limits").unclassified(), "see docs/generators/limits.py"


def test_limits_are_evaluated_as_the_compiler_does(docs_module) -> None:
    constant, options = docs_module("generators.sources").constant, "protocol/config/options.h"
    defaults = dynakv.NodeConfig(storage="memory")
    assert constant("domain/bucket/bucket.h", "kReplicasMax") == dynakv._core.replicas_max
    assert constant(options, "AdmissionOptions::value_bytes_max") == defaults.value_bytes_max
    assert constant(options, "RecoveryOptions::rate_max") == defaults.recovery_rate_max
    with pytest.raises(LookupError, match="matches"):
        constant(options, "in_flight_max")  # several structs have such a field


def test_the_documented_redis_commands_are_those_of_a_running_node(docs_module) -> None:
    redis = pytest.importorskip("redis")
    with (
        dynakv.LocalCluster(1, storage="memory", resp=True) as cluster,
        redis.Redis.from_url(f"redis://{cluster.resp_addresses[0]}") as client,
    ):
        served = set(client.command())
    assert {row[0] for row in docs_module("generators.redis_commands").commands()} == served


def test_the_documented_metrics_are_those_of_a_running_node(docs_module) -> None:
    with (
        dynakv.LocalCluster(1, http_api=True, resp=True) as cluster,
        urllib.request.urlopen(f"http://{cluster.nodes[0].http_address}/metrics") as page,
    ):
        served = dict(re.findall(r"^# TYPE (\S+) (\S+)", page.read().decode(), re.MULTILINE))
    documented = docs_module("generators.metrics").definitions()
    assert {name: kind for name, (kind, _) in documented.items()} == served
    kinds = {name: "counter" if name.endswith("_total") else "gauge" for name in served}
    assert served == kinds | {"dynakv_request_duration_seconds": "histogram"}
