"""The setting resp_quorum."""

import dynakv
import pytest

from tests.resp_client import RespClient

BUCKET = {"conflict": "crdt", "n": 6, "r": "quorum", "w": "quorum", "sloppy": False}


@pytest.mark.parametrize("quorum", ["bucket", "local_quorum"])
def test_a_local_quorum_serves_without_the_other_datacenter(quorum):
    options = {"zones": ["dc1/r1", "dc2/r1"], "buckets": {"db0": BUCKET}, "resp_quorum": quorum}
    with (
        dynakv.LocalCluster(
            6, storage="memory", resp=True, resp_consistency="eventual", **options
        ) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        client.value("MSET", "old", 1, "gone", 2)
        assert client.value("WAIT", 1, 0) == (3 if quorum == "bucket" else 1)
        for lost in (1, 3, 5):
            cluster.kill(lost)
        cluster.wait_until(lambda: sum(it.connected for it in cluster.nodes[0].status().peers) == 2)
        expected = {
            "GET old": b"1",
            "SET k v": b"OK",
            "INCR n": 1,
            "SADD s a b": 2,
            "SREM s a": 1,
            "DEL gone": 1,
            "MGET k gone": [b"v", None],
            "SUNION s other": [b"b"],
            "SUNIONSTORE t s": 1,
        }
        if quorum == "bucket":
            for command in ("GET old", "SET k v"):
                assert client(*command.split())[1].startswith((b"TRYAGAIN", b"INDOUBT"))
            return
        assert {each: client.value(*each.split()) for each in expected} == expected
        assert client("SET", "lock", 1, "NX")[1].startswith((b"TRYAGAIN", b"INDOUBT"))
        assert client.value("KEYS", "o*") == [b"old"]


def test_other_values_are_refused():
    with pytest.raises(dynakv.ConfigError, match="local_quorum"):
        dynakv.NodeConfig(storage="memory", resp_quorum="nearby")
