"""Prepares the interpreter for the native module, and is imported before it.

That module works only in the main interpreter. In any other one, such as those of mod_wsgi, its
import would hang, because pybind11 asks for the lock of the main interpreter there.
"""

from __future__ import annotations

from contextlib import suppress
from importlib import import_module
from typing import Any


def is_main() -> bool:
    """Whether this is the interpreter with which the process began."""
    for name in ("_interpreters", "_xxsubinterpreters"):  # from Python 3.13 on, and before
        try:
            current: Any = import_module(name).get_current()
        except ImportError:
            continue
        return int(current[0] if isinstance(current, tuple) else current) == 0
    return True


if not is_main():
    raise ImportError(
        "dynakv can be imported only in the main interpreter, not in a subinterpreter; with "
        "mod_wsgi, set WSGIApplicationGroup %{GLOBAL}"
    )

# The loader of macOS satisfies @rpath/libssl.3.dylib with any loaded library of that name. If the
# wheel's were first, conda's Python would use it, and find no CA certificates.
with suppress(ImportError):
    import _ssl  # noqa: F401
