"""Starts three Cassandra nodes, from the jars that ``./dev`` has fetched."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from peer_servers import NODES, Servers, free_ports, processes, wait_for
from peers import BUILD

JARS = BUILD / "bench/cassandra/jars"
HOSTS = [f"127.0.0.{number + 1}" for number in range(NODES)]
#: The JDK's internals that Cassandra uses, by module.
OPENED = {
    "java.base": "java.io java.lang java.lang.module java.lang.ref java.lang.reflect java.math "
    "java.net java.nio java.util java.util.concurrent java.util.concurrent.atomic sun.nio.ch "
    "jdk.internal.loader jdk.internal.math jdk.internal.misc jdk.internal.module "
    "jdk.internal.ref jdk.internal.reflect jdk.internal.util",
    "java.rmi": "sun.rmi.registry sun.rmi.server",
    "jdk.management": "com.sun.management.internal",
}
#: Without a configuration, it would log at the level DEBUG.
NO_LOG = '<configuration><root level="OFF"/></configuration>'


def _settings(number: int, storage_port: int, client_port: int) -> dict[str, object]:
    return {
        "commitlog_sync": "batch",
        "listen_address": HOSTS[number],
        "rpc_address": HOSTS[number],
        "storage_port": storage_port,
        "native_transport_port": client_port,
        "seed_provider": [
            {
                "class_name": "org.apache.cassandra.locator.SimpleSeedProvider",
                "parameters": [{"seeds": f"{HOSTS[0]}:{storage_port}"}],
            }
        ],
        "auto_bootstrap": False,
        "num_tokens": 1,
        "initial_token": str((2**64 // NODES) * number - 2**63 + 1),
        "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner",
        "endpoint_snitch": "SimpleSnitch",
        # The formats that Cassandra 5 recommends for new clusters.
        "storage_compatibility_mode": "NONE",
        "sstable": {"selected_format": "bti"},
        "memtable": {"configurations": {"default": {"class_name": "TrieMemtable"}}},
        "memtable_allocation_type": "offheap_objects",
        # Cold JVMs on shared cores exceed the defaults.
        "read_request_timeout": "60s",
        "write_request_timeout": "60s",
    }


def _command(home: Path) -> list[str]:
    return [
        *("java", "-Xms2g", "-Xmx2g", "-XX:+UseG1GC", "-XX:+AlwaysPreTouch"),
        f"-javaagent:{next(JARS.glob('jamm-*.jar'))}",
        *(
            f"--add-opens={module}/{package}=ALL-UNNAMED"
            for module, packages in OPENED.items()
            for package in packages.split()
        ),
        "-Dio.netty.tryReflectionSetAccessible=true",
        "-Dcassandra-foreground=yes",
        "-Dcassandra.skip_wait_for_gossip_to_settle=0",
        f"-Dcassandra.config={(home / 'cassandra.yaml').as_uri()}",
        f"-Dcassandra.storagedir={home}",
        f"-Dlogback.configurationFile={home / 'logback.xml'}",
        *("-cp", f"{JARS}/*", "org.apache.cassandra.service.CassandraDaemon"),
    ]


@contextmanager
def cassandra(directory: Path) -> Iterator[Servers]:
    """Run nodes that sync every write before they acknowledge it."""
    storage_port, port = free_ports(2)
    pids = []
    with ExitStack() as stack:
        for number, host in enumerate(HOSTS):
            home = directory / f"c{number}"
            home.mkdir()
            (home / "cassandra.yaml").write_text(json.dumps(_settings(number, storage_port, port)))
            (home / "logback.xml").write_text(NO_LOG)
            pids += stack.enter_context(processes([_command(home)]))
            wait_for(
                "Cassandra", lambda at=(host, port): socket.create_connection(at).close() is None
            )
        yield Servers(pids, [f"{host}:{port}" for host in HOSTS])
