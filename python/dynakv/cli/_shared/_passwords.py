"""Keeps the passwords of URLs on the command line out of messages."""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextvars import ContextVar

from dynakv import ConfigError
from dynakv._common.escapes import printable

__all__ = ["check_address", "remember_passwords", "without_passwords"]

# A URL can be malformed, so a password extends to the last "@". Without a scheme, only a port
# distinguishes an address from a key such as "user:ann@example.com".
_SECRETS = (
    (re.compile(r":/+[^:]*(:.+@)", re.DOTALL), ":***@"),
    (re.compile(r"^[^:]*(:(?!//).+@)[^@]+:[0-9]+$", re.DOTALL), ":***@"),
    (re.compile(r"[?&]\w*(password=[^&]+)"), "password=***"),
)
_URL_WITH_LOGIN = re.compile(r"dynakv://[^/?#\[\]]*@[^@]*")

_masks: ContextVar[tuple[tuple[str, str], ...]] = ContextVar("dynakv_masks", default=())


def _spellings(secret: str) -> tuple[str, ...]:
    """Return the forms in which a message can quote a text."""
    return repr(secret)[1:-1], printable(secret), secret


def remember_passwords(arguments: Iterable[str]) -> None:
    """Have `without_passwords` hide the passwords in these arguments."""
    _masks.set(
        tuple(
            (spelling, mask)
            for argument in arguments
            for pattern, mask in _SECRETS
            for secret in pattern.findall(argument)
            for spelling in _spellings(secret)
        )
    )


def without_passwords(message: str) -> str:
    """Return a message with asterisks in place of the remembered passwords."""
    for secret, mask in _masks.get():
        message = message.replace(secret, mask)
    return message


def check_address(at: str) -> None:
    """Refuse an address in which part of a password would be taken for a host name."""
    if "password=" in at or ("@" in at and not _URL_WITH_LOGIN.fullmatch(at)):
        raise ConfigError(
            "the cluster's address is malformed; use HOST:PORT or dynakv://USER:PASSWORD@HOST:PORT,"
            " and percent-encode special characters of a password"
        )
