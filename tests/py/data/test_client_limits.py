"""Length limits are enforced before anything is sent, and the sibling limit is announced early."""

from __future__ import annotations

import asyncio
import warnings

import dynakv
import pytest

from tests.batches import outcomes_of

LONG = "k" * 4097
HUGE = (16 << 20) + 1


@pytest.mark.parametrize(
    ("use", "error"),
    [
        (lambda kv: kv.scan(LONG), dynakv.KeyTooLarge),
        (lambda kv: kv.scan(after=LONG), dynakv.KeyTooLarge),
        (lambda kv: kv.admin.explain_tombstone(LONG), dynakv.KeyTooLarge),
        (lambda kv: kv.admin.explain_tombstone(""), dynakv.ConfigError),
        (lambda kv: kv.put("k", bytes(HUGE)), dynakv.ValueTooLarge),
        (lambda kv: kv.admin.backup("b" * 101), dynakv.ConfigError),
        (lambda kv: dynakv.connect("h" * 300 + ":1"), dynakv.ConfigError),
    ],
)
def test_input_past_a_limit_is_refused_and_no_connection_breaks(kv, use, error):
    with pytest.raises(error, match="bytes") as caught:
        use(kv)
    assert not caught.value.in_doubt
    assert kv._connection.native.counters()["disconnects"] == 0


def test_the_longest_key_works_as_prefix_and_as_cursor(kv, key):
    bucket = kv.bucket(key.ljust(255, "b"))
    bucket.put(LONG[:-1], b"v")
    assert [found.value for found in bucket.scan(LONG[:-1])] == [b"v"]
    assert list(bucket.scan(after=LONG[:-1])) == []


def test_in_a_batch_only_the_oversized_items_fail(kv, key):
    outcomes = outcomes_of(kv.put_many, {key: b"v", LONG: b"v", "huge": bytes(HUGE)})
    kinds = [dynakv.PutResult, dynakv.KeyTooLarge, dynakv.ValueTooLarge]
    assert list(map(type, outcomes)) == kinds
    assert list(map(type, outcomes_of(kv.get_many, [key, LONG]).values())) == [
        dynakv.GetResult,
        kinds[1],
    ]


def test_puts_from_new_sessions_warn_long_before_they_fail(kv, key):
    for _ in range(24):
        kv.session().put(key, b"same")
    with pytest.warns(dynakv.SiblingsWarning, match="25 or more siblings.*beyond 100") as told:
        kv.session()[key] = b"same"
    assert told[0].filename == __file__
    with warnings.catch_warnings(action="ignore"):
        for _ in range(75):
            kv.session().put(key, b"same")
    with pytest.raises(dynakv.TooManySiblings, match="100 siblings") as caught:
        kv.session().put(key, b"same")
    for message in (str(told[0].message), str(caught.value)):
        assert all(
            remedy in message for remedy in ("update()", "overwrite=True", "session", "crdt")
        )
    kv.session().put(key, b"new", overwrite=True)
    assert kv.get(key).values == [b"new"]


def test_tasks_and_commands_are_warned_by_the_configured_limit(run_cli):
    async def put_from_tasks(addresses):
        async with await dynakv.connect_async(addresses) as kv:

            async def put():
                await kv.put("k", b"v")

            await asyncio.create_task(put())
            with pytest.warns(dynakv.SiblingsWarning, match="beyond 3"):
                await asyncio.create_task(put())

    with dynakv.LocalCluster(1, storage="memory", sibling_count_max=3) as own:
        asyncio.run(put_from_tasks(own.addresses))
        warned = run_cli("put", "k", "v", "--at", own.addresses[0]).stderr
        refused = run_cli("put", "k", "v", "--at", own.addresses[0], exits=1).stderr
    assert "warning: key b'k' has 2 or more siblings" in warned
    assert "--overwrite" in warned
    assert "--overwrite" in refused
