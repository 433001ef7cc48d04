"""Users: who may do what, by the names in their certificates or by passwords."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterable
from hashlib import sha256
from typing import Literal, NamedTuple, get_args

from dynakv import _core
from dynakv._admin.bucket_changes import Steps, newest_layout, propose
from dynakv._common.arguments import utf8
from dynakv._common.exceptions import ConfigError
from dynakv._common.reading import readable
from dynakv._core import Layout

Right = Literal["read", "write", "script", "admin"]
PASSWORD_BYTES = 20


class Grant(NamedTuple):
    """A user's right on a set of buckets.

    Attributes
    ----------
    right : "read", "write", "script" or "admin"
        Each includes those before it. "script" permits Lua scripts, and "admin" everything.
    buckets : str
        A bucket name. A trailing ``*`` matches all buckets with that prefix.
    """

    right: Right
    buckets: str = "*"


def users_in(layout: Layout) -> dict[str, tuple[Grant, ...]]:
    """Return the users of a cluster."""
    return {
        readable(user): tuple(Grant(right, readable(buckets)) for right, buckets in grants)
        for user, grants in layout.users().items()
    }


def describe_grants(grants: Iterable[Grant]) -> str:
    """Return grants as text: "admin, write on cart*, read on all buckets"."""
    return ", ".join(
        "admin"
        if right == "admin"
        else f"{right} on {'all buckets' if buckets == '*' else buckets}"
        for right, buckets in sorted(grants, key=lambda each: -get_args(Right).index(each.right))
    )


def _check_grant(grant: Grant) -> None:
    if grant.right not in get_args(Right):
        raise ConfigError(f"{grant.right!r} is not a valid right; use read, write, script or admin")
    utf8("a bucket", grant.buckets)


def _covers(pattern: str, buckets: str) -> bool:
    """Return whether `pattern` matches every bucket that `buckets` matches."""
    return buckets.startswith(pattern[:-1]) if pattern.endswith("*") else buckets == pattern


def one_more(grant: Grant) -> Callable[[Iterable[Grant]], list[Grant]]:
    """Return what adds a grant to those that a user has."""
    _check_grant(grant)
    return lambda before: [*before, grant]


def without(user: str, revoked: Grant) -> Callable[[Iterable[Grant]], list[Grant]]:
    """Return a function that removes the grants of one right, within a pattern of buckets."""
    _check_grant(revoked)

    def remove(grants: Iterable[Grant]) -> list[Grant]:
        before = list(grants)
        if not before:
            raise ConfigError(f"there is no user {user!r}; nothing was revoked")
        after = [
            each
            for each in before
            if each.right != revoked.right or not _covers(revoked.buckets, each.buckets)
        ]
        if after == before:
            raise ConfigError(
                f"the user {user!r} has no grant of {describe_grants([revoked])}, so nothing was "
                f"revoked; its grants are: {describe_grants(before)}"
            )
        return after

    return remove


def change_user(
    latest: Callable[[], Layout], user: str, change: Callable[[Iterable[Grant]], list[Grant]]
) -> Steps[Layout]:
    """Have a layout chosen in which the user has these grants."""
    name = utf8("a user's name", user)
    while True:
        layout = latest()
        try:
            wish = _with_grants(layout, name, change(users_in(layout).get(user, ())))
        except ConfigError:
            # The refusal may rest on an outdated list of users.
            if (yield from newest_layout(latest)).version == layout.version:
                raise
            continue
        batch = yield propose(wish)
        chosen: _core.Layout = batch.take_layout()
        if chosen.users().get(name) == wish.users().get(name):
            return chosen


def _with_grants(layout: Layout, name: bytes, grants: list[Grant]) -> Layout:
    return layout.with_user(name, [(each.right, utf8("a bucket", each.buckets)) for each in grants])


def change_password(latest: Callable[[], Layout], user: str) -> Steps[str]:
    """Have a layout chosen in which the user has a new password, and return that."""
    name = utf8("a user's name", user)
    password = secrets.token_urlsafe(PASSWORD_BYTES)
    digest = sha256(password.encode()).digest()
    while True:
        batch = yield propose(latest().with_password(name, digest))
        chosen: _core.Layout = batch.take_layout()
        if chosen.password_digests().get(name) == digest:
            return password
