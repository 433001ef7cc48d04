"""The pages of a scan follow the number of keys, not that of the nodes."""

import dynakv
import pytest


@pytest.mark.parametrize("nodes", [16, 17, 40])
@pytest.mark.parametrize(("count", "pages_max"), [(10, 1), (2000, 25)])
def test_a_scan_lists_each_key_once_in_few_pages(nodes, count, pages_max):
    sim = dynakv.Simulation(nodes, seed=1)
    kv, keys = sim.client("app"), sorted(b"%d" % number for number in range(count))
    kv.put_many(dict.fromkeys(keys, b"v"), w="all")
    sim.run_for(2)
    sim.crash(0)
    assert sorted(each.key for each in kv.scan()) == keys
    assert sum(node.counters["scans"] for node in sim.nodes[1:]) <= pages_max
