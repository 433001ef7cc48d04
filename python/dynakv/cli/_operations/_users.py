"""user list, grant, revoke, passwd and remove: who may do what."""

from __future__ import annotations

from typing import Annotated, cast

import typer

from dynakv._admin.users import Grant, Right, describe_grants, users_in
from dynakv._common.reading import readable
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say

__all__ = ["app"]

app = typer.Typer(help="Manage users, their rights and their passwords.", no_args_is_help=True)

_Name = Annotated[
    str,
    typer.Argument(
        metavar="USER",
        help="User name, as in the client certificate (dynakv certs client DIR USER).",
    ),
]
_RightName = Annotated[
    str,
    typer.Argument(
        metavar="read|write|script|admin",
        help="read allows gets and scans; write also allows puts and deletes; script also allows "
        "Lua scripts; admin allows everything.",
    ),
]
_Buckets = Annotated[
    str,
    typer.Option("--buckets", metavar="NAME", help="A bucket name; a trailing * matches a prefix."),
]


def _print_grants(user: str, changed: Grant, grants: tuple[Grant, ...], *, as_json: bool) -> None:
    """Show all that the user may do after a change."""
    if as_json:
        print_data(
            {"user": user, **changed._asdict(), "grants": [each._asdict() for each in grants]}
        )
    elif grants:
        say(f"{user} has: {describe_grants(grants)}")
    else:
        say(f"{user} has no grants left and was removed, together with any password")


@app.command("list")
@reports_errors
def show(at: At = "127.0.0.1:7400", timeout: Timeout = 5.0, *, as_json: Json = False) -> None:
    """List the users and their grants."""
    with connect(at, timeout) as client:
        users = client.admin.users()
        with_password = {readable(user) for user in client.layout.password_digests()}
    if as_json:
        print_data({user: [each._asdict() for each in grants] for user, grants in users.items()})
    elif users:
        rows = [
            [user, each.right, each.buckets, "yes" if user in with_password else "no"]
            for user, grants in users.items()
            for each in grants
        ]
        print_table(["user", "right", "buckets", "password"], rows)
    else:
        say("There are no users: every client that can connect has all rights.")


@app.command()
@reports_errors
def grant(
    user: _Name,
    right: _RightName,
    *,
    buckets: _Buckets = "*",
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Grant a right to a user, creating the user if necessary.

    Grants are additive. Once the first user exists, clients have only the rights granted to them.
    The first user must be an admin.
    """
    granted = Grant(cast(Right, right), buckets)
    with connect(at, timeout) as client:
        was_open = not client.admin.users()
        layout = client.admin.grant(user, granted.right, buckets=buckets, timeout=timeout)
    grants = users_in(layout)[user]
    _print_grants(user, granted, grants, as_json=as_json)
    if as_json:
        return
    if was_open:
        say("All other clients are now refused; grant them what they need.", stderr=True)
    elif any(each.right not in (right, "read") for each in grants) and right != "admin":
        say("Earlier grants remain in effect; remove one with dynakv user revoke.", stderr=True)


@app.command()
@reports_errors
def revoke(
    user: _Name,
    right: _RightName,
    *,
    buckets: _Buckets = "*",
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Revoke a right from a user.

    With --buckets, only the grants within that name or pattern are revoked; otherwise all grants of
    the right are. Revoking the last grant removes the user and its password.
    """
    revoked = Grant(cast(Right, right), buckets)
    with connect(at, timeout) as client:
        layout = client.admin.revoke(user, revoked.right, buckets=buckets, timeout=timeout)
    _print_grants(user, revoked, users_in(layout).get(user, ()), as_json=as_json)


@app.command()
@reports_errors
def passwd(
    user: _Name, at: At = "127.0.0.1:7400", timeout: Timeout = 10.0, *, as_json: Json = False
) -> None:
    """Generate and print a new password for a user. The old password stops working."""
    with connect(at, timeout) as client:
        password = client.admin.new_password(user, timeout=timeout)
    if as_json:
        print_data({"user": user, "password": password})
        return
    say(password)
    say(
        "Store this password now; it cannot be shown again. Log in with dynakv --user NAME.",
        stderr=True,
    )


@app.command()
@reports_errors
def remove(
    user: _Name, at: At = "127.0.0.1:7400", timeout: Timeout = 10.0, *, as_json: Json = False
) -> None:
    """Remove a user with all grants and the password. The last admin cannot be removed."""
    with connect(at, timeout) as client:
        before = client.admin.users()
        after = users_in(client.admin.remove_user(user, timeout=timeout))
    if as_json:
        print_data({"user": user, "removed": user in before})
    elif user in before:
        say(f"removed user {user}")
    elif after:
        say(f"there is no user {user}; nothing was changed")
    else:
        say(
            f"there are no users, so every client that can connect, including {user}, has all "
            "rights"
        )
