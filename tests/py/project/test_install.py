"""DynaKV installs from the wheel, the sdist and a git URL, or says why it cannot be built."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
BUILT = ROOT / "build" / "wheel"


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout


def requirement(kind):
    if kind == "git":
        commit = run("git", "rev-parse", "HEAD", cwd=ROOT).strip()
        return f"git+{ROOT.as_uri()}@{commit}"
    found = sorted(BUILT.glob("*.whl" if kind == "wheel" else "*.tar.gz"))
    if not found:
        pytest.skip("./dev test --stage package builds the wheel and the sdist")
    return found[0]


@pytest.mark.extended
@pytest.mark.parametrize("kind", ["wheel", "sdist", "git"])
def test_the_readme_examples_run_after_pip_install(kind, tmp_path):
    pybind11 = pytest.importorskip("pybind11")
    python = tmp_path / "venv" / "bin" / "python"
    run(sys.executable, "-m", "venv", tmp_path / "venv")
    # pip puts pybind11 in a new temporary folder for each build. With these headers instead,
    # ccache compiles the sources only once for all builds.
    environment = os.environ | {"CMAKE_ARGS": f"-Dpybind11_DIR={pybind11.get_cmake_dir()}"}
    environment.pop("PYTHONPATH", None)
    install = (python, "-m", "pip", "install", "--no-cache-dir", requirement(kind))
    run(*install, cwd=tmp_path, env=environment)

    where = run(python, "-I", "-c", "import dynakv; print(dynakv.__file__)", cwd=tmp_path)
    assert Path(where.strip()).is_relative_to(tmp_path / "venv")
    examples = re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
    assert examples
    for example in examples:
        run(python, "-I", "-c", example, cwd=tmp_path, timeout=120)


def configure(folder, *options):
    command = ["cmake", "-S", ROOT, "-B", folder, "-G", "Ninja", "-DDYNAKV_TESTS=OFF", *options]
    return subprocess.run(command, capture_output=True, text=True)


@pytest.mark.slow
@pytest.mark.parametrize(("variable", "is_fatal"), [("", False), ("ON", True)])
def test_warnings_are_errors_only_where_ci_asks_for_it(variable, is_fatal, tmp_path, monkeypatch):
    monkeypatch.setenv("DYNAKV_WERROR", variable)
    assert configure(tmp_path, "--preset", "dev").returncode == 0
    flags = (tmp_path / "compile_commands.json").read_text().split()
    assert "-Wall" in flags
    assert ("-Werror" in flags) == is_fatal


@pytest.mark.slow
def test_a_plain_build_has_no_benchmarks_and_no_fatal_warnings(tmp_path):
    assert configure(tmp_path).returncode == 0
    commands = (tmp_path / "compile_commands.json").read_text()
    assert "dynakv_sim_run" in commands
    assert "dynakv_bench" not in commands
    assert "-Werror" not in commands.split()


@pytest.mark.slow
@pytest.mark.parametrize("option", ["BENCH", "PORTABLE"])
def test_benchmarks_and_packages_refuse_a_quick_build(option, tmp_path):
    done = configure(tmp_path, "-DCMAKE_BUILD_TYPE=Quick", f"-DDYNAKV_{option}=ON")
    assert done.returncode != 0
    assert "need optimisation" in done.stderr


@pytest.mark.parametrize(
    ("version", "words"),
    [
        ("6.11.4", "is too old; DynaKV needs 7.8 or newer"),
        ("7.7.8", "is too old; DynaKV needs 7.8 or newer"),
        ("8.1.0", "or 8.5.1 or newer"),
        ("8.5.0", "or 8.5.1 or newer"),
    ],
)
def test_an_unsupported_rocksdb_is_refused_in_one_line(version, words, tmp_path):
    (tmp_path / "rocksdb").mkdir()
    numbers = zip(("MAJOR", "MINOR", "PATCH"), version.split("."), strict=True)
    header = "".join(f"#define ROCKSDB_{part} {number}\n" for part, number in numbers)
    (tmp_path / "rocksdb" / "version.h").write_text(header)
    command = ["cmake", f"-DROCKSDB_INCLUDE_DIR={tmp_path}", "-P", ROOT / "cmake" / "rocksdb.cmake"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode != 0
    assert re.search(rf"RocksDB {version} .*{words}", done.stderr), done.stderr
