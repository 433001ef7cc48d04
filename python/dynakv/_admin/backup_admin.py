"""The backup and restore methods of `Admin`."""

from __future__ import annotations

import contextlib
import functools
import heapq
import os
import secrets
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import cast

from dynakv import _core
from dynakv._admin.bucket_changes import newest_layout
from dynakv._admin.bucket_stats import bucket_stats
from dynakv._admin.pending_writes import await_pending_writes
from dynakv._admin.restore_report import RestoreReport
from dynakv._admin.restore_run import RestoreRun
from dynakv._admin.snapshot_source import is_snapshot, open_snapshots
from dynakv._admin.snapshots import check_admin, make_snapshots, probe, report_backup
from dynakv._admin.user_admin import UserAdmin
from dynakv._backup.format import Manifest, Record, Settings
from dynakv._backup.largest_keys import KeySize, sizes_of
from dynakv._backup.quorums import overlapping_r, replicas_of
from dynakv._backup.reader import read_records
from dynakv._backup.requests import Requests
from dynakv._backup.source import Selection, Source, open_backup
from dynakv._backup.store import BackupStore
from dynakv._backup.stored import BackupInfo, OnProgress, no_progress
from dynakv._backup.strong_reader import position_of
from dynakv._backup.writer import claim_backup, write_backup
from dynakv._common.arguments import Key, Seconds, as_seconds, bucket_name, encode_key
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, DynakvError
from dynakv._common.item_keys import item_keyspace
from dynakv._common.names import name_from
from dynakv._core import Member
from dynakv._data.ranges import may_have_items
from dynakv._server.status import seen_by_peers

Location = str | os.PathLike[str] | BackupStore
Backups = Location | Iterable[str | os.PathLike[str]]

_NO_SNAPSHOT = "a copy is not a snapshot: writes to the source during it may be missing"


def _store_at(location: Location) -> BackupStore:
    return location if isinstance(location, BackupStore) else BackupStore(location)


def _open_source(
    backups: Backups,
    name: str | None,
    selection: Selection,
    on_progress: OnProgress,
    *,
    partial: bool,
    now_ms: int,
) -> Source:
    if not isinstance(backups, (str, os.PathLike, BackupStore, Iterable)):
        raise ArgumentTypeError(f"backups is {backups!r}; use a location or a list of directories")
    if not isinstance(backups, BackupStore):
        given = [backups] if isinstance(backups, (str, os.PathLike)) else list(backups)
        if len(given) != 1 or is_snapshot(given[0]):
            if name is not None:
                raise ConfigError("a name selects a cluster backup; snapshots are given by path")
            return open_snapshots(given, selection, on_progress, partial=partial, now_ms=now_ms)
        backups = BackupStore(given[0])
    return open_backup(backups, name, selection, on_progress, partial=partial)


def _selection(
    buckets: str | Iterable[str] | None, prefix: Key, keys: Key | Iterable[Key] | None
) -> Selection:
    names = [buckets] if isinstance(buckets, str) else buckets
    chosen = None if names is None else frozenset(map(bucket_name, names))
    if keys is None:
        return Selection(chosen, encode_key(prefix))
    if encode_key(prefix):
        raise ConfigError("give either exact keys or a prefix, not both")
    is_one = isinstance(keys, (str, bytes, bytearray, memoryview)) or not isinstance(keys, Iterable)
    exact = frozenset(map(encode_key, cast("Iterable[Key]", [keys] if is_one else keys)))
    if b"" in exact:
        raise ConfigError("the key is empty; a key must be 1 to 4096 bytes long")
    return Selection(chosen, keys=exact)


class BackupAdmin(UserAdmin):
    """Backups and restores of a cluster, through a client."""

    def backup_to(
        self,
        location: Location,
        name: str | None = None,
        *,
        resume: bool = True,
        partial: bool = False,
        timeout: Seconds = 10.0,
        on_progress: OnProgress | None = None,
    ) -> BackupInfo:
        """Write a backup of the whole cluster to a directory or an S3-compatible store.

        It holds each key once, with its siblings, context and expiry, and also the bucket
        properties, the defaults and the users. Requests continue meanwhile. Each key is read with
        a strict quorum, so nodes may be down as long as such reads succeed. A write that is
        acknowledged after the backup has begun may be in it or not.

        Parameters
        ----------
        location : str, path or BackupStore
            A directory on this machine, or ``s3://BUCKET/PREFIX``. The backup is a folder in it.
        name : str, optional
            The folder's name. Default: date, time and a random suffix.
        resume : bool
            Continue the backup with this name if it was interrupted. It then holds the writes from
            before its first start. Without a name, a new backup begins.
        partial : bool
            Go on if acknowledged writes have not reached their owners within `timeout`.
        timeout : float, seconds, or timedelta
            For each request, and for retrying one that has failed.
        on_progress : callable, optional
            Called now and then with the current stage, the keys done in it, and an estimate of
            their total or None. An exception that it raises interrupts the work.

        Raises
        ------
        QuorumError
            If too many nodes are down. The backup stays incomplete, and the error has its name.
        RequestTimeout
            If acknowledged writes are still in hints, where the backup would miss them.
        AuthError
            If this client is not an admin, or the object store refuses the credentials.
        StorageError
            If the location cannot be written; `DiskFull` if it is full.
        ConfigError
            If the name is taken, or the location is invalid.

        Examples
        --------
        >>> import tempfile
        >>> _ = kv.put("wish:42", b"milk")
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     print(kv.admin.backup_to(folder).state)
        ...     _ = kv.delete("wish:42")
        ...     print(kv.admin.restore(folder, prefix="wish:").restored)
        complete
        1
        """
        store, report = _store_at(location), on_progress or no_progress
        requests = Requests(self._connection, as_seconds("timeout", timeout))
        up = self._check_admin()
        total = self._estimate_keys(up)

        def begin() -> Manifest:
            started_at = datetime.now(UTC)
            settings = Settings.of(self._run(newest_layout(self.layout), timeout))
            every = settings.defaults, *settings.buckets.values()
            warnings = await_pending_writes(
                self._connection, every, requests.timeout, partial=partial
            )
            occupied = requests.buckets_with_keys()
            settings = Settings.of(self._run(newest_layout(self.layout), timeout))
            names = sorted({*occupied, *settings.buckets})
            warnings += [
                f"bucket {name_from(each)!r} has R + W <= N, so recent writes may be missing"
                for each in names
                if replicas_of(it := settings.properties(each), "r") < overlapping_r(it)
            ]
            with_items = [
                item_keyspace(bucket)
                for bucket in names
                if settings.properties(bucket)["conflict"] == "strong"
                or (
                    bucket in occupied
                    and may_have_items(self._connection, bucket, requests.timeout)
                )
            ]
            names = sorted([*names, *with_items], key=lambda name: position_of(settings, name))
            return Manifest(secrets.token_hex(16), started_at, settings, names, warnings)

        def finish() -> list[str]:
            still_up = self._members_up(list(up))
            members = self.layout().members
            missing = [each for each in members if each not in still_up]
            if not missing:
                return []
            answers = probe(self._connection.native, members)
            seen = seen_by_peers([each.id for each in members], answers)
            return [
                f"this client cannot reach {each.name}, so its hints were not awaited"
                if each.id in seen
                else f"{each.name} was down"
                for each in missing
            ]

        with claim_backup(store, name, self.layout().cluster, resume=resume) as backup:
            info = write_backup(
                requests, backup, begin, finish, lambda stage, done, _: report(stage, done, total)
            )
        assert info.started_at is not None
        age = (datetime.now(UTC) - info.started_at).total_seconds()
        if report_backup(self._connection.native, list(up), age):
            return info
        return replace(info, warnings=(*info.warnings, "no node recorded it for the metrics"))

    def backup(self, name: str | None = None, *, timeout: Seconds = 600.0) -> dict[str, str]:
        """Have every node make a snapshot of its store, on its own machine.

        This is quick, and requests continue meanwhile. A snapshot shares its files with the node's
        store, so it is lost with that disk unless it is copied elsewhere. `backup_to` writes one
        backup of the whole cluster to a safe place.

        Parameters
        ----------
        name : str, optional
            The name of the folder that each node creates. Default: date and time.
        timeout : float, seconds, or timedelta
            For a node's snapshot. A node that is down, or goes down, is not waited for.

        Returns
        -------
        dict
            For each member, the directory on its machine.

        Raises
        ------
        BatchError
            If a node failed. Its `results` has each member's directory or error. If fewer than W
            nodes failed, the others' snapshots hold every acknowledged write.

        Examples
        --------
        >>> import tempfile
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     with dynakv.LocalCluster(3, data_dir=folder) as old:
        ...         _ = old.client().put("snapshot:42", b"milk")
        ...         made = old.client().admin.backup()
        ...     kv.admin.restore(made.values())
        1
        >>> kv.get("snapshot:42").value
        b'milk'
        """
        limit = as_seconds("timeout", timeout)
        return make_snapshots(self._connection, self.layout().members, name, limit)

    def restore(
        self,
        backups: Backups,
        *,
        timeout: Seconds = 10.0,
        progress: Callable[[int], None] | None = None,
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
        """Restore every key of a backup that has no value now; the cluster may have any size.

        A key that was deleted since the backup comes back, however long ago that was. A key that
        has a value keeps it, and gets no old value beside it. Keys that are not in the backup are
        never touched. So it is safe to restore while clients write, and to run a restore again.

        The backup is verified before the first write. Buckets without properties of their own get
        those of the backup, an empty cluster gets its defaults, and a cluster without users gets
        its users. The report's `notes` name every setting that is left different.

        Parameters
        ----------
        backups : str, path, BackupStore, or iterable of paths
            The location of a backup from `backup_to`, or of a store with several, of which the
            newest finished one is used. Or the nodes' snapshots from `backup`, or the data
            directories of stopped nodes.
        timeout : float, seconds, or timedelta
            For each request, and for retrying one that has failed.
        progress : callable, optional
            Called now and then with the number of keys done.
        name : str, optional
            The backup to use from a store.
        overwrite : bool
            Also roll back keys that have other values now.
        buckets : str or iterable of str, optional
            Only these buckets.
        prefix : str or bytes
            Only keys that begin with it, and collections whose partition key does. The prefix
            ``ann`` also selects ``anna``; use `keys` for exact names.
        keys : str, bytes or iterable of them, optional
            Only exactly these keys, and the collections with these partition keys. It needs one
            bucket in `buckets`.
        into : str, optional
            Write the one bucket in `buckets` to this bucket instead, as `copy_bucket` would. No
            users or defaults are restored.
        dry_run : bool
            Change nothing, and report what would happen and the first 100 keys that would change.
        partial : bool
            Restore what an incomplete or damaged backup has, or what the bucket `into` can hold.
        users : bool
            False leaves a cluster without users as it is. That is required if it has no TLS.
        on_progress : callable, optional
            See `backup_to`.

        Raises
        ------
        ConfigError
            If there is no such backup, it is unfinished, too few snapshots are given, or a bucket
            has another ``conflict`` here. No key was written. Also, after the others were restored,
            if one of `keys` is not in the backup.
        CorruptionError
            If files of the backup are missing or corrupt. No key was written.
        VersionMismatch
            If a newer release wrote the backup.
        AuthError
            If this client is not an admin, or the object store refuses the credentials.
        QuorumError
            If too many nodes are down. Run the restore again when they are back.
        """
        selection = _selection(buckets, prefix, keys)
        if (keys is not None or into is not None) and len(selection.buckets or ()) != 1:
            raise ConfigError("--key (keys=) and --into (into=) need exactly one bucket")
        target = None if into is None else bucket_name(into)
        report = on_progress or no_progress

        def count(stage: str, done: int, total: int | None) -> None:
            report(stage, done, total)
            if progress is not None:
                progress(done)

        restore = RestoreRun(
            verb="restore",
            requests=Requests(self._connection, as_seconds("timeout", timeout)),
            run=lambda steps: self._run(steps, timeout),
            on_progress=count,
            overwrite=overwrite,
            dry_run=dry_run,
            partial=partial,
            users=users,
        )
        self._check_admin()
        now_ms = self._connection.native.cluster_time_ms()
        source = _open_source(backups, name, selection, report, partial=partial, now_ms=now_ms)
        return restore.write(source, selection, target)

    def copy_bucket(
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
        """Copy the keys and collections of a bucket into another, with siblings and expiries.

        The copy is not a snapshot: a write to the source during the copy may be in it or not. A
        target without keys and properties gets the source's properties. To change the conflict
        policy, create the target first. If that could lose data, the source is checked first.

        Parameters
        ----------
        source, target : str
            The names of the buckets.
        overwrite : bool
            Also replace keys that have other values in the target.
        dry_run : bool
            Change nothing, and report what would happen.
        partial : bool
            Copy although the target cannot hold some keys or siblings, or some writes are still in
            hints. The report's `missing` names them.
        timeout : float, seconds, or timedelta
            For each request, and for retrying one that has failed.
        on_progress : callable, optional
            See `backup_to`.

        Raises
        ------
        ConfigError
            If the source has neither keys nor properties, or the target cannot hold some of its
            keys or siblings.
        AuthError
            If this client is not an admin.
        QuorumError
            If too many nodes are down. Run the copy again when they are back.

        Examples
        --------
        >>> _ = kv.bucket("sketches").put("intro", b"Dear Ann")
        >>> kv.admin.copy_bucket("sketches", "letters").restored
        1
        """
        bucket, into = bucket_name(source), bucket_name(target)
        if bucket == into:
            raise ConfigError(f"cannot copy bucket {source!r} into itself")
        requests = Requests(self._connection, as_seconds("timeout", timeout))
        self._check_admin()
        settings = Settings.of(self._run(newest_layout(self.layout), timeout))
        missing = await_pending_writes(
            self._connection,
            [settings.properties(bucket)],
            requests.timeout,
            partial=partial or dry_run,
        )
        Selection(frozenset({bucket})).check_buckets(
            {*requests.buckets_with_keys(), *settings.buckets}, "the cluster"
        )
        records = functools.partial(read_records, requests, settings, bucket)
        total = self._estimate_bucket(source)
        copy = RestoreRun(
            verb="copy",
            requests=requests,
            run=lambda steps: self._run(steps, timeout),
            on_progress=on_progress or no_progress,
            overwrite=overwrite,
            dry_run=dry_run,
            partial=partial,
        )
        where = [f"bucket {source!r}"]
        live = Source(where, settings, {bucket}, records, total, missing, [_NO_SNAPSHOT])
        return copy.write(live, Selection(frozenset({bucket})), into)

    def largest_keys(
        self,
        count: int = 10,
        *,
        bucket: str = "default",
        prefix: Key = b"",
        timeout: Seconds = 10.0,
        on_progress: OnProgress | None = None,
    ) -> list[KeySize]:
        """Read a whole bucket, and return its largest keys and collections, the largest first.

        Parameters
        ----------
        count : int
            The maximum number of entries.
        bucket : str
            It needs the right to read this bucket.
        prefix : str or bytes
            Only keys that begin with it, and collections whose partition key does.
        timeout : float, seconds, or timedelta
            For each request, and for retrying one that has failed.
        on_progress : callable, optional
            See `backup_to`.

        Examples
        --------
        >>> _ = kv.bucket("pictures").put_many({"icon": bytes(100), "poster": bytes(90_000)})
        >>> kv.admin.largest_keys(1, bucket="pictures")
        [KeySize(key=b'poster', size=90000, items=None)]
        """
        if not isinstance(count, int) or isinstance(count, bool) or count < 1:
            raise ConfigError(f"count is {count!r}; it must be a positive integer")
        name, selection = bucket_name(bucket), Selection(prefix=encode_key(prefix))
        requests = Requests(self._connection, as_seconds("timeout", timeout))
        settings = Settings.of(self._run(newest_layout(self.layout), timeout))
        report, total = on_progress or no_progress, self._estimate_bucket(bucket)

        def selected() -> Iterator[Record]:
            for done, record in enumerate(read_records(requests, settings, name)):
                if done % requests.batch_size == 0:
                    report("reading", done, total)
                if selection.has_key(*record[:2]):
                    yield record

        has_parts = bool(settings.properties(name).get("single_partition"))
        sizes = sizes_of(selected(), int(self._connection.wall_clock() * 1000), has_parts=has_parts)
        return heapq.nlargest(count, sizes, key=lambda each: each.size)

    def _estimate_bucket(self, bucket: str) -> int | None:
        """Return roughly how many keys a bucket has, as the total of a progress display."""
        if not self.layout().properties(bucket_name(bucket)).get("single_partition"):
            with contextlib.suppress(DynakvError):
                return self._run(bucket_stats(self.layout, bucket), 5.0)[bucket].keys or None
        return None

    def _members_up(self, members: Sequence[Member]) -> dict[Member, _core.StatusFields]:
        statuses = zip(members, probe(self._connection.native, members), strict=True)
        return {member: each for member, each in statuses if not isinstance(each, DynakvError)}

    def _check_admin(self) -> dict[Member, _core.StatusFields]:
        """Raise `AuthError` before any work is done; return the members that are up."""
        up = self._members_up(self.layout().members)
        check_admin(self._connection.native, list(up))
        return up

    def _estimate_keys(self, up: dict[Member, _core.StatusFields] | None = None) -> int | None:
        """Return roughly how many keys the cluster has, as the total of a progress display."""
        layout = self.layout()
        if any(
            layout.properties(name.encode()).get("single_partition")
            for name in ("", *layout.buckets)
        ):
            return None  # the nodes count elements as keys
        with contextlib.suppress(DynakvError):  # such as no right to read all buckets
            stats = self._run(bucket_stats(self.layout, None), 5.0)
            return sum(each.keys for each in stats.values()) or None
        up = up or self._members_up(layout.members)
        records = sum(
            each["counters"].get("node.store_records_estimate", 0) for each in up.values()
        )
        if not records:
            return None
        return records * len(layout.members) // (len(up) * layout.properties(b"")["n"])
