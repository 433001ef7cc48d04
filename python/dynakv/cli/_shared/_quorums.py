"""The options that choose the quorums of a request."""

from __future__ import annotations

from typing import Annotated, cast

import typer

from dynakv._common.options import Quorum

__all__ = ["Mode", "PriorQuorum", "ReadQuorum", "WriteQuorum", "as_quorum"]


def as_quorum(text: str | None) -> Quorum | None:
    """Read what -r or -w were given."""
    if text is None or text.isdecimal():
        return None if text is None else int(text)
    if text in ("quorum", "all", "local_quorum", "each_quorum"):
        return cast(Quorum, text)
    raise typer.BadParameter(
        f"invalid quorum {text!r}; use a number, quorum, all, local_quorum or each_quorum"
    )


ReadQuorum = Annotated[
    str | None,
    typer.Option(
        "-r",
        metavar="R",
        help="Read quorum: a number of replicas, quorum, all, local_quorum or each_quorum. "
        "Default: the bucket's r.",
    ),
]
PriorQuorum = Annotated[
    str | None,
    typer.Option(
        "-r",
        metavar="R",
        help="Quorum of the read that finds the values to replace, or checks a condition. Default: "
        "local_quorum if -w is that, and otherwise the bucket's r.",
    ),
]
WriteQuorum = Annotated[
    str | None,
    typer.Option(
        "-w",
        metavar="W",
        help="Write quorum: a number of replicas, quorum, all, local_quorum or each_quorum. "
        "Default: the bucket's w.",
    ),
]
Mode = Annotated[
    bool | None,
    typer.Option(
        "--sloppy/--strict",
        help="Count fallback nodes towards the quorum (sloppy), or only the key's owners (strict). "
        "Default: the bucket's setting.",
        show_default=False,
    ),
]
