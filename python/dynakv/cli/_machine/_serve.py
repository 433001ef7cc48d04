"""serve: a node that runs until it is told to stop."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Annotated, Literal

import typer

import dynakv
from dynakv._common.build import require_disks
from dynakv._server.allocator import manage_large_blocks
from dynakv._server.formation import form_cluster, join_other_shards
from dynakv._server.memory_limits import check_machine_has, memory_warning
from dynakv._server.node import rejoin_former_cluster
from dynakv._server.removed_store import kept_stores, removal_notice
from dynakv.cli._machine._node_settings import (
    RESP_CONSISTENCY_HELP,
    explicit_settings,
    node_config,
    overridden_settings,
    parse_members,
)
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import Certificate, Json
from dynakv.cli._shared._output import print_data, say, unheard_is_fine
from dynakv.cli._shared._service import (
    LOOK_EVERY_S,
    StopSignals,
    tell_service_manager,
    told_to_stop,
)

__all__ = ["serve"]

# The shards of one machine form their cluster before their addresses are printed.
_FORMING_S = 1.0


def _beside(first: dynakv.Node, shard: dynakv.NodeConfig) -> dynakv.NodeConfig:
    """Tell a restarted shard where the first one is: free ports are not those in the layout."""
    if first.layout is None or shard.members or not shard.listen.endswith(":0"):
        return shard
    return shard.changed(contact_points=(*shard.contact_points, first.address))


def _check_memory(settings: dynakv.NodeConfig) -> None:
    check_machine_has(settings.memory)
    warning = memory_warning(
        settings.memory,
        settings.shards or 1,
        settings.in_flight_bytes_max,
        settings.value_bytes_max,
    )
    if warning:
        with unheard_is_fine():
            say(f"warning: {'; '.join(warning)}", stderr=True)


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
        Literal["eventual", "strong"] | None,
        typer.Option(help=f"{RESP_CONSISTENCY_HELP} Default: strong."),
    ] = None,
    resp_quorum: Annotated[
        Literal["bucket", "local_quorum"] | None,
        typer.Option(
            help="Quorum of Redis commands in eventual databases: the bucket's r and w, or a "
            "majority in this node's datacenter, which requires --resp-consistency eventual. "
            "Default: bucket."
        ),
    ] = None,
    resp_advertise: Annotated[
        str | None,
        typer.Option(
            metavar="HOST:PORT",
            help="Address that Sentinel clients are told, if it differs from the --resp address.",
        ),
    ] = None,
    resp_service_name: Annotated[
        str | None,
        typer.Option(
            metavar="NAME", help="Master that Sentinel clients ask for. Default: mymaster."
        ),
    ] = None,
    resp_master: Annotated[
        Literal["agreed", "self"] | None,
        typer.Option(
            help="Master that Sentinel clients are told: one for the whole datacenter (agreed), "
            "or this node (self). Default: agreed."
        ),
    ] = None,
    allow_spares: Annotated[
        bool,
        typer.Option(
            "--allow-spares", help="If this node is not an initial member, wait as a spare."
        ),
    ] = False,
    memory: Annotated[
        str | None,
        typer.Option(
            metavar="SIZE",
            help="Memory budget of all shards together, such as 4GiB. Default: small caches, and "
            "about 1 GiB for each shard under overload.",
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
        "resp_advertise": resp_advertise,
        "resp_service_name": resp_service_name,
        "resp_master": resp_master,
        "allow_spares": allow_spares or None,
        "tls": tls,
        "members": parse_members(member or []),
        "contact_points": tuple(contact) if contact else None,
        "n": n,
        "zone": zone,
        "shards": shards,
        "memory": memory,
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
    if config is None and given["storage"] != "memory":
        require_disks("pass --storage memory")
    settings = node_config(config, given)
    explicit = explicit_settings(config, given)
    configs = [settings] if settings.shards is None else settings.for_shards()
    _check_memory(settings)
    manage_large_blocks(settings.memory)
    with told_to_stop() as stop, ExitStack() as running:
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
                for warning in overridden_settings(explicit, layout):
                    say(warning, stderr=True)
            for kept in kept_stores(settings):
                say(f"{kept} holds data that a removed node had not handed over", stderr=True)
            if not as_json:
                say(f"{settings.name} is ready; press Ctrl-C to stop it")

        _watch(nodes, stop, announce)
        tell_service_manager("STOPPING=1")
        for node in nodes:
            if isinstance(node.failure, dynakv.ClosedError):
                with unheard_is_fine():
                    node.stop()  # which waits until the store is closed
                    say(removal_notice(node.config), stderr=as_json)
            elif node.failure is not None:
                raise node.failure


def _watch(nodes: list[dynakv.Node], stop: StopSignals, announce: Callable[[], None]) -> None:
    """Return when the nodes are told to stop, one has failed, or all have left the cluster."""

    def go_on() -> bool:
        failures = [node.failure for node in nodes if not node.running]
        have_left = all(isinstance(failure, dynakv.ClosedError) for failure in failures)
        return have_left and len(failures) < len(nodes)

    is_announced = False
    while not stop.wait(LOOK_EVERY_S):
        if not go_on():
            is_announced = False
            if nodes[0]._return_as_spare():
                continue
            if not rejoin_former_cluster(nodes):
                return
            tell_service_manager("STATUS=rejoining the cluster")
            with unheard_is_fine():
                say("discarded the new, empty cluster; rejoining the former one", stderr=True)
        elif not is_announced and all(node.running and node.status().ready for node in nodes):
            is_announced = True
            with unheard_is_fine():
                announce()
