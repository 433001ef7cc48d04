"""What `Admin` does with users, and how it has the cluster change its layout."""

from __future__ import annotations

from dynakv._admin.bucket_changes import Result, Steps, newest_layout
from dynakv._admin.users import (
    Grant,
    Right,
    change_password,
    change_user,
    one_more,
    users_in,
    without,
)
from dynakv._common.arguments import Seconds, as_seconds
from dynakv._common.sources import using
from dynakv._core import Layout
from dynakv._data.connection import Connection


class UserAdmin:
    """The user management methods of `Admin`."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def layout(self) -> Layout:
        """Return the client's cached layout, which is refreshed as the client makes requests."""
        return self._connection.layout()

    def users(self, *, timeout: Seconds = 1.0) -> dict[str, tuple[Grant, ...]]:
        """Return each user's grants. With no users, any valid certificate has all rights."""
        return users_in(self._run(newest_layout(self.layout), timeout))

    def grant(
        self, user: str, right: Right, *, buckets: str = "*", timeout: Seconds = 10.0
    ) -> Layout:
        """Grant a right to a user. The cluster must use TLS.

        Creating the first user enables access control, after which everything that is not granted
        is denied. The first user must therefore be an admin. Grants are additive: granting ``read``
        to a writer leaves ``write`` in place. Use `revoke` to remove a right.

        Parameters
        ----------
        user : str
            The user's name, as given to ``dynakv certs client`` or ``dynakv user passwd``.
        right : "read", "write", "script" or "admin"
            Each includes those before it. "script" permits Lua scripts, and "admin" everything.
        buckets : str
            A bucket name. A trailing ``*`` matches all buckets with that prefix.

        Raises
        ------
        AuthError
            If this client is not an admin.
        ConfigError
            If the cluster does not use TLS, or would have users but no admin.

        Examples
        --------
        >>> with dynakv.LocalCluster(3, storage="memory", tls=True) as guarded:
        ...     admin = guarded.client().admin  # its certificate is that of "client"
        ...     _ = admin.grant("client", "admin")
        ...     _ = admin.grant("shop", "write", buckets="cart*")
        ...     admin.users()["shop"]
        (Grant(right='write', buckets='cart*'),)
        """
        return self._run(change_user(self.layout, user, one_more(Grant(right, buckets))), timeout)

    def revoke(
        self, user: str, right: Right, *, buckets: str = "*", timeout: Seconds = 10.0
    ) -> Layout:
        """Remove a user's grants of one right. This also affects open connections.

        The user's other grants stay, and a remaining ``write`` or ``admin`` still includes
        ``read``. A user whose last grant is revoked is removed, with its password: to downgrade a
        user, grant the lesser right first.

        Parameters
        ----------
        user : str
        right : "read", "write", "script" or "admin"
        buckets : str
            Only grants within this bucket name or pattern are removed. The default removes all
            grants of the right. A part of a wider grant cannot be revoked.

        Raises
        ------
        AuthError
            If this client is not an admin.
        ConfigError
            If the user has no such grant, or is the last admin. Nothing was changed.

        Examples
        --------
        >>> with dynakv.LocalCluster(3, storage="memory", tls=True) as guarded:
        ...     admin = guarded.client().admin
        ...     _ = admin.grant("client", "admin")
        ...     _ = admin.grant("shop", "write")
        ...     _ = admin.grant("shop", "read")
        ...     _ = admin.revoke("shop", "write")
        ...     admin.users()["shop"]
        (Grant(right='read', buckets='*'),)
        """
        steps = change_user(self.layout, user, without(user, Grant(right, buckets)))
        return self._run(steps, timeout)

    def remove_user(self, user: str, *, timeout: Seconds = 10.0) -> Layout:
        """Remove a user with its grants and password; an unknown user is ignored.

        Raises
        ------
        ConfigError
            If the user is the last admin, even if it is the only user.
        """
        return self._run(change_user(self.layout, user, lambda _: []), timeout)

    def new_password(self, user: str, *, timeout: Seconds = 10.0) -> str:
        """Generate and return a random password for a user, invalidating the previous one.

        Connections that logged in with the previous one are closed.

        The cluster stores only a hash, so the password cannot be retrieved later. With a password,
        `connect` needs only ``ca.crt`` and no client certificate. A client that logs in has only
        that user's rights, regardless of any certificate it presents.

        Examples
        --------
        >>> import shutil, tempfile
        >>> with (
        ...     dynakv.LocalCluster(3, storage="memory", tls=True) as guarded,
        ...     tempfile.TemporaryDirectory() as trust,
        ... ):
        ...     admin = guarded.client().admin
        ...     _ = admin.grant("client", "admin")
        ...     _ = admin.grant("shop", "write", buckets="cart*")
        ...     login = ("shop", admin.new_password("shop"))
        ...     _ = shutil.copy(f"{guarded.tls}/ca.crt", trust)  # no private key
        ...     with dynakv.connect(guarded.addresses, tls=trust, auth=login) as shop:
        ...         shop.bucket("carts").put("42", b"milk")
        PutResult(...)
        """
        return self._run(change_password(self.layout, user), timeout)

    def _run(self, steps: Steps[Result], timeout: Seconds) -> Result:
        limit = as_seconds("timeout", timeout)
        try:
            with using(self._connection.sources):
                question = next(steps)
                while True:
                    batch = question(self._connection.native, limit, 0)
                    batch.wait()
                    question = steps.send(batch)
        except StopIteration as end:
            result: Result = end.value
            return result
