"""An import never ignores an option silently, and names each bucket that it wrote."""

import itertools
import json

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
    named = {own for own, _ in rows}
    is_unused = named == {"a", "b"} and not is_foreign
    command = "import", "--bucket", names["given"], "--json", *options
    done = run_cli(*command, stdin=lines(records), exits=2 if is_unused else 0)
    if is_unused:
        assert "--bucket applies to no record" in done.stdout
        assert not any(list(kv.bucket(name).scan()) for name in names.values())
        return

    expected = {}
    for at, (own, expires) in enumerate(rows):
        bucket = names["given" if is_foreign or len(named) == 1 else own or "given"]
        ttl = 9000 if expires and not is_foreign else 500 if has_ttl else None
        expected.setdefault(bucket, {})[b"%d" % at] = ttl and pytest.approx(ttl, abs=200)
    for name in names.values():
        assert {it.key: it.ttl for it in kv.bucket(name).scan()} == expected.get(name, {})
    assert json.loads(done.stdout)["buckets"] == {name: len(it) for name, it in expected.items()}
    is_ttl_unused = has_ttl and not is_foreign and all(expires for _, expires in rows)
    assert ("--ttl has no effect" in done.stderr) == is_ttl_unused


@seed(1)
@PROPERTY
@given(numbers=st.lists(st.decimals(0, 10**5, places=2), min_size=1, max_size=5, unique=True))
def test_numeric_sort_keys_keep_their_order_or_are_refused(run_cli, kv, key, numbers):
    has_one_width = len({len(str(it)) for it in numbers}) == 1
    for options in [], ["--sort-key-width", 6]:
        page, is_clear = str(next(NUMBERS)), bool(options) or has_one_width
        text = lines({"page": page, "key": str(it), "value": str(it)} for it in numbers)
        command = "import", "--bucket", key, "--collection-column", "page", *options
        done = run_cli(*command, stdin=text, exits=0 if is_clear else 2)
        order = [it.value.decode() for it in kv.bucket(key).collection(page).range()]
        assert order == [str(it) for it in sorted(numbers) if is_clear]
        assert ("--sort-key-width" in done.stderr) != is_clear


def test_the_default_columns_of_items_get_the_same_checks_and_options(run_cli, kv, key):
    command = "import", "--bucket", key
    for kind, exits in (int, 2), (str, 0):  # an export has strings
        items = lines({"partition_key": "p", "sort_key": kind(it), "value": ""} for it in (9, 10))
        run_cli(*command, stdin=items, exits=exits)
    run_cli(*command, "--hex-column=sort_key", stdin="partition_key,sort_key,value\nq,0x31,v\n")
    assert kv.bucket(key).collection("q")["1"] == b"v"


def test_blobs_are_decoded_or_refused(run_cli, kv, key):
    command, table = ("import", "--bucket", key, "--format", "cqlsh"), "key,value\n0x61,0xff00\n"
    assert "--hex-column value" in run_cli(*command, stdin=table, exits=2).stderr
    assert run_cli(*command, "--hex-column=key", "--hex-column=value", stdin=table).stderr == ""
    assert {it.key: it.value for it in kv.bucket(key).scan()} == {b"a": b"\xff\0"}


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


@pytest.mark.parametrize(("given", "exits"), [("cp1252", 2), ("klingon", 2), ("UTF-16LE", 0)])
def test_an_encoding_that_the_file_contradicts_is_refused(run_cli, kv, key, given, exits):
    table = "key,value\nk,v\n".encode("utf-16")
    run_cli("import", "--bucket", key, "--encoding", given, stdin=table, exits=exits)
    assert ("k" in kv.bucket(key)) == (exits == 0)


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
