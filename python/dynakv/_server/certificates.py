"""Directories with certificates, for a cluster that has no authority of its own yet.

::

    DIR/ca.crt  DIR/ca.key           the authority; the key signs certificates, and stays here
    DIR/n1/ca.crt  tls.crt  tls.key  what the node or client n1 is given as `tls`
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Sequence
from pathlib import Path

from dynakv import _core
from dynakv._common.exceptions import ConfigError
from dynakv._common.paths import absolute_path

AUTHORITY_DAYS = 3650
DAYS = 365


def make_authority(directory: str | os.PathLike[str], *, days: int = AUTHORITY_DAYS) -> Path:
    """Make a new authority, which signs the certificates of one cluster.

    Raises
    ------
    ConfigError
        There is one already, or its files cannot be written.
    """
    path = Path(absolute_path("directory", directory))
    if os.path.exists(path / "ca.key"):
        raise ConfigError(
            f"{path} already contains a CA; use it, or choose another directory for a new one"
        )
    certificate, key = _core.make_authority("dynakv", days)
    _write(path / "ca.key", key)
    _write(path / "ca.crt", certificate)
    return path


def certify(
    directory: str | os.PathLike[str],
    name: str,
    *,
    is_node: bool,
    days: int = DAYS,
    hosts: Sequence[str] | None = None,
) -> Path:
    """Write what a node or client needs as `tls` into a folder of its name, and return that.

    A certificate that is there is renewed: nodes take it up without a restart. `hosts` are the
    host names and IP addresses under which HTTPS clients reach a node; by default, a renewal keeps
    those of the old certificate.

    Raises
    ------
    ConfigError
        There is no authority, `name` or a host cannot be certified, or a file cannot be written.
    """
    path = Path(absolute_path("directory", directory))
    if "/" in name or name.startswith("."):
        raise ConfigError(
            f"{name!r} is not a valid directory name; it cannot contain a slash or start with a dot"
        )
    try:
        authority = ((path / "ca.crt").read_text(), (path / "ca.key").read_text())
    except (OSError, ValueError) as error:
        raise ConfigError(
            f"{path} contains no CA ({error}); create one with `dynakv certs init`"
        ) from error
    own = path / name
    if hosts is None:
        hosts = hosts_of(own) if is_node else ()
    encoded = [_without_brackets(host).encode(errors="backslashreplace") for host in hosts]
    certificate, key = _core.make_certificate(
        authority, name, is_node, days, list(dict.fromkeys(encoded))
    )
    _write(own / "tls.key", key)
    _write(own / "tls.crt", certificate)
    _write(own / "ca.crt", authority[0])
    return own


def hosts_of(own: Path) -> list[str]:
    """Return the host names and IP addresses in a folder's certificate, except its own name."""
    try:
        certificate = (own / "tls.crt").read_bytes()
    except (OSError, ValueError):
        return []
    return [host for host in _core.certificate_hosts(certificate) if host != own.name]


def _without_brackets(host: str) -> str:
    return host[1:-1] if host.startswith("[") and host.endswith("]") else host


def _write(path: Path, text: str) -> None:
    """Write a file that only its owner can read, so that nobody ever sees a part of it."""
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        number, temporary = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}-")
        try:
            with open(number, "w", encoding="ascii") as file:
                file.write(text)
            os.replace(temporary, path)
        except BaseException:
            os.unlink(temporary)
            raise
    except OSError as error:
        raise ConfigError(f"cannot write {path}: {error.strerror}") from error
