"""The changes of a bucket over HTTP."""

from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest

httpx = pytest.importorskip("httpx")


@pytest.fixture(scope="module")
def running():
    with dynakv.LocalCluster(5, storage="memory", http_api=True) as cluster:
        yield cluster


@pytest.fixture
def api(running):
    url = f"http://{running.http_addresses[0]}"
    with httpx.Client(base_url=url, trust_env=False, timeout=40) as client:
        yield client


@pytest.fixture
def admin(running):
    with running.client() as kv:
        yield kv.admin


@pytest.fixture
def bucket(running, admin, key):
    admin.create_bucket(key, feed="1MiB")
    with running.client() as kv:
        yield kv.bucket(key)


def batches(api, path):
    """Return the responses until one has caught up."""
    found = [api.get(path).raise_for_status().json()]
    while not found[-1]["caught_up"]:
        found.append(api.get(found[-1]["next"]).raise_for_status().json())
    return found


def changes_in(found):
    return [change for batch in found for change in batch["changes"]]


def test_one_node_delivers_the_keys_of_all_in_full_batches(api, bucket):
    bucket.put_many({f"k{i}": b"old" for i in range(250)}, w="all")
    found = batches(api, f"/v1/buckets/{bucket.name}/changes")
    assert [batch["reset"] for batch in found[:2]] == [True, False]
    assert sorted(it["key"] for it in changes_in(found)) == sorted(f"k{i}" for i in range(250))
    assert max(len(batch["changes"]) for batch in found) <= 100
    bucket.delete("k1", w="all")
    bucket.collection("c").put(b"\xff", b"item", w="all")
    later = batches(api, found[-1]["next"])
    deleted, item = sorted(changes_in(later), key=lambda it: it["exists"])
    assert (deleted["key"], deleted["exists"], "value" in deleted) == ("k1", False, False)
    assert (item["collection"], item["key"], item["value"]) == ("c", {"base64": "/w=="}, "item")
    assert later[-1]["missing"] == []
    assert not any(bucket.changes(later[-1]["cursor"], follow=False))


def test_a_member_that_is_down_does_not_shorten_the_batches():
    buckets = {"b": {"feed": "1MiB"}}
    with dynakv.LocalCluster(3, storage="memory", http_api=True, buckets=buckets) as cluster:
        cluster.client().bucket("b").put_many({f"k{i}": b"" for i in range(200)}, w="all")
        cluster.kill(2)
        with httpx.Client(base_url=f"http://{cluster.http_addresses[0]}", trust_env=False) as api:
            found = batches(api, "/v1/buckets/b/changes")
    assert [len(batch["changes"]) for batch in found[:3]] == [0, 100, 100]
    assert found[-1]["missing"] == ["n2"]


def test_a_request_waits_for_a_change(running, api, bucket, wait_until):
    path = batches(api, f"/v1/buckets/{bucket.name}/changes?existing=false")[-1]["next"]
    assert api.get(path + "&wait=0.2").json()["changes"] == []
    pages = running.nodes[1].metrics()["feed_pages"]
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(api.get, path + "&wait=25")
        wait_until(lambda: running.nodes[1].metrics()["feed_pages"] > pages + 1)
        bucket.put("k", b"v")
        assert [it["value"] for it in waiting.result().json()["changes"]] == ["v"]


def test_errors_name_their_cause(api, admin, bucket):
    path = f"/v1/buckets/{bucket.name}/changes"
    for query in ("cursor=abc", "cursor=", "wait=26", "wait=nan", "limit=0", "existing=maybe"):
        assert api.get(f"{path}?{query}").status_code == 400, query
    assert "--feed 64MiB" in api.get("/v1/buckets/plain/changes").json()["detail"]
    following = batches(api, path)[-1]["next"]
    admin.clear_bucket(bucket.name)
    expired = api.get(following)
    assert (expired.status_code, expired.json()["code"]) == (410, "cursor_expired")


def test_the_metrics_show_each_journal(api, bucket):
    bucket.put_many({f"k{i}": b"" for i in range(100)}, w="all")
    lines = dict(it.rsplit(" ", 1) for it in api.get("/metrics").text.splitlines() if it[0] != "#")
    label = f'{{bucket="{bucket.name}"}}'
    assert int(lines[f"dynakv_feed_journal_bytes{label}"]) > 0
    assert int(lines[f"dynakv_feed_journal_oldest_timestamp_seconds{label}"]) > 1_700_000_000
