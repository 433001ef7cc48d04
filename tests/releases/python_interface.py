"""The facts that programs may rely on in the Python packages; see `interface`."""

from __future__ import annotations

import ast
import dataclasses
import importlib
import importlib.util
import inspect
import re
import sys
import textwrap
import typing
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

MODULES = ("dynakv", "dynakv.resolvers", "dynakv.sim", "dynakv.testing", "dynakv.viz")
PLUGIN = "pytest_dynakv"
# Special methods that callers use through syntax or built-in functions.
PROTOCOLS = re.compile(
    r"__(a?enter|a?exit|a?iter|await|len|bool|bytes|contains|[gs]etitem|delitem|or|call|lt)__"
)
SIMPLE = (type(None), bool, int, float, str, bytes)
Parameter = inspect.Parameter


def is_ours(thing: object) -> bool:
    return str(getattr(thing, "__module__", "")).partition(".")[0] == "dynakv"


def names_in(annotation: object, module: str) -> Iterator[Any]:
    """Yield what the names in an annotation mean, as far as the module has them at run time."""
    space = vars(sys.modules[module])
    for name in re.findall(r"[A-Za-z_]\w*", re.sub(r"'[^']*'", "", str(annotation))):
        if name in space:
            yield space[name]


def literals(annotation: object, module: str) -> set[str]:
    """Return the strings that an annotation allows by Literal, also through an alias."""
    aliases = [each for each in names_in(annotation, module) if typing.get_origin(each)]
    lists = re.findall(r"Literal\[([^]]*)]", " ".join(map(str, [annotation, *aliases])))
    return set(re.findall(r"""["']([^"']*)["']""", " ".join(lists)))


def parameter_facts(signature: inspect.Signature, module: str) -> Iterator[str]:
    parameters = [each for each in signature.parameters.values() if each.name != "self"]
    for position, each in enumerate(parameters):
        if each.kind is Parameter.VAR_POSITIONAL:
            yield "*args"
        elif each.kind is Parameter.VAR_KEYWORD:
            typed = [t for t in names_in(each.annotation, module) if typing.is_typeddict(t)]
            if "Unpack" in str(each.annotation) and typed:
                yield from (f"{key}=" for key in typed[0].__annotations__)
            else:
                yield "**kwargs"
        else:
            if each.kind is not Parameter.KEYWORD_ONLY:
                yield f"{each.name}@{position}"
            if each.kind is not Parameter.POSITIONAL_ONLY:
                yield f"{each.name}="
            if each.default is Parameter.empty:
                yield f"requires {each.name}"
            elif isinstance(each.default, SIMPLE):
                yield f"{each.name}={each.default!r}"
            yield from (f"{each.name}:{word}" for word in literals(each.annotation, module))


def native_facts(function: object) -> Iterator[str]:
    """Read the signature that pybind11 writes into the docstring."""
    first = re.match(r"\w+\((.*)\) ->", function.__doc__ or "")
    if first is None:
        return
    flat = first[1]
    while "[" in flat:
        flat = re.sub(r"\[[^][]*]", "", flat)
    parts = [part for part in flat.split(", ") if part and not part.startswith("self")]
    is_positional = True
    for position, part in enumerate(parts):
        name = part.partition(":")[0]
        is_positional = is_positional and name != "*"
        if name not in ("*", "/"):
            yield from [f"{name}@{position}"] * is_positional
            yield f"{name}="
            yield from [f"requires {name}"] * (" = " not in part)


def assigned_attributes(cls: type) -> Iterator[str]:
    """Yield the attributes that the constructors of a class and of its bases set."""
    for base in filter(is_ours, cls.__mro__):
        with suppress(KeyError, OSError, TypeError):  # none, a generated one, a native one
            tree = ast.parse(textwrap.dedent(inspect.getsource(vars(base)["__init__"])))
            for node in ast.walk(tree):
                is_set = isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
                if is_set and ast.unparse(node.value) == "self":
                    yield node.attr


class Walk:
    """Collects the exported names, and the classes that their results have."""

    def __init__(self) -> None:
        self.entries: dict[str, set[str]] = {}
        self.exported: set[type] = set()
        self.returned: list[type] = []

    def add(self, name: str, thing: Any) -> None:
        facts = self.entries.setdefault(name, set())
        facts.add("callable" if inspect.isclass(thing) or inspect.isroutine(thing) else "value")
        if inspect.isclass(thing):
            self.exported.add(thing)
            self.add_class(name, thing, facts)
        elif isinstance(thing, property):
            self.note_result(thing.fget)
        elif inspect.isfunction(thing) or inspect.ismethod(thing):
            facts.update(parameter_facts(inspect.signature(thing), thing.__module__))
            facts.update(["async"] * inspect.iscoroutinefunction(thing))
            self.note_result(thing)
        elif inspect.isroutine(thing):
            facts.update(native_facts(thing))

    def add_class(self, name: str, cls: type, facts: set[str]) -> None:
        if issubclass(cls, BaseException):
            facts.update(
                f"is {base.__name__}" for base in cls.__mro__[1:] if base.__name__[0] != "_"
            )
            facts.add(f"code {getattr(cls, 'code', None)}")
        members = {
            member
            for base in filter(is_ours, cls.__mro__)
            for member in [*vars(base), *getattr(base, "__annotations__", {})]
        }
        for member in members | set(assigned_attributes(cls)):
            if not member.startswith("_") or PROTOCOLS.fullmatch(member):
                self.add(f"{name}.{member}", getattr(cls, member, None))
        if dataclasses.is_dataclass(cls):
            for field in dataclasses.fields(cls):
                self.note_classes(field.type, cls.__module__)
        if name.startswith("dynakv."):  # callers construct only what is exported
            try:
                signature = inspect.signature(cls)
            except ValueError:
                facts.update(native_facts(cls.__init__))
            else:
                facts.update(parameter_facts(signature, cls.__module__))

    def note_result(self, function: Any) -> None:
        if inspect.isfunction(function) or inspect.ismethod(function):
            self.note_classes(function.__annotations__.get("return"), function.__module__)

    def note_classes(self, annotation: object, module: str) -> None:
        found = names_in(annotation, module)
        self.returned += [each for each in found if inspect.isclass(each) and is_ours(each)]


def entries() -> dict[str, set[str]]:
    """Describe the public modules that the installed release has."""
    walk = Walk()
    for module_name in filter(importlib.util.find_spec, MODULES):
        module = importlib.import_module(module_name)
        for name in module.__all__:
            walk.add(f"{module_name}.{name}", getattr(module, name))
    while walk.returned:
        cls = walk.returned.pop()
        if cls not in walk.exported and not cls.__name__.startswith("_"):
            walk.add(f"result {cls.__name__}", cls)
    if importlib.util.find_spec(PLUGIN):
        walk.entries[PLUGIN] = set(importlib.import_module(PLUGIN).__all__)
    return walk.entries
