"""A directory or an S3 prefix that holds cluster backups."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from dynakv._backup.s3 import is_refusal, open_s3
from dynakv._backup.storage import Directory, Folder
from dynakv._backup.stored import BackupInfo, OnProgress, StoredBackup, no_progress, some_of
from dynakv._common.arguments import Seconds, as_seconds, check_number
from dynakv._common.exceptions import ConfigError, CorruptionError, DynakvError
from dynakv._common.paths import absolute_path

_AGE_MAX_S = 100 * 365 * 86400.0
_Infos = list[BackupInfo]  # in the class, `list` is a method
_Stored = list[StoredBackup]


def check_backup_name(name: str) -> str:
    """Return a name that is safe as a folder's, or raise `ConfigError`."""
    if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z0-9_-][A-Za-z0-9._-]{0,99}", name):
        raise ConfigError(
            f"{name!r} is not a valid backup name: use 1 to 100 letters, digits, '.', '-' and '_', "
            "and no leading dot"
        )
    return name


def is_url(location: object) -> bool:
    """Return whether a location is a URL. A `Path` turns the two slashes into one."""
    if not isinstance(location, (str, os.PathLike)):
        return False
    return bool(re.match(r"(?i)s3:|[a-z][a-z0-9+.-]*://", os.fsdecode(location)))


def _started_at(backup: StoredBackup) -> datetime:
    return backup.manifest.started_at if backup.manifest else datetime.min.replace(tzinfo=UTC)


def _cluster(backup: StoredBackup) -> str | None:
    return backup.manifest.settings.cluster if backup.manifest else None


class BackupStore:
    """A directory or an S3 prefix with cluster backups, each in a folder of its own.

    `Admin.backup_to` writes to it, and `Admin.restore` reads from it. Its own methods need no
    cluster. Files of other programs in it are ignored.

    Parameters
    ----------
    location : str or path
        A directory, or ``s3://BUCKET/PREFIX``, which needs the extra ``dynakv[s3]``. The location
        of a single backup stands for a store with only that backup.
    endpoint_url : str, optional
        Of an S3-compatible store. Without it, and for credentials and the region, boto3's usual
        configuration applies, such as ``AWS_ENDPOINT_URL`` and ``AWS_ACCESS_KEY_ID``.
    s3_client : optional
        A boto3 client to use instead.

    Examples
    --------
    >>> import tempfile
    >>> with tempfile.TemporaryDirectory() as folder:
    ...     store = dynakv.BackupStore(folder)
    ...     _ = kv.admin.backup_to(store, "monday"), kv.admin.backup_to(store, "tuesday")
    ...     [each.name for each in store.prune(keep=1)], store.verify().state
    (['monday'], 'complete')
    """

    def __init__(
        self,
        location: str | os.PathLike[str],
        *,
        endpoint_url: str | None = None,
        s3_client: Any = None,
    ) -> None:
        self._folder: Folder
        if location == "":
            raise ConfigError("the location is empty; give a directory or s3://BUCKET/PREFIX")
        if not is_url(location):
            self._folder = Directory(Path(absolute_path("location", location)))
        elif (scheme := os.fsdecode(location).partition(":")[0]).lower() == "s3":
            self._folder = open_s3(os.fsdecode(location), endpoint_url, s3_client)
        else:
            raise ConfigError(
                f"{scheme}:// is not supported; give a directory or s3://BUCKET/PREFIX"
            )

    @property
    def location(self) -> str:
        """The absolute path, or the URL."""
        return self._folder.location

    def list(self) -> _Infos:
        """Return all backups, oldest first. Sizes of files are checked, but no checksums."""
        return [backup.info() for backup in self._backups()]

    def verify(
        self, name: str | None = None, *, on_progress: OnProgress | None = None
    ) -> BackupInfo:
        """Read a whole backup, compare all checksums and decode every record.

        Parameters
        ----------
        name : str, optional
            Default: the backup that `Admin.restore` would choose.
        on_progress : callable, optional
            See `Admin.backup_to`.

        Returns
        -------
        BackupInfo
            Its state is "complete" only if all is well; otherwise `problems` says why not.
        """
        backup, _ = self._choose(name)
        if backup.is_finished and not backup.unsupported:
            backup.check(on_progress or no_progress, decode=True)
        return backup.info()

    def prune(
        self,
        *,
        keep: int | None = None,
        older_than: Seconds | None = None,
        dry_run: bool = False,
        on_progress: OnProgress | None = None,
    ) -> _Infos:
        """Delete old backups, and return them. Each cluster's backups are considered separately.

        Nothing is deleted unless a newer complete backup has just passed its checksums. Incomplete
        and damaged backups older than that one are deleted too. Running backups, unreadable ones
        and files of other programs stay.

        Parameters
        ----------
        keep : int, optional
            The number of newest complete backups that stay; at least 1.
        older_than : float, seconds, or timedelta, optional
            Younger backups stay too.
        dry_run : bool
            Only return what would be deleted.
        on_progress : callable, optional
            See `Admin.backup_to`.

        Raises
        ------
        CorruptionError
            If the newest complete backup fails its checksums. Its cluster's backups all stay.
        """
        if keep is None and older_than is None:
            raise ConfigError("say which backups to keep: give keep, older_than, or both")
        count = 1 if keep is None else keep
        check_number("keep", count, 1, 1_000_000)
        age = None if older_than is None else as_seconds("older_than", older_than, most=_AGE_MAX_S)
        now = datetime.now(UTC)
        backups = [
            each
            for each in self._backups(skip_denied=True)
            if each.manifest and not each.unsupported
        ]
        deleted = []
        for cluster in dict.fromkeys(map(_cluster, backups)):
            own = [each for each in backups if _cluster(each) == cluster]
            old = [e for e in own if age is None or (now - _started_at(e)).total_seconds() > age]
            for backup in _obsolete(own, old, count, on_progress or no_progress):
                info = backup.info()
                if info.state != "running" and (dry_run or _delete(backup)):
                    deleted.append(info)
        return deleted

    def __repr__(self) -> str:
        return f"BackupStore({self.location!r})"

    def _itself(self) -> StoredBackup:
        return StoredBackup(self.location.rpartition("/")[2], self._folder)

    def _backup(self, name: str) -> StoredBackup:
        return StoredBackup(name, self._folder.child(name))

    def _backups(self, *, skip_denied: bool = False) -> _Stored:
        names = self._folder.folders()  # first, as it gives the clearest errors
        if (itself := self._itself()).exists:
            return [itself]
        found = []
        for name in names:
            try:
                if (backup := self._backup(name)).exists:
                    found.append(backup)
            except DynakvError as error:
                cause = error.__cause__
                if not (skip_denied and (isinstance(cause, PermissionError) or is_refusal(cause))):
                    raise
        return sorted(found, key=lambda each: (_started_at(each), each.name))

    def _choose(self, name: str | None) -> tuple[StoredBackup, Sequence[str]]:
        """Return the named backup or the newest finished one, and the newer ones passed over."""
        if name is not None and (named := self._backup(check_backup_name(name))).exists:
            return named, ()
        backups = self._backups()
        names = some_of([each.name for each in reversed(backups)], ", ")
        if name is not None and [each.name for each in backups] != [name]:
            there = f"; there are: {names}" if backups else ""
            raise ConfigError(f"there is no backup {name!r} in {self.location}{there}")
        if not backups:
            raise ConfigError(f"there is no backup in {self.location}")
        if len(clusters := set(map(_cluster, backups))) > 1:
            reason = "unreadable backups" if None in clusters else "backups of several clusters"
            raise ConfigError(f"{self.location} holds {reason}, so name the one to use: {names}")
        # A damaged backup is chosen too: falling back to older data is the operator's decision.
        finished = [each for each in backups if not each.is_resumable] or backups
        return finished[-1], [each.name for each in backups[backups.index(finished[-1]) + 1 :]]


def _obsolete(backups: _Stored, old: _Stored, keep: int, on_progress: OnProgress) -> _Stored:
    """Return those of `old` that a newer, verified backup makes unnecessary."""
    complete = [each for each in backups if each.is_complete]
    before = backups[: backups.index(complete[-1])] if complete else []
    obsolete = [each for each in before if each in old and each not in complete[-keep:]]
    if obsolete:
        newest = complete[-1]
        newest.check(on_progress)
        if newest.problems:
            raise CorruptionError(
                f"the newest backup, {newest.folder.location}, is damaged: "
                f"{some_of(newest.problems)}. No older one was deleted; make a new backup"
            )
    return obsolete


def _delete(backup: StoredBackup) -> bool:
    with backup.folder.lock() as is_held:
        if is_held:
            backup.delete()
    backup.folder.remove_if_empty()
    return is_held
