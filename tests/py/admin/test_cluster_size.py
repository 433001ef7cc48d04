"""The cost of an operation on a few keys, in virtual time and requests, as the cluster grows."""

from collections import Counter

import dynakv
import pytest

KEYS = [f"k{i}" for i in range(10)]
BUCKETS = {"typed": {"conflict": "crdt"}, "strong": {"conflict": "strong"}}


def cluster_of(nodes):
    sim = dynakv.Simulation(nodes, seed=1, buckets=BUCKETS)
    sim.client().put_many(dict.fromkeys(KEYS, b"v"))
    sim.client().collection("c").put_many(dict.fromkeys(KEYS, b"v"))
    sim.run_for(2)
    return sim


def key_operations(sim, cli, _folder):
    kv = sim.client()
    typed, strong, items = kv.bucket("typed"), kv.bucket("strong"), kv.collection("c")

    def lock():
        with strong.lock("lock", ttl=30):
            pass

    def watch():
        changes = kv.watch("k0")
        next(changes)
        kv.put("k0", b"watched")
        next(changes)

    return {
        "put": lambda: kv.put("k0", b"w", ttl=3600),
        "get": lambda: kv.get("k0"),
        "update": lambda: kv.update("k1", lambda _: b"w"),
        "watch": watch,
        "put_many": lambda: kv.put_many(dict.fromkeys(KEYS, b"x")),
        "get_many": lambda: kv.get_many(KEYS),
        "delete": lambda: kv.delete("k9"),
        "delete_many": lambda: kv.delete_many(KEYS[7:9]),
        "counter": lambda: (typed.counter("c").add(1), typed.counter("c").get()),
        "set": lambda: (typed.set("s").add(b"m"), typed.set("s").get()),
        "map": lambda: (typed.map("m").put({"f": b"v"}), typed.map("m").get()),
        "expire": lambda: typed.set("s").expire(3600),
        "range": lambda: list(items.range()),
        "delete_range": lambda: items.delete_range(prefix="k1"),
        "strong": lambda: (strong.put("k", b"v"), strong.get("k")),
        "transact": lambda: strong.collection("c").transact(lambda tx: tx.put("k", b"v")),
        "lock": lock,
        "where": lambda: cli("where k0"),
        "ring": lambda: cli("ring"),
        "merkle": lambda: kv.admin.merkle(kv.layout.slot(b"k0")),
        "uneven_slots": lambda: kv.admin.uneven_slots(*kv.layout.owners(b"k0")[:2]),
        "existing bucket": lambda: kv.admin.create_bucket("typed", exist_ok=True),
    }


def scans(sim, _cli, _folder):
    kv = sim.client()
    return {
        "scan": lambda: list(kv.scan()),
        "buckets": kv.buckets,
        "collections": lambda: list(kv.collections()),
    }


def exports(_sim, cli, _folder):
    """Any member may hold a hint that an export waits for, so it asks all."""
    return {"export": lambda: cli("export")}


def backups(sim, _cli, folder):
    admin = sim.client().admin
    return {"backup": lambda: admin.backup_to(folder), "restore": lambda: admin.restore(folder)}


def surveys(sim, cli, _folder):
    admin = sim.client().admin
    return {
        "status": lambda: cli("status"),
        "status --json": lambda: cli("status --json"),
        "top": lambda: cli("top --count 1 --every 0.1"),
        "repair": lambda: cli("repair"),
        "bucket list": lambda: cli("bucket list"),
        "cluster plan": lambda: cli("cluster plan --leave n1"),
        "moves_left": admin.moves_left,
        "admin.buckets": admin.buckets,
        "users": admin.users,
        "explain_tombstone": lambda: admin.explain_tombstone("k9"),
        "reclaim_space": admin.reclaim_space,
        "create": lambda: admin.create_bucket("db", conflict="strong", single_partition=True),
        "create n=2": lambda: cli("bucket create two --n 2"),
        "recount": lambda: admin.recount("db"),
        "accept_loss": lambda: admin.accept_loss("db"),
        "clear": lambda: admin.clear_bucket("default"),
        "drop": lambda: admin.drop_bucket("two"),
    }


def moves(sim, cli, _folder):
    new = sim.add_node()
    return {
        "join": lambda: cli(f"cluster change --join n{new}"),
        "leave": lambda: cli("cluster change --leave n1"),
        "set w": lambda: (cli("bucket set typed --w all"), cli("cluster wait")),
        "set n": lambda: (cli("bucket defaults --n 4 --w 3"), cli("cluster wait")),
        "dead": lambda: (sim.crash(2), sim.run_for(5), cli("cluster change --dead n2")),
        "give up": lambda: (cli("cluster change --leave n3 --no-wait"), cli("cluster give-up")),
    }


def requests_of(sim):
    return sim.client()._connection.native.counters()["operations_started"]


def costs(group, nodes, sim_cli, folder):
    """Return the virtual seconds and the client's requests for each operation of a group."""
    sim = cluster_of(nodes)
    found = {}
    for name, operation in group(sim, sim_cli(sim.client(), sim.run_for), folder).items():
        begun, requests = sim.now, requests_of(sim)
        operation()
        found[name] = (sim.now - begun, requests_of(sim) - requests)
    return found


# The slack, in virtual seconds, allows for the phase of gossip and of polls.
@pytest.mark.extended
@pytest.mark.parametrize(
    ("group", "nodes", "asks_all", "slack"),
    [
        (key_operations, 100, False, 0.01),
        (scans, 100, False, 0.1),
        (exports, 100, True, 0.1),
        (backups, 100, True, 1),
        (surveys, 100, True, 1),
        (moves, 40, True, 2),  # simulating them on 100 nodes takes minutes
    ],
)
def test_cost_follows_the_data(group, nodes, asks_all, slack, *, sim_cli, tmp_path):
    small = costs(group, 16, sim_cli, tmp_path / "small")
    for name, (seconds, requests) in costs(group, nodes, sim_cli, tmp_path / "large").items():
        assert seconds <= 3 * small[name][0] + slack, name
        if asks_all:  # in rounds of all members; a command may poll for the layout to spread
            assert requests / nodes <= 2 * small[name][1] / 16 + 10, name
        else:
            assert requests <= 3 * small[name][1], name


@pytest.mark.slow
def test_answers_about_buckets_do_not_grow_with_the_cluster():
    def bytes_per_answer(nodes):
        sim = dynakv.Simulation(nodes, seed=1)
        admin = sim.client().admin
        sim.run_for(2)
        before, requests = sim.bytes_sent, requests_of(sim)
        admin.buckets(), admin.bucket_stats(), admin.explain_tombstone("k")
        return (sim.bytes_sent - before) / (requests_of(sim) - requests)

    assert bytes_per_answer(30) < 1.1 * bytes_per_answer(5)


@pytest.mark.slow
def test_status_reads_each_list_of_peers_a_fixed_number_of_times(sim_cli, monkeypatch):
    reads = Counter()

    def counting(status, name):
        reads[name] += 1
        return object.__getattribute__(status, name)

    def reads_per_node(nodes):
        sim = dynakv.Simulation(nodes, seed=1)
        reads.clear()
        sim_cli(sim.client(), sim.run_for)("status")
        return reads["peers"] / nodes

    monkeypatch.setattr(dynakv.NodeStatus, "__getattribute__", counting)
    assert 0 < reads_per_node(20) <= reads_per_node(5)
