"""import: a running Redis into a bucket."""

from __future__ import annotations

import sqlite3
from collections import Counter
from contextlib import closing

import typer

import dynakv
from dynakv import DynakvError, StorageError
from dynakv._common.escapes import printable, quoted
from dynakv._common.reading import counted
from dynakv._data.requests import reworded
from dynakv._import.doubts import Doubts
from dynakv._import.redis_caveats import EXPIRING_FIELDS
from dynakv._import.redis_copy import RedisCopy
from dynakv._import.redis_source import RedisSource, open_redis
from dynakv._import.redis_target import RedisTarget
from dynakv.cli._shared._encodings import bytes_as_data
from dynakv.cli._shared._errors import FAILED
from dynakv.cli._shared._output import print_data, say
from dynakv.cli._shared._progress import Progress

__all__ = ["import_redis"]

_SHOWN_KEY_BYTES = 200


def _warn(text: str) -> None:
    say(f"dynakv: warning: {text}", stderr=True)


def _check(source: RedisSource, target: RedisTarget, doubts: Doubts) -> int:
    """Warn of the keys that will not be copied, and return the number of keys."""
    obstacles: Counter[str | None] = Counter()
    try:
        total = source.check(doubts)
        doubts.refuse()
        with Progress("checking", total) as progress:
            for page in source.pages():
                for key in page:
                    if key.is_supported:
                        target.check_type(key.type)
                    obstacles[target.obstacle(key)] += 1
                progress(obstacles.total())
        if target.create():
            say(f"created {target.name} as a strong database", stderr=True)
    except DynakvError as error:
        raise reworded(error, f"{error.message}. Nothing was imported.") from None
    for obstacle, count in obstacles.items():
        if obstacle:
            _warn(f"{counted(count, 'key')} will be left out: {obstacle}")
    return obstacles.total()


def _copy(copy: RedisCopy, total: int) -> None:
    try:
        with Progress("copying", total) as progress:
            copy.run(lambda stage, done: progress.step(stage, done, total))
    except DynakvError as error:
        advice = "The import is incomplete; it is safe to run it again."
        raise reworded(error, f"{error.message}. {advice}") from None


def _report(copy: RedisCopy, bucket: str, warnings: list[str], *, as_json: bool) -> int:
    """Return the number of keys that were not copied."""
    written, present = copy.count(is_written=True), copy.count(is_written=False)
    if as_json:
        failed = [bytes_as_data("key", key) | {"reason": why} for key, why in copy.problems()]
        counts = {"written": written, "there_already": present, "not_copied": failed}
        counts["buckets"] = {bucket: written} if written else {}
        print_data(counts | ({"warnings": warnings} if warnings else {}))
        return len(failed)
    say(f"copied and verified {counted(written, 'key')}; {present:,} were already present")
    if written:
        say(f"  {counted(written, 'key')} in bucket '{printable(bucket)}'")
    count = 0
    for key, why in copy.problems():
        more = "..." if len(key) > _SHOWN_KEY_BYTES else ""
        say(f"not copied: {quoted(key[:_SHOWN_KEY_BYTES]) or repr('')}{more}: {why}")
        count += 1
    if count:
        say(f"dynakv: the copy is incomplete: {counted(count, 'key')} not copied", stderr=True)
    return count


def import_redis(
    url: str,
    client: dynakv.Client,
    bucket: str | None,
    timeout: float,
    *,
    overwrite: bool,
    as_written: bool,
    as_json: bool,
) -> None:
    """Copy a database, and exit with an error unless all its keys were verified."""
    try:
        with open_redis(url, timeout) as source, closing(sqlite3.connect("")) as ledger:
            target = RedisTarget(client, bucket or f"db{source.database}", timeout)
            total = _check(source, target, Doubts(as_written=as_written))
            copy = RedisCopy(source, target, ledger, overwrite=overwrite)
            _copy(copy, total)
            warnings = [*target.warnings(), *copy.caveats.warnings()]
            not_copied = _report(copy, target.name, warnings, as_json=as_json)
            for warning in warnings:
                _warn(warning)
            if not_copied or (EXPIRING_FIELDS in copy.caveats and not as_written):
                raise typer.Exit(FAILED)
    except sqlite3.OperationalError as error:
        raise StorageError(
            f"cannot keep the list of keys in a temporary file: {error}; set TMPDIR to a directory "
            "with more free space. The import is incomplete; it is safe to run it again."
        ) from None
