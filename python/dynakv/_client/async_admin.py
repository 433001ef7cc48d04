"""The administrative API for asyncio."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial as partial_call
from typing import Protocol

from dynakv import _core
from dynakv._admin.activity import Activity, cluster_activity
from dynakv._admin.admin import Admin
from dynakv._admin.backup_admin import Backups, Location
from dynakv._admin.bucket_changes import (
    Steps,
    accept_loss,
    check_patience,
    create_bucket,
    newest_layout,
    properties_of,
)
from dynakv._admin.bucket_clears import Clearing, ClearResult
from dynakv._admin.bucket_stats import BucketStats, bucket_stats
from dynakv._admin.growth import change_properties
from dynakv._admin.index_changes import IndexBuild, indexes_of, set_index
from dynakv._admin.member_changes import (
    begin_change,
    database_shares,
    give_up_move,
    missing_moves,
    plan_change,
)
from dynakv._admin.merkle import Asking, Result, SlotComparison, compare_slot, uneven_slots
from dynakv._admin.plan import Newcomer, Plan
from dynakv._admin.recount import RecountReport, recount
from dynakv._admin.restore_report import RestoreReport
from dynakv._admin.tombstones import TombstoneReport, stored_name, tombstone_report
from dynakv._admin.users import (
    Grant,
    Right,
    change_password,
    change_user,
    one_more,
    users_in,
    without,
)
from dynakv._admin.verdict import Statuses
from dynakv._backup.largest_keys import KeySize
from dynakv._backup.stored import BackupInfo, OnProgress
from dynakv._client.cancellable import run_cancellable
from dynakv._common.arguments import Key, Seconds, as_seconds, encode_key
from dynakv._common.exceptions import DynakvError
from dynakv._core import Layout
from dynakv._data.connection import Connection
from dynakv._data.loop import Wakeup
from dynakv._data.requests import BucketProperties
from dynakv._server.status import NodeStatus, Placement, members_near, node_statuses, placement


class _Connected(Protocol):
    """What `AsyncAdmin` needs of an `AsyncClient`."""

    _connection: Connection
    _wakeup: Wakeup

    @property
    def layout(self) -> Layout: ...


class AsyncAdmin:
    """The administrative API for asyncio; see `Admin`."""

    def __init__(self, client: _Connected) -> None:
        self._client = client

    async def status(self, *, timeout: Seconds = 1.0) -> list[NodeStatus]:
        """Return the status of every member; see `Admin.status`."""
        await self._first_contact()
        return Statuses(await self._ask(self.layout().members, timeout))

    def layout(self) -> Layout:
        """Return the latest layout known to the client."""
        return self._client.layout

    async def buckets(self, *, timeout: Seconds = 1.0) -> dict[str, BucketProperties]:
        """Return the buckets that have explicit properties; see `Admin.buckets`."""
        return properties_of(await self._run(newest_layout(self.layout), timeout))

    async def bucket_stats(
        self, bucket: str | None = None, *, timeout: Seconds = 5.0
    ) -> dict[str, BucketStats]:
        """Estimate the size of every bucket; see `Admin.bucket_stats`."""
        return await self._run(bucket_stats(self.layout, bucket), timeout)

    async def create_bucket(
        self, name: str, *, exist_ok: bool = False, timeout: Seconds = 10.0, **properties: str | int
    ) -> Layout:
        """Create a bucket with explicit properties; see `Admin.create_bucket`."""
        return await self._run(
            create_bucket(self.layout, name, properties, exist_ok=exist_ok), timeout
        )

    async def set_bucket(
        self, name: str, *, force: bool = False, timeout: Seconds = 10.0, **properties: str | int
    ) -> Layout:
        """Change the properties of a bucket; see `Admin.set_bucket`."""
        return await self._run(
            change_properties(self.layout, name, properties, force=force), timeout
        )

    async def drop_bucket(
        self,
        name: str,
        *,
        force: bool = False,
        timeout: Seconds = 10.0,
        progress: Callable[[int, int], None] | None = None,
    ) -> ClearResult:
        """Permanently remove a bucket's keys and properties; see `Admin.drop_bucket`."""
        clearing = Clearing(self.layout, name, drop=True, force=force)
        return await self._clear(clearing, timeout, progress)

    async def clear_bucket(
        self,
        name: str,
        *,
        force: bool = False,
        timeout: Seconds = 10.0,
        progress: Callable[[int, int], None] | None = None,
    ) -> ClearResult:
        """Permanently remove all keys of a bucket; see `Admin.clear_bucket`."""
        clearing = Clearing(self.layout, name, drop=False, force=force)
        return await self._clear(clearing, timeout, progress)

    async def create_index(
        self,
        bucket: str,
        index: str,
        *,
        wait: bool = True,
        timeout: Seconds = 10.0,
        progress: Callable[[int, int], None] | None = None,
    ) -> None:
        """Index fields of a bucket's JSON values; see `Admin.create_index`."""
        build = IndexBuild(self.layout, bucket, index, wait=wait)
        await self._run(build.begin(), timeout)
        while not await self._run(build.poll(as_seconds("timeout", timeout)), timeout):
            if progress is not None:
                progress(*build.progress)
            await self._client._wakeup.pause(build.interval)

    async def drop_index(self, bucket: str, index: str, *, timeout: Seconds = 10.0) -> bool:
        """Remove an index; see `Admin.drop_index`."""
        return await self._run(set_index(self.layout, bucket, index, exists=False), timeout)

    async def indexes(self, bucket: str, *, timeout: Seconds = 1.0) -> list[str]:
        """Return the indexes of a bucket; see `Admin.indexes`."""
        return await self._run(indexes_of(self.layout, bucket), timeout)

    async def accept_loss(self, name: str, *, timeout: Seconds = 10.0) -> Layout:
        """Let a strong bucket resume with the data that is left; see `Admin.accept_loss`."""
        return await self._run(accept_loss(self.layout, name), timeout)

    async def recount(
        self, name: str, *, dry_run: bool = False, timeout: Seconds = 10.0
    ) -> RecountReport:
        """Make the counts of a strong Redis database agree with its data; see `Admin.recount`."""
        return await self._run(recount(self.layout, name, dry_run=dry_run), timeout)

    async def set_defaults(
        self, *, force: bool = False, timeout: Seconds = 10.0, **properties: str | int
    ) -> Layout:
        """Change the default bucket properties; see `Admin.set_defaults`."""
        return await self._run(
            change_properties(self.layout, None, properties, force=force), timeout
        )

    async def plan(
        self,
        *,
        join: Iterable[Newcomer] = (),
        leave: Iterable[str] = (),
        replace: Mapping[str, Newcomer] | None = None,
        capacity: Mapping[str, float] | None = None,
        zone: Mapping[str, str] | None = None,
        dead: Iterable[str] = (),
        n: int | None = None,
        timeout: Seconds = 1.0,
    ) -> Plan:
        """Plan a membership change; see `Admin.plan`."""
        layout = await self._run(newest_layout(self.layout), timeout)
        statuses = await self.status(timeout=timeout)
        return plan_change(
            layout,
            statuses,
            await self._run(database_shares(layout, statuses), timeout),
            join=join,
            leave=leave,
            replace=replace,
            capacity=capacity,
            zone=zone,
            dead=dead,
            n=n,
        )

    async def commit(
        self, planned: Plan, *, force: bool = False, timeout: Seconds = 10.0
    ) -> Layout:
        """Start a planned membership change; see `Admin.commit`."""
        layout = await self._run(begin_change(self.layout, planned, force=force), timeout)
        if not planned._raises_n:
            return layout
        work = partial_call(Admin(self._client._connection)._raise_n, planned, timeout)
        return await run_cancellable(self._client._wakeup, work, None)

    async def give_up(self, *, timeout: Seconds = 10.0) -> Layout:
        """Cancel the change in progress; see `Admin.give_up`."""
        return await self._run(give_up_move(self.layout), timeout)

    async def moves_left(self, *, timeout: Seconds = 1.0) -> list[str]:
        """Return the remaining rebalancing work; see `Admin.moves_left`."""
        begun = self._client._connection.now()
        while True:
            statuses = await self.status(timeout=timeout)
            layout = self.layout()
            if all(status.layout_version <= layout.version for status in statuses):
                return missing_moves(layout, statuses)
            check_patience(self._client._connection.now() - begun)

    async def reclaim_space(
        self,
        nodes: str | Iterable[str] | None = None,
        *,
        timeout: Seconds = 86_400.0,
        on_progress: OnProgress | None = None,
    ) -> dict[str, int | DynakvError]:
        """Have nodes free disk space now; see `Admin.reclaim_space`.

        It waits in a thread, which also calls `on_progress`.
        """
        admin = Admin(self._client._connection)
        work = partial_call(admin.reclaim_space, nodes, timeout=timeout)
        return await run_cancellable(self._client._wakeup, work, on_progress)

    async def where(
        self, key: Key, *, bucket: str = "default", timeout: Seconds = 1.0
    ) -> Placement:
        """Return a key's owners and fallback nodes, with their status; see `Admin.where`."""
        encoded = encode_key(key)
        layout = self.layout()
        members = members_near(layout, encoded, bucket)
        return placement(layout, encoded, bucket, await self._ask(members, timeout))

    async def explain_tombstone(
        self,
        key: Key,
        *,
        bucket: str = "default",
        timeout: Seconds = 1.0,
        collection: Key | None = None,
    ) -> TombstoneReport:
        """Report what blocks the removal of a key's tombstone; see `Admin.explain_tombstone`."""
        encoded = encode_key(key)
        layout = self.layout()
        wakeup = self._client._wakeup
        limit = as_seconds("timeout", timeout)
        batch = self._client._connection.native.status(
            [member.id for member in layout.members],
            *stored_name(bucket, collection, encoded),
            limit,
            wakeup.next_tag(),
        )
        await wakeup.finished(batch)
        said = zip(layout.members, batch.take_statuses(), strict=True)
        return tombstone_report(layout, encoded, bucket, said)

    async def merkle(
        self,
        slot: int,
        *,
        nodes: Sequence[str] = (),
        bucket: str = "default",
        limit: int = 1000,
        timeout: Seconds = 1.0,
    ) -> SlotComparison:
        """Compare the Merkle trees of a slot's owners; see `Admin.merkle`."""
        return await self._compare(compare_slot(self.layout(), slot, nodes, bucket, limit), timeout)

    async def activity(self, *, timeout: Seconds = 1.0) -> Activity:
        """Return the strong databases and the hot keys; see `Admin.activity`."""
        return await self._run(cluster_activity(self.layout), timeout)

    async def uneven_slots(
        self, one: str, other: str, *, timeout: Seconds = 1.0
    ) -> tuple[int, ...]:
        """Return the slots in which two nodes differ; see `Admin.uneven_slots`."""
        return await self._compare(uneven_slots(self.layout(), one, other), timeout)

    async def users(self, *, timeout: Seconds = 1.0) -> dict[str, tuple[Grant, ...]]:
        """Return each user's grants; see `Admin.users`."""
        return users_in(await self._run(newest_layout(self.layout), timeout))

    async def grant(
        self, user: str, right: Right, *, buckets: str = "*", timeout: Seconds = 10.0
    ) -> Layout:
        """Grant a right to a user; see `Admin.grant`."""
        steps = change_user(self.layout, user, one_more(Grant(right, buckets)))
        return await self._run(steps, timeout)

    async def revoke(
        self, user: str, right: Right, *, buckets: str = "*", timeout: Seconds = 10.0
    ) -> Layout:
        """Remove a user's grants of one right; see `Admin.revoke`."""
        steps = change_user(self.layout, user, without(user, Grant(right, buckets)))
        return await self._run(steps, timeout)

    async def remove_user(self, user: str, *, timeout: Seconds = 10.0) -> Layout:
        """Remove a user with its grants and password; see `Admin.remove_user`."""
        return await self._run(change_user(self.layout, user, lambda _: []), timeout)

    async def new_password(self, user: str, *, timeout: Seconds = 10.0) -> str:
        """Generate and return a password for a user; see `Admin.new_password`."""
        return await self._run(change_password(self.layout, user), timeout)

    async def backup(self, name: str | None = None, *, timeout: Seconds = 600.0) -> dict[str, str]:
        """Have every node make a snapshot of its store; see `Admin.backup`."""
        admin = Admin(self._client._connection)
        return await self._client._wakeup.run_blocking(lambda: admin.backup(name, timeout=timeout))

    async def backup_to(
        self,
        location: Location,
        name: str | None = None,
        *,
        resume: bool = True,
        partial: bool = False,
        timeout: Seconds = 10.0,
        on_progress: OnProgress | None = None,
    ) -> BackupInfo:
        """Write a backup of the whole cluster; see `Admin.backup_to`.

        It runs in a thread, which also calls `on_progress`. Cancelling the task interrupts it.
        """
        admin = Admin(self._client._connection)
        work = partial_call(
            admin.backup_to, location, name, resume=resume, partial=partial, timeout=timeout
        )
        return await run_cancellable(self._client._wakeup, work, on_progress)

    async def restore(
        self,
        backups: Backups,
        *,
        timeout: Seconds = 10.0,
        name: str | None = None,
        overwrite: bool = False,
        buckets: str | Iterable[str] | None = None,
        prefix: Key = b"",
        dry_run: bool = False,
        partial: bool = False,
        users: bool = True,
        on_progress: OnProgress | None = None,
        keys: Key | Iterable[Key] | None = None,
        into: str | None = None,
    ) -> RestoreReport:
        """Restore every key of a backup that has no value now; see `Admin.restore`.

        It runs in a thread, which also calls `on_progress`. Cancelling the task interrupts it.
        """
        work = partial_call(
            Admin(self._client._connection).restore,
            backups,
            timeout=timeout,
            name=name,
            overwrite=overwrite,
            buckets=buckets,
            prefix=prefix,
            dry_run=dry_run,
            partial=partial,
            users=users,
            keys=keys,
            into=into,
        )
        return await run_cancellable(self._client._wakeup, work, on_progress)

    async def copy_bucket(
        self,
        source: str,
        target: str,
        *,
        overwrite: bool = False,
        dry_run: bool = False,
        partial: bool = False,
        timeout: Seconds = 10.0,
        on_progress: OnProgress | None = None,
    ) -> RestoreReport:
        """Copy the keys and collections of a bucket into another; see `Admin.copy_bucket`.

        It runs in a thread, which also calls `on_progress`. Cancelling the task interrupts it.
        """
        work = partial_call(
            Admin(self._client._connection).copy_bucket,
            source,
            target,
            overwrite=overwrite,
            dry_run=dry_run,
            partial=partial,
            timeout=timeout,
        )
        return await run_cancellable(self._client._wakeup, work, on_progress)

    async def largest_keys(
        self,
        count: int = 10,
        *,
        bucket: str = "default",
        prefix: Key = b"",
        timeout: Seconds = 10.0,
        on_progress: OnProgress | None = None,
    ) -> list[KeySize]:
        """Return the largest keys and collections of a bucket; see `Admin.largest_keys`.

        It runs in a thread, which also calls `on_progress`. Cancelling the task interrupts it.
        """
        admin = Admin(self._client._connection)
        work = partial_call(
            admin.largest_keys, count, bucket=bucket, prefix=prefix, timeout=timeout
        )
        return await run_cancellable(self._client._wakeup, work, on_progress)

    async def _clear(
        self, clearing: Clearing, timeout: Seconds, progress: Callable[[int, int], None] | None
    ) -> ClearResult:
        limit = as_seconds("timeout", timeout)
        await self._run(clearing.begin(), timeout)
        while True:
            if result := await self._run(clearing.poll(limit), timeout):
                return result
            if progress is not None:
                progress(*clearing.progress)
            await self._client._wakeup.pause(clearing.interval)

    async def _compare(self, asking: Asking[Result], timeout: Seconds) -> Result:
        wakeup = self._client._wakeup
        native = self._client._connection.native
        limit = as_seconds("timeout", timeout)
        try:
            questions = next(asking)
            while True:
                batch = native.ranges(questions, limit, wakeup.next_tag())
                await wakeup.finished(batch)
                questions = asking.send(batch.take_ranges())
        except StopIteration as end:
            result: Result = end.value
            return result

    async def _first_contact(self) -> None:
        connection, wakeup = self._client._connection, self._client._wakeup
        await wakeup.result_of(connection.first_contact(connection.timeout, wakeup.next_tag))

    async def _run(self, steps: Steps[Result], timeout: Seconds) -> Result:
        await self._first_contact()
        wakeup = self._client._wakeup
        limit = as_seconds("timeout", timeout)
        try:
            question = next(steps)
            while True:
                batch = question(self._client._connection.native, limit, wakeup.next_tag())
                await wakeup.finished(batch)
                question = steps.send(batch)
        except StopIteration as end:
            result: Result = end.value
            return result

    async def _ask(self, members: Iterable[_core.Member], timeout: Seconds) -> list[NodeStatus]:
        asked = list(members)
        wakeup = self._client._wakeup
        native = self._client._connection.native
        limit = as_seconds("timeout", timeout)
        ids = [member.id for member in asked]
        batch = native.status(ids, b"", b"", limit, wakeup.next_tag())
        await wakeup.finished(batch)
        return node_statuses(asked, batch.take_statuses())
