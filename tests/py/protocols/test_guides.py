"""The shell, Node.js and Go examples of the Redis protocol and HTTP run as they are printed."""

import os
import re
import subprocess
import sys
from pathlib import Path

import dynakv
import pytest

GUIDES = Path(__file__).resolve().parents[3] / "docs/guides"
PROGRAMS = GUIDES.parents[1] / "examples/other_languages"


def example(page, language):
    (code,) = re.findall(rf"^```{language}\n(.*?)^```$", (GUIDES / page).read_text(), re.M | re.S)
    return code


@pytest.fixture
def run(served, redis_url, tmp_path):
    addresses = {"REDIS_URL": redis_url, "API": f"http://{served.http_addresses[0]}/v1"}

    def run_command(*command):
        done = subprocess.run(
            command,
            cwd=tmp_path,
            env=os.environ | addresses,
            capture_output=True,
            text=True,
            timeout=600,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    return run_command


@pytest.mark.slow
def test_curl(run, program):
    program("curl")
    script = example("http-api.md", "sh")
    assert run("bash", "-ec", script).splitlines() == re.findall(r"^# => (.*)", script, re.M)


@pytest.mark.extended
def test_first_application_with_redis_cli_and_curl(run, program):
    program("curl")
    page = (GUIDES.parent / "other-clients.md").read_text()
    script = "".join(re.findall(r"^```sh\n(.*?)^```$", page, re.M | re.S))
    options = {"resp": True, "resp_consistency": "strong", "http_api": True}
    with dynakv.LocalCluster(3, storage="memory", **options) as cluster:
        setup = f"""
            export DYNAKV_AT={cluster.addresses[0]} API=http://{cluster.http_addresses[0]}/v1
            dynakv() {{ "{sys.executable}" -m dynakv "$@"; }}
            redis-cli() {{ "{program("redis-cli")}" -u redis://{cluster.resp_addresses[0]} "$@"; }}
        """
        printed = run("bash", "-ec", setup + script)
    assert printed.splitlines() == re.findall(r"^# => (.*)", script, re.M)


@pytest.mark.thorough
def test_http_from_node(run, program, tmp_path):
    (tmp_path / "main.mjs").write_text((PROGRAMS / "http_cart.mjs").read_text())
    assert [run(program("node"), "main.mjs") for _ in range(2)] == ["milk\n", "milk\n"]


@pytest.mark.slow
@pytest.mark.extended
def test_http_from_go(run, program, tmp_path):
    (tmp_path / "main.go").write_text((PROGRAMS / "http_presence.go").read_text())
    assert run(program("go"), "run", "main.go") == "204 No Content\n"


@pytest.mark.slow
@pytest.mark.extended
def test_node_redis_with_connect_redis(run, program, tmp_path):
    (tmp_path / "package.json").write_text("{}")
    run(program("npm"), "install", "redis@5", "connect-redis@9", "express-session@1")
    (tmp_path / "main.mjs").write_text((PROGRAMS / "redis_session.mjs").read_text())
    assert run(program("node"), "main.mjs") == "ann 1\n"


@pytest.mark.slow
@pytest.mark.extended
def test_go_redis(run, program, tmp_path):
    (tmp_path / "main.go").write_text((PROGRAMS / "redis_counter.go").read_text())
    run(program("go"), "mod", "init", "example")
    run("go", "get", "github.com/redis/go-redis/v9@v9.7.3")
    assert run("go", "run", ".") == "1 <nil>\n"
