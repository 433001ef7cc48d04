"""The work of a request does not grow with data that it has no use for."""

import dynakv


def total(kv, counter):
    return sum(node.counters.get(counter, 0) for node in kv.admin.status())


def test_a_scan_takes_no_more_pages_beside_large_values():
    kv = dynakv.Simulation(3, seed=1).client()
    kv.put_many({f"k{i}": b"v" for i in range(200)})

    def page_count():
        before = total(kv, "scans")
        assert len(list(kv.scan())) == 200
        return total(kv, "scans") - before

    alone = page_count()
    for i in range(20):
        kv.bucket("large").put(str(i), bytes(600_000))
    assert page_count() <= alone


def test_a_search_for_siblings_reads_only_the_keys_that_may_have_some():
    sim = dynakv.Simulation(3, seed=1, sloppy=False, anti_entropy=False)
    kv = sim.client("app")
    kv.put_many({f"k{i}": b"v" for i in range(300)}, w="all")
    kv.session().put("k7", b"on all owners", w="all")
    # Neither owner has both values.
    writers = [sim.client(f"writer{node}") for node in (0, 1)]
    for node, writer in enumerate(writers):
        sim.partition([node, writer], [other for other in range(3) if other != node])
    sim.run_for(10)
    for node, writer in enumerate(writers):
        writer.put("split", b"%d" % node, w=1)
    sim.crash(2)
    sim.heal()
    before = total(kv, "gets")
    assert {found.key for found in kv.scan(siblings=True)} == {b"k7", b"split"}
    assert total(kv, "gets") - before < 30


def test_a_get_that_needs_one_owner_is_not_relayed():
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        kv = cluster.client()
        kv.put("k", b"v", w="all")
        for _ in range(200):  # the client learns that answers are small
            kv.get("k")
        before = total(kv, "node.messages_received")
        assert {kv.get("k", r=1).value for _ in range(200)} == {b"v"}
        assert total(kv, "node.messages_received") - before < 4.5 * 200
