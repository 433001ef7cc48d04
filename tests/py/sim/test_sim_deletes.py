"""What a delete removes when its session is out of date, and what it reports."""

import asyncio
import pickle

import dynakv
import pytest

from tests.batches import outcomes_of


@pytest.fixture
def sim():
    return dynakv.Simulation(5, seed=1, buckets={it: {"conflict": it} for it in KINDS})


KINDS = ["siblings", "lww", "crdt", "strong"]


@pytest.fixture(params=["delete", "delete_many"])
def delete(request):
    def in_a_batch(kv, **options):
        try:
            return kv.delete_many(["k"], **options)["k"]
        except dynakv.BatchError as error:
            assert error.in_doubt == error.__cause__.in_doubt  # noqa: PT017
            raise error.results["k"] from None

    return in_a_batch if request.param == "delete_many" else lambda kv, **it: kv.delete("k", **it)


@pytest.mark.parametrize("handle", [lambda kv: kv, lambda kv: kv.collection("c")])
def test_a_session_without_a_live_value_reads_first(sim, delete, handle):
    filler, kv = handle(sim.client("filler")), handle(sim.client("app"))
    assert not kv.get("k").exists
    for _ in range(3):
        filler.put("k", b"page")
        result = delete(kv)
        assert (result.survivors, result.strict) == (0, True)
        assert "k" not in filler


def fail_a_condition(kv):
    kv.get("k")
    with pytest.raises(dynakv.ConditionFailed):
        kv.put("k", b"refused", if_absent=True)


@pytest.mark.parametrize("handle", [lambda kv: kv, lambda kv: kv.collection("c")])
@pytest.mark.parametrize(
    "access", [lambda kv: None, lambda kv: kv.update("k", bytes.upper), fail_a_condition]
)
def test_a_session_that_last_wrote_reads_first(sim, delete, handle, access):
    kv, other = handle(sim.client("app")), handle(sim.client("other"))
    kv.put("k", b"mine")
    access(kv)
    other.update("k", lambda old: old + b", refreshed")
    assert delete(kv).survivors == 0
    assert not other.get("k", r="all").exists


@pytest.mark.parametrize(
    "read",
    [
        lambda kv: kv.get("k"),
        lambda kv: kv.get_value("k"),
        lambda kv: kv.get_many(["k"]),
        lambda kv: list(kv.scan()),
    ],
)
def test_a_value_that_survives_a_delete_after_a_read_is_an_error(sim, delete, read):
    kv = sim.client("app")
    kv.put("k", b"mine")
    read(kv)
    sim.client("other").put("k", b"theirs", w="all")
    with pytest.raises(dynakv.ConditionFailed, match="delete again") as raised:
        delete(kv)
    assert (raised.value.in_doubt, raised.value.result) == (True, None)
    assert sim.client("reader").get("k").values == [b"theirs"]
    delete(kv)
    assert "k" not in sim.client("reader")


def test_explicit_sessions_and_contexts_stay_exact_and_silent(sim, delete):
    kv = sim.client("app")
    session = kv.session()
    context = session.put("k", b"mine").context
    delete(session)
    sim.client("other").put("k", b"theirs", w="all")
    assert delete(session).survivors == kv.delete("k", context=context).survivors == 1
    assert pickle.loads(pickle.dumps(delete(session))).survivors == 1
    with pytest.raises(dynakv.ConfigError, match="context"):
        kv.delete("k", context=context, overwrite=True)
    assert kv["k"] == b"theirs"


@pytest.mark.parametrize("kind", KINDS)
def test_overwrite_removes_unread_values(sim, delete, kind):
    mine, other = sim.client("app").session().bucket(kind), sim.client("other").bucket(kind)
    mine.put("k", b"mine")
    other.put("k", b"theirs")
    assert delete(mine, overwrite=True).survivors == 0
    assert "k" not in other


@pytest.mark.parametrize("fault", ["kill", "pause"])
@pytest.mark.parametrize("count", [1, 3])
def test_only_a_session_that_knows_a_value_goes_on_if_the_read_fails(sim, delete, fault, count):
    kv = sim.client("app")
    kv.put("k", b"v")
    for node in sim.where("k")[:count]:
        getattr(sim, fault)(node)
    assert not delete(kv, r="all").strict
    for overwrite in False, True:
        with pytest.raises((dynakv.QuorumError, dynakv.RequestTimeout)) as raised:
            delete(kv, r="all", overwrite=overwrite)
        assert not raised.value.in_doubt


@pytest.mark.parametrize("seed", range(1, 5))
def test_each_of_many_repeated_deletes_ends_in_time_under_faults(seed):
    sim = dynakv.Simulation(5, seed=seed)
    kv, keys = sim.client("app"), [f"k{number}" for number in range(250)]
    kv.put_many(dict.fromkeys(keys, b"v"))
    sim.start_faults()
    for _ in range(8):
        sim.run_for(2)
        begun = sim.now
        outcomes = outcomes_of(kv.delete_many, keys, r="all", timeout=1)
        assert sim.now - begun <= 1.001
        errors = [each for each in outcomes.values() if isinstance(each, dynakv.DynakvError)]
        assert all(each.retryable for each in errors)


def test_the_async_client_does_the_same(sim):
    async def main():
        kv, other = await sim.client_async("app"), await sim.client_async("other")
        for delete in kv.delete, lambda key, **options: kv.delete_many([key], **options):
            await kv.put("k", b"mine")
            await kv.get("k")
            await other.put("k", b"theirs", w="all")
            with pytest.raises((dynakv.ConditionFailed, dynakv.BatchError)) as raised:
                await delete("k")
            assert raised.value.in_doubt
            await delete("k")
            assert not (await other.get("k")).exists
            await kv.put("k", b"mine")
            await other.put("k", b"theirs")
            await delete("k")
            assert not (await other.get("k")).exists

    sim.run(main())


def test_a_client_without_sessions_is_told_of_survivors(sim):
    async def refresh(kv):
        while True:
            await kv.put("k", b"again", overwrite=True)

    async def main():
        kv = await dynakv.connect_async(sessions=False)
        rivals = [asyncio.create_task(refresh(await dynakv.connect_async())) for _ in range(8)]
        await asyncio.sleep(0.1)
        outcomes = await asyncio.gather(
            *(kv.delete("k") for _ in range(20)), return_exceptions=True
        )
        for rival in rivals:
            rival.cancel()
        return outcomes

    outcomes = sim.run(main())
    errors = [each for each in outcomes if isinstance(each, dynakv.ConditionFailed)]
    assert errors
    assert all(each.in_doubt for each in errors)
    assert not any(each.survivors for each in outcomes if each not in errors)
