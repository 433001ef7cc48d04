"""The Redis protocol against Valkey, and the HTTP API against it: ``./dev bench protocols``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import resource
from contextlib import ExitStack
from pathlib import Path

import dynakv
from peer_servers import Servers
from peers import VALUE
from resp_load import (
    GET,
    KEY,
    SET,
    Rounds,
    our_cluster,
    parse_arguments,
    peer,
    print_head,
    servers_of,
)

from tests.resp_client import RespClient, encode

PIPELINE = 16
IDLE_CONNECTIONS = 5000
SCRIPT = (
    "redis.call('hset', KEYS[1], 'state', ARGV[1]) redis.call('expire', KEYS[1], 600) "
    "return redis.call('incr', KEYS[2])"
)


def compare_rates(rounds: Rounds, kind: str, ours: Servers, theirs: Servers) -> None:
    """Print the rows of one kind of database."""
    for name, requests in [
        ("SET", [SET]),
        ("INCR", [encode("INCR", f"n{KEY}")]),
        ("SET, pipelined by 16", [SET] * PIPELINE),
    ]:
        rounds.against_peer(f"{name}; {kind}", (ours, theirs), requests)
    for name, requests in [("GET", [GET]), ("GET, pipelined by 16", [GET] * PIPELINE)]:
        rounds.compare(
            f"{name}; {kind}", rounds.load(ours, requests), rounds.load(theirs, requests)
        )


def compare_containers(rounds: Rounds, *stores: Servers) -> None:
    """Print the rows that only a strong database has."""
    for servers in stores:
        with RespClient(servers.addresses[0]) as client:
            digest = client.value("SCRIPT", "LOAD", SCRIPT)
            client.value("RPUSH", "queue", *[VALUE] * 100)
    for name, requests in [
        ("LPUSH with RPOP", [encode("LPUSH", "queue", VALUE), encode("RPOP", "queue")]),
        ("ZADD", [encode("ZADD", "scores", "######", KEY)]),
        ("A script of three commands", [encode("EVALSHA", digest, 2, f"h{KEY}", f"n{KEY}", 1)]),
    ]:
        rounds.against_peer(f"{name}; strong", (stores[0], stores[1]), requests)


def compare_http(rounds: Rounds, cluster: dynakv.LocalCluster) -> None:
    """Print the rows of HTTP against the Redis protocol."""
    redis = servers_of(cluster)
    http = Servers(redis.pids, cluster.http_addresses)
    head = f"/v1/buckets/db0/keys/{KEY} HTTP/1.1\r\nHost: localhost\r\n"
    for name, request, own in [
        ("HTTP GET, against RESP", f"GET {head}\r\n", GET),
        ("HTTP PUT, against RESP", f"PUT {head}Content-Length: 100\r\n\r\n{VALUE}", SET),
    ]:
        rounds.compare(name, rounds.load(http, [request.encode()]), rounds.load(redis, [own]))


def measure_idle_memory() -> None:
    """Print by how much one idle connection grows a node's resident memory."""
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    with (
        dynakv.LocalCluster(1, mode="process", resp=True, resp_consistency="eventual") as cluster,
        ExitStack() as stack,
    ):
        status = Path(f"/proc/{cluster.nodes[0].pid}/statm")
        before = int(status.read_text().split()[1])
        for _ in range(IDLE_CONNECTIONS):
            stack.enter_context(RespClient(cluster.resp_addresses[0]))("GET", "k")
        pages = int(status.read_text().split()[1]) - before
    print(f"idle connection: {pages * resource.getpagesize() / IDLE_CONNECTIONS / 1024:.1f} KiB")


def main() -> None:
    """Run the chosen parts."""
    arguments = parse_arguments(__doc__, ["eventual", "strong", "http", "idle"])
    rounds = Rounds(arguments.rounds, arguments.seconds)
    with peer() as valkey, our_cluster("eventual") as eventual, our_cluster("strong") as strong:
        ours = {"eventual": servers_of(eventual), "strong": servers_of(strong)}
        print_head()
        for kind, servers in ours.items():
            if kind in arguments.only:
                compare_rates(rounds, kind, servers, valkey)
        if "strong" in arguments.only:
            compare_containers(rounds, ours["strong"], valkey)
        if "http" in arguments.only:
            compare_http(rounds, eventual)
    if "idle" in arguments.only:
        measure_idle_memory()


if __name__ == "__main__":
    main()
