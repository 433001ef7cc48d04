"""shell: Python with a client at hand."""

from __future__ import annotations

import code
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from types import ModuleType
from typing import Any

import typer

import dynakv
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import At, Timeout
from dynakv.cli._shared._output import say

__all__ = ["shell"]


@contextmanager
def _main_module(names: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Set up what ``python -`` does: pickle and dataclasses look for classes in ``__main__``."""
    module = ModuleType("__main__")
    vars(module).update(names)
    before = sys.modules["__main__"], sys.argv, sys.path
    sys.modules["__main__"], sys.argv, sys.path = module, ["-"], ["", *sys.path]
    try:
        yield vars(module)
    finally:
        sys.modules["__main__"], sys.argv, sys.path = before


def _run_script(source: bytes, names: dict[str, Any]) -> None:
    try:
        exec(compile(source, "<stdin>", "exec", dont_inherit=True), names)
    except SystemExit as exit:
        if exit.code is None or isinstance(exit.code, int):
            raise
        say(str(exit.code), stderr=True)
        raise typer.Exit(FAILED) from None
    except dynakv.DynakvError:  # these have exit codes of their own
        raise
    except Exception as error:
        in_script = error.__traceback__.tb_next if error.__traceback__ else None
        lines = traceback.format_exception(type(error), error, in_script)
        say("".join(lines).rstrip(), stderr=True)
        raise typer.Exit(FAILED) from None


@reports_errors
def shell(*, at: At = "127.0.0.1:7400", timeout: Timeout = 5.0) -> None:
    """Start a Python shell that is connected to the cluster.

    The shell defines the names kv (a client), admin and dynakv. If standard input is not a
    terminal, it is run as a script.
    """
    with (
        connect(at, timeout) as client,
        _main_module(
            {"dynakv": dynakv, "kv": client.with_options(timeout=timeout), "admin": client.admin}
        ) as names,
    ):
        if not sys.stdin.isatty():
            _run_script(sys.stdin.buffer.read(), names)
            return
        banner = f"{client!r}: kv.put(KEY, VALUE), kv.get(KEY), admin.status(). Ctrl-D exits."
        code.interact(banner, local=names, exitmsg="")
