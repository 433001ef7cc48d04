"""The Compose file and the image that it builds, as far as they run without a container engine."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
import yaml

from tests.resp_client import RespClient

ROOT = Path(__file__).resolve().parents[3]
SERVICES = yaml.safe_load((ROOT / "deploy/compose.yaml").read_text())["services"]


def test_ports_without_tls_are_published_on_loopback_only() -> None:
    ports = [port for service in SERVICES.values() for port in service["ports"]]
    assert len(set(ports)) == 9
    assert all(port.startswith("127.0.0.1:") for port in ports)


@pytest.mark.parametrize("file", ["deploy/Containerfile", "docs/installation.md"])
def test_all_build_dependencies_are_installed(file: str) -> None:
    cmake = (ROOT / "cmake/dependencies.cmake").read_text()
    needed = set(re.findall(r"dynakv_need\(\w+ \S+ (\S+)\)", cmake)) - {"libgtest-dev"}
    assert "lua-bitop-dev" in needed
    assert needed <= set((ROOT / file).read_text().split())


def test_the_image_has_the_extras_of_the_debian_package_and_the_controller() -> None:
    (extras,) = re.findall(r"BUNDLED_EXTRAS=(.*)", (ROOT / "packaging/deb.sh").read_text())
    assert f"/src[{extras},kubernetes]" in (ROOT / "deploy/Containerfile").read_text()


@pytest.mark.extended
def test_the_services_form_a_cluster_that_survives_a_restart(
    tmp_path: Path, wait_until: Callable[..., None], free_ports: Callable[[int], list[int]]
) -> None:
    free = iter(free_ports(9))
    addresses = {
        f"{name}:{port}": f"127.0.0.1:{next(free)}"
        for name in SERVICES
        for port in (7400, 7480, 6379)
    }

    def on_this_machine(name: str, words: list[str]) -> list[str]:
        def translate(word: str) -> str:
            word = re.sub(r"(0\.0\.0\.0|127\.0\.0\.1):", f"{name}:", word)
            word = re.sub(r"\w+:\d+", lambda match: addresses[match[0]], word)
            return word.replace("/var/lib/dynakv", str(tmp_path / name))

        return [translate(word) for word in words]

    def is_healthy(name: str) -> bool:
        probe = on_this_machine(name, SERVICES[name]["healthcheck"]["test"][1:])
        return subprocess.run(probe, capture_output=True).returncode == 0

    @contextmanager
    def running() -> Iterator[None]:
        with ExitStack() as stack:
            for name, service in SERVICES.items():
                command = on_this_machine(name, service["entrypoint"] + service["command"])
                node = stack.enter_context(subprocess.Popen([sys.executable, "-m", *command]))
                stack.callback(node.terminate)
            wait_until(lambda: all(map(is_healthy, SERVICES)), timeout_s=60, what="healthy nodes")
            yield

    with running():
        for name in SERVICES:
            with RespClient(addresses[f"{name}:6379"]) as redis:
                redis.value("INCR", "visits")
                redis.value("RPUSH", "jobs", name)
    with running(), RespClient(addresses["n1:6379"]) as redis:
        assert redis.value("GET", "visits") == b"3"
        assert redis.value("BLPOP", "jobs", 1) == [b"jobs", b"n1"]
