"""Entity tags, transactions and locks of the HTTP API."""

from concurrent.futures import ThreadPoolExecutor

import pytest

httpx = pytest.importorskip("httpx")


@pytest.fixture
def api(cluster):
    address = f"http://{cluster.http_addresses[0]}/v1/buckets"
    with httpx.Client(base_url=address, trust_env=False, timeout=30) as client:
        yield client


def test_reads_honour_entity_tags(api, key):
    path = f"/strong/keys/{key}"
    tag = api.put(path, content=b"1").headers["ETag"]
    assert api.get(path).headers["ETag"] == tag
    for name, value, status in [
        ("If-None-Match", tag, 304),
        ("If-None-Match", f'"1", W/{tag}', 304),
        ("If-None-Match", '"1"', 200),
        ("If-Match", f'"1", {tag}', 200),
        ("If-Match", f"W/{tag}", 412),
    ]:
        assert api.get(path, headers={name: value}).status_code == status, (name, value)


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
@pytest.mark.parametrize(
    ("name", "value", "if_present", "if_absent"),
    [
        ("If-Match", "{}", 204, 412),
        ("If-Match", "*", 204, 412),
        ("If-Match", '"1", {}', 204, 412),
        ("If-Match", '"1"', 412, 412),
        ("If-Match", '"0"', 412, 412),
        ("If-Match", '"99999999999999999999"', 412, 412),
        ("If-Match", "W/{}", 412, 412),
        ("If-Match", "17", 400, 400),
        ("If-None-Match", "*", 412, 204),
        ("If-None-Match", "W/{}", 412, 204),
        ("If-None-Match", '"1"', 204, 204),
    ],
)
def test_writes_honour_entity_tags(api, key, method, name, value, if_present, if_absent):
    path = f"/strong/collections/c/items/{key}"
    tag = api.put(path, content=b"old").headers["ETag"]
    headers = {name: value.format(tag)}
    assert api.request(method, path, headers=headers).status_code == if_present
    assert (api.get(path).content == b"old") == (if_present != 204)
    api.delete(path)
    assert api.request(method, path, headers=headers).status_code == if_absent


@pytest.mark.parametrize("prefix", ["/strong/collections/{}", "/single"])
def test_a_transaction(api, key, prefix):
    prefix = prefix.format(key)
    path = f"{prefix}/{'keys' if prefix == '/single' else 'items'}/{key}"
    tag = api.put(path + "a", content=b"1").headers["ETag"]
    body = {
        "conditions": [{"key": key + "a", "etag": tag}, {"key": key + "b", "etag": None}],
        "writes": [
            {"op": "delete", "key": key + "a"},
            {"op": "put", "key": key + "b", "value": "2", "ttl": 60, "content_type": "a/b"},
        ],
    }
    done = api.post(f"{prefix}/transaction", json=body).raise_for_status().json()
    got = api.get(path + "b")
    assert (got.text, got.headers["ETag"], got.headers["Content-Type"]) == (
        "2",
        done["etag"],
        "a/b",
    )
    assert api.get(path + "a").status_code == 404
    assert api.post(f"{prefix}/transaction", json=body).status_code == 412


@pytest.mark.parametrize(
    "body",
    [
        {},
        {"writes": {}},
        {"conditions": [{"key": "a"}]},
        {"conditions": [{"key": "a", "etag": "17"}]},
        {"writes": [{"op": "put", "key": "a", "value": "1"}, {"op": "put", "key": "b"}]},
        {"writes": [{"op": "put", "key": "a", "value": "1"}, {"op": "delete", "key": ""}]},
    ],
)
def test_a_malformed_transaction_writes_nothing(api, key, body):
    assert api.post(f"/strong/collections/{key}/transaction", json=body).status_code == 400
    assert api.get(f"/strong/collections/{key}/items").json()["items"] == []


def test_locks(api, kv, key):
    path = f"/strong/locks/{key}"
    assert api.get(path).status_code == 404
    first = api.post(path, params={"ttl": 100}).json()
    assert (api.get(path).json()["token"], first["ttl"]) == (first["token"], 100)
    assert kv.bucket("strong").lock(key).locked()
    assert api.post(path).json()["code"] == "lock_timeout"
    assert api.put(path, params={"token": first["token"], "ttl": 50}).json()["ttl"] == 50
    with ThreadPoolExecutor(1) as threads:
        waiter = threads.submit(api.post, path, params={"wait": 20})
        assert api.delete(path, params={"token": first["token"]}).status_code == 204
        assert int(waiter.result().json()["token"]) > int(first["token"])
    assert api.delete(path, params={"token": first["token"]}).json()["code"] == "lock_lost"
    for refused in (
        api.delete(path),
        api.post(path, params={"wait": 21}),
        api.put(path, params={"token": 1}, headers={"If-Match": "*"}),
        api.post(f"/default/locks/{key}"),
        api.post(f"/strong/locks/{'x' * 1025}"),
    ):
        assert refused.status_code == 400


def test_counters_and_listings(api, key):
    assert api.post(f"/single/counters/{key}", json={"add": 2}).json() == {"value": 2}
    assert api.get(f"/single/counters/{key}").json()["value"] == 2
    assert api.get("/single/keys", params={"prefix": key}).json()["keys"] == [key]
    tag = api.put(f"/strong/collections/{key}/items/a", content=b"1").headers["ETag"]
    assert api.get(f"/strong/collections/{key}/items").json()["items"][0]["etag"] == tag
