"""Only the cluster's time decides what has expired, whatever the client's clock shows."""

import dynakv
import pytest

KINDS = ["siblings", "lww", "crdt", "strong"]


@pytest.fixture(params=[-7200, 7200], ids=["client ahead", "client behind"])
def sim(request):
    sim = dynakv.Simulation(3, seed=1, buckets={it: {"conflict": it} for it in KINDS})
    sim.client("app")
    for node in range(3):
        sim.skew(node, request.param)
    sim.run_for(30)
    return sim


@pytest.mark.parametrize("kind", KINDS)
def test_every_read_shows_the_value_and_its_true_ttl(sim, kind):
    kv = sim.client("app").bucket(kind)
    kv.put("k", b"v", ttl=3600)
    sim.run_for(600)
    with pytest.raises(dynakv.ConditionFailed) as raised:
        kv.put("k", b"", if_absent=True)
    results = [kv.get("k"), kv.get_many(["k"])["k"], *kv.scan(), raised.value.result]
    results += [next(kv.watch("k")), kv.update("k", lambda old: old), kv.get("k")]
    assert [(each.value, round(each.ttl, -1)) for each in results] == [(b"v", 3000)] * 7
    assert len({each.expires_at for each in results}) == 1


@pytest.mark.parametrize("kind", ["siblings", "crdt", "strong"])
def test_the_first_range_of_a_client_shows_the_true_ttl(sim, kind):
    sim.client("writer").bucket(kind).collection("c").put("k", b"v", ttl=3600)
    (item,) = sim.client("app").bucket(kind).collection("c").range()
    assert round(item.ttl, -1) == 3600
    assert list(sim.client("app").bucket(kind).collections()) == [b"c"]


def test_a_transaction_sees_the_true_ttl(sim):
    items = sim.client("app").bucket("strong").collection("c")
    items.put("k", b"v", ttl=3600)

    def copy(tx):
        found = tx.get("k")
        tx.put("copy", found.value, expires_at=found.expires_at)
        return found.ttl, tx.get("copy").ttl

    assert [round(ttl, -1) for ttl in items.transact(copy)] == [3600, 3600]


def test_a_watch_reports_an_expiry_on_time(sim):
    kv = sim.client("app")
    kv.put("k", b"v", ttl=60)
    changes, begun = kv.watch("k"), sim.now
    assert next(changes).exists
    assert not next(changes).exists
    assert 59 < sim.now - begun < 61
