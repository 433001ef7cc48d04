"""The wheels of ./dev wheel, each installed in a Debian root without a compiler or RocksDB."""

from __future__ import annotations

import functools
import platform
import re
import subprocess
import time
import tomllib
import zipfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.packages.clean_root import DIST, ROOT, CleanRoot, clean_root

RELEASE = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
# Each Debian release is tested with its own Python. The other versions come from conda-forge.
DEBIAN_PYTHONS = {"bookworm": "3.11", "trixie": "3.13"}
# Compiled into the module, so the wheel has no file that reveals them.
LINKED_IN = {"libabsl", "libasio", "libboost", "libcereal", "libexpected", "libspdlog", "libssl"}
LINKED_IN |= {"libxxhash", "lua-bitop", "nlohmann-json3", "pybind11", "rapidjson"}

LUA_OVER_RESP = """
import dynakv
from resp_client import RespClient

with (
    dynakv.LocalCluster(resp="127.0.0.1:0") as cluster,
    RespClient(cluster.resp_addresses[0]) as redis,
):
    script = "return bit.bor(redis.call('incrby', KEYS[1], ARGV[1]), 8)"
    assert redis.value("EVAL", script, "1", "visits", "3") == 11
    # Lua's errors are C++ exceptions, which cross from the bundled library into the module.
    assert redis("EVAL", "error('expected')", "0")[0] == "-"
    assert redis.value("GET", "visits") == b"3"
print(dynakv.__version__, dynakv._core.version)
"""


def pythons(argument: str) -> list[str]:
    return subprocess.check_output([ROOT / "packaging/pythons.sh", argument], text=True).split("\n")


VERSIONS = pythons("--list")[:-1]


def wheel_for(version: str) -> Path:
    found = list(
        DIST.glob(f"dynakv-{RELEASE}-cp{version.replace('.', '')}-*linux*{platform.machine()}.whl")
    )
    assert len(found) == 1, f"./dev wheel must build one wheel for Python {version}"
    return found[0]


@pytest.fixture(scope="module")
def root_of(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], CleanRoot]]:
    """Yield a function that returns a Debian release's root with Python, made once."""
    with ExitStack() as stack:

        @functools.cache
        def make(suite: str) -> CleanRoot:
            root = stack.enter_context(clean_root(suite, tmp_path_factory.mktemp(suite) / "root"))
            root.install("python3-venv")
            root.assert_has_no_build_tools()
            root.add(ROOT / "tests/resp_client.py")
            return root

        yield make


@pytest.mark.parametrize(
    ("suite", "version"),
    [*(("bookworm", version) for version in VERSIONS), ("trixie", DEBIAN_PYTHONS["trixie"])],
)
def test_a_wheel_runs_in_a_clean_root(
    root_of: Callable[[str], CleanRoot],
    suite: str,
    version: str,
    capsys: pytest.CaptureFixture[str],
) -> None:
    root = root_of(suite)
    prefix = None if DEBIAN_PYTHONS[suite] == version else Path(pythons(version)[0])
    interpreter = f"{'/opt/python' if prefix else '/usr'}/bin/python{version}"
    wheel = wheel_for(version)
    inside = root.add(wheel)
    examples = re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)

    def seconds_of(script: str) -> float:
        started = time.monotonic()
        root.run(f"cd /srv; {script}", python=prefix)
        return time.monotonic() - started

    def example_command(code: str) -> str:
        (root.path / "srv/example.py").write_text(code)
        return f"{version}/bin/python example.py"

    venv = seconds_of(f"{interpreter} -m venv {version}")
    install = seconds_of(f"{version}/bin/pip install --no-index {inside}")
    example = seconds_of(example_command(examples[0]))
    for code in examples[1:]:
        seconds_of(example_command(code))
    output = root.run(f"cd /srv; {example_command(LUA_OVER_RESP)}", python=prefix)
    assert output.split() == [RELEASE, RELEASE]
    with capsys.disabled():
        print(
            f"\n{suite}, Python {version}: {wheel.stat().st_size / 1e6:.1f} MB,"
            f" venv {venv:.1f} s, install {install:.1f} s, example {example:.1f} s"
        )


def test_a_wheel_runs_with_the_libraries_of_rhel_9(tmp_path: Path) -> None:
    """Amazon Linux 2023 has the same versions."""
    wheel, system = wheel_for("3.11"), tmp_path / "system"
    assert "manylinux_2_34" in wheel.name
    packages = ["sysroot_linux-64=2.34", "libstdcxx-ng=11", "libgcc-ng=11"]
    create = ["micromamba", "create", "-qy", "--override-channels", "-c", "conda-forge", "-p"]
    subprocess.run([*create, system, *packages], check=True)
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(tmp_path)
    (glibc,) = system.glob("x86_64*/sysroot/lib64")
    loader = [glibc / "ld-linux-x86-64.so.2", "--library-path", f"{glibc}:{system}/lib"]
    script = f"{LUA_OVER_RESP}print(open('/proc/self/maps').read())"
    output = subprocess.check_output(
        [*loader, f"{pythons('3.11')[0]}/bin/python", "-c", script],
        env={"PYTHONPATH": f"{tmp_path}:{ROOT}/tests", "LD_BIND_NOW": "1"},
        text=True,
    )
    loaded = set(re.findall(r"\S+/lib(?:c|stdc\+\+)\.so\S+", output))
    assert loaded == {f"{glibc}/libc.so.6", f"{system}/lib/libstdc++.so.6.0.29"}


@pytest.mark.parametrize("version", VERSIONS)
def test_a_wheel_has_the_licence_of_each_library(version: str) -> None:
    with zipfile.ZipFile(wheel_for(version)) as wheel:
        names = wheel.namelist()
        texts = {Path(n).stem: wheel.read(n) for n in names if re.search("/licenses/.", n)}
    shared = {re.split("[-.]", Path(name).name)[0] for name in names if ".libs/lib" in name}
    assert {"librocksdb", "liblua5"} <= shared
    assert shared | LINKED_IN | {"LICENSE", "Apache-2.0", "CC0-1.0"} <= texts.keys()
    assert b"Boost Software License" in texts["libboost"]
    assert b"PUC-Rio" in texts["liblua5"]
    assert b"Mike Pall" in texts["lua-bitop"]
