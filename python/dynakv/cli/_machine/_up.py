"""up: a local cluster that runs until it is told to stop."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Literal

import typer

import dynakv
from dynakv._server.cluster_config import ClusterNode
from dynakv.cli._machine._node_settings import (
    RESP_CONSISTENCY_HELP,
)
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import Json
from dynakv.cli._shared._output import print_data, print_table, say, unheard_is_fine
from dynakv.cli._shared._service import LOOK_EVERY_S, StopSignals, told_to_stop

__all__ = ["up"]

# In which all nodes hear that another one has left.
_NEWS_S = 10.0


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
        Literal["eventual", "strong"], typer.Option(help=RESP_CONSISTENCY_HELP)
    ] = "strong",
    http_api: Annotated[
        bool, typer.Option("--http-api", help="Serve the HTTP API from each node, on free ports.")
    ] = False,
    as_json: Json = False,
) -> None:
    """Run a local development cluster until Ctrl-C.

    If the process of a node is killed, the other nodes go on, and the exit code is 1 in the end.
    """
    if dashboard and process:
        raise typer.BadParameter("--dashboard cannot be combined with --process")
    mode: Literal["thread", "process"] = "process" if process else "thread"
    http = "127.0.0.1:0" if dashboard else ""
    with (
        told_to_stop() as stop,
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
                named = [_addresses_of(node) | _pid_of(node) for node in cluster.nodes]
                kept_in = None if _is_in_memory(cluster) else str(cluster.data_dir)
                print_data({"nodes": named, "mode": mode, "data_dir": kept_in})
            else:
                _introduce(cluster, temporary=directory is None)
        gone: set[str] = set()
        has_failed = False
        while not stop.wait(LOOK_EVERY_S):
            ended = {node.name for node in cluster.nodes if not node.running} - gone
            if not ended:
                continue
            names = ", ".join(sorted(ended))
            gone |= ended
            if not _have_left(cluster, ended, stop):
                has_failed = True
                with unheard_is_fine():
                    say(f"dynakv: {names} stopped unexpectedly", stderr=True)
                if any(cluster.running):
                    continue
                break
            with unheard_is_fine():
                say(f"{names} left the cluster; data handover is complete", stderr=as_json)
    if has_failed:
        raise typer.Exit(FAILED)
    if not as_json:
        say("all nodes stopped")


def _have_left(cluster: dynakv.LocalCluster, names: set[str], stop: StopSignals) -> bool:
    """Return whether nodes that ended are no members any more; the others hear that soon after."""
    for _ in range(round(_NEWS_S / LOOK_EVERY_S)):
        if not any(cluster.running):
            return False
        if names.isdisjoint(member.name for member in cluster.layout().members):
            return True
        if stop.wait(LOOK_EVERY_S):
            return True  # all nodes stop now
    return False


def _addresses_of(node: ClusterNode) -> dict[str, str]:
    ports = {"resp": node.resp_address, "http": node.http_address if node.config.http_api else ""}
    own = {"name": node.name, "address": node.address}
    return own | {protocol: address for protocol, address in ports.items() if address}


def _is_in_memory(cluster: dynakv.LocalCluster) -> bool:
    return cluster.nodes[0].config.storage == "memory"


def _pid_of(node: ClusterNode) -> dict[str, int]:
    return {"pid": node.pid} if node.pid else {}


def _introduce(cluster: dynakv.LocalCluster, *, temporary: bool) -> None:
    members = [node.member for node in cluster.nodes]
    rows = [_addresses_of(node) | _pid_of(node) for node in cluster.nodes]
    print_table(["node", *list(rows[0])[1:]], [list(map(str, row.values())) for row in rows])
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
    if _is_in_memory(cluster):
        say("data     in memory (lost on exit)")
    else:
        say(f"data     {cluster.data_dir}" + (" (removed on exit)" if temporary else ""))
    say("Press Ctrl-C to stop all nodes.")
