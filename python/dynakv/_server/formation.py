"""How nodes form a cluster without a configured list of members, and return to one they were in.

`dynakv serve` and `LocalCluster` both use this. A node that starts a cluster on an empty directory
cannot know whether it has lost its disk. It stops when its former cluster reaches it, and is then
restarted to rejoin, unless that would discard writes.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from dynakv._common.exceptions import ConfigError, StorageError
from dynakv._server.shards import machine_of

if TYPE_CHECKING:
    from dynakv._server.cluster_config import ClusterNode
    from dynakv._server.node import Node

SECOND_CLUSTER_FILE = "SECOND_CLUSTER"


def form_cluster(nodes: Sequence[ClusterNode]) -> None:
    """Make running nodes the initial members, as if each had them all as its ``members``."""
    members = {node.name: node.address for node in nodes}
    for node in nodes:
        node._form(members)


def join_other_shards(nodes: Sequence[Node]) -> None:
    """Have those shards of a machine that lack a layout rejoin through those that have one."""
    contacts = [node.address for node in nodes if node.layout is not None]
    for node in nodes:
        if node.layout is None:
            node.stop()
            node._start_rejoining(contacts)


def rejoin_former_cluster(nodes: Sequence[Node]) -> bool:
    """Restart the nodes of a machine empty if one has stopped for its former cluster.

    Returns
    -------
    bool
        Whether they were restarted.

    Raises
    ------
    ConfigError
        If their second cluster has accepted writes, or ``rejoin`` is off. They are stopped then.
    """
    yielded = next((node for node in nodes if node._former_cluster), None)
    if yielded is None:
        return False
    contacts, second = yielded._former_cluster, _cluster_of(yielded)
    affected = [node for node in nodes if _cluster_of(node) in (second, None)]
    for node in affected:
        node.stop()
    own = {node.address for node in affected}
    contacts = [address for address in contacts if address not in own]
    has_writes = not all(node._known().is_discardable for node in affected)
    if has_writes or not yielded.config.rejoin:
        error = ConfigError(_remedy(yielded, contacts[0], has_writes=has_writes))
        for node in affected:
            node._refusal = error
            _record_refusal(node, error)
        raise error
    _discard_stores([Path(node.config.data_dir) for node in affected if _is_on_disk(node)])
    for node in affected:
        node._start_rejoining(contacts)
    return True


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


def _cluster_of(node: Node) -> str | None:
    layout = node.layout
    return None if layout is None else str(layout.cluster)


def _is_on_disk(node: Node) -> bool:
    return node.config.storage != "memory"


def _remedy(node: Node, contact: str, *, has_writes: bool) -> str:
    config, machine = node.config, machine_of(node.name)
    directory = Path(config.data_dir)
    if machine != node.name and directory.name.isdecimal():
        directory = directory.parent
    cause = "has accepted writes as" if has_writes else "rejoin is false, so it has formed"
    steps = [f"move {directory} away"] if _is_on_disk(node) else []
    if not config.rejoin:
        steps.append("set rejoin = true")
    steps.append("start the node again" + ("" if config.members else f" with --contact {contact}"))
    text = (
        f"{machine!r} is a member of the cluster at {contact}, but it started with an empty data "
        f"directory and {cause} a second cluster. To rejoin and recover its data, "
        + ", then ".join(steps)
    )
    if has_writes and _is_on_disk(node):
        text += f". To keep the new keys, then run: dynakv restore MOVED_DIRECTORY --at {contact}"
    return text


def _record_refusal(node: Node, error: ConfigError) -> None:
    if not _is_on_disk(node):
        return
    addresses = [node.address] + [node.config.listen] * (not node.config.listen.endswith(":0"))
    record = json.dumps({"addresses": addresses, "message": error.message})
    try:
        Path(node.config.data_dir, SECOND_CLUSTER_FILE).write_text(record)
    except OSError as cause:
        raise error from cause


def _discard_stores(directories: Sequence[Path]) -> None:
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
