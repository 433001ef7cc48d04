"""Clusters, places and helpers for the tests of backups."""

from __future__ import annotations

import itertools
from contextlib import ExitStack
from datetime import UTC, datetime

import dynakv
import pytest
from dynakv._backup import key_restore, writer

_numbers = itertools.count()


@pytest.fixture(autouse=True)
def small_scale(monkeypatch):
    """Make each page of a scan a chunk, and skip a restore's wait for slow writers."""
    monkeypatch.setattr(writer, "CHUNK_BYTES", 1)
    monkeypatch.setattr(key_restore, "SETTLE_S", 0.0)


@pytest.fixture
def new_cluster():
    """Return ``new_cluster(nodes=1, **settings)``: a cluster in memory, and a client of it."""
    with ExitStack() as stack:

        def start(nodes=1, **settings):
            settings.setdefault("storage", "memory")
            cluster = stack.enter_context(dynakv.LocalCluster(nodes, **settings))
            return cluster, cluster.client(options=dynakv.RequestOptions(timeout=30))

        yield start


@pytest.fixture
def filled(new_cluster):
    """Return a client of one node with enough keys for several chunks."""
    _, kv = new_cluster(buckets={"votes": {"conflict": "lww"}})
    kv.put_many({f"k{i}": b"%d" % i for i in range(700)})
    kv.bucket("votes").put_many({f"v{i}": b"yes" for i in range(10)})
    return kv


@pytest.fixture
def content():
    """Return ``content(client)``: every value with its content type and expiry."""
    never = datetime.max.replace(tzinfo=UTC)

    def read(kv):
        everything = {
            (name, found.key): sorted(
                (each.raw, each.content_type, each.expires_at or never) for each in found.siblings
            )
            for name in kv.buckets()
            for found in kv.with_options(timeout=30).session().bucket(name).scan()
        }
        assert everything, "two empty results would be equal"
        return everything

    return read


@pytest.fixture
def s3(s3_server, monkeypatch):
    """Return the URL of an unused prefix, with boto3 configured for the test server."""
    monkeypatch.delenv("AWS_PROFILE", raising=False)
    for name, value in s3_server.environment.items():
        monkeypatch.setenv(name, value)
    return f"s3://backups/test {next(_numbers)}/ü"


@pytest.fixture(params=["directory", "s3"])
def store(request, tmp_path):
    """Return an empty store of each kind."""
    if request.param == "directory":
        return dynakv.BackupStore(tmp_path / "safe" / "place")
    url = request.getfixturevalue("s3")
    return dynakv.BackupStore(url, s3_client=request.getfixturevalue("s3_server").client())


@pytest.fixture
def interrupt():
    """Return ``interrupt(client, store, name=None)``: a backup that ends after 500 keys."""

    def stop(stage, done, _total):
        if stage == "backing up" and done >= 500:
            raise KeyboardInterrupt

    def run(kv, store, name=None):
        with pytest.raises(KeyboardInterrupt):
            kv.admin.backup_to(store, name, on_progress=stop)

    return run
