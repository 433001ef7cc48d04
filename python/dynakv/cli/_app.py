"""The commands, put together."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Annotated, Any

import typer

import dynakv
from dynakv.cli._commands import Commands
from dynakv.cli._shared._connecting import use_certificate, use_user
from dynakv.cli._shared._errors import FAILED
from dynakv.cli._shared._help import RootGroup
from dynakv.cli._shared._options import Certificate, User
from dynakv.cli._shared._output import drop_output, open_streams

__all__ = ["app", "run"]


class _Root(RootGroup):
    def __init__(self, **settings: Any) -> None:
        super().__init__(**settings)
        self.commands = Commands()  # type: ignore[assignment]


app = typer.Typer(
    name="dynakv",
    cls=_Root,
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
