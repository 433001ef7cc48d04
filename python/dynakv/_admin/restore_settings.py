"""Restores the settings in a backup: cluster defaults, bucket properties, indexes and users."""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property
from typing import Any, Literal

from dynakv import _core
from dynakv._admin.bucket_changes import (
    DEFAULTS,
    Steps,
    change_bucket,
    newest_layout,
    policy_of,
    propose,
)
from dynakv._admin.index_changes import set_index
from dynakv._admin.plan import USUAL_N
from dynakv._admin.snapshots import check_admin, probe
from dynakv._backup.format import Properties, Settings
from dynakv._backup.requests import Requests
from dynakv._backup.source import Selection, Source
from dynakv._common.exceptions import AuthError, ConfigError, DynakvError
from dynakv._common.names import name_from
from dynakv._common.reading import counted, readable

UsersOutcome = Literal["none", "restored", "unchanged", "not restored"]

_MOVE_TIMEOUT_S = 120.0
_MOVE_POLL_S = 0.1


def _title(bucket: bytes) -> str:
    return f"the properties of bucket {name_from(bucket)!r}" if bucket else "the cluster defaults"


def _policy_text(properties: Properties) -> str:
    partition = " with single_partition" if properties.get("single_partition") else ""
    return f"{properties['conflict']!r}{partition}"


def _differences(saved: Properties, present: Properties) -> str:
    return ", ".join(
        f"{name}={present.get(name)} instead of {value}"
        for name, value in saved.items()
        if present.get(name) != value
    )


class SettingsRestore:
    """Never changes properties that the cluster has chosen for data of its own.

    Everything that is left different from the backup is described in `notes`.
    """

    def __init__(
        self, requests: Requests, run: Callable[[Steps[Any]], Any], source: Source, *, dry_run: bool
    ) -> None:
        self._requests, self._run, self._dry_run = requests, run, dry_run
        self._native = requests.connection.native
        self._saved, self._saved_buckets = source.settings, source.buckets
        self._present = Settings.of(self._newest())
        self.notes: list[str] = []

    def properties(self, bucket: bytes) -> Properties:
        """Return the properties under which keys are restored."""
        present = dict(self._native.layout().properties(bucket))
        return present | {"conflict": self._saved.properties(bucket)["conflict"]}  # for a dry run

    def restore_properties(self, selection: Selection) -> None:
        """Raise `ConfigError`, before any change, if a bucket cannot hold the saved keys."""
        saved, present = self._saved, self._present
        names = sorted(filter(selection.has_bucket, {*saved.buckets, *self._saved_buckets}))
        for name in names:
            self._check_conflict(name)
        if saved.defaults != present.defaults:
            if saved.cluster != present.cluster and not self._occupied:
                self._apply(DEFAULTS, self._usable_defaults())
            self._note_differences(DEFAULTS)
        for name in names:
            wanted = self._within_members(saved.properties(name))
            if name not in saved.buckets and not self._has_other_conflict(name):
                continue
            # Another n for a bucket with keys is a move of data, which is the operator's decision.
            is_free = wanted["n"] == present.defaults["n"] or name not in self._occupied
            if name not in present.buckets and is_free:
                self._apply(name, wanted)
            self._note_differences(name)

    def restore_indexes(self, selection: Selection) -> None:
        """Create the indexes of the buckets that are restored whole, before their keys come."""
        for bucket, indexes in self._saved.indexes.items():
            if selection.keys or not selection.has_bucket(bucket):
                continue
            for index in (it for it in indexes if it not in self._present.indexes.get(bucket, ())):
                title = f"the index {index!r} of bucket {name_from(bucket)!r}"
                if self._dry_run:
                    self.notes.append(f"{title} would be created")
                    continue
                try:
                    self._run(set_index(self._native.layout, name_from(bucket), index, exists=True))
                except ConfigError as error:
                    self.notes.append(f"{title} could not be restored: {error.message}")

    def check_users(self) -> None:
        """Raise `ConfigError` if the keys would be left without the backup's users."""
        if self._saved.users and not self._present.users and not self._has_tls():
            raise ConfigError(
                "the backup has users, but this cluster has no TLS, so every client would have all "
                "rights. Nothing was restored; --no-users (users=False) accepts this"
            )

    def restore_users(self, *, wanted: bool) -> UsersOutcome:
        """Give a cluster without users those of the backup, all in one change."""
        users = self._saved.users
        if not users:
            return "none"
        what = f"the {counted(len(users), 'user')} of the backup"
        while not (present := Settings.of(layout := self._newest()).users):
            if not wanted:
                self.notes.append(f"{what} were not restored, so every client has all rights")
                return "not restored"
            if self._dry_run:
                return "restored"
            self._run(_propose(_core.layout_with_users(layout, users)))
            if Settings.of(self._native.layout()).users == users:
                self._note_lost_rights()
                return "restored"
        if present == users:
            return "unchanged"
        self.notes.append(f"{what} were not restored, because the cluster has users of its own")
        return "not restored"

    @cached_property
    def _occupied(self) -> set[bytes]:
        return self._requests.buckets_with_keys()

    def _newest(self) -> _core.Layout:
        layout: _core.Layout = self._run(newest_layout(self._native.layout))
        return layout

    def _has_other_conflict(self, name: bytes) -> bool:
        saved, present = self._saved.properties(name), self._present.properties(name)
        return policy_of(saved) != policy_of(present)

    def _check_conflict(self, name: bytes) -> None:
        if name not in self._saved_buckets or not self._has_other_conflict(name):
            return
        if name in self._present.buckets or name in self._occupied:
            raise ConfigError(
                f"bucket {name_from(name)!r} has conflict="
                f"{_policy_text(self._saved.properties(name))} in the backup and "
                f"{_policy_text(self._present.properties(name))} in this cluster. Nothing was "
                "restored; drop that bucket first, or select the others with --bucket"
            )

    def _within_members(self, wanted: Properties) -> Properties:
        members, usual = self._present.member_count, self._present.defaults["n"]
        # An n that only the size of a small cluster had limited must not take replicas away.
        if wanted["n"] == self._saved.member_count < min(USUAL_N, usual):
            return wanted | {"n": usual, "r": "quorum", "w": "quorum"}
        if wanted["n"] <= members:
            return wanted
        return wanted | {"n": members, "r": "quorum", "w": "quorum"}

    def _usable_defaults(self) -> Properties:
        wanted, present = self._within_members(self._saved.defaults), self._present.defaults
        # The default conflict is fixed when a cluster is formed.
        kept = ["conflict"]
        if wanted["n"] > self._saved.defaults["n"]:
            kept += ["r", "w"]
        return wanted | {name: present[name] for name in kept}

    def _apply(self, bucket: bytes, wanted: Properties) -> None:
        if self._dry_run:
            self.notes.append(f"{_title(bucket)} would be restored")
            return
        try:
            try:
                self._change(bucket, wanted)
            except ConfigError:
                if bucket in self._occupied:
                    raise
                # A cluster refuses to change quorums such that reads could miss earlier writes.
                # From and to "all" that cannot happen, and here there are no earlier writes.
                conflict = policy_of(wanted)
                for step in (conflict | {"r": "all", "w": "all"}, {"n": wanted["n"]}, wanted):
                    self._change(bucket, step)
        except ConfigError as error:
            has = self._native.layout().properties(bucket)["conflict"]
            if bucket in self._saved_buckets and has != wanted["conflict"]:
                raise
            self.notes.append(f"{_title(bucket)} could not be restored: {error.message}")

    def _change(self, bucket: bytes, changes: Properties) -> None:
        before = self._native.layout()
        name = name_from(bucket) if bucket else None
        if name is None and changes.items() <= before.properties(bucket).items():
            return
        layout = self._run(change_bucket(self._native.layout, name, changes, is_new=False))
        deadline = self._requests.connection.now() + _MOVE_TIMEOUT_S
        while (
            before.stage == "settled" != layout.stage and self._requests.connection.now() < deadline
        ):
            self._requests.connection.pause(_MOVE_POLL_S)
            layout = self._newest()

    def _note_differences(self, bucket: bytes) -> None:
        if self._dry_run and f"{_title(bucket)} would be restored" in self.notes:
            return
        present = dict(self._native.layout().coming_properties(bucket))
        if differences := _differences(self._saved.properties(bucket), present):
            self.notes.append(f"{_title(bucket)} differ from the backup: {differences}")

    def _has_tls(self) -> bool:
        statuses = probe(self._native, self._native.layout().members)
        answers = [each for each in statuses if not isinstance(each, DynakvError)]
        return not answers or any(
            each["counters"].get("node.certificate_expiry") for each in answers
        )

    def _note_lost_rights(self) -> None:
        try:
            check_admin(self._native, self._native.layout().members)
        except AuthError:
            admins = [
                readable(user)
                for user, (grants, _) in self._saved.users.items()
                if any(right == "admin" for right, _ in grants)
            ]
            self.notes.append(f"this client is no longer an admin; these are: {', '.join(admins)}")


def _propose(layout: _core.Layout) -> Steps[_core.Layout]:
    batch = yield propose(layout)
    return batch.take_layout()
