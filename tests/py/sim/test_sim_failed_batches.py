"""A multi-key operation tries every item, and raises if any has failed."""

import pickle

import dynakv
import pytest

KEYS = [f"k{number}" for number in range(600)]


@pytest.fixture
def sim():
    return dynakv.Simulation(5, seed=1)


@pytest.fixture(params=["blocking", "asyncio"])
def call(request, sim):
    """Return ``call(method, ...)``, whose calls share one session."""
    if request.param == "blocking":
        yield lambda method, *args, **named: getattr(sim.client("app"), method)(*args, **named)
        return
    sessions = []

    async def run(method, *args, **named):
        client = await sim.client_async("app")
        sessions.append(sessions[0] if sessions else client.session())
        sessions[0]._wakeup, sessions[0]._connection = client._wakeup, client._connection
        return await getattr(sessions[0], method)(*args, **named)

    yield lambda *args, **named: sim.run(run(*args, **named))


def lose_two_nodes(sim):
    """Return the keys that have lost their strict quorum."""
    sim.kill(0)
    sim.kill(1)
    sim.run_for(10)
    return {key for key in KEYS if {0, 1} <= set(sim.where(key))}


def failed(keys, outcomes):
    return {key for key, it in zip(keys, outcomes, strict=True) if isinstance(it, Exception)}


def test_a_put_many_stores_what_it_can_and_raises(sim, call):
    lost = lose_two_nodes(sim)
    with pytest.raises(dynakv.BatchError, match=f"^{len(lost)} of 600 puts failed; item") as raised:
        call("put_many", dict.fromkeys(KEYS, b"v"), sloppy=False)
    error = raised.value
    assert failed(KEYS, error.results) == lost
    assert error.__cause__ is next(it for it in error.results if isinstance(it, Exception))
    assert (error.in_doubt, error.retryable, error.__cause__.in_doubt) == (True, True, False)
    assert all(sim.client("reader").get_many(set(KEYS) - lost).values())
    twin = pickle.loads(pickle.dumps(error))
    assert (failed(KEYS, twin.results), type(twin.__cause__)) == (lost, type(error.__cause__))


@pytest.mark.parametrize("method", ["put_many", "delete_many", "get_many"])
def test_a_batch_that_applied_nothing_is_not_in_doubt(sim, call, method):
    lost = dict.fromkeys(lose_two_nodes(sim), b"v")
    with pytest.raises(dynakv.BatchError) as raised:
        call(method, lost, sloppy=False)
    assert not raised.value.in_doubt
    assert isinstance(raised.value.__cause__, dynakv.QuorumUnavailable)


def test_a_delete_many_removes_what_it_can_and_raises(sim, call):
    sim.client("writer").put_many(dict.fromkeys(KEYS, b"v"), w="all")
    lost = lose_two_nodes(sim)
    with pytest.raises(dynakv.BatchError, match="deletes failed; key b'k") as raised:
        call("delete_many", KEYS, sloppy=False)
    assert raised.value.in_doubt
    assert failed(KEYS, raised.value.results.values()) == lost
    assert not any(sim.client("reader").get_many(set(KEYS) - lost).values())


def test_an_unmet_condition_is_a_result(call):
    call("put", "taken", b"old")
    outcomes = call("put_many", [("taken", b"new"), ("free", b"1"), ("free", b"2")], if_absent=True)
    assert [type(each).__name__ for each in outcomes] == [
        "ConditionFailed",
        "PutResult",
        "ConditionFailed",
    ]
    with pytest.raises(dynakv.BatchError, match=r"^1 of 2 puts failed; item 1") as raised:
        call("put_many", {"taken": b"new", "k" * 5000: b""}, if_absent=True)
    assert isinstance(raised.value.__cause__, dynakv.KeyTooLarge)
    assert (raised.value.in_doubt, raised.value.retryable) == (False, False)


@pytest.mark.parametrize("reads_results", [False, True])
def test_a_failed_get_many_counts_as_seen_once_its_results_are_read(sim, call, reads_results):
    sim.client("writer").put("k", b"theirs", w="all")
    with pytest.raises(dynakv.BatchError) as raised:
        call("get_many", ["k", "k" * 5000])
    str(raised.value), repr(raised.value), pickle.dumps(raised.value)
    if reads_results:
        assert raised.value.results["k"].value == b"theirs"
    call("put", "k", b"mine")
    values = sorted(sim.client("reader").get("k").values)
    assert values == ([b"mine"] if reads_results else [b"mine", b"theirs"])


def test_a_batch_that_outlasts_its_client_reports_what_it_stored(cluster, key):
    kv = cluster.client(max_in_flight=10).bucket(key)
    start = kv._start_put

    def close_before_the_third_part(items, *arguments):
        if items[0][0] == b"k20":
            kv._connection.native.close()
        return start(items, *arguments)

    kv._start_put = close_before_the_third_part
    with pytest.raises(dynakv.BatchError) as raised:
        kv.put_many(dict.fromkeys(KEYS[:45], b"v"))
    assert raised.value.in_doubt
    assert isinstance(raised.value.__cause__, dynakv.ClosedError)
    assert failed(KEYS[:45], raised.value.results) == set(KEYS[20:45])
