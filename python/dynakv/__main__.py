"""The entry point of the ``dynakv`` command and of ``python -m dynakv``."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib.util import find_spec

NEEDED = ("typer", "rich")


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command line interface and return its exit code.

    Parameters
    ----------
    arguments : sequence of str, optional
        The command line arguments. Default: ``sys.argv[1:]``.

    Returns
    -------
    int
        0 for success, 1 for a failure, 2 for a usage error, 3 if there is no quorum, and 4 for a
        conflict.
    """
    missing = [name for name in NEEDED if find_spec(name) is None]
    if missing:
        print(
            f"dynakv: the command line needs {' and '.join(missing)}: pip install 'dynakv[cli]'",
            file=sys.stderr,
        )
        return 1
    from dynakv.cli._app import run

    return run(arguments)


if __name__ == "__main__":
    sys.exit(main())
