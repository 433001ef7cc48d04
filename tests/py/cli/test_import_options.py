"""An import never ignores an option silently, and names each bucket that it wrote."""

import itertools
import json
import os
import subprocess
import sys

import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st

NUMBERS = itertools.count()
PROPERTY = settings(
    max_examples=30,
    deadline=None,
    database=None,
    print_blob=True,
    suppress_health_check=[HealthCheck.function_scoped_fixture],
)


def lines(records):
    return "\n".join(map(json.dumps, records))


@seed(1)
@PROPERTY
@given(
    rows=st.lists(
        st.tuples(st.sampled_from([None, "a", "b"]), st.booleans()), min_size=1, max_size=3
    ),
    has_ttl=st.booleans(),
    is_foreign=st.booleans(),
)
def test_an_option_applies_or_is_reported(run_cli, kv, rows, has_ttl, is_foreign):
    names = {name: f"options-{name}-{next(NUMBERS)}" for name in ("a", "b", "given")}
    records = [
        {"key": str(at), "value": "v", "bucket": names.get(own), "ttl": 9000 if expires else None}
        for at, (own, expires) in enumerate(rows)
    ]
    options = ["--ttl", 500] * has_ttl + ["--value-column", "value"] * is_foreign
    done = run_cli("import", "--bucket", names["given"], "--json", *options, stdin=lines(records))

    named = {own for own, _ in rows}
    expected = {}
    for at, (own, expires) in enumerate(rows):
        bucket = names["given" if is_foreign or len(named) == 1 else own or "given"]
        ttl = 9000 if expires and not is_foreign else 500 if has_ttl else None
        expected.setdefault(bucket, {})[b"%d" % at] = ttl and pytest.approx(ttl, abs=200)
    for name in names.values():
        assert {it.key: it.ttl for it in kv.bucket(name).scan()} == expected.get(name, {})
    assert json.loads(done.stdout)["buckets"] == {name: len(it) for name, it in expected.items()}
    assert ("--bucket has no effect" in done.stderr) == (names["given"] not in expected)
    is_ttl_unused = has_ttl and not is_foreign and all(expires for _, expires in rows)
    assert ("--ttl has no effect" in done.stderr) == is_ttl_unused


@seed(1)
@PROPERTY
@given(numbers=st.lists(st.decimals(0, 10**5, places=2), min_size=1, max_size=5, unique=True))
def test_numeric_sort_keys_keep_their_order_or_warn(run_cli, kv, key, numbers):
    for options in [], ["--sort-key-width", 6]:
        page = str(next(NUMBERS))
        text = lines({"page": page, "key": str(it), "value": str(it)} for it in numbers)
        done = run_cli(
            "import", "--bucket", key, "--collection-column", "page", *options, stdin=text
        )
        order = [it.value.decode() for it in kv.bucket(key).collection(page).range()]
        is_told = "--sort-key-width" in done.stderr
        assert is_told or order == [str(it) for it in sorted(numbers)]
        assert not (is_told and options)


def test_the_default_columns_of_items_get_the_same_warning_and_options(run_cli, kv, key):
    command = "import", "--bucket", key
    for kind in int, str:  # an export has strings
        items = lines({"partition_key": "p", "sort_key": kind(it), "value": ""} for it in (9, 10))
        assert ("--sort-key-width" in run_cli(*command, stdin=items).stderr) == (kind is int)
    run_cli(*command, "--hex-column=sort_key", stdin="partition_key,sort_key,value\nq,0x31,v\n")
    assert kv.bucket(key).collection("q")["1"] == b"v"


def test_blobs_are_decoded_or_reported(run_cli, kv, key):
    command, table = ("import", "--bucket", key, "--format", "cqlsh"), "key,value\n0x61,0xff00\n"
    assert "--hex-column value" in run_cli(*command, stdin=table).stderr
    assert run_cli(*command, "--hex-column=key", "--hex-column=value", stdin=table).stderr == ""
    assert {it.key: it.value for it in kv.bucket(key).scan()} == {
        b"0x61": b"0xff00",
        b"a": b"\xff\0",
    }


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (["--hex-column", "value"], "expects a form like 0x1f"),
        (["--sort-key-width", "3"], "needs --collection-column"),
        (["--sort-key-width", "3", "--collection-column", "value"], "without a sign"),
    ],
)
def test_what_an_option_cannot_convert_is_refused(run_cli, key, options, words):
    done = run_cli("import", "--bucket", key, *options, stdin="key,value\n-1,0xf\n", exits=2)
    assert words in " ".join(done.stderr.split())


@pytest.mark.parametrize("options", [["--no-quotes"], ["--json-strings", "--whole-record"]])
def test_an_option_without_effect_is_reported(run_cli, key, options):
    done = run_cli("import", "--bucket", key, *options, stdin=lines([{"key": "k", "value": "v"}]))
    assert f"{options[0]} has no effect" in done.stderr
    assert f"1 key in bucket '{key}'" in done.stdout


@pytest.mark.parametrize(("given", "is_ignored"), [("cp1252", True), ("UTF-16LE", False)])
def test_an_encoding_that_the_file_contradicts_is_reported(run_cli, key, given, is_ignored):
    table = "key,value\nk,v\n".encode("utf-16")
    done = run_cli("import", "--bucket", key, "--encoding", given, stdin=table)
    assert ("--encoding has no effect; the file is utf-16" in done.stderr) == is_ignored


@pytest.mark.parametrize("answer", ["y", "n"])
@pytest.mark.posix
def test_a_terminal_is_asked_before_a_bucket_is_ignored(cluster, kv, key, tmp_path, answer):
    file = tmp_path / "two.jsonl"
    file.write_text(lines({"bucket": key + it, "key": "k", "value": "v"} for it in "ab"))
    command = [sys.executable, "-m", "dynakv", "import", file, "--at", cluster.addresses[0]]
    ours, theirs = os.openpty()
    with open(ours, "r+b", buffering=0) as terminal, open(theirs, "rb"):
        terminal.write(f"{answer}\n".encode())
        streams = {"stdin": theirs, "stderr": theirs, "stdout": subprocess.DEVNULL}
        ended = subprocess.run([*command, "--bucket", key], **streams, check=False, timeout=60)
    assert (ended.returncode == 0) == ("k" in kv.bucket(key + "a")) == (answer == "y")


def test_the_ids_of_mongodb_are_unwrapped(run_cli, kv, key):
    text = lines(
        {"_id": it} for it in ({"$oid": "a"}, {"$numberInt": "1"}, {"$numberLong": "2"}, 3)
    )
    run_cli("import", "--bucket", key, "--key-column", "_id", "--whole-record", stdin=text)
    assert {it.key for it in kv.bucket(key).scan()} == {b"a", b"1", b"2", b"3"}


def test_several_files_are_one_input(run_cli, kv, key, tmp_path):
    first, second, broken = files = [tmp_path / name for name in ("1.csv", "2.jsonl", "3.csv")]
    first.write_text("key,value\na,1\nb,old\n")
    second.write_text(lines([{"key": "b", "value": "new"}]))
    broken.write_text("key,value\n,1\n")
    command = "import", "--bucket", key
    assert "3.csv: line 2" in run_cli(*command, *files, exits=2).stderr
    refusal = run_cli(*command, first, second, "--repeated", "error", exits=2).stderr
    assert "line 3 of file 1" in " ".join(refusal.split())
    assert not list(kv.bucket(key).scan())
    run_cli(*command, first, second, "--repeated", "last")
    assert {it.key: it.value for it in kv.bucket(key).scan()} == {b"a": b"1", b"b": b"new"}
