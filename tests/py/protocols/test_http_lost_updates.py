"""The HTTP API destroys no unread value, and reports no absence that it cannot confirm."""

import dynakv
import pytest

httpx = pytest.importorskip("httpx")
CONTEXT = "DynaKV-Context"


def api_of(cluster, node=0):
    return httpx.Client(base_url=f"http://{cluster.http_addresses[node]}/v1", trust_env=False)


@pytest.fixture(scope="module")
def api():
    buckets = {kind: {"conflict": kind} for kind in ("crdt", "strong")}
    with (
        dynakv.LocalCluster(3, storage="memory", buckets=buckets, http_api=True) as cluster,
        api_of(cluster) as client,
    ):
        yield client


@pytest.mark.parametrize(
    ("bucket", "method"), [("crdt", "PUT"), ("strong", "PUT"), ("strong", "DELETE")]
)
def test_a_context_is_a_condition_where_values_cannot_be_siblings(api, key, bucket, method):
    path = f"/buckets/{bucket}/keys/{key}"
    api.put(path, content=b"tea")
    old = api.get(path).headers[CONTEXT]
    new = api.put(path, content=b"eggs", headers={CONTEXT: old}).headers[CONTEXT]
    refused = api.request(method, path, headers={CONTEXT: old})
    assert (refused.status_code, refused.json()["in_doubt"]) == (412, False)
    operation = {"op": method.lower(), "bucket": bucket, "key": key, "context": old}
    operation |= {"value": "milk"} if method == "PUT" else {}
    assert (
        api.post("/batch", json={"operations": [operation]}).json()["results"][0]["status"] == 412
    )
    assert api.get(path).content == b"eggs"
    assert api.request(method, path, headers={CONTEXT: new}).status_code == 204


@pytest.mark.slow
def test_one_owner_serves_values_but_reports_no_absence():
    options = {"storage": "memory", "http_api": True, "buckets": {"crdt": {"conflict": "crdt"}}}
    with dynakv.LocalCluster(5, **options) as cluster:
        kv, layout = cluster.client(), cluster.layout()

        def with_one_owner(bucket):
            keys = (f"k{number}" for number in range(200))
            owners = {key: set(layout.owners(key.encode(), bucket.encode())) for key in keys}
            return [key for key, names in owners.items() if {"n0", "n1"} <= names]

        present, missing, *_ = with_one_owner("default")
        kv.put(present, b"v", w="all")
        cluster.kill(0)
        cluster.kill(1)
        with api_of(cluster, 2) as api:
            assert api.get(f"/buckets/default/keys/{present}").content == b"v"
            assert api.get(f"/buckets/default/keys/{missing}").status_code == 503
            assert api.head(f"/buckets/default/keys/{missing}").status_code == 503
            assert api.get(f"/buckets/crdt/sets/{with_one_owner('crdt')[0]}").status_code == 503
            get = {"op": "get", "bucket": "default", "key": missing}
            (result,) = api.post("/batch", json={"operations": [get]}).json()["results"]
            assert result["status"] == 503
            assert api.get(f"/buckets/default/keys/{missing}?r=1").status_code == 404
