"""Adjustments to the help and the usage errors that Typer prints, for all commands."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from typer.core import TyperGroup

from dynakv._common.escapes import printable
from dynakv.cli._shared._passwords import remember_passwords, without_passwords

__all__ = ["RootGroup", "tidy"]

_WRAPPED_LINE = re.compile(r"(?<=\S)\n(?=\S)")


def tidy(command: Any) -> None:
    """Let Rich wrap the help's paragraphs, and show no type after options that take no value."""
    get_params = command.get_params  # it adds --help, which is not among command.params

    def params(context: Any) -> Any:
        found = get_params(context)
        for each in found:
            if getattr(each, "is_flag", False):
                each.metavar = ""
        return found

    command.get_params = params
    command.help = command.help and _WRAPPED_LINE.sub(" ", command.help)


@contextmanager
def _escaped_usage_errors() -> Iterator[None]:
    """Escape the arguments that usage errors quote; their class depends on Typer's version."""
    try:
        yield
    except Exception as error:
        if hasattr(error, "format_message") and hasattr(error, "message"):
            error.message = printable(without_passwords(error.message), keep="\n")
        raise


class RootGroup(TyperGroup):
    """The command ``dynakv`` itself."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        tidy(self)
        remember_passwords([*args, os.environ.get("DYNAKV_AT", "")])
        with _escaped_usage_errors():
            return super().parse_args(ctx, args)

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        # Not an alias: scan would take a Redis pattern for a prefix, and silently find nothing.
        if args[0] == "keys" and not ctx.resilient_parsing:
            ctx.fail("No such command 'keys'. Use dynakv scan [PREFIX], without a wildcard.")
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: Any) -> Any:
        with _escaped_usage_errors():
            return super().invoke(ctx)
