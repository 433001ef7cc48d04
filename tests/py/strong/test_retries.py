"""A strong write gets its whole timeout, and its retries never apply it twice."""

import contextlib

import dynakv
import pytest

STRONG = {"conflict": "strong"}


@pytest.mark.parametrize("via", [None, 3])
def test_writes_succeed_while_their_reading_of_the_proposers_clock_ages(via):
    places = {"zones": ["a/r", "b/r", "c/r", "d/r"], "distance": 0.005}
    sim = dynakv.Simulation(4, seed=1, timeout=0.25, buckets={"default": STRONG}, **places)
    kv, started = sim.client(via=via), []
    while sim.now < 10:  # a reading is used up after 15 timeouts
        started += [kv.start_put(key, b"v") for key in "abcd"]
        sim.run_for(0.009)
    sim.run_for(1)
    assert len({each.result().context for each in started}) == len(started)


def _write_without_reply(sim):
    """Return an applied put whose client is cut off before the reply."""
    writer = sim.client("writer")
    writer.put("k", b"first")
    sim.hold([0, 1, 2], "writer", 0.1)
    pending = writer.start_put("k", b"old", timeout=60)
    sim.run_for(0.05)
    sim.partition([0, 1, 2], "writer")
    return pending


@pytest.mark.parametrize("single_partition", [False, True])
@pytest.mark.parametrize("change", ["clear", "drop", "drop and create", "clear another"])
def test_a_write_is_not_repeated_after_its_bucket_was_emptied(single_partition, change):
    name = "default"
    sim = dynakv.Simulation(
        3, seed=1, buckets={name: STRONG | {"single_partition": single_partition}}
    )
    pending, other = _write_without_reply(sim), sim.client("other")
    assert other.bucket(name).get("k").value == b"old"
    if change.startswith("drop"):
        other.admin.drop_bucket(name)
    else:
        other.admin.clear_bucket(name if change == "clear" else "another")
    if change == "drop and create":
        other.admin.create_bucket(name, conflict="strong")
    other.bucket(name).put("k", b"new", overwrite=True)
    sim.heal()
    if change == "clear another":
        pending.result()
    else:
        with pytest.raises(dynakv.QuorumTimeout, match="cleared") as raised:
            pending.result()
        assert raised.value.in_doubt
    sim.run_for(2)
    assert other.bucket(name).get("k").values == [b"new"]


@pytest.mark.parametrize("rate", [0.125, 0.3, 0.5])
@pytest.mark.parametrize("timeout", [6, 60])
def test_an_increment_counts_once_under_a_fast_clock(new_simulation, rate, timeout):
    sim = new_simulation()
    counter = sim.client("writer").bucket("strong").counter("k")
    counter.add(1)
    sim.drift(sim.where("k", bucket="strong")[0], rate)
    sim.partition([0, 1, 2], "writer", one_way=True)
    sim.at(sim.now + 0.1, lambda: sim.partition([0, 1, 2], "writer"))
    sim.at(sim.now + 0.9 * timeout, sim.heal)
    with contextlib.suppress(dynakv.RequestTimeout, dynakv.QuorumTimeout):
        counter.add(1, timeout=timeout)
    assert sim.client("reader").bucket("strong").counter("k").get() == 2
