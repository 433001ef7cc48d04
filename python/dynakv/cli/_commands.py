"""The list of commands. Each is imported only when it is used, so that a command starts sooner."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from importlib import import_module
from typing import Any

import typer

from dynakv.cli._shared._help import tidy

__all__ = ["Commands"]

_RUN = "Running nodes"
_LOOK = "Cluster administration"
_USE = "Data"
_KEEP = "Backup, import and export"
_TEST = "Testing and benchmarking"

# By name: the panel of the help that lists it, if any, and its function or its group of commands.
_DEFINITIONS: dict[str, tuple[str | None, str]] = {
    "serve": (_RUN, "_machine._serve.serve"),
    "up": (_RUN, "_machine._up.up"),
    "controller": (_RUN, "_operations._controller.controller"),
    "doctor": (_RUN, "_operations._cluster.doctor"),
    "status": (_LOOK, "_operations._status.status"),
    "top": (_LOOK, "_operations._watch.top"),
    "events": (_LOOK, "_operations._watch.events"),
    "ring": (_LOOK, "_operations._cluster.ring"),
    "where": (_LOOK, "_operations._cluster.where"),
    "repair": (_LOOK, "_operations._repair.repair"),
    "reclaim": (_LOOK, "_operations._reclaim.reclaim"),
    "merkle": (_LOOK, "_operations._merkle.merkle"),
    "verify": (_LOOK, "_machine._verify.verify"),
    "get": (_USE, "_requests._data.get"),
    "put": (_USE, "_requests._data.put"),
    "del": (_USE, "_requests._delete.delete"),
    "delete": (None, "_requests._delete.delete"),
    "expire": (_USE, "_requests._typed.expire"),
    "lock": (_USE, "_requests._lock.lock"),
    "resolve": (_USE, "_requests._resolve.resolve"),
    "scan": (_USE, "_requests._scan.scan"),
    "find": (_USE, "_requests._find.find"),
    "range": (_USE, "_requests._collections.read_range"),
    "collections": (_USE, "_requests._collections.collections"),
    "changes": (_USE, "_requests._changes.changes"),
    "shell": (_USE, "_requests._shell.shell"),
    "backup": (_KEEP, "_transfer._keep.backup"),
    "restore": (_KEEP, "_transfer._keep.restore"),
    "export": (_KEEP, "_transfer._export.export"),
    "import": (_KEEP, "_transfer._import.load"),
    "bench": (_TEST, "_requests._bench.bench"),
    "certs": (_RUN, "_machine._certs.app"),
    "user": (_RUN, "_operations._users.app"),
    "config": (_RUN, "_machine._config.app"),
    "cluster": (_LOOK, "_operations._plan.app"),
    "bucket": (_LOOK, "_operations._buckets.app"),
    "index": (_LOOK, "_operations._indexes.app"),
    "counter": (_USE, "_requests._typed.counter_app"),
    "set": (_USE, "_requests._typed.set_app"),
    "map": (_USE, "_requests._typed.map_app"),
    "backups": (_KEEP, "_transfer._backups.app"),
    "explain": (_USE, "_requests._explain.app"),
    "sim": (_TEST, "_machine._sim.app"),
}


class Commands(Mapping[str, Any]):
    """Typer's command objects by name."""

    def __init__(self) -> None:
        self._built: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._built:
            self._built[name] = _build(name, *_DEFINITIONS[name])
        return self._built[name]

    def __iter__(self) -> Iterator[str]:
        return iter(_DEFINITIONS)

    def __len__(self) -> int:
        return len(_DEFINITIONS)


def _build(name: str, panel: str | None, place: str) -> Any:
    module, _, attribute = place.rpartition(".")
    definition = getattr(import_module(f"dynakv.cli.{module}"), attribute)
    parent = typer.Typer(add_completion=False)
    if isinstance(definition, typer.Typer):
        parent.add_typer(definition, name=name, rich_help_panel=panel)
    else:
        parent.command(name, rich_help_panel=panel, hidden=panel is None)(definition)
    command = typer.main.get_group(parent).commands[name]
    tidy(command)
    for child in getattr(command, "commands", {}).values():
        tidy(child)
    return command
