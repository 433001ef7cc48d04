"""The commands and their options, from the definitions that ``--help`` prints."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from enum import Enum
from statistics import mode
from typing import Any

import typer
from dynakv.cli._app import app

from generators.markdown import count, prose, table

# A parameter's name and its description, in Markdown.
Row = tuple[str, str]

# Typer adds these, with a help text that depends on its version.
_BUILT_IN = ("--install-completion", "--show-completion")
_SHARED_USES_MIN = 3
_DEFAULT = re.compile(r"Default: `[^`]*`\.")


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


def _row(parameter: Any) -> Row:
    if _is_option(parameter):
        name = ", ".join([*parameter.opts, *parameter.secondary_opts])
        name += "" if parameter.is_flag else f" {_placeholder(parameter)}"
    else:
        name = _argument(parameter).strip("[]")
    sentences = [prose(parameter.help or "")]
    if parameter.multiple and "repeat" not in sentences[0].lower():
        sentences.append("Repeatable.")
    if parameter.show_default and (default := _default(parameter)):
        sentences.append(f"Default: `{default}`.")
    if parameter.envvar:
        sentences.append(f"Environment: `{parameter.envvar}`.")
    return f"`{name}`", " ".join(filter(None, sentences))


def _visible(command: Any) -> list[Any]:
    return [it for it in command.params if not it.hidden and (_is_option(it) or _row(it)[1])]


def _shared(definitions: Iterable[Any]) -> dict[str, Row]:
    """Return, by flag, the description of each option that has one meaning in many commands."""
    uses = defaultdict(list)
    for command in definitions:
        for option in filter(_is_option, _visible(command)):
            uses[option.opts[0]].append(option)
    shared = {}
    for flag, options in uses.items():
        usual_help, alike = Counter(it.help for it in options).most_common(1)[0]
        if alike >= _SHARED_USES_MIN and 2 * alike > len(options):
            shared[flag] = mode(_row(it) for it in options if it.help == usual_help)
    return shared


def _mention(option: Any, shared: dict[str, Row]) -> str | None:
    """Return how a command names a shared option, or None if it needs its own description."""
    flag = option.opts[0]
    if not _is_option(option) or flag not in shared:
        return None
    if _row(option) == shared[flag]:
        return f"`{flag}`"
    if _DEFAULT.sub(f"Default: `{_default(option)}`.", shared[flag][1]) == _row(option)[1]:
        return f"`{flag}` (default `{_default(option)}`)"
    return None


def _section(name: str, command: Any, shared: dict[str, Row]) -> str:
    arguments = [_argument(each) for each in command.params if not _is_option(each)]
    paragraphs = [f"### `{' '.join([name, *arguments])}`"]
    paragraphs += map(prose, (command.help or "").strip().split("\n\n"))
    items, mentions = [], []
    for parameter in _visible(command):
        if mention := _mention(parameter, shared):
            mentions.append(mention)
        elif not _restates_name(parameter):
            items.append("- {}: {}".format(*_row(parameter)))
    if mentions:
        items.append(f"- Shared options: {', '.join(mentions)}")
    return "\n\n".join([*paragraphs, "\n".join(items)]).strip() + "\n"


def _restates_name(parameter: Any) -> bool:
    """Return whether an argument's help adds nothing to its name, as in "KEY: The key."."""
    word = _placeholder(parameter).strip("[].").lower()
    obvious = (f"the {word}.", f"the {word}s.", f"{word} name.")
    return not _is_option(parameter) and _row(parameter)[1].lower() in obvious


def render() -> str:
    root: Any = typer.main.get_command(app)
    definitions = dict(commands(root))
    shared = _shared(definitions.values())
    global_options = [_row(each) for each in root.params if each.opts[0] not in _BUILT_IN]
    shared_options = [shared[flag] for flag in sorted(shared, key=lambda it: it.lstrip("-"))]
    return "\n".join(
        [
            prose(root.epilog) + "\n",
            "## Global options\n\nThese come before the command.\n",
            table(("Option", "Description"), global_options),
            "## Shared options\n\nEach command lists those that it takes, and any other default.\n",
            table(("Option", "Description"), shared_options),
            "## Commands\n",
            *(_section(name, command, shared) for name, command in definitions.items()),
        ]
    )
