"""What an operator can find out about commands, clients, keys and strong databases."""

import json
import re
import urllib.request

import dynakv
import pytest

from tests.resp_client import RespClient, encode

pytestmark = pytest.mark.slow

SLOW_SCRIPT = "for i = 1, 5000000 do end"


def page(cluster, path, node=0):
    with urllib.request.urlopen(f"http://{cluster.http_addresses[node]}/{path}") as answer:
        return answer.read().decode()


def is_closed(client):
    try:
        client.read()
    except ConnectionError:
        return True
    return False


@pytest.mark.parametrize("kind", ["resp", "strong"])
def test_commands_and_errors_are_counted_once_however_they_run(request, kind):
    client = request.getfixturevalue(kind)
    client.value("CONFIG", "RESETSTAT")
    commands = ["SET k v", "INCR k", "INCR", "NOTHING", "MULTI", "INCR n", "SADD k m", "EXEC"]
    client.socket.sendall(b"".join(encode(*each.split()) for each in commands))
    for _ in commands:
        client.read()
    text = client.value("INFO", "all").decode()
    assert re.search(r"cmdstat_incr:calls=2,usec=\d+,.*,rejected_calls=1,failed_calls=1\r", text)
    assert dict(re.findall(r"errorstat_(\w+):count=(\d+)", text)) == {"ERR": "3", "WRONGTYPE": "1"}
    assert "total_error_replies:4" in text
    assert b"cmdstat" not in client.value("INFO")


def test_scripts_cannot_invent_error_codes_without_bound(strong):
    for number in range(200):
        strong("EVAL", "return {err = ARGV[1]}", 0, f"E:{number}\x1b text")
    lines = strong.value("INFO", "errorstats").splitlines()[1:]
    assert len(lines) == 128
    assert all(re.fullmatch(rb"errorstat_\w+:count=\d+", line) for line in lines)


def test_the_slow_log_names_the_key_and_the_client_but_no_value():
    options = {"resp": True, "resp_consistency": "strong", "slow_request": 0.001}
    with (
        dynakv.LocalCluster(1, n=1, storage="memory", **options) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        client.value("CLIENT", "SETNAME", "billing")
        # The first command creates the database, and the second runs in a sequence.
        for key, shown in (("k", b"k"), ("k" * 200, b"k" * 128 + b"... (72 more bytes)")):
            client.value("EVAL", SLOW_SCRIPT, 1, key, "secret")
            address = b"127.0.0.1:%d" % client.socket.getsockname()[1]
            assert client.value("SLOWLOG", "GET", 1)[0][3:] == [
                [b"eval", shown],
                address,
                b"billing",
            ]


def test_the_threshold_of_the_slow_log_can_be_below_a_millisecond():
    with (
        dynakv.LocalCluster(
            2, n=2, storage="memory", resp=True, resp_consistency="eventual", slow_request=1e-10
        ) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        keys = [b"k%d" % number for number in range(50)]
        for key in keys:
            client.value("SET", key, "v")
        logged = [entry[3] for entry in client.value("SLOWLOG", "GET", 128)]
    assert logged == [[b"set", key] for key in reversed(keys)]


def test_clients_of_all_nodes_are_listed_unblocked_and_killed(connect_strong, wait_until):
    admin, waiter, by_id, by_address = clients = [connect_strong(node) for node in range(4)]
    ids = [client.value("CLIENT", "ID") for client in clients]

    def listed(*words):
        return re.findall(rb"(?m)^id=(\d+) .* flags=(\w)", admin.value("CLIENT", "LIST", *words))

    assert {int(number) for number, _ in listed()} >= set(ids)
    waiter.send("BLPOP", "jobs", 0)
    wait_until(lambda: listed("ID", ids[1]) == [(b"%d" % ids[1], b"b")])
    assert [admin.value("CLIENT", "UNBLOCK", it, "ERROR") for it in (0, ids[2], ids[1])] == [
        0,
        0,
        1,
    ]
    assert waiter.read()[1].startswith(b"UNBLOCKED")
    for unmatched in (["TYPE", "pubsub"], ["USER", ""], ["MAXAGE", 9999], ["LADDR", "other:1"]):
        assert admin.value("CLIENT", "KILL", "ID", ids[2], *unmatched) == 0
    assert admin.value("CLIENT", "KILL", "ID", ids[2], "USER", "default") == 1
    assert admin.value("CLIENT", "KILL", f"127.0.0.1:{by_address.socket.getsockname()[1]}") == b"OK"
    assert admin("CLIENT", "KILL", "") == ("-", b"ERR No such client")
    for wrong in (["ID", 0], ["ID", 1, "TYPE"], ["SKIPME", "maybe"], ["TYPE", "odd"]):
        assert admin("CLIENT", "KILL", *wrong)[0] == "-"
    assert admin.value("CLIENT", "KILL", "ID", ids[0]) == 0
    assert admin.value("CLIENT", "KILL", "ID", ids[0], "SKIPME", "no") == 1
    assert all(map(is_closed, (by_id, by_address, admin)))
    assert waiter.value("PING") == b"PONG"


@pytest.fixture
def fresh():
    buckets = {"db0": {"conflict": "strong", "single_partition": True}}
    with dynakv.LocalCluster(
        4, storage="memory", resp=True, resp_consistency="eventual", http_api=True, buckets=buckets
    ) as it:
        yield it


def test_top_shows_the_hot_keys_of_every_protocol(fresh, run_cli):
    def top(*words):
        with RespClient(fresh.resp_addresses[0]) as client:
            for number in range(20):
                client.value("SET", "board\x1b[2J", number)
                fresh.client().collection(b"\xff").put(str(number), b"v")
                client.value("GET", number)
        return run_cli(
            "top", "--count=1", "--every=0.05", "--keys=2", "--at", fresh.addresses[0], *words
        ).output

    hot = json.loads(top("--json"))["hot_keys"]
    assert {(it["bucket"], it.get("key")) for it in hot} == {
        ("db0", "board\x1b[2J"),
        ("default", None),
    }
    assert re.search(r"db0 +board\\", top())


def test_reads_count_as_gets_and_all_keys_have_the_owners_of_the_database(fresh):
    with RespClient(fresh.resp_addresses[0]) as client:
        client.value("GET", "k")
    assert re.findall(r'requests_total{verb="(\w+)",outcome="ok"', page(fresh, "metrics")) == [
        "get"
    ]
    place = fresh.client().admin.where("k", bucket="db0")
    for key in "abcdef":
        shown = json.loads(page(fresh, f"owners/db0/{key}"))
        assert shown == {"slot": place.slot, "owners": [it.name for it in place.owners]}


def test_status_and_page_follow_the_proposer_of_a_database(fresh, run_cli, wait_until):
    owners = list(fresh.layout().owners(b"k", b"db0"))
    (other,) = (index for index in range(4) if f"n{index}" not in owners)

    def shows(proposer, lagging):
        expected = [
            {"name": "db0", "proposer": proposer, "keys": 2, "owners": owners, "lagging": lagging}
        ]
        status = json.loads(run_cli("status", "--json", "--at", fresh.addresses[other]).output)
        return status["databases"] == json.loads(page(fresh, "databases", other)) == expected

    with RespClient(fresh.resp_addresses[other]) as client:
        client.value("MSET", "a", 1, "b", 2)
    wait_until(lambda: shows(owners[0], []), timeout_s=60)
    assert re.search(rf"db0 +{owners[0]} +2 ", run_cli("status", "--at", fresh.addresses[0]).output)
    for lost, proposer, lagging in ((owners[0], owners[1], owners[:1]), (owners[1], None, owners)):
        fresh.kill(int(lost[1:]))
        wait_until(lambda: shows(proposer, lagging), timeout_s=60)  # noqa: B023


def test_a_database_whose_owners_are_all_down_is_still_listed():
    sim = dynakv.Simulation(
        3, seed=1, n=1, buckets={"db": {"conflict": "strong", "single_partition": True}}
    )
    admin, (owner,) = sim.client().admin, sim.layout.owners(b"any", b"db")
    sim.crash(int(owner[1:]))
    (database,) = admin.activity().databases
    assert (database.proposer, database.keys, database.lagging) == (None, None, (owner,))
