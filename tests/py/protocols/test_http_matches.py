"""Queries of an index over HTTP."""

import json

import dynakv
import pytest

httpx = pytest.importorskip("httpx")


@pytest.fixture(scope="module")
def running():
    with dynakv.LocalCluster(4, storage="memory", http_api=True) as cluster:
        yield cluster


@pytest.fixture
def api(running):
    url = f"http://{running.http_addresses[0]}"
    with httpx.Client(base_url=url, trust_env=False, timeout=40) as client:
        yield client


@pytest.fixture(params=["siblings", "strong"])
def records(running, key, request):
    with running.client() as kv:
        kv.admin.create_bucket(key, conflict=request.param)
        kv.admin.create_index(key, "who,n")
        yield kv.bucket(key, codec=dynakv.json_codec)


def pages(api, bucket, **parameters):
    path = f"/v1/buckets/{bucket.name}/matches"
    found = [api.get(path, params={"index": "who,n", **parameters}).raise_for_status().json()]
    while found[-1]["next"]:
        found.append(api.get(found[-1]["next"]).raise_for_status().json())
    return [page["matches"] for page in found]


def test_pages_follow_each_other_and_their_contexts_replace(api, records):
    records.put_many({f"k{i}": {"who": ["ann", "bob"][i % 2], "n": i} for i in range(200)})
    found = pages(api, records, equal='["ann"]', start="10", reverse="true", limit=40)
    assert [len(page) for page in found] == [40, 40, 15]
    values = [json.loads(each["value"])["n"] for page in found for each in page]
    assert values == list(range(198, 9, -2))
    assert sum(map(len, pages(api, records, prefix='"b"'))) == 100
    first = found[0][0]
    path, headers = f"/v1/buckets/{records.name}/keys/k198", {"Dynakv-Context": first["context"]}
    api.put(path, content=b"{}", headers=headers).raise_for_status()
    assert records.get("k198").values == [{}]


def test_large_values_give_short_pages_without_a_gap(api, records):
    for i in range(12):
        records.put(f"k{i:02}", {"who": "ann", "n": i, "text": "x" * 900_000})
    found = pages(api, records)
    assert len(found) > 1
    assert [each["key"] for page in found for each in page] == [f"k{i:02}" for i in range(12)]


def test_a_record_with_many_entries_takes_one_response(api, records):
    records.put("k", {"who": "ann", "n": list(range(1000)), "text": "x" * 20_000})
    assert [len(page) for page in pages(api, records, limit=2)] == [1]


@pytest.mark.parametrize(
    ("parameters", "message"),
    [
        ({}, "index is required"),
        ({"index": "other"}, "no index"),
        ({"index": "who", "equal": "ann"}, "JSON array"),
        ({"index": "who", "equal": '[["ann"]]'}, "JSON array"),
        ({"index": "who", "start": "ann"}, "one JSON string"),
        ({"index": "who", "cursor": "AAAAAAAA"}, "cursor is malformed"),
    ],
)
def test_bad_parameters_are_named(api, parameters, message):
    answer = api.get("/v1/buckets/b/matches", params=parameters)
    assert (answer.status_code, message in answer.text) == (400, True)
