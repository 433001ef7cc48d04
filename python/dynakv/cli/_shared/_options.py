"""The options that many commands share."""

from __future__ import annotations

from typing import Annotated

import typer

__all__ = ["At", "Certificate", "Json", "Null", "Timeout", "User"]


At = Annotated[
    str,
    typer.Option(
        "--at",
        metavar="HOST:PORT",
        envvar="DYNAKV_AT",
        help="Address of a cluster node, or a comma-separated list of addresses.",
    ),
]
Certificate = Annotated[
    str | None,
    typer.Option(
        "--tls",
        metavar="DIR",
        envvar="DYNAKV_TLS",
        help="TLS directory with ca.crt, tls.crt and tls.key; see dynakv certs. A client that logs "
        "in with a password needs only ca.crt.",
    ),
]
User = Annotated[
    str | None,
    typer.Option(
        "--user",
        metavar="NAME",
        envvar="DYNAKV_USER",
        help="Log in as this user. The password is read from DYNAKV_PASSWORD, or prompted for if "
        "that is not set.",
    ),
]
Json = Annotated[bool, typer.Option("--json", help="Print the output as JSON.")]
Null = Annotated[
    bool,
    typer.Option("-0", "--null", help="Print raw bytes, each item followed by NUL, for xargs -0."),
]
Timeout = Annotated[
    float,
    typer.Option(
        "--timeout",
        metavar="SECONDS",
        min=0.001,
        help="Seconds to wait for the cluster to respond.",
    ),
]
