"""certs: an authority for the cluster, and certificates for its nodes and clients."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import Annotated

import typer

from dynakv import _core
from dynakv._server.certificates import AUTHORITY_DAYS, DAYS, certify, hosts_of, make_authority
from dynakv._system.machine import shell_command
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import Json
from dynakv.cli._shared._output import print_data, say

__all__ = ["app"]

app = typer.Typer(
    help="Create a certificate authority (CA) and TLS certificates.", no_args_is_help=True
)

Authority = Annotated[Path, typer.Argument(metavar="DIR", help="Directory of the CA.")]
Names = Annotated[
    list[str],
    typer.Argument(
        metavar="NAME...", help="Node or user names. Each certificate is written to DIR/NAME."
    ),
]
Days = Annotated[int, typer.Option(metavar="N", min=1, max=36500, help="Validity period in days.")]
Hosts = Annotated[
    list[str] | None,
    typer.Option(
        "--host",
        metavar="HOST",
        help="Add a host name or IP address, so that curl and Prometheus can verify the node. "
        "Repeatable. Without this option, a renewal keeps the existing hosts.",
    ),
]


@app.command()
@reports_errors
def init(directory: Authority, *, days: Days = AUTHORITY_DAYS, as_json: Json = False) -> None:
    """Create the cluster's CA. Run this once per cluster."""
    path = make_authority(directory, days=days)
    if as_json:
        return print_data({"authority": str(path)})
    say(f"{path / 'ca.key'} signs certificates; do not store it on a machine that runs a node")
    say("next     " + shell_command(["dynakv", "certs", "node", str(directory), "n1", "n2", "n3"]))
    return None


def _report(paths: list[Path], days: int, *, as_json: bool) -> None:
    # The certificates are valid no longer than their authority, and useless once it has expired.
    first = os.fsencode(paths[0])
    days_left = round((_core.certificate_expiry(first) - time.time()) / 86400)
    if days_left < days:
        limit = _core.first_certificate_to_expire(first)
        say(f"{limit} expires in {days_left} days, which limits the new certificates", stderr=True)
    if as_json:
        return print_data({"directories": [str(path) for path in paths]})
    for path in paths:
        hosts = ", ".join(hosts_of(path))
        say(f"{path}  valid for {min(days, days_left)} days{f', hosts {hosts}' if hosts else ''}")
    return None


@app.command()
@reports_errors
def node(
    directory: Authority,
    names: Names,
    *,
    days: Days = DAYS,
    as_json: Json = False,
    hosts: Hosts = None,
) -> None:
    """Create or renew node certificates.

    Start a node with its certificate: dynakv serve --tls DIR/NAME.
    """
    paths = [
        certify(directory, name, is_node=True, days=days, hosts=hosts or None) for name in names
    ]
    _report(paths, days, as_json=as_json)


@app.command()
@reports_errors
def client(directory: Authority, names: Names, *, days: Days = DAYS, as_json: Json = False) -> None:
    """Create or renew client certificates.

    Pass a certificate before the command: dynakv --tls DIR/NAME status.
    """
    paths = [certify(directory, name, is_node=False, days=days) for name in names]
    _report(paths, days, as_json=as_json)
