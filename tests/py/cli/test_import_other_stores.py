"""import reads the exports of DynamoDB, MongoDB, Cassandra and etcd, or names the option for it."""

from __future__ import annotations

import json

import pytest

DYNAMODB = '{"Item":{"id":{"S":"a1"},"at":{"N":"7"},"x.y":{"S":"Köln"}}}\n'
MONGODB = '{"_id":{"$oid":"a1"},"name":"Ann"}\n'
ENTRIES = [
    {"key": "L2E=", "create_revision": 2, "mod_revision": 2, "version": 1, "value": "S8O2bG4="},
    {"key": "/w==", "create_revision": 3, "mod_revision": 3, "version": 1, "value": "/wA="},
    {"key": "L2VtcHR5", "create_revision": 4, "mod_revision": 4, "version": 1},
]
ETCD, CQLSH, ESCAPES = ["--format", "etcd"], ["--format", "cqlsh"], ["--backslash-escapes"]


def response(entries, **more):
    return json.dumps({"header": {"revision": 5}, "kvs": entries, "count": len(entries), **more})


def table(cell):
    return f"key,value\r\na1,{cell}\r\n"


@pytest.fixture
def load(run_cli, key):
    return lambda data, *options, exits=0: (
        run_cli("import", "--bucket", key, *options, stdin=data, exits=exits).stderr
    )


@pytest.fixture
def stored(kv, key):
    return lambda: {found.key: found.value for found in kv.bucket(key).scan()}


@pytest.mark.parametrize(
    ("text", "options", "value"),
    [
        (DYNAMODB, ["--key-column", "Item.id.S", "--value-column", "Item.x.y.S"], "Köln"),
        (DYNAMODB, ["--key-column", "item.ID.s", "--value-column", "Item.at"], '{"N":"7"}'),
        (MONGODB, ["--key-column", "_id.$oid", "--whole-record"], MONGODB.strip()),
        (
            '{"a":{"b":"nested"},"a.b":"a1","value":"v"}',
            ["--key-column", "a.b", "--as-written"],
            "v",
        ),
        (table(r'"say \"hi\""'), CQLSH, 'say "hi"'),
        (table(r"\"hi\" there"), CQLSH, '"hi" there'),
        (table(r'"a,\\nC:\\\\new\\xa0\\\\"'), CQLSH, "a,\nC:\\new\xa0\\"),
        (table(r'"say \"hi\""'), ESCAPES, 'say "hi"'),
        (table(r'"a,\nC:\\new\xa0\\"'), ESCAPES, "a,\nC:\\new\xa0\\"),
        (table(r"a\,b"), ESCAPES, "a,b"),
        (table(r"C:\new"), [], r"C:\new"),
        (table(r'"[""a\""b""]"'), [], r'["a\"b"]'),
    ],
)
def test_a_value_arrives_as_the_other_store_held_it(load, stored, text, options, value):
    assert load(text, *options) == ""
    assert stored() == {b"a1": value.encode()}


def test_a_partition_key_can_be_nested(load, kv, key):
    load(DYNAMODB, "--collection-column=Item.id.S", "--key-column=Item.at.N", "--whole-record")
    assert json.loads(kv.bucket(key).collection("a1").get("7").value) == json.loads(DYNAMODB)


@pytest.mark.parametrize("text", [response(ENTRIES), "\n".join(map(json.dumps, ENTRIES))])
def test_etcd_keys_and_values_are_decoded(load, stored, text):
    assert load(text, *ETCD) == ""
    assert stored() == {b"/a": "Köln".encode(), b"\xff": b"\xff\0", b"/empty": b""}


@pytest.mark.parametrize(
    ("text", "options", "words", "content"),
    [
        (json.dumps(ENTRIES[0]), [], "--format etcd", {b"L2E=": b"S8O2bG4="}),
        (table(r"say \"hi\""), [], "--format cqlsh", {b"a1": rb"say \"hi\""}),
        (table(r"a\\nb"), [], "--format cqlsh", {b"a1": rb"a\\nb"}),
        (response([ENTRIES[1] | {"lease": 7}]), ETCD, "lease", {b"\xff": b"\xff\0"}),
        (response(ENTRIES[1:2], more=True), ETCD, "--limit", {b"\xff": b"\xff\0"}),
        (response(ENTRIES[2:]), ETCD, "--keys-only", {b"/empty": b""}),
    ],
)
def test_a_doubtful_export_is_imported_only_as_written(load, stored, text, options, words, content):
    assert words in load(text, *options, exits=2)
    assert stored() == {}
    assert load(text, *options, "--as-written") == ""
    assert stored() == content


@pytest.mark.parametrize(
    ("text", "options", "words"),
    [
        (DYNAMODB, [], "the fields are: 'Item' (an object)"),
        (DYNAMODB, ["--key-column", "Item.at"], "its fields are: 'Item.at.N'"),
        ('{"a":{"id":"k","b":1},"value":1}', ["--key-column", "a.id"], "dropped: 'a'"),
        (DYNAMODB, ["--key-column", "Item.id.S.x"], "no field 'Item.id.S.x'"),
        (MONGODB.replace("oid", "uuid"), ["--key-column", "_id"], "its fields are: '_id.$uuid'"),
        ('{"Items":[{"id":{"S":"a1"}}],"Count":1}', [], "'Items' (an array), 'Count'"),
        (table(r'"say \"hi\""'), [], "--format cqlsh"),
        (table(r'"say, \"hi\""'), ["--no-quotes"], "--format cqlsh"),
        (table(r'"a\nb"'), CQLSH, "--backslash-escapes"),
        (table(r"C:\\dir"), CQLSH, "--backslash-escapes"),
        (table(r"C:\dir"), ESCAPES, "line 2"),
        (table("end\\"), ESCAPES, "line 2"),
        (table("v"), CQLSH + ESCAPES, "--backslash-escapes"),
        (response(ENTRIES), [], "--format etcd"),
        (json.dumps(ENTRIES), [], "--format etcd"),
        (response([{"key": "/a"}]), ETCD, "'key' is not Base64"),
        (response([{"key": "L2E=", "value": 1234}]), ETCD, "'value' is not Base64"),
        (response([1]), ETCD, "etcdctl get"),
        ('{"header":{},"members":[]}', ETCD, "etcdctl get"),
        (MONGODB, ETCD, "etcdctl get"),
        (response(ENTRIES), [*ETCD, "--whole-record"], "--format etcd"),
    ],
)
def test_an_error_names_the_remedy(load, stored, text, options, words):
    assert words in load(text, *options, exits=2)
    assert stored() == {}
