"""The commands and their options, from the definitions that ``--help`` prints."""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum
from typing import Any

import typer
from dynakv.cli._app import app

from generators.markdown import count, prose, table

# Options that many commands share. They are described once where their help is the usual one.
_COMMON = ("--at", "--timeout", "--json")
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


def _is_option(parameter: Any) -> bool:
    return bool(parameter.param_type_name == "option")


def _placeholder(parameter: Any) -> str:
    return str(parameter.metavar or parameter.name.upper())


def _argument(parameter: Any) -> str:
    word = _placeholder(parameter).strip("[].") + ("..." if parameter.nargs == -1 else "")
    return word if parameter.required else f"[{word}]"


def _default(parameter: Any) -> str:
    value = parameter.default
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, bool):
        return str(parameter.opts[0]) if value else ""
    if isinstance(value, (int, float)):
        return count(value).replace(",", "")
    return str(value or "")


def _row(parameter: Any, *, with_default: bool = True) -> tuple[str, str]:
    if _is_option(parameter):
        name = ", ".join([*parameter.opts, *parameter.secondary_opts])
        name += "" if parameter.is_flag else f" {_placeholder(parameter)}"
    else:
        name = _argument(parameter).strip("[]")
    sentences = [prose(parameter.help or "")]
    if parameter.multiple and "repeat" not in sentences[0].lower():
        sentences.append("Repeatable.")
    if with_default and (default := _default(parameter)):
        sentences.append(f"Default: `{default}`.")
    if parameter.envvar:
        sentences.append(f"Environment: `{parameter.envvar}`.")
    return f"`{name}`", " ".join(filter(None, sentences))


def _section(name: str, command: Any, common: dict[str, Any]) -> str:
    arguments = [_argument(each) for each in command.params if not _is_option(each)]
    paragraphs = [f"### `{' '.join([name, *arguments])}`"]
    paragraphs += map(prose, (command.help or "").strip().split("\n\n"))
    rows, shared = [], []
    for parameter in command.params:
        flag = parameter.opts[0]
        if flag in common and parameter.help == common[flag].help:
            shared.append(
                f"`{flag}`" + (f" ({_default(parameter)} s)" if flag == "--timeout" else "")
            )
        elif not parameter.hidden and (_is_option(parameter) or _row(parameter)[1]):
            rows.append(_row(parameter))
    if rows:
        paragraphs.append(table(("Parameter", "Description"), rows).strip())
    if shared:
        paragraphs.append(f"Common options: {', '.join(shared)}.")
    return "\n\n".join(paragraphs) + "\n"


def render() -> str:
    root: Any = typer.main.get_command(app)
    common = {each.opts[0]: each for each in root.commands["get"].params if each.opts[0] in _COMMON}
    global_options = [_row(each) for each in root.params if each.opts[0] not in _BUILT_IN]
    common_options = [_row(common[flag], with_default=flag != "--timeout") for flag in _COMMON]
    return "\n".join(
        [
            prose(root.epilog) + "\n",
            "## Global options\n\nThese come before the command.\n",
            table(("Option", "Description"), global_options),
            "## Common options\n",
            table(("Option", "Description"), common_options),
            "## Commands\n",
            *(_section(name, command, common) for name, command in commands(root)),
        ]
    )
