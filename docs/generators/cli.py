"""The commands, from the definitions that ``--help`` prints."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import typer
from dynakv.cli._app import app

from generators.markdown import prose, table

# Typer adds these, with a help text that depends on its version.
_BUILT_IN = ("--install-completion", "--show-completion")


def commands(command: Any, name: str = "dynakv") -> Iterator[tuple[str, Any]]:
    """Yield the full name and definition of each command below a group, sorted by name."""
    for word, child in sorted(command.commands.items()):
        if child.hidden:
            continue
        if hasattr(child, "commands"):
            yield from commands(child, f"{name} {word}")
        else:
            yield f"{name} {word}", child


def _placeholder(parameter: Any) -> str:
    return str(parameter.metavar or parameter.name.upper())


def _argument(parameter: Any) -> str:
    word = _placeholder(parameter).strip("[].") + ("..." if parameter.nargs == -1 else "")
    return word if parameter.required else f"[{word}]"


def _option_row(option: Any) -> tuple[str, str]:
    name = option.opts[0] + ("" if option.is_flag else f" {_placeholder(option)}")
    variable = f" Environment: `{option.envvar}`." if option.envvar else ""
    return f"`{name}`", prose(option.help) + variable


def _command_row(name: str, command: Any) -> tuple[str, str]:
    arguments = [_argument(each) for each in command.params if each.param_type_name != "option"]
    return f"`{' '.join([name, *arguments])}`", prose(command.help.strip().partition("\n\n")[0])


def render() -> str:
    root: Any = typer.main.get_command(app)
    options = [_option_row(each) for each in root.params if each.opts[0] not in _BUILT_IN]
    return "\n".join(
        [
            prose(root.epilog) + "\n",
            "## Global options\n\nThese come before the command. After it, `--at` or `DYNAKV_AT` "
            "names the cluster.\n",
            table(("Option", "Description"), options),
            "## Commands\n",
            table(("Command", "Purpose"), (_command_row(*each) for each in commands(root))),
        ]
    )
