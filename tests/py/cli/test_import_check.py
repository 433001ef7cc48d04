"""What the cluster would refuse ends an import before its first write."""

from __future__ import annotations

import json

import dynakv
import pytest
from dynakv._server.certificates import certify

pytestmark = pytest.mark.thorough

BUCKETS = {"typed": {"conflict": "crdt"}, "votes": {"conflict": "lww"}}
# More than one batch, in a bucket that is written first.
GOOD = [{"bucket": "a", "key": f"k{number}", "value": "v"} for number in range(600)]


def lines(records):
    keyed = (it if "sort_key" in it else {"key": "k"} | it for it in records)
    return "\n".join(json.dumps({"bucket": "z", "value": "v"} | it) for it in keyed)


def typed(kind, value, bucket="typed"):
    return [{"bucket": bucket, "value": value, "content_type": f"application/x-dynakv-{kind}"}]


@pytest.fixture(scope="module")
def limited():
    limits = {"value_bytes_max": 12 << 20, "sibling_count_max": 4}
    with dynakv.LocalCluster(1, storage="memory", buckets=BUCKETS, **limits) as cluster:
        yield cluster


ITEM = {"bucket": "votes", "partition_key": "für", "sort_key": "s"}
REFUSED = {
    "needs a crdt bucket; create 'z'": (2, typed("counter", 5, "z")),
    "not a counter": (2, typed("counter", "five")),
    "not a set": (2, typed("set", [1])),
    "100 years": (2, [{"expires_at": "9999-01-01T00:00:00Z"}]),
    "key s in collection für: bucket 'votes' has conflict='lww'": (2, [ITEM]),
    "64-bit": (1, typed("map", [["field", 2**63]])),
    "10,001 entries": (1, typed("set", list(map(str, range(10_001))))),
    "1,048,577 bytes": (1, typed("map", [["f", "x" * (2**20 - 9)], ["n", 1]])),
    "value_bytes_max is 12582912": (1, [{"value": "x" * (12 * 2**20 + 1)}]),
    "sibling limit": (1, [{"value": str(number)} for number in range(5)]),
    "more values for this key": (1, [{"value": letter * (11 << 20)} for letter in "abc"]),
}


@pytest.mark.parametrize("words", REFUSED)
def test_a_refusal_comes_before_the_first_write(limited, run_cli, words):
    exits, records = REFUSED[words]
    text = lines([*GOOD, *records])
    failed = run_cli("import", "--at", limited.addresses[0], stdin=text, exits=exits)
    assert words in failed.stderr
    assert "Nothing was imported" in failed.stderr
    assert list(limited.client().bucket("a").scan()) == []


def test_records_at_the_limits_are_imported(limited, run_cli):
    records = [{"key": "large", "value": "x" * (12 << 20)}]
    records += [{"value": str(number) * (5 << 20)} for number in range(4)]
    records += typed("map", [["f", "x" * (2**20 - 10)], ["n", 1]])
    records += [typed("set", list(map(str, range(10_000))))[0] | {"key": "set"}]
    done = run_cli("import", "--at", limited.addresses[0], "--timeout", 60, stdin=lines(records))
    assert "wrote 4 keys" in done.stdout


def test_a_missing_right_comes_before_the_first_write(run_cli):
    with dynakv.LocalCluster(1, storage="memory", tls=True, buckets=BUCKETS) as cluster:
        kv = cluster.client()
        kv.admin.grant("client", "admin")
        for bucket in ("a", "typed"):
            kv.admin.grant("ann", "write", buckets=bucket)
        kv.bucket("typed").counter("k").add(7)
        ann = certify(cluster.data_dir / "certificates", "ann", is_node=False)
        command = ("--tls", ann, "import", "--at", cluster.addresses[0])
        allowed = [*GOOD, *typed("counter", 1)]
        failed = run_cli(*command, stdin=lines([*allowed, {"bucket": "zoë"}]), exits=1)
        assert "ann may not write the bucket zoë" in failed.stderr
        assert list(kv.bucket("a").scan()) == []
        assert "wrote 600 keys" in run_cli(*command, stdin=lines(allowed)).stdout
        assert kv.bucket("typed").counter("k").get() == 7
