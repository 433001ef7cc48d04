"""The public exceptions and warnings, from their classes."""

from __future__ import annotations

import inspect

import dynakv

from generators.markdown import prose, table


def _public(base: type) -> list[type]:
    found = (getattr(dynakv, name) for name in sorted(dynakv.__all__))
    return [each for each in found if isinstance(each, type) and issubclass(each, base)]


def _summary(cls: type) -> str:
    return prose((inspect.getdoc(cls) or "").partition("\n\n")[0])


def _row(cls: type) -> tuple[str, ...]:
    assert issubclass(cls, dynakv.DynakvError)
    is_root = cls is dynakv.DynakvError
    bases = [
        f"`{base.__name__}`"
        for base in cls.__bases__
        if base is not dynakv.DynakvError and not base.__name__.startswith("_")
    ]
    # Only the subclasses of these two are raised with a code of their own.
    code = "" if is_root or cls is dynakv.QuorumError else f"`{cls.code}`"
    retryable = "" if is_root else "yes" if cls.retryable else "no"
    return f"`{cls.__name__}`", ", ".join(bases), code, retryable, _summary(cls)


def render() -> str:
    errors = map(_row, _public(dynakv.DynakvError))
    warnings = [(f"`{cls.__name__}`", _summary(cls)) for cls in _public(Warning)]
    return "\n".join(
        [
            table(("Exception", "Subclass of", "Code", "Retryable", "Meaning"), errors),
            table(("Warning", "Meaning"), warnings),
        ]
    )
