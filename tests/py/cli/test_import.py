"""import reads files as people have them, and refuses the rest with a line and a cause."""

from __future__ import annotations

import bz2
import gzip
import json
import lzma
import tracemalloc

import dynakv
import pytest

pytest.importorskip("typer")

from dynakv._import import check as _import_check
from dynakv._import import importer as _importer
from dynakv._import import records as _records
from dynakv._import import text_input as _text_input
from dynakv._import.doubts import Doubts

CONTENT = {b"a": ['Köln, "old"'.encode()], b"007": [b"1.50"]}
JSONL = '{"key": "a", "value": "Köln, \\"old\\""}\n{"key": "007", "value": "1.50"}\n'
OBJECTS = [json.loads(line) for line in JSONL.splitlines()]
CSV = 'key,value\na,"Köln, ""old"""\n007,1.50\n'


@pytest.fixture
def load(run_cli, key):
    return lambda data, *options, exits=0: run_cli(
        "import", "--bucket", key, *options, stdin=data, exits=exits
    )


@pytest.fixture
def stored(kv, key):
    return lambda: {found.key: sorted(found.values) for found in kv.bucket(key).scan()}


def records(tmp_path, data):
    path = tmp_path / "input"
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    doubts = Doubts(as_written=False)
    reader = _records.RecordReader(_records.Schema(bucket="b"), doubts)
    yield from reader.read("", _text_input.read_text(str(path), None), print)
    doubts.refuse()


TEXTS = {
    "JSON Lines": JSONL,
    "JSON Lines without a last line end": JSONL.strip(),
    "array": json.dumps(OBJECTS),
    "indented array": "\n" + json.dumps(OBJECTS, indent=2),
    "indented objects": "\n\n".join(json.dumps(each, indent=1) for each in OBJECTS),
    "concatenated files": JSONL.replace("\n", "\n\ufeff"),
    "CSV": CSV,
    "semicolons": 'sep=;\nKey;Value;\na;"Köln, ""old""";\n007;1.50;\n;;\n',
    "TSV": 'value\tnote\tkey\nKöln, "old"\t\ta\n1.50\t\t007\n',
    "title and empty rows": "Cities, by key\n\n,\n" + CSV.replace("\n", "\n\n,\n"),
    "repeated header": CSV.replace("007", "key,value\n007"),
    "files with marks in a row": CSV.replace("007", '\ufeff"Key","Value"\n007'),
    "spaces in the header": CSV.replace("key,value", " key , value"),
}
FORMS = [
    *(lambda text, name=name: text.encode(name) for name in ("utf-8-sig", "utf-16", "utf-32")),
    lambda text: text.encode("utf-16-be"),
    lambda text: text.replace("\n", "\r\n").encode(),
    lambda text: text.replace("\n", "\r").encode(),
    lambda text: gzip.compress(text.encode("utf-16")),
    lambda text: bz2.compress(text.encode()),
    lambda text: lzma.compress(text.encode(), preset=0),
]


@pytest.mark.parametrize("name", TEXTS)
def test_every_form_of_a_file_gives_the_same_keys(name, load, stored, tmp_path):
    load(TEXTS[name])
    assert stored() == CONTENT
    for form in FORMS:
        assert {each.key: [each.value] for each in records(tmp_path, form(TEXTS[name]))} == CONTENT


def test_json_values_are_stored_as_json(load, kv, key):
    values = ['{"b": [1, null], "a": true}', "null", "false", "0.10000000000000000001", "1e400"]
    load("".join(f'{{"key": {n}, "value": {value}}}\n' for n, value in enumerate(values)))
    found = [kv.bucket(key).get(str(n)).siblings[0] for n in range(len(values))]
    assert [each.raw.decode() for each in found] == ['{"b":[1,null],"a":true}', *values[1:]]
    assert {each.content_type for each in found} == {"application/json"}


@pytest.mark.parametrize(
    ("data", "options", "value"),
    [
        ("id;name;ttl\nk;Ann;x\n", ["--key-column", "id", "--value-column", "name"], b"Ann"),
        ("id|n\nk|1\n", ["--key-column", "id", "--whole-record"], b'{"id":"k","n":"1"}'),
        ('[{"n": 1, "id": "k"}]', ["--key-column", "id", "--whole-record"], b'{"n":1,"id":"k"}'),
        ('{"key": "k", "value": "a"}', ["--json-strings"], b'"a"'),
        (b"key,value\nk,\x80\n", ["--encoding", "cp1252"], "€".encode()),
        ('key\tvalue\nk\t"a" b\n', ["--no-quotes"], b'"a" b'),
        ("key:value\nk:a,b\n", ["--delimiter", ":"], b"a,b"),
        ('key,value\nk," a\r\nb "\n', [], b" a\r\nb "),
        ("key,value\nk,\n", [], b""),
        ("key\tvalue\nk\t\\N\n", ["--backslash-escapes"], b""),
        ('{"key": "k", "value": "v", "written_at": "2030", "context": "AA"}', [], b"v"),
        ('key,value,"a, b"\nk,  v,x\n', ["--value-column", "value"], b"  v"),
        (",key,,\n7,k,,x\n", ["--whole-record"], b'{"column 1":"7","key":"k","column 4":"x"}'),
        (",value\nk,v\n", ["--key-column", "column 1"], b"v"),
        ('key\tvalue\nk\t"a\nb"\n', [], b"a\nb"),
        ('{"key": "k", "value": "v", "note": null}', [], b"v"),
        ('{"id": {"S": "k"}, "value": "v"}', ["--key-column", "id.S"], b"v"),
        ("key_base64,value_base64\naw==,/wA=\n", [], b"\xff\0"),
    ],
)
def test_options_and_columns(data, options, value, load, stored):
    load(data, *options)
    assert stored() == {b"k": [value]}


GOOD = '{"key": "k", "value": "v"}\n'


@pytest.mark.parametrize(
    ("data", "words"),
    [
        (GOOD + '\n{"key": "k"}', "line 3: there is no field 'value'"),
        (GOOD + '{"key": null, "value": 1}', "line 2: the key ('key') is empty or null"),
        (GOOD + '{"key": [1], "value": 1}', "line 2: 'key' is an array"),
        (GOOD + '{"bucket": true, "key": "k", "value": 1}', "line 2: 'bucket' is true"),
        (GOOD + '{"key": "k", "value": NaN}', "line 2: NaN is not valid JSON"),
        (GOOD + '{"key": "k", "value": "\\ud800"}', "line 2: the value has a lone surrogate"),
        (GOOD + '{"key": "k", "key": "l", "value": 1}', "line 2: the field 'key' appears twice"),
        (GOOD + '{"key": "k", "value_base64": "?"}', "line 2: 'value_base64' is not valid Base64"),
        (GOOD + '{"key": "k", "value": "cut', "line 2: the file ends inside"),
        (GOOD + '{"key": "k", "value": 1\n' + GOOD, "line 2: invalid JSON"),
        (GOOD + "{'key': 'k'}", "line 2: invalid JSON"),
        (GOOD + "42", "line 2: expected a JSON object"),
        (GOOD + '{"value": ' + "[" * 200_000, "line 2: the JSON is nested too deeply"),
        (GOOD + '{"key": "' + "k" * 4097 + '", "value": 1}', "line 2: the key or prefix has 4097"),
        (GOOD + '{"key": "k", "value": 1, "expires_at": "2040-01-01"}', "line 2: 'expires_at'"),
        (GOOD + '{"key": "k", "value": 1, "ttl": -5}', "line 2: ttl is -5"),
        ("[\n" + GOOD, "line 3: expected ',' or ']' in the JSON array, but the file ends"),
        (GOOD.encode() * 900 + b'{"key": "\xe9"}', "line 901: byte 0xe9 is not valid utf-8"),
        (gzip.compress(GOOD.encode() * 900)[:-9], "cannot read it: Compressed file ended"),
        (b"PK\x03\x04\xfe", "line 1: byte 0xfe is not valid utf-8"),
        (GOOD + '{"Key": "k", "KEY": "l", "value": 1}', "line 2: both 'Key' and 'KEY' can mean"),
        ("key,value\na,1\nvalue,key\n2,b\n", "line 3: this header has another order"),
        (GOOD + '{"key": "l", "value": 1, "value_base64": "YQ=="}', "line 2: the record has both"),
        ("key,Value,VALUE\nk,a,b\n", "both 'Value' and 'VALUE' can mean"),
        (GOOD + '{"key": "l", "value": 1, "bucket_kind": "x"}', "line 2: 'bucket_kind' is 'x'"),
        (" key | value\n-----+------\n a   | b\n", "line 2: the header in line 1 has 2 columns"),
        ('key, value\na, "b, c"\n', "line 2: spaces surround a cell"),
        ("id,name\n1,Ann\n", "line 1: expected a CSV or TSV header"),
        ("key,value,key\n", "line 1: the header has the column 'key' twice"),
        ('key,value\nk,"a\nb"\nl,a,b\n', "line 4: the header in line 1 has 2 columns"),
        ("key,value\nk,v\nTotal: 1\n", "line 3: the header in line 1 has 2 columns"),
        ('key,value\nk,v\nl,"open\nm,v\n', "line 3: a quote is never closed"),
    ],
    ids=lambda each: each if isinstance(each, str) and len(each) < 70 else "",
)
def test_a_refusal_names_line_and_cause_and_writes_nothing(data, words, load, stored):
    assert words in load(data, exits=2).stderr
    assert stored() == {}


def test_what_is_skipped_is_reported(load):
    notes = load("Title\nkey,value\nk,v\nkey,value\n").stderr
    assert "header is in line 2" in notes
    assert "skipped line 4" in notes
    assert "has no records" in load("").stderr


def test_a_record_names_its_bucket_or_takes_the_option(run_cli, load, kv, key, stored):
    assert "line 1: the record has no bucket" in run_cli("import", stdin=GOOD, exits=2).stderr
    load(GOOD + json.dumps({"bucket": f"{key}-own", "key": "l", "value": "w"}))
    assert stored() == {b"k": [b"v"]}
    assert kv.bucket(f"{key}-own")["l"] == b"w"


def test_a_value_that_only_a_node_refuses_names_its_line(load, monkeypatch):
    monkeypatch.setattr(_import_check, "node_limits", lambda _: {})  # none has answered
    failed = load(f"key,value\nk,v\nlarge,{'x' * (9 << 20)}\n", exits=1)
    assert "line 3, key large: the value has 9437184 bytes" in failed.stderr
    assert "incomplete (1 key written)" in failed.stderr


REPEATED = "key,value\nk,1\nother,x\nk,2\nk,1\nk,3\n"


@pytest.mark.parametrize(
    ("rule", "values"), [("siblings", [b"1", b"2", b"3"]), ("first", [b"1"]), ("last", [b"3"])]
)
def test_repeated_keys(rule, values, load, stored):
    assert "repeated" in load(REPEATED, "--repeated", rule).stdout
    assert stored() == {b"k": values, b"other": [b"x"]}
    again = json.loads(load(REPEATED, "--repeated", rule, "--json").stdout)
    assert (again["written"], again["there_already"]) == (0, 2)
    load(REPEATED, "--repeated", rule, "--overwrite")
    assert stored()[b"k"] == values


def test_repeated_keys_can_be_refused(load, stored):
    refused = load(REPEATED, "--repeated", "error", exits=2)
    assert "line 6: the key k already appears in line 2" in refused.stderr
    assert stored() == {}


def test_a_bucket_without_siblings_drops_a_value_only_if_asked(run_cli, kv, key):
    command, table = ("import", "--bucket", "votes"), f"key,value\n{key},b\n{key},b\n{key},a\n"
    assert "--repeated last" in run_cli(*command, stdin=table, exits=2).stderr
    assert key not in kv.bucket("votes")
    assert "dropped 2 values" in run_cli(*command, "--repeated", "last", stdin=table).stdout
    assert kv.bucket("votes")[key] == b"a"


@pytest.mark.parametrize("pick", [1, 2, 3])
def test_a_second_import_leaves_a_resolved_key_alone(pick, run_cli, load, key, stored):
    load(REPEATED)
    run_cli("resolve", "k", "--bucket", key, "--pick", pick)
    resolved = stored()
    assert json.loads(load(REPEATED, "--json").stdout)["left_alone"] == 1
    assert stored() == resolved
    assert len(resolved[b"k"]) == 1


@pytest.mark.parametrize("writes", [0, 1, 2])
def test_a_second_import_completes_an_interrupted_key(writes, load, kv, key, monkeypatch):
    put, calls = _importer.Importer._put, []

    def failing(*arguments):
        if len(calls) == writes:
            raise dynakv.NoNodesAvailable("the cluster is gone")
        calls.append(put(*arguments))

    with monkeypatch.context() as patch:
        patch.setattr(_importer.Importer, "_put", failing)
        load(REPEATED, exits=1)
    load(REPEATED)
    siblings = kv.bucket(key).get("k").siblings
    assert sorted((each.raw, each.content_type) for each in siblings) == [
        (value, "") for value in (b"1", b"2", b"3")
    ]


def test_an_array_on_one_line_is_streamed(tmp_path):
    data = json.dumps([{"key": n, "value": ["é\n" * n, True, "x" * 20_000]} for n in range(400)])
    encoded = data.encode()
    tracemalloc.start()
    try:
        for n, record in enumerate(records(tmp_path, encoded)):
            assert json.loads(record.value)[:2] == ["é\n" * n, True]
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert n == 399
    assert peak < len(data) / 8


def test_a_token_may_straddle_the_read_window(tmp_path):
    tail = '", "value": [true, -1.5e3, "\\ud83d\\ude00", null]}'
    for shift in range(len(tail)):
        padding = " " * (
            _text_input.PIECE_CHARS - len('{"key": "k", "content_type": "", "ttl": "') - shift
        )
        (record,) = records(tmp_path, '{"key": "k", "content_type": "", "ttl": "' + padding + tail)
        assert record.value.decode() == '[true,-1.5e3,"😀",null]'


@pytest.mark.parametrize(
    ("text", "words", "keys"),
    [
        ("key;value;ttl\na;1;60\nb;2;360.000\n", "line 3: the 'ttl' would be 360 seconds", "ab"),
        ('{"key": "a", "value": "", "ttl": 1900000000}', "if it is a Unix time", "a"),
        (
            "key,value\nb ,2\n c,3\n",
            "line 2: the key 'b ' begins or ends with a space (and",
            ["b ", " c"],
        ),
        ("key, value\na, 1\n", "line 2: spaces surround a cell", "a"),
        ("a,1\nkey,value\nz,2\n", "line 1: this line has as many cells as the header", "z"),
        ('key\tvalue\na\t"1\nb\t2"\nc\t3\n', "line 2: a quoted cell spans lines", "ac"),
        ('key|value\na|"1\nb|2"\n', "--no-quotes", "a"),
        ("a,1\nc,\n\nkey,value\nz,2\n", "line 1: this line has as many cells", "z"),
        ("key,\tvalue\na,\tb\n", "line 2: spaces surround a cell", "a"),
        ("key\tvalue\na\tone\\ntwo\nb\t\\N\n", "backslashes (and likewise in 1", "ab"),
        ("key,value,ttl,note\na,1,60,x\n", "ignores the record's expiry", "a"),
        (",key,value\n7,a,1\n", "would be dropped: 'column 1'", "a"),
        ("key,value,total,context\na,1,2,3\n", "would be dropped: 'total', 'context'", "a"),
        ("key,value,Value\na,1,2\n", "would be dropped: 'Value'", "a"),
        ("key,sort_key,value\na,1,2\n", "would be dropped: 'sort_key'", "a"),
        ('{"key": "a", "value": {"rev": "1"}, "doc": {}}', "would be dropped: 'doc'", "a"),
    ],
)
def test_an_ambiguous_file_is_imported_only_as_written(load, stored, text, words, keys):
    refusal = load(text, exits=2).stderr
    assert words in refusal
    assert "--as-written" in refusal
    assert stored() == {}
    assert "warning" not in load(text, "--as-written").stderr
    assert set(stored()) == set(map(str.encode, keys))


@pytest.mark.parametrize(
    "text",
    ["key,value\na,1\nTotal,3\n", "key,value\n---,---\na,1\n", "key,value,ttl\na,1,30.125\nb,2,\n"],
)
def test_no_row_is_special(load, stored, text):
    assert load(text).stderr == ""
    assert len(stored()) == 2


def test_a_single_column_may_contain_its_own_name(load, stored):
    arguments = "word\napple\nword\n", "--key-column", "word", "--whole-record"
    assert "line 3: this row equals the header" in load(*arguments, exits=2).stderr
    load(*arguments, "--as-written")
    assert set(stored()) == {b"apple", b"word"}


def test_one_refusal_names_every_kind_of_doubt(load):
    refusal = load("key,value,note\na,1,x\n b,2,x\n", exits=2).stderr
    assert (
        "line 2: these fields would be dropped: 'note' (and likewise in 1 more record)" in refusal
    )
    assert "line 3: the key ' b'" in refusal
