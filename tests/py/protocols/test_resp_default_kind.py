"""New Redis databases are strong, and existing ones keep their kind."""

import dynakv
import pytest

from tests.resp_client import RespClient


def kind_of(cluster, bucket):
    with cluster.client() as kv:
        return kv.admin.buckets()[bucket].conflict


@pytest.mark.parametrize("conflict", ["siblings", "crdt"])
def test_a_new_database_is_strong(conflict):
    with (
        dynakv.LocalCluster(1, storage="memory", resp=True, conflict=conflict) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        assert client.value("GET", "k") is None
        client.value("SET", "k", 1)
        assert kind_of(cluster, "db0") == "strong"


@pytest.mark.parametrize("conflict", ["siblings", "crdt"])
@pytest.mark.parametrize(
    ("commands", "reply"),
    [
        (["INCR k"], 2),
        (["GET k"], b"1"),
        (["MULTI", "GET k", "EXEC"], [b"1"]),
        (["MULTI", "INCR k", "EXEC"], [2]),
        (["FLUSHDB"], b"OK"),
    ],
)
def test_an_eventual_database_stays_eventual(tmp_path, conflict, commands, reply):
    """Where crdt is the default policy, the layout does not list the database."""
    settings = {"data_dir": tmp_path, "resp": True, "conflict": conflict, "durability": "os"}
    with (
        dynakv.LocalCluster(1, resp_consistency="eventual", **settings) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        client.value("SET", "k", 1)
    with (
        dynakv.LocalCluster(1, **settings) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        assert [client.value(*each.split()) for each in commands][-1] == reply
        client.value("SET", "other", 1)
        assert kind_of(cluster, "db0") == "crdt"


def test_a_transaction_reads_a_bucket_of_the_default_policy():
    with (
        dynakv.LocalCluster(1, storage="memory", resp=True) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        cluster.client().bucket("db0").put("k", b"v")
        replies = [client.value(*each.split()) for each in ("GET k", "MULTI", "GET k", "EXEC")]
        assert replies == [b"v", b"OK", b"QUEUED", [b"v"]]


@pytest.mark.parametrize("settings", [{}, {"resp_consistency": "strong"}])
def test_a_local_quorum_needs_eventual_databases(settings):
    with pytest.raises(dynakv.ConfigError, match=r"resp_quorum has no effect.*resp_consistency"):
        dynakv.NodeConfig(storage="memory", resp_quorum="local_quorum", **settings)
