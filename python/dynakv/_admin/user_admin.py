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
from dynakv._core import Layout
from dynakv._data.requests import Connection


class UserAdmin:
    """The users of a cluster, seen through a client."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def layout(self) -> Layout:
        """Return the newest layout that the client knows: it hears of it by what it asks nodes."""
        return self._connection.native.layout()

    def users(self, *, timeout: Seconds = 1.0) -> dict[str, tuple[Grant, ...]]:
        """Return who may do what. Nobody: everybody may do everything who has a certificate."""
        return users_in(self._run(newest_layout(self.layout), timeout))

    def grant(
        self, user: str, right: Right, *, buckets: str = "*", timeout: Seconds = 10.0
    ) -> Layout:
        """Let a user do something, in a cluster behind TLS.

        From the first user on, nobody may do anything that was not granted. So the first one must
        be an admin. Grants add up: granting ``read`` to a writer leaves ``write`` in place. Use
        `revoke` to take a right away.

        Parameters
        ----------
        user : str
            The user's name: that of ``dynakv certs client`` or ``dynakv user passwd``.
        right : "read", "write" or "admin"
            Who may write may read as well. An admin may do everything.
        buckets : str
            The name of a bucket; or, with ``*`` behind, the beginning of the names of several.

        Raises
        ------
        AuthError
            This client is no admin.
        ConfigError
            The cluster is not behind TLS, or has no admin yet.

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
        right : "read", "write" or "admin"
        buckets : str
            Only grants within this bucket name or pattern are removed. The default removes all
            grants of the right. A part of a wider grant cannot be revoked.

        Raises
        ------
        AuthError
            This client is no admin.
        ConfigError
            The user has no such grant, or is the last admin. Nothing was changed.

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
            The user is the last admin, even if it is the only user.
        """
        return self._run(change_user(self.layout, user, lambda _: []), timeout)

    def new_password(self, user: str, *, timeout: Seconds = 10.0) -> str:
        """Make a password for a user and return it; the one before is worth nothing any more.

        It is random and long, and the cluster keeps no more than its digest: store it now, where
        the client finds it. With it, `connect` needs only the file ``ca.crt``. A client that logs
        in has the rights of that user alone, whatever certificate it also presents.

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
            question = next(steps)
            while True:
                batch = question(self._connection.native, limit, 0)
                batch.wait()
                question = steps.send(batch)
        except StopIteration as end:
            result: Result = end.value
            return result
