"""A strong Redis database that release 0.2.0 has damaged.

Its scans could end early once elements had about a kilobyte. With that release's Python,
``python -m tests.releases.miscounted`` records the database.
"""

from __future__ import annotations

import tarfile
import tempfile
from pathlib import Path

import dynakv

from tests.releases import FOLDER, anonymous
from tests.releases.data import LISTEN
from tests.resp_client import RespClient

ARCHIVE = FOLDER / "miscounted-0.2.0.tar.xz"
ELEMENTS = [(b"%04d" % number).ljust(2000, b"x") for number in range(1000)]
FLUSHED = [f"flushed:{number}" for number in range(500)]
KEYS = ("hash", "list", "set", "stream", "zset")


def extract(folder: Path) -> None:
    careful = {"filter": "data"} if hasattr(tarfile, "data_filter") else {}  # since 3.11.4
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(folder, **careful)


def open_cluster(folder: Path) -> dynakv.LocalCluster:
    return dynakv.LocalCluster(
        1, data_dir=folder / "cluster", listen=LISTEN, resp=True, resp_consistency="strong"
    )


def write(redis: RespClient) -> None:
    redis.value("MSET", *(word for key in FLUSHED for word in (key, b"v" * 3000)))
    redis.value("FLUSHDB")
    redis.value("HSET", "whole hash", *(word for pair in enumerate(ELEMENTS) for word in pair))
    redis.value("RPUSH", "whole list", *ELEMENTS)
    redis.value("SADD", "whole set", *ELEMENTS)
    redis.value("ZADD", "whole zset", *(word for pair in enumerate(ELEMENTS) for word in pair))
    for number, element in enumerate(ELEMENTS):
        redis.value("XADD", "whole stream", f"{number + 1}-0", "field", element)
    for key in KEYS:
        redis.value("COPY", f"whole {key}", key)
    redis.value("RPUSH", "list", "pushed later")
    redis.value("RPUSH", "deleted", *[b"x" * 3000] * 1000)
    redis.value("DEL", "deleted")
    redis.value("SET", "last", "write")


def main() -> None:
    assert dynakv.__version__ == "0.2.0"
    assert not hasattr(dynakv, "RecountReport")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        with open_cluster(folder) as cluster, RespClient(cluster.resp_addresses[0]) as redis:
            write(redis)
        with tarfile.open(ARCHIVE, "w:xz") as archive:
            archive.add(folder / "cluster", "cluster", filter=anonymous)


if __name__ == "__main__":
    main()
