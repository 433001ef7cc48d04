"""Strategies for record classes of each library, and for JSON that another service stored for them.

A *shape* is a leaf type, ("list", shape), ("dict", shape), or ("record", {name: shape}). Fields
whose names end in an odd digit have defaults.
"""

import dataclasses
from datetime import datetime

import pytest
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st

PROPERTY = settings(
    max_examples=40,
    deadline=None,
    database=None,
    print_blob=True,
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
)
KINDS = ["dataclass", "model", "pydantic dataclass", "struct"]
TAGS = frozenset[int]
# In forms that no class writes.
LEAVES = {
    int: st.integers(1, 99),
    str: st.text(min_size=1, max_size=3),
    float: st.integers(1, 99),
    datetime: st.integers(10, 28).map(lambda day: f"2027-01-{day}T10:00:00.500+00:00"),
    TAGS: st.lists(st.integers(0, 40), unique=True, max_size=4),
}
DEFAULTS = {int: 0, str: "", float: 0.0, datetime: None, TAGS: frozenset()}


def records_of(parts):
    names = st.sampled_from([f"my_{letter}{digit}" for letter in "ba" for digit in "12"])
    return st.tuples(st.just("record"), st.dictionaries(names, parts, min_size=1, max_size=3))


SHAPES = records_of(
    st.recursive(
        st.sampled_from(list(LEAVES)),
        lambda parts: st.tuples(st.sampled_from(["list", "dict"]), parts) | records_of(parts),
        max_leaves=5,
    )
)


def has_default(name, shape):
    return name[-1] == "1" and shape in list(DEFAULTS)


def alias_of(name):
    return name.replace("my_", "My")


def define(kind, shape, *, aliases=False, equal=None):
    """Return the type of a shape. `equal` is the answer of its records' own equality."""
    if not isinstance(shape, tuple):
        return shape
    if shape[0] != "record":
        part = define(kind, shape[1], aliases=aliases, equal=equal)
        return list[part] if shape[0] == "list" else dict[str, part]
    own = {} if equal is None else {"__eq__": lambda *_: equal, "__hash__": None}
    hints = {name: define(kind, it, aliases=aliases, equal=equal) for name, it in shape[1].items()}
    defaults = {name: DEFAULTS[it] for name, it in shape[1].items() if has_default(name, it)}
    hints |= {name: hints[name] | None for name, it in defaults.items() if it is None}
    body = own | defaults | {"__annotations__": hints, "__module__": __name__}
    if kind == "dataclass":
        return dataclasses.dataclass(type("Box", (), body), kw_only=True)
    if kind == "struct":
        struct = pytest.importorskip("msgspec").Struct
        rename = alias_of if aliases else None
        return type(struct)("Box", (struct,), body, kw_only=True, rename=rename)
    pydantic = pytest.importorskip("pydantic")
    config = {"alias_generator": alias_of} if aliases else {}
    if kind == "model":
        return type("Box", (pydantic.BaseModel,), body | {"model_config": config})
    return pydantic.dataclasses.dataclass(type("Box", (), body), kw_only=True, config=config)


@st.composite
def documents(draw, shape, rename=str, *, unknown=False):
    """Return JSON of a shape. It may lack defaults, and with `unknown` have fields named "new"."""
    if not isinstance(shape, tuple):
        return draw(LEAVES[shape])
    kind, inner = shape
    if kind != "record":
        parts = documents(inner, rename, unknown=unknown)
        if kind == "list":
            return draw(st.lists(parts, max_size=2))
        return {key: draw(parts) for key in draw(st.permutations("zam"))[: draw(st.integers(0, 3))]}
    document = {"new": draw(LEAVES[int])} if unknown and draw(st.booleans()) else {}
    for name in draw(st.permutations(list(inner))):
        if not has_default(name, inner[name]) or draw(st.booleans()):
            document[rename(name)] = draw(documents(inner[name], rename, unknown=unknown))
    return document


def plain(shape, value):
    """Return a value as data whose equality ignores that of its records, and respects order."""
    if not isinstance(shape, tuple):
        return value
    kind, inner = shape
    if kind == "record":
        return [(name, plain(it, getattr(value, name))) for name, it in inner.items()]
    pairs = enumerate(value) if kind == "list" else value.items()
    return [(key, plain(inner, part)) for key, part in pairs]
