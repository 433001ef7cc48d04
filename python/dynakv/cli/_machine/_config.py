"""config: what a configuration file comes to, before a node is started with it."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

import dynakv
from dynakv.cli._machine._node_settings import node_config
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import Json
from dynakv.cli._shared._output import print_data, print_table

__all__ = ["app"]

app = typer.Typer(help="Validate and inspect node configuration files.", no_args_is_help=True)


@app.callback()
def _group() -> None:
    """Keep `show` a command of its own while it is the only one."""


@app.command()
@reports_errors
def show(
    path: Annotated[
        Path, typer.Argument(metavar="FILE", help="TOML configuration file of a node.")
    ],
    *,
    effective: Annotated[
        bool,
        typer.Option(
            "--effective", help="Also show the default and derived settings that the file omits."
        ),
    ] = False,
    as_json: Json = False,
) -> None:
    """Validate a configuration file and show each setting with its source.

    The checks are those of dynakv serve -c FILE that do not depend on the machine.
    """
    named = dynakv.NodeConfig.read_toml(path)
    config = node_config(path, {})
    if config.shards is not None:
        config.for_shards()  # their ports and names must be valid too
    fields = config.to_fields()
    defaults = dynakv.NodeConfig(data_dir="/").to_fields()
    origins = {
        name: "file" if name in named else "default" if value == defaults[name] else "derived"
        for name, value in fields.items()
    }
    shown = [name for name in fields if effective or name in named]
    if as_json:
        return print_data({name: {"value": fields[name], "from": origins[name]} for name in shown})
    print_table(["option", "value", "source"], [[n, repr(fields[n]), origins[n]] for n in shown])
    return None
