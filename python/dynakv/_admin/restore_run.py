"""One restore or copy: its settings, its keys, and the report."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, replace
from functools import partial
from typing import Any, Literal

from dynakv._admin.bucket_changes import Steps, newest_layout
from dynakv._admin.restore_report import RestoreReport
from dynakv._admin.restore_settings import SettingsRestore
from dynakv._backup.format import Record, Settings
from dynakv._backup.key_restore import KeyRestore
from dynakv._backup.redirect import Redirect
from dynakv._backup.requests import Requests
from dynakv._backup.source import Selection, Source
from dynakv._backup.stored import OnProgress, some_of
from dynakv._common.escapes import quoted
from dynakv._common.exceptions import ConfigError, CorruptionError, DynakvError
from dynakv._common.item_keys import KeyName
from dynakv._common.names import name_from
from dynakv._common.reading import counted
from dynakv._data.requests import reworded

_STAGES = {"restore": "restoring", "copy": "copying"}


@dataclass(frozen=True, kw_only=True)
class RestoreRun:
    """The arguments are those of `Admin.restore`."""

    verb: Literal["restore", "copy"]
    requests: Requests
    run: Callable[[Steps[Any]], Any]
    on_progress: OnProgress
    overwrite: bool
    dry_run: bool
    partial: bool
    users: bool = False

    def write(self, source: Source, selection: Selection, into: bytes | None) -> RestoreReport:
        """Write the source's keys to their own buckets, or those of its one bucket to `into`."""
        absent = set(selection.keys or ())
        if absent:
            source = replace(source, records=partial(_ticked_off, source.records, absent))
        redirect = None
        if into is not None:
            redirect = self._redirect(source, selection, into)
            source, selection = redirect.source(), Selection(frozenset({into}))
            if redirect.may_lose and not self.partial and not self.dry_run:
                self._refuse_losses(source, redirect)
        settings = SettingsRestore(self.requests, self.run, source, dry_run=self.dry_run)
        if self.users:
            settings.check_users()
        settings.restore_properties(selection)
        if into is None:
            settings.restore_indexes(selection)
        keys = KeyRestore(
            self.requests, settings.properties, overwrite=self.overwrite, dry_run=self.dry_run
        )
        stage = "comparing" if self.dry_run else _STAGES[self.verb]
        try:
            keys.run(source.records(), lambda done: self.on_progress(stage, done, source.total))
            outcome = settings.restore_users(wanted=self.users)
        except DynakvError as error:
            advice = f"The {self.verb} is incomplete ({counted(keys.done_count(), 'key')} done)"
            raise reworded(error, f"{error.message}. {advice}; run it again") from None
        missing = list(redirect.missing) if redirect else []
        if absent:
            names = [quoted(key) for key in sorted(absent)]
            missing.append(f"the backup has no key or collection {some_of(names, ', ')}")
        if missing and not self.partial and not self.dry_run:
            counts = keys.counts
            raise ConfigError(
                f"{'; '.join(missing)}. Of the other keys, {counts.restored:,} were written, "
                f"{counts.unchanged:,} unchanged and {counts.skipped:,} skipped"
            )
        if keys.incomplete:
            names = [f"{name_from(key)!r} in {name_from(of)!r}" for of, key in keys.incomplete]
            missing.append(f"these keys lack elements, and were left out: {some_of(names, ', ')}")
            if not self.partial:
                raise CorruptionError(f"{missing[-1]}. The other keys are not affected")
        return RestoreReport(
            keys.counts.keys,
            **asdict(keys.counts),
            users=outcome,
            missing=[*source.missing, *missing],
            notes=[*source.notes, *settings.notes],
            sources=source.locations,
            dry_run=self.dry_run,
        )

    def _redirect(self, source: Source, selection: Selection, into: bytes) -> Redirect:
        connection = self.requests.connection
        assert selection.buckets is not None
        (bucket,) = selection.buckets
        present = Settings.of(self.run(newest_layout(connection.native.layout)))
        occupied = self.requests.buckets_with_keys()
        return Redirect(source, (bucket, into), present, occupied, connection.wall_clock)

    def _refuse_losses(self, source: Source, redirect: Redirect) -> None:
        """Read the whole source before the first write."""
        for done, _ in enumerate(source.records()):
            if done % self.requests.batch_size == 0:
                self.on_progress("checking", done, source.total)
        if redirect.missing:
            raise ConfigError(
                f"{'; '.join(redirect.missing)}. Nothing was written; --partial (partial=True) "
                "accepts this loss"
            )


def _ticked_off(records: Callable[[], Iterator[Record]], absent: set[bytes]) -> Iterator[Record]:
    for record in records():
        name = KeyName.from_stored(*record[:2])
        absent.discard(name.collection or name.key)
        yield record
