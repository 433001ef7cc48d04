"""The result of a restore."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Self

from dynakv._admin.restore_settings import UsersOutcome


class RestoreReport(int):
    """What `Admin.restore` or `Admin.copy_bucket` did. As an `int`, it counts the selected keys.

    Attributes
    ----------
    restored : int
        Keys that were written.
    unchanged : int
        Keys that already had the values of the backup.
    skipped : int
        Keys that keep other, newer values.
    expired : int
        Keys whose values have all expired since the backup.
    skipped_keys : tuple of (bytes, bytes)
        Bucket and key of the first 100 skipped keys.
    skipped_items : tuple of (bytes, bytes, bytes)
        Bucket, partition key and sort key of those among the 100 that are items of collections;
        `skipped_keys` leaves them out.
    changed_keys, changed_items : tuple
        In a dry run, the first 100 keys and items that would be written, in the same form.
    users : str
        "restored", "unchanged", "not restored", or "none" if the backup has no users.
    missing : tuple of str
        What a partial restore or copy left out, or what a dry run would. Empty if it was complete.
    notes : tuple of str
        Settings that were not restored, and other facts for the operator.
    sources : tuple of str
        The backup, or the snapshots, that were read.
    dry_run : bool
        Nothing was changed, and the other fields say what would have happened.
    """

    def __new__(cls, keys: int = 0, **_: Any) -> Self:
        return super().__new__(cls, keys)

    def __init__(
        self,
        keys: int = 0,
        *,
        restored: int = 0,
        unchanged: int = 0,
        skipped: int = 0,
        expired: int = 0,
        skipped_keys: Sequence[tuple[bytes, bytes]] = (),
        users: UsersOutcome = "none",
        missing: Sequence[str] = (),
        notes: Sequence[str] = (),
        sources: Sequence[str] = (),
        dry_run: bool = False,
        skipped_items: Sequence[tuple[bytes, bytes, bytes]] = (),
        changed_keys: Sequence[tuple[bytes, bytes]] = (),
        changed_items: Sequence[tuple[bytes, bytes, bytes]] = (),
    ) -> None:
        self.restored, self.unchanged = restored, unchanged
        self.skipped, self.expired = skipped, expired
        self.skipped_keys, self.skipped_items = tuple(skipped_keys), tuple(skipped_items)
        self.changed_keys, self.changed_items = tuple(changed_keys), tuple(changed_items)
        self.users = users
        self.missing, self.notes, self.sources = tuple(missing), tuple(notes), tuple(sources)
        self.dry_run = dry_run
