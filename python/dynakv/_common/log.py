"""What the package tells a program beside its results: log records and warnings."""

from __future__ import annotations

import inspect
import logging
import warnings

from dynakv._common.escapes import printable

_logger = logging.getLogger("dynakv.client")
_logger.addHandler(logging.NullHandler())


def log_events(events: list[tuple[bool, bytes, int, int]]) -> None:
    """Log what a native client has kept (node/client/client_events.h), under its original times."""
    for is_warning, raw, at_ms, count in events:
        level = logging.WARNING if is_warning else logging.INFO
        if not _logger.isEnabledFor(level):
            continue
        text = printable(raw.decode(errors="surrogateescape"))
        if count > 1:
            text += f" ({count} times)"
        record = _logger.makeRecord(_logger.name, level, __file__, 0, text, (), None)
        record.created, record.msecs = at_ms / 1000, at_ms % 1000
        _logger.handle(record)


def log_warning(text: str) -> None:
    _logger.warning("%s", printable(text))


def warn(message: str, category: type[Warning]) -> None:
    """Issue a warning at the line that called into this package."""
    level, frame = 1, inspect.currentframe()
    while frame and frame.f_globals.get("__name__", "").startswith(("dynakv._", "dynakv.otel")):
        level, frame = level + 1, frame.f_back
    warnings.warn(message, category, stacklevel=level)
