"""Sessions and class codecs with old releases of the libraries whose internals they read."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = Path(__file__).parents[1]
RELEASES = {
    "oldest": "fastapi==0.110.0 starlette==0.36.3 anyio==3.6.2 django==5.0 asgiref==3.7.2 "
    "httpx==0.27.0 pydantic==2.11.0 msgspec==0.19.0 sse-starlette==2.1.0",
    # AnyIO 4 runs jobs differently, and asgiref 3.13 is the last that does not name their task.
    "between": "fastapi==0.115.3 starlette==0.41.0 anyio==4.4.0 asgiref<3.14 sse-starlette==2.1.3",
    # Later releases refer to a job's task weakly.
    "strong reference": "asgiref==3.14.0",
}


@pytest.mark.extended
@pytest.mark.parametrize("releases", RELEASES)
def test_sessions_and_codecs_work(tmp_path, releases):
    pip = [sys.executable, "-m", "pip", "install", "-q", "--target", tmp_path]
    subprocess.run([*pip, *RELEASES[releases].split()], check=True, capture_output=True)
    files = [TESTS / "data/test_scopes.py", TESTS / "data/test_request_sessions.py"]
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:schemathesis", "-p", "no:anyio"]
    ended = subprocess.run(
        [*command, *files, TESTS / "values"],
        env=os.environ | {"PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
