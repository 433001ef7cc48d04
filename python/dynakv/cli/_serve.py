"""serve and up: nodes that run until they are told to stop."""

from __future__ import annotations

import os
import signal
import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Annotated, Any, Literal

import typer

import dynakv
from dynakv._common.arguments import bucket_name
from dynakv._server.cluster_config import ClusterNode
from dynakv._server.formation import form_cluster, join_other_shards, rejoin_former_cluster
from dynakv.cli._output import (
    FAILED,
    Certificate,
    Json,
    print_data,
    print_table,
    reports_errors,
    say,
    unheard_is_fine,
)

__all__ = ["parse_members", "serve", "up"]

_LOOK_EVERY_S = 0.2
# In which all nodes hear that another one has left.
_NEWS_S = 10.0
# The shards of one machine form their cluster before their addresses are printed.
_FORMING_S = 1.0

_RESP_CONSISTENCY = (
    "Kind of a new Redis database. strong has lists, sorted sets and atomic transactions; eventual "
    "stays writable during a partition."
)


@contextmanager
def _told_to_stop() -> Iterator[threading.Event]:
    """Give an event that Ctrl-C and SIGTERM set; the old handlers come back afterwards."""
    event = threading.Event()
    signals = (signal.SIGINT, signal.SIGTERM)
    before = [signal.signal(number, lambda *_: event.set()) for number in signals]
    try:
        yield event
    finally:
        for number, handler in zip(signals, before, strict=True):
            signal.signal(number, handler)


def parse_members(texts: list[str]) -> dict[str, str]:
    """Read ``NAME=HOST:PORT`` for each first member.

    Raises
    ------
    typer.BadParameter
        One is malformed, or a name comes twice.

    Examples
    --------
    >>> parse_members(["n1=127.0.0.1:7401", "n2=127.0.0.1:7402"])
    {'n1': '127.0.0.1:7401', 'n2': '127.0.0.1:7402'}
    """
    members: dict[str, str] = {}
    for text in texts:
        name, equals, address = text.partition("=")
        host, colon, port = address.rpartition(":")
        if not (name and equals and host and colon and port.isdecimal()):
            raise typer.BadParameter(
                f"invalid member {text!r}; use NAME=HOST:PORT", param_hint="--member"
            )
        if name in members:
            raise typer.BadParameter(f"duplicate member name {name!r}", param_hint="--member")
        members[name] = address
    return members


def _beside(first: dynakv.Node, shard: dynakv.NodeConfig) -> dynakv.NodeConfig:
    """Tell a restarted shard where the first one is: free ports are not those in the layout."""
    if first.layout is None or shard.members or not shard.listen.endswith(":0"):
        return shard
    return shard.changed(contact_points=(*shard.contact_points, first.address))


def _start_without_peers(nodes: list[dynakv.Node], settings: dynakv.NodeConfig) -> None:
    if any(node.layout is not None for node in nodes):
        join_other_shards(nodes)
        return
    if settings.n != 1:
        raise dynakv.ConfigError(
            "no cluster is configured: pass --member NAME=HOST:PORT for each initial member, "
            "including this node; or --contact HOST:PORT to connect to an existing cluster; or "
            "-n 1 to run a single node"
        )
    form_cluster(nodes)
    for node in nodes:
        with suppress(dynakv.DynakvError):  # _watch goes on waiting, or reports the failure
            node.wait_ready(_FORMING_S)


def _explicit_settings(path: Path | None, given: Mapping[str, Any]) -> dict[str, Any]:
    content = {name: value for name, value in given.items() if value not in (None, {})}
    return content if path is None else dynakv.NodeConfig.read_toml(path) | content


def _overridden_settings(explicit: Mapping[str, Any], layout: dynakv.Layout) -> list[str]:
    """Return a warning for each configured bucket property that differs from the cluster's."""
    warnings = []
    for bucket, wanted in (("", explicit), *explicit.get("buckets", {}).items()):
        for name, actual in layout.properties(bucket_name(bucket) if bucket else b"").items():
            if name in wanted and str(wanted[name]) != str(actual):
                where = f" of bucket {bucket!r}" if bucket else ""
                given, kept = (f"{name} = {value}".lower() for value in (wanted[name], actual))
                warnings.append(
                    f"warning: the setting {given}{where} is ignored; it applies only to a new "
                    f"cluster, and this one has {kept}. Change it with dynakv bucket"
                )
    return warnings


def node_config(path: Path | None, given: Mapping[str, Any]) -> dynakv.NodeConfig:
    """Combine a configuration file with the options that were given; options win.

    A node that is one of ``members`` listens on its address there unless ``listen`` says otherwise.

    Raises
    ------
    ConfigError
        The file or a value cannot be used.
    """
    content = _explicit_settings(path, given)
    own = content.get("members", {}).get(content.get("name"))
    if own is not None:
        content.setdefault("listen", own)
    content.setdefault("log_level", "info")  # a server says what happens to it
    n = content.get("n", 3)
    for name in ("r", "w"):
        content.setdefault(name, min(2, n) if isinstance(n, int) else 2)
    return dynakv.NodeConfig.from_fields(content, origin=str(path or "dynakv serve"))


@reports_errors
def serve(
    config: Annotated[
        Path | None,
        typer.Option(
            "-c",
            "--config",
            metavar="FILE",
            help="TOML configuration file. Command-line options override its settings.",
        ),
    ] = None,
    name: Annotated[
        str | None, typer.Option(help="Node name, unique in the cluster. Default: n0.")
    ] = None,
    data_dir: Annotated[
        str | None,
        typer.Option(
            metavar="D",
            help="Data directory; created if it does not exist. Required unless --storage is "
            "memory.",
        ),
    ] = None,
    listen: Annotated[
        str | None,
        typer.Option(
            metavar="HOST:PORT",
            help="Address to listen on. Default: this node's --member address, or else a free port "
            "on 127.0.0.1.",
        ),
    ] = None,
    advertise: Annotated[
        str | None,
        typer.Option(
            metavar="HOST:PORT",
            help="Address that peers and clients use to reach this node, if it differs from the "
            "listen address.",
        ),
    ] = None,
    http: Annotated[
        str | None,
        typer.Option(
            metavar="HOST:PORT",
            help="Address of the HTTP endpoint for metrics, health checks and status. Default: "
            "disabled.",
        ),
    ] = None,
    tls: Certificate = None,
    member: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME=HOST:PORT",
            help="An initial member of a new cluster. Repeat it for every initial member, "
            "including this node.",
        ),
    ] = None,
    contact: Annotated[
        list[str] | None,
        typer.Option(
            metavar="HOST:PORT",
            help="Address of a node in an existing cluster. This node owns no data until it is "
            "added with dynakv cluster change --join. Repeatable.",
        ),
    ] = None,
    n: Annotated[
        int | None,
        typer.Option("-n", help="Default replication factor of a new cluster. Default: 3."),
    ] = None,
    shards: Annotated[
        int | None,
        typer.Option(
            metavar="N",
            help="Run N nodes on this machine, named NAME/0, NAME/1 and so on, on consecutive "
            "ports. Use one shard per two CPU cores.",
        ),
    ] = None,
    zone: Annotated[
        str | None,
        typer.Option(
            metavar="DC/RACK[/HOST]",
            help="Location of the node, used to spread replicas over failure domains. Default: "
            "dc1/r1.",
        ),
    ] = None,
    capacity: Annotated[
        float | None,
        typer.Option(
            metavar="X", help="This node's share of the data, relative to other nodes. Default: 1."
        ),
    ] = None,
    durability: Annotated[
        str | None,
        typer.Option(
            metavar="group|os",
            help="Acknowledge a write after fsync (group, the default), or once the operating "
            "system has it (os), which does not survive a power loss.",
        ),
    ] = None,
    storage: Annotated[
        str | None,
        typer.Option(
            metavar="rocksdb|memory",
            help="Storage engine; memory keeps no data across restarts. Default: rocksdb.",
        ),
    ] = None,
    log_level: Annotated[
        str | None,
        typer.Option(
            metavar="LEVEL", help="Log level: debug, info, warning, error or off. Default: info."
        ),
    ] = None,
    log_format: Annotated[
        str | None, typer.Option(metavar="text|json", help="Format of log lines. Default: text.")
    ] = None,
    slow_request: Annotated[
        float | None,
        typer.Option(
            metavar="SECONDS",
            help="Log requests that take longer than this, and what they waited for. Default: 0 "
            "(disabled).",
        ),
    ] = None,
    *,
    insecure: Annotated[
        bool,
        typer.Option(
            "--insecure",
            help="Allow non-loopback addresses without --tls. Anyone who can connect has full "
            "access.",
        ),
    ] = False,
    no_anti_entropy: Annotated[
        bool,
        typer.Option(
            "--no-anti-entropy",
            help="Disable anti-entropy and tombstone reaping, so that only hinted handoff and read "
            "repair update replicas. For tests and teaching.",
        ),
    ] = False,
    accept_backup: Annotated[
        bool,
        typer.Option(
            "--accept-backup",
            help="Start from an outdated backup of the data directory. Values deleted since the "
            "backup may reappear.",
        ),
    ] = False,
    http_api: Annotated[
        bool,
        typer.Option("--http-api", help="Also serve the data API under /v1 at the --http address."),
    ] = False,
    resp: Annotated[
        str | None,
        typer.Option(
            metavar="HOST:PORT",
            help="Address for clients of the Redis protocol. Default: disabled.",
        ),
    ] = None,
    resp_consistency: Annotated[
        Literal["eventual", "strong"] | None, typer.Option(help=_RESP_CONSISTENCY)
    ] = None,
    resp_quorum: Annotated[
        Literal["bucket", "local_quorum"] | None,
        typer.Option(
            help="Quorum of Redis commands in eventual databases: the bucket's r and w, or a "
            "majority in this node's datacenter. Default: bucket."
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Run a node until Ctrl-C or SIGTERM.

    To form a new cluster, start every node with the same --member list. To connect to an existing
    cluster, use --contact. To run a single node, use -n 1.
    """
    given = {
        "name": name,
        "data_dir": data_dir,
        "listen": listen,
        "advertise": advertise,
        "http": http,
        "http_api": http_api or None,
        "resp": resp,
        "resp_consistency": resp_consistency,
        "resp_quorum": resp_quorum,
        "tls": tls,
        "members": parse_members(member or []),
        "contact_points": tuple(contact) if contact else None,
        "n": n,
        "zone": zone,
        "shards": shards,
        "capacity": capacity,
        "durability": durability,
        "storage": storage,
        "log_level": log_level,
        "log_format": log_format,
        "slow_request": slow_request,
        "insecure": insecure or None,
        "anti_entropy": False if no_anti_entropy else None,
        "accept_backup": accept_backup or None,
    }
    settings = node_config(config, given)
    explicit = _explicit_settings(config, given)
    configs = [settings] if settings.shards is None else settings.for_shards()
    with _told_to_stop() as stop, ExitStack() as running:
        nodes = [running.enter_context(dynakv.Node(configs[0]))]
        for each in configs[1:]:
            nodes.append(running.enter_context(dynakv.Node(_beside(nodes[0], each))))
        if not settings.members and not settings.contact_points:
            _start_without_peers(nodes, settings)
        # It may wait for the other members for as long as they take, which is no failed start.
        tell_service_manager("READY=1\nSTATUS=waiting for the cluster")
        with unheard_is_fine():
            for node in nodes:
                if as_json:
                    own = {"name": node.name, "address": node.address, "http": node.http_address}
                    resp_port = {"resp": node.resp_address} if node.resp_address else {}
                    print_data({**own, **resp_port, "pid": os.getpid()})
                else:
                    say(
                        f"{node.name} is listening on {node.address}, durability "
                        f"{settings.durability}"
                    )
                    if node.http_address:
                        scheme = "https" if settings.tls else "http"
                        say(f"{node.name} serves metrics at {scheme}://{node.http_address}/metrics")
                        if settings.http_api:
                            say(f"{node.name} serves data at {scheme}://{node.http_address}/v1/")
                    if node.resp_address:
                        say(f"{node.name} serves the Redis protocol at {node.resp_address}")

        def announce() -> None:
            tell_service_manager("STATUS=ready")
            if layout := nodes[0].layout:
                for warning in _overridden_settings(explicit, layout):
                    say(warning, stderr=True)
            if not as_json:
                say(f"{settings.name} is ready; press Ctrl-C to stop it")

        _watch(nodes, stop, announce)
        tell_service_manager("STOPPING=1")
        for node in nodes:
            if isinstance(node.failure, dynakv.ClosedError):
                with unheard_is_fine():
                    say(
                        f"{node.name} has left the cluster after handing over its data",
                        stderr=as_json,
                    )
            elif node.failure is not None:
                raise node.failure


def tell_service_manager(state: str) -> None:
    """Tell systemd how it goes (sd_notify); does nothing where no such manager has started it."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    if not address:
        return
    if address.startswith("@"):  # an address without a file
        address = "\0" + address[1:]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager, suppress(OSError):
        manager.sendto(state.encode(), address)


def _watch(nodes: list[dynakv.Node], stop: threading.Event, announce: Callable[[], None]) -> None:
    """Return when the nodes are told to stop, one has failed, or all have left the cluster."""

    def go_on() -> bool:
        failures = [node.failure for node in nodes if not node.running]
        have_left = all(isinstance(failure, dynakv.ClosedError) for failure in failures)
        return have_left and len(failures) < len(nodes)

    is_announced = False
    while not stop.wait(_LOOK_EVERY_S):
        if not go_on():
            if not rejoin_former_cluster(nodes):
                return
            is_announced = False
            tell_service_manager("STATUS=rejoining the cluster")
            with unheard_is_fine():
                say("discarded the new, empty cluster; rejoining the former one", stderr=True)
        elif not is_announced and all(node.running and node.status().ready for node in nodes):
            is_announced = True
            with unheard_is_fine():
                announce()


@reports_errors
def up(
    nodes: Annotated[int, typer.Argument(metavar="N", min=1, max=64, help="Number of nodes.")] = 3,
    *,
    process: Annotated[
        bool,
        typer.Option("--process", help="Run each node in its own process instead of a thread."),
    ] = False,
    directory: Annotated[
        Path | None,
        typer.Option(
            "--dir",
            metavar="D",
            help="Data directory. Default: a temporary directory that is removed on exit.",
        ),
    ] = None,
    durability: Annotated[
        str,
        typer.Option(
            metavar="group|os",
            help="Acknowledge a write after fsync (group), or once the operating system has it "
            "(os), which does not survive a power loss.",
        ),
    ] = "group",
    dashboard: Annotated[
        bool,
        typer.Option(
            "--dashboard",
            help="Serve a live status page from each node. Cannot be combined with --process.",
        ),
    ] = False,
    resp: Annotated[
        bool, typer.Option("--resp", help="Serve the Redis protocol from each node, on free ports.")
    ] = False,
    resp_port: Annotated[
        int | None,
        typer.Option(
            metavar="PORT",
            min=1,
            max=65535,
            help="Serve the Redis protocol on consecutive ports from this one on, such as 6379.",
        ),
    ] = None,
    resp_consistency: Annotated[
        Literal["eventual", "strong"], typer.Option(help=_RESP_CONSISTENCY)
    ] = "eventual",
    http_api: Annotated[
        bool, typer.Option("--http-api", help="Serve the HTTP API from each node, on free ports.")
    ] = False,
    as_json: Json = False,
) -> None:
    """Run a local development cluster until Ctrl-C."""
    if dashboard and process:
        raise typer.BadParameter("--dashboard cannot be combined with --process")
    mode: Literal["thread", "process"] = "process" if process else "thread"
    http = "127.0.0.1:0" if dashboard else ""
    with (
        _told_to_stop() as stop,
        dynakv.LocalCluster(
            nodes,
            mode=mode,
            data_dir=directory,
            durability=durability,
            http=http,
            http_api=http_api,
            resp=f"127.0.0.1:{resp_port}" if resp_port else resp,
            resp_consistency=resp_consistency,
        ) as cluster,
    ):
        with unheard_is_fine():
            if as_json:
                named = [_addresses_of(node) for node in cluster.nodes]
                print_data({"nodes": named, "mode": mode, "data_dir": str(cluster.data_dir)})
            else:
                _introduce(cluster, temporary=directory is None)
        gone: set[str] = set()
        while not stop.wait(_LOOK_EVERY_S):
            ended = {node.name for node in cluster.nodes if not node.running} - gone
            if not ended:
                continue
            names = ", ".join(sorted(ended))
            if not _have_left(cluster, ended, stop):
                say(f"dynakv: {names} stopped unexpectedly", stderr=True)
                raise typer.Exit(FAILED)
            gone |= ended
            with unheard_is_fine():
                say(f"{names} left the cluster; data handover is complete", stderr=as_json)
    if not as_json:
        say("all nodes stopped")


def _have_left(cluster: dynakv.LocalCluster, names: set[str], stop: threading.Event) -> bool:
    """Return whether nodes that ended are no members any more; the others hear that soon after."""
    for _ in range(round(_NEWS_S / _LOOK_EVERY_S)):
        if not any(cluster.running):
            return False
        if names.isdisjoint(member.name for member in cluster.layout().members):
            return True
        if stop.wait(_LOOK_EVERY_S):
            return True  # all nodes stop now
    return False


def _addresses_of(node: ClusterNode) -> dict[str, str]:
    ports = {"resp": node.resp_address, "http": node.http_address if node.config.http_api else ""}
    own = {"name": node.name, "address": node.address}
    return own | {protocol: address for protocol, address in ports.items() if address}


def _introduce(cluster: dynakv.LocalCluster, *, temporary: bool) -> None:
    members = [node.member for node in cluster.nodes]
    rows = [_addresses_of(node) for node in cluster.nodes]
    print_table(["node", *list(rows[0])[1:]], [list(row.values()) for row in rows])
    say("")
    at = ",".join(each.address for each in members)
    say(f"try      dynakv status --at {members[0].address}")
    say(f"         dynakv put hello world --at {members[0].address}")
    say(f'Python   dynakv.connect("{at}")')
    if "resp" in rows[0]:
        say(f"Redis    redis-cli -u redis://{rows[0]['resp']}")
    if "http" in rows[0]:
        say(f"HTTP     curl -X PUT -d world http://{rows[0]['http']}/v1/buckets/default/keys/hello")
    if pages := cluster.http_addresses:
        say("web      " + " ".join(f"http://{page}/" for page in pages))
    say(f"data     {cluster.data_dir}" + (" (removed on exit)" if temporary else ""))
    say("Press Ctrl-C to stop all nodes.")
