"""A cluster that serves the Redis protocol and the HTTP API."""

import shutil
import sys
from pathlib import Path

import dynakv
import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[3]))

from tests.resp_client import RespClient


@pytest.fixture(scope="session")
def served():
    """Yield four nodes, so that every key has a node that does not own it."""
    buckets = {"typed": {"conflict": "crdt"}, "votes": {"conflict": "lww"}}
    with dynakv.LocalCluster(4, storage="memory", buckets=buckets, resp=True, http_api=True) as it:
        yield it


@pytest.fixture
def resp(served):
    """Yield a connection to an empty database 0."""
    with RespClient(served.resp_addresses[0]) as client:
        assert client("FLUSHALL") == ("+", b"OK")
        yield client


@pytest.fixture
def redis_url(served, resp):
    return f"redis://{served.resp_addresses[1]}"


@pytest.fixture
def program():
    """Return a function that finds a program, or skips the test."""
    return lambda name: shutil.which(name) or pytest.skip(f"./dev test --all installs {name}")
