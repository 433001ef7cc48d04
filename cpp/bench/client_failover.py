"""The pause of client libraries whose own server fails: ``./dev bench client_failover``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import os
import select
import signal
import socket
import socketserver
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import peer_servers
from failover import DOWN_AFTER_MS
from paired import summary
from resp_load import our_cluster, parse_arguments, proposer_of

from tests.resp_client import RespClient, host_and_port
from tests.sentinel_clients import COMMANDS, DYNAKV_FAULTS, Outcome, fail_over, install

LIMIT_S = 40
#: Replicas and Sentinels connect from here, so that the relay can tell them from clients.
SERVER_HOST = "127.0.0.2"


@contextmanager
def relay(target: str, cut: threading.Event) -> Iterator[str]:
    """Yield an address of the primary that drops the other servers' bytes after the cut."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError), socket.create_connection(host_and_port(target)) as primary:
                other = {primary: self.request, self.request: primary}
                while data := (source := select.select([*other], [], [])[0][0]).recv(1 << 16):
                    if not cut.is_set() or self.client_address[0] != SERVER_HOST:
                        other[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_address[1]}"
        server.shutdown()


def fail_ours(directory: Path, fault: str) -> dict[str, Outcome]:
    with our_cluster("strong") as cluster:
        own = proposer_of(cluster)
        sentinels = cluster.resp_addresses[own:] + cluster.resp_addresses[:own]
        cause = partial(DYNAKV_FAULTS[fault], cluster, own)
        return fail_over(directory, sentinels, sentinels[1], cause, LIMIT_S)


def fail_peer(directory: Path, fault: str) -> dict[str, Outcome]:
    cut = threading.Event()
    with (
        tempfile.TemporaryDirectory() as home,
        peer_servers.valkey(Path(home)) as valkey,
        relay(valkey.addresses[0], cut) as relayed,
    ):
        primary = relayed if fault == "cut off" else valkey.addresses[0]
        with RespClient(primary) as client:
            replicas = [b":".join(each[:2]).decode() for each in client.value("ROLE")[2]]
        for replica in replicas if primary == relayed else ():
            with RespClient(replica) as client:
                client.value(
                    "CONFIG",
                    "SET",
                    "bind-source-addr",
                    SERVER_HOST,
                    "replica-announce-ip",
                    "127.0.0.1",
                )
                client.value("REPLICAOF", *host_and_port(primary))
        sent = signal.SIGKILL if fault == "killed" else signal.SIGSTOP
        cause = cut.set if primary == relayed else partial(os.kill, valkey.pids[0], sent)
        with peer_servers.sentinels(Path(home), primary, DOWN_AFTER_MS, SERVER_HOST) as sentinels:
            return fail_over(directory, sentinels.addresses, replicas[0], cause, LIMIT_S)


def cell(outcomes: list[Outcome]) -> str:
    pauses = [each.pause for each in outcomes if each.pause is not None]
    stuck, lost = len(outcomes) - len(pauses), sum(each.lost for each in outcomes)
    parts = [
        summary(pauses) if pauses else "",
        f"{stuck} × over {LIMIT_S}" if stuck else "",
        f"{lost:,} lost" if lost else "",
    ]
    return "; ".join(filter(None, parts))


def main() -> None:
    stores = {"dynakv": fail_ours, "valkey": fail_peer}
    arguments = parse_arguments(__doc__, list(stores))
    print(f"| Server | Store | {' | '.join(COMMANDS)} |\n{'|---' * (2 + len(COMMANDS))}|")
    with tempfile.TemporaryDirectory() as directory:
        install(Path(directory))
        for fault in DYNAKV_FAULTS:
            for store in arguments.only:
                rounds = [stores[store](Path(directory), fault) for _ in range(arguments.rounds)]
                cells = (cell([each[name] for each in rounds]) for name in COMMANDS)
                print(f"| {fault} | {store} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
