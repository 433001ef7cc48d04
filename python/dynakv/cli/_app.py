"""The commands, put together."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Annotated

import typer

import dynakv
from dynakv.cli._machine import _certs, _config, _serve, _sim, _up, _verify
from dynakv.cli._operations import (
    _buckets,
    _cluster,
    _controller,
    _indexes,
    _merkle,
    _plan,
    _reclaim,
    _repair,
    _status,
    _users,
    _watch,
)
from dynakv.cli._requests import (
    _bench,
    _changes,
    _collections,
    _data,
    _explain,
    _find,
    _lock,
    _resolve,
    _scan,
    _shell,
    _typed,
)
from dynakv.cli._shared._connecting import use_certificate, use_user
from dynakv.cli._shared._errors import FAILED
from dynakv.cli._shared._help import RootGroup
from dynakv.cli._shared._options import Certificate, User
from dynakv.cli._shared._output import drop_output, open_streams
from dynakv.cli._transfer import _backups, _export, _import, _keep

__all__ = ["app", "run"]

app = typer.Typer(
    name="dynakv",
    cls=RootGroup,
    help="Run, inspect and use DynaKV, a leaderless, replicated key-value store.",
    epilog="Exit codes: 0 success, 1 failure or key not found, 2 usage error, 3 quorum not "
    "reached, 4 conflict.",
    no_args_is_help=True,
    pretty_exceptions_enable=False,
)


def _print_version(value: bool) -> None:  # noqa: FBT001  (typer calls it so)
    if value:
        typer.echo(dynakv.__version__)
        raise typer.Exit


@app.callback()
def _options(
    *,
    tls: Certificate = None,
    user: User = None,
    version: Annotated[
        bool,
        typer.Option(
            "--version", callback=_print_version, is_eager=True, help="Print the version and exit."
        ),
    ] = False,
) -> None:
    del version
    use_certificate(tls)
    use_user(user)


_RUN, _LOOK, _USE, _KEEP, _TEST = (
    "Running nodes",
    "Cluster administration",
    "Data",
    "Backup, import and export",
    "Testing and benchmarking",
)
app.command(rich_help_panel=_RUN)(_serve.serve)
app.command(rich_help_panel=_RUN)(_up.up)
app.command(rich_help_panel=_RUN)(_controller.controller)
app.add_typer(_certs.app, name="certs", rich_help_panel=_RUN)
app.add_typer(_users.app, name="user", rich_help_panel=_RUN)
app.add_typer(_config.app, name="config", rich_help_panel=_RUN)
app.command(rich_help_panel=_RUN)(_cluster.doctor)
app.command(rich_help_panel=_LOOK)(_status.status)
app.command(rich_help_panel=_LOOK)(_watch.top)
app.command(rich_help_panel=_LOOK)(_watch.events)
app.command(rich_help_panel=_LOOK)(_cluster.ring)
app.command(rich_help_panel=_LOOK)(_cluster.where)
app.add_typer(_plan.app, name="cluster", rich_help_panel=_LOOK)
app.add_typer(_buckets.app, name="bucket", rich_help_panel=_LOOK)
app.add_typer(_indexes.app, name="index", rich_help_panel=_LOOK)
app.command(rich_help_panel=_LOOK)(_repair.repair)
app.command(rich_help_panel=_LOOK)(_reclaim.reclaim)
app.command(rich_help_panel=_LOOK)(_merkle.merkle)
app.command(rich_help_panel=_LOOK)(_verify.verify)
app.command(rich_help_panel=_USE)(_data.get)
app.command(rich_help_panel=_USE)(_data.put)
app.command("del", rich_help_panel=_USE)(_data.delete)
app.command("delete", hidden=True)(_data.delete)
app.add_typer(_typed.counter_app, name="counter", rich_help_panel=_USE)
app.add_typer(_typed.set_app, name="set", rich_help_panel=_USE)
app.add_typer(_typed.map_app, name="map", rich_help_panel=_USE)
app.command(rich_help_panel=_USE)(_typed.expire)
app.command(rich_help_panel=_USE)(_lock.lock)
app.command(rich_help_panel=_USE)(_resolve.resolve)
app.command(rich_help_panel=_USE)(_scan.scan)
app.command(rich_help_panel=_USE)(_find.find)
app.command("range", rich_help_panel=_USE)(_collections.read_range)
app.command(rich_help_panel=_USE)(_collections.collections)
app.command(rich_help_panel=_USE)(_changes.changes)
app.command(rich_help_panel=_USE)(_shell.shell)
app.command(rich_help_panel=_KEEP)(_keep.backup)
app.add_typer(_backups.app, name="backups", rich_help_panel=_KEEP)
app.command(rich_help_panel=_KEEP)(_keep.restore)
app.command(rich_help_panel=_KEEP)(_export.export)
app.command("import", rich_help_panel=_KEEP)(_import.load)
app.add_typer(_explain.app, name="explain", rich_help_panel=_USE)
app.add_typer(_sim.app, name="sim", rich_help_panel=_TEST)
app.command(rich_help_panel=_TEST)(_bench.bench)


def run(arguments: Sequence[str] | None = None) -> int:
    """Run a command line and return its exit code."""
    open_streams()
    code: object = 0
    try:
        try:
            app(args=list(sys.argv[1:] if arguments is None else arguments), prog_name="dynakv")
        except SystemExit as exit:
            code = exit.code or 0
        sys.stdout.flush()
    except OSError as error:  # those of nodes and their disks have types of our own
        drop_output()
        print(f"dynakv: cannot write the output: {error.strerror}", file=sys.stderr)
        return FAILED
    return code if isinstance(code, int) else FAILED
