"""The wheel in build/wheel: what is in it, and that it runs where nothing else is."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import sysconfig
import zipfile
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
WHEELS = sorted((ROOT / "build" / "wheel").glob("*.whl"))
pytestmark = [
    pytest.mark.thorough,
    pytest.mark.skipif(not WHEELS, reason="./dev test --stage package builds the wheel"),
]

# Parts of Python that need libraries of their own, which dynakv must do without.
LEFT_OUT = (
    "_ssl",
    "_hashlib",
    "_sqlite3",
    "_tkinter",
    "_curses",
    "readline",
    "_dbm",
    "_gdbm",
    "nis",
)


def libraries_of(files: list[Path]) -> set[Path]:
    """Return the shared libraries that programs and modules load, as their paths."""
    said = subprocess.run(["ldd", *files], capture_output=True, text=True, check=True).stdout
    return {Path(path) for path in re.findall(r"(/\S+) \(0x", said)}


def file_named(library: str) -> Path:
    said = subprocess.run(
        ["c++", f"-print-file-name={library}"], capture_output=True, text=True, check=True
    )
    return Path(os.path.normpath(said.stdout.strip()))


def copy_into(root: Path, path: Path) -> None:
    target = root / path.relative_to("/")
    target.parent.mkdir(parents=True, exist_ok=True)
    if not target.exists():
        shutil.copy(path, target)


@pytest.fixture
def empty_root(tmp_path: Path) -> Path:
    """Make a root directory with Python, the C++ library, and nothing else."""
    interpreter = Path(os.path.realpath(sys.executable))
    standard = Path(sysconfig.get_path("stdlib"))
    ignored = shutil.ignore_patterns("test", "tests", "site-packages", "__pycache__", "config-*")
    shutil.copytree(standard, tmp_path / standard.relative_to("/"), ignore=ignored)
    modules = (tmp_path / standard.relative_to("/") / "lib-dynload").glob("*.so")
    kept = []
    for module in modules:
        if module.name.startswith(LEFT_OUT):
            module.unlink()
        else:
            kept.append(module)
    # Each Linux has these: the C library's parts, and that of C++.
    names = "libpthread.so.0", "libdl.so.2", "libm.so.6", "libstdc++.so.6"
    basic = [file_named(name) for name in names]
    for path in {interpreter, *basic, *libraries_of([interpreter, *kept, *basic])}:
        copy_into(tmp_path, path)
    (tmp_path / "tmp").mkdir()
    with zipfile.ZipFile(WHEELS[0]) as wheel:
        wheel.extractall(tmp_path / "wheel")
    return tmp_path


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may change the root directory")
def test_the_first_example_runs_where_nothing_else_is(empty_root: Path) -> None:
    installed = [path.name for path in empty_root.rglob("*.so*") if "wheel" not in path.parts]
    assert not [name for name in installed if re.search("rocksdb|libssl|libcrypto|zstd", name)]
    example = (ROOT / "README.md").read_text().partition("```python\n")[2].partition("```")[0]
    assert "dynakv.LocalCluster" in example
    said = subprocess.run(
        [
            shutil.which("chroot") or "/usr/sbin/chroot",
            empty_root,
            os.path.realpath(sys.executable),
            "-c",
            example + "print('done')",
        ],
        env={"PYTHONPATH": "/wheel", "PYTHONHOME": sys.base_prefix},
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert (said.returncode, said.stdout) == (0, "done\n"), said.stderr


def test_a_wheel_has_the_licences_of_what_is_in_it() -> None:
    with zipfile.ZipFile(WHEELS[0]) as wheel:
        names = wheel.namelist()
    libraries = {re.split("[-.]", Path(name).name)[0] for name in names if ".libs/lib" in name}
    licences = {Path(name).stem for name in names if "/licenses/" in name}
    assert "librocksdb" in libraries
    assert libraries | {"LICENSE", "libssl", "libasio"} <= licences


def test_the_module_shows_nothing_but_its_entry(tmp_path: Path) -> None:
    """Another extension may bring a RocksDB, an OpenSSL or a pybind11 of its own."""
    with zipfile.ZipFile(WHEELS[0]) as wheel:
        module = next(name for name in wheel.namelist() if name.startswith("dynakv/_core."))
        path = wheel.extract(module, tmp_path)
    said = subprocess.run(["nm", "-D", "--defined-only", path], capture_output=True, text=True)
    assert [line.split()[-1] for line in said.stdout.splitlines()] == ["PyInit__core"]
