"""Paths that users give: what they mean is settled once, when they are given."""

from __future__ import annotations

import os

from dynakv._common.exceptions import ArgumentTypeError, ConfigError


def absolute_path(name: str, path: str | os.PathLike[str]) -> str:
    """Return a path that means the same from any working directory; ``~`` is expanded.

    Raises
    ------
    ConfigError
        It cannot be a path, names a user that does not exist, or is relative to a working directory
        that is gone. The message calls it `name`.

    Examples
    --------
    >>> absolute_path("data_dir", "/var/lib/../lib/dynakv")
    '/var/lib/dynakv'
    """
    if not isinstance(path, (str, os.PathLike)):
        raise ArgumentTypeError(f"{name} is {path!r}; use a str or a path")
    text = os.fsdecode(path)
    if "\0" in text:
        raise ConfigError(f"{name} is {text!r}; a path cannot contain a NUL character")
    expanded = os.path.expanduser(text)
    if expanded.startswith("~"):
        raise ConfigError(
            f"{name} is {text!r}, but that home directory is unknown; use an absolute path, or "
            f"{'./' + text!r} for a directory of that name"
        )
    try:
        return os.path.abspath(expanded)
    except FileNotFoundError:
        raise ConfigError(
            f"{name} is {text!r}, relative to a working directory that was removed; use an "
            "absolute path"
        ) from None
