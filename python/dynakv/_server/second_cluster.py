"""The data directory of a node that has formed a second cluster.

A node that starts a cluster on an empty directory cannot know whether it has lost its disk. It
stops when its former cluster reaches it, and is then restarted to rejoin, unless that would discard
writes.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Sequence
from pathlib import Path

from dynakv._common.exceptions import ConfigError, StorageError
from dynakv._server.config import NodeConfig
from dynakv._server.shards import machine_of

SECOND_CLUSTER_FILE = "SECOND_CLUSTER"


def check_not_second_cluster(directory: Path, listen: str) -> None:
    """Refuse to serve a second cluster again at the address of the first one's member.

    Otherwise each restart by a service manager would accept further writes.

    Raises
    ------
    ConfigError
    """
    path = directory / SECOND_CLUSTER_FILE
    try:
        if not (directory / "db").exists():
            path.unlink()
        record = json.loads(path.read_text())
        if listen not in record["addresses"]:
            return
        message = record["message"]
    except (OSError, ValueError, LookupError, TypeError):
        return
    raise ConfigError(f"{message}. If that cluster no longer exists, delete {path}")


def rejoin_remedy(config: NodeConfig, contact: str, *, has_writes: bool) -> str:
    """Say why a node cannot rejoin by itself, and what its operator must do."""
    machine, is_on_disk = machine_of(config.name), config.storage != "memory"
    directory = Path(config.data_dir)
    if machine != config.name and directory.name.isdecimal():
        directory = directory.parent
    cause = "has accepted writes as" if has_writes else "rejoin is false, so it has formed"
    steps = [f"move {directory} away"] if is_on_disk else []
    if not config.rejoin:
        steps.append("set rejoin = true")
    steps.append("start the node again" + ("" if config.members else f" with --contact {contact}"))
    text = (
        f"{machine!r} is a member of the cluster at {contact}, but it started with an empty data "
        f"directory and {cause} a second cluster. To rejoin and recover its data, "
        + ", then ".join(steps)
    )
    if has_writes and is_on_disk:
        text += f". To keep the new keys, then run: dynakv restore MOVED_DIRECTORY --at {contact}"
    return text


def record_refusal(config: NodeConfig, address: str, error: ConfigError) -> None:
    """Leave the file that `check_not_second_cluster` reads."""
    addresses = [address] + [config.listen] * (not config.listen.endswith(":0"))
    record = json.dumps({"addresses": addresses, "message": error.message})
    try:
        Path(config.data_dir, SECOND_CLUSTER_FILE).write_text(record)
    except OSError as cause:
        raise error from cause


def discard_stores(directories: Sequence[Path]) -> None:
    """Remove stores that hold no data. All are renamed first, so that a crash leaves no part."""
    try:
        for directory in directories:
            shutil.rmtree(directory / "db.discarded", ignore_errors=True)
            (directory / "db").rename(directory / "db.discarded")
        for directory in directories:
            shutil.rmtree(directory / "db.discarded")
    except OSError as error:
        raise StorageError(
            f"cannot empty the data directory to rejoin the cluster: {error}; move it away"
        ) from error
