"""The conditions of a put or delete, from its arguments to the numbers that the core takes."""

from __future__ import annotations

from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._core import Context

PLAIN, OVERWRITE, IF_ABSENT, IF_CONTEXT = range(4)  # see protocol/messages/client/write_kind.h
OPTIONAL_IF_CONTEXT, EMPTY_KEY = 4, 5  # see bindings/client/bind_client.cc


def precondition(
    context: Context | None, *, overwrite: bool, if_absent: bool, if_context: bool
) -> int:
    """Choose between the conditions of a put.

    Raises
    ------
    ConfigError
        They contradict each other.
    """
    if context is not None and not isinstance(context, Context):
        raise ArgumentTypeError(
            f"context must be a Context, not {type(context).__name__}; pass result.context, or "
            "Context.from_bytes(token) for a serialized context"
        )
    if overwrite + if_absent + if_context > 1:
        raise ConfigError("overwrite, if_absent and if_context are mutually exclusive; choose one")
    if context is not None and (overwrite or if_absent):
        raise ConfigError(
            "overwrite and if_absent cannot be combined with a context; omit one of them"
        )
    if if_context:
        if context is None:
            raise ConfigError("if_context requires a context; pass context=result.context")
        return IF_CONTEXT
    if overwrite:
        return OVERWRITE
    return IF_ABSENT if if_absent else PLAIN


def context_and_condition(
    context: Context | None,
    if_context: bool | Context,  # noqa: FBT001
    *,
    overwrite: bool = False,
    if_absent: bool = False,
) -> tuple[Context | None, int]:
    """Return what a single write is based on, and its `precondition`."""
    if isinstance(if_context, Context):
        if context is not None:
            raise ConfigError("if_context is a context itself; omit context")
        context, if_context = if_context, True
    elif not isinstance(if_context, int):
        raise ArgumentTypeError(
            f"if_context must be a Context or a bool, not {type(if_context).__name__}; pass "
            "result.context"
        )
    return context, precondition(
        context, overwrite=overwrite, if_absent=if_absent, if_context=if_context
    )
