"""Commands and durations that users know from other stores work, or show the right call."""

from __future__ import annotations

import sys

import pytest

pytest.importorskip("typer")


def test_delete_is_del(run_cli, kv, key):
    run_cli("put", key, "v")
    run_cli("delete", key)
    assert not kv.get(key).exists


@pytest.mark.parametrize("words", [[], ["user:*", "--bucket", "b"]])
def test_keys_shows_the_right_call(run_cli, words):
    assert "dynakv scan" in run_cli("keys", *words, exits=2).stderr


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("90", 90), ("1e3", 1000), ("250ms", 0.25), ("5m", 300), ("1h30m5s", 5405), ("1.5d", 129600)],
)
def test_a_duration_is_seconds_or_has_units(text, seconds):
    from dynakv.cli._shared._durations import parse_duration

    assert parse_duration(text) == seconds


def test_every_ttl_takes_units(run_cli, kv, key):
    def assert_days(days, name, bucket="default"):
        assert round(kv.session().bucket(bucket).get(name).ttl / 86400) == days

    run_cli("put", key, "a", "--ttl", "2d")
    assert_days(2, key)
    run_cli("put", key, "b")
    run_cli("resolve", key, "--pick", 1, "--ttl", "3d")
    assert_days(3, key)
    kv.admin.create_bucket(key, conflict="strong")
    run_cli("import", "--bucket", key, "--ttl", "4d", stdin="key,value\nk,v")
    assert_days(4, "k", key)
    run_cli("expire", "k", "5d", "--bucket", key)
    assert_days(5, "k", key)
    run_cli("lock", "l", "--bucket", key, "--ttl", "5m", "--wait", "1m", "--", sys.executable, "-V")
    run_cli("lock", "l", "--bucket", key, "--ttl", "500ms", "--", "true", exits=2)


@pytest.mark.parametrize("text", ["5M", "5 minutes", "1h30", "m", ""])
@pytest.mark.parametrize(
    "words", ["put k v --ttl", "resolve k --ttl", "import --ttl", "lock k true --ttl", "expire k"]
)
def test_a_bad_duration_shows_good_ones(run_cli, words, text):
    assert "1h30m" in run_cli(*words.split(), text, exits=2).stderr
