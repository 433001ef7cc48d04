"""How the nodes of Cassandra are started that the comparisons measure.

There is no package of Cassandra in Debian, so its classes come from Maven Central.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

CASSANDRA = "5.0.2"
#: What Cassandra needs of Java 17 beyond the public (conf/jvm17-server.options in its source).
PACKAGES = (
    "java.base/java.io",
    "java.base/java.lang",
    "java.base/java.lang.module",
    "java.base/java.lang.ref",
    "java.base/java.lang.reflect",
    "java.base/java.math",
    "java.base/java.nio",
    "java.base/java.util",
    "java.base/java.util.concurrent",
    "java.base/java.util.concurrent.atomic",
    "java.base/jdk.internal.loader",
    "java.base/jdk.internal.math",
    "java.base/jdk.internal.misc",
    "java.base/jdk.internal.module",
    "java.base/jdk.internal.ref",
    "java.base/jdk.internal.reflect",
    "java.base/jdk.internal.util",
    "java.base/jdk.internal.util.jar",
    "java.base/sun.nio.ch",
    "jdk.management/com.sun.management.internal",
)


def jars() -> Path:
    """Return the folder with Cassandra and what it needs, from Maven Central."""
    home = Path(__file__).parents[2] / "build" / "cassandra"
    folder = home / CASSANDRA
    if folder.exists():
        return folder
    home.mkdir(parents=True, exist_ok=True)
    (home / "pom.xml").write_text(
        '<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>'
        "<groupId>bench</groupId><artifactId>bench</artifactId><version>1</version><dependencies>"
        "<dependency><groupId>org.apache.cassandra</groupId><artifactId>cassandra-all</artifactId>"
        f"<version>{CASSANDRA}</version></dependency></dependencies></project>"
    )
    fetch = ["mvn", "-q", "-B", "dependency:copy-dependencies", f"-DoutputDirectory={folder}"]
    subprocess.run(fetch, cwd=home, stdout=sys.stderr, check=True)
    return folder


def command(home: Path, address: str, ports: list[int]) -> list[str]:
    """Return how a node is started, and write its configuration."""
    home.mkdir()
    seed = {"class_name": "org.apache.cassandra.locator.SimpleSeedProvider"}
    config = {
        "cluster_name": "bench",
        "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner",
        "endpoint_snitch": "SimpleSnitch",
        "num_tokens": 16,
        "auto_bootstrap": False,  # all begin at once, and there is nothing to copy
        "listen_address": address,
        "rpc_address": address,
        "storage_port": ports[0],
        "native_transport_port": ports[1],
        "seed_provider": [seed | {"parameters": [{"seeds": f"127.0.0.1:{ports[0]}"}]}],
        # As we do: a write is synced before it is acknowledged, with others that wait for the same.
        "commitlog_sync": "group",
        "commitlog_sync_group_window": "1ms",
        "data_file_directories": [str(home / "data")],
    } | {
        f"{name}_directory": str(home / name)
        for name in ("commitlog", "saved_caches", "hints", "cdc_raw")
    }
    (home / "cassandra.yaml").write_text(json.dumps(config))  # which is YAML, too
    (home / "logback.xml").write_text('<configuration><root level="OFF"/></configuration>')
    classes = jars()
    return [
        *("java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-Djdk.attach.allowAttachSelf=true"),
        *(f"--add-opens={package}=ALL-UNNAMED" for package in PACKAGES),
        *(f"--add-exports={package}=ALL-UNNAMED" for package in PACKAGES),
        f"-javaagent:{next(classes.glob('jamm-*.jar'))}",
        "-Dio.netty.tryReflectionSetAccessible=true",
        f"-Dcassandra.config=file://{home}/cassandra.yaml",
        f"-Dcassandra.storagedir={home}",
        f"-Dlogback.configurationFile={home}/logback.xml",
        "-Dcassandra.ring_delay_ms=2000",
        *("-cp", f"{classes}/*", "org.apache.cassandra.service.CassandraDaemon"),
    ]
