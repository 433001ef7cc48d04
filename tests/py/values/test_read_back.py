"""A class's codec stores a value whole or refuses it, whatever the class's own equality says."""

import functools
from dataclasses import field, make_dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from enum import IntEnum
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import dynakv
import pytest
from dynakv._values.classes import as_codec
from hypothesis import given, seed, settings
from hypothesis import strategies as st

PROPERTY = settings(max_examples=40, deadline=None, database=None, print_blob=True)
KINDS = ["dataclass", "model", "pydantic dataclass", "struct"]
Level = IntEnum("Level", "LOW HIGH")
CLOCKS_GO_BACK = datetime(2027, 10, 31, 1, tzinfo=UTC)
TIMES = st.integers(-90, 90).map(
    lambda minutes: (CLOCKS_GO_BACK + timedelta(minutes=minutes)).astimezone(
        ZoneInfo("Europe/Berlin")
    )
)
LEAVES = {
    int: st.integers(-(2**63), 2**63 - 1),
    str: st.text(max_size=4),
    float: st.floats(allow_nan=False, allow_infinity=False),
    Decimal: st.decimals(-100, 100, places=2),
    Level: st.sampled_from(Level),
    datetime: TIMES,
}


def define(kind, hint, equal):
    """Return a class with the field `it`; `equal` is the answer of its equality, if it has one."""
    own = {} if equal is None else {"__eq__": lambda *_: equal, "__hash__": None}
    if kind == "struct":
        return pytest.importorskip("msgspec").defstruct("Box", [("it", hint)], namespace=own)
    if kind == "dataclass":
        return make_dataclass("Box", [("it", hint)], namespace=own)
    pydantic = pytest.importorskip("pydantic")
    body = own | {"__annotations__": {"it": hint}, "__module__": __name__}
    if kind == "model":
        return type("Box", (pydantic.BaseModel,), body)
    return pydantic.dataclasses.dataclass(type("Box", (), body))


def plain(value):
    if isinstance(value, dict):
        return {key: plain(each) for key, each in value.items()}
    if isinstance(value, list):
        return [plain(each) for each in value]
    if isinstance(value, datetime):
        return value.timestamp()
    return (type(value), plain(value.it)) if hasattr(value, "it") else value


@st.composite
def nested(draw, kind, hint, value):
    """Return a class, and an instance that holds the value at some depth."""
    for layer in [*draw(st.lists(st.sampled_from(["list", "dict", "box"]), max_size=3)), "box"]:
        if layer == "box":
            hint = define(kind, hint, draw(st.sampled_from([None, True, False])))
            value = hint(it=value)
        else:
            hint, value = (
                (list[hint], [value]) if layer == "list" else (dict[str, hint], {"k": value})
            )
    return hint, value


@pytest.mark.parametrize("kind", KINDS)
@seed(1)
@PROPERTY
@given(data=st.data(), hint=st.sampled_from(list(LEAVES)))
def test_a_value_is_read_back_as_it_was_written(kind, data, hint):
    cls, value = data.draw(nested(kind, hint, data.draw(LEAVES[hint])))
    codec = as_codec(cls)
    assert plain(codec.load(codec.dump(value, b"k"), b"k")) == plain(value)


@pytest.mark.parametrize("kind", KINDS)
@seed(1)
@PROPERTY
@given(data=st.data(), lossy=st.sampled_from([{1: "int key"}, Decimal(1), CLOCKS_GO_BACK, {1}]))
def test_a_value_that_would_change_is_refused_at_any_depth(kind, data, lossy):
    cls, value = data.draw(nested(kind, Any, lossy))
    with pytest.raises(dynakv.ConfigError):
        as_codec(cls).dump(value, b"k")


def test_what_is_no_part_of_a_value_is_accepted():
    pydantic = pytest.importorskip("pydantic")

    class Account(pydantic.BaseModel):
        pair: Any
        scratch: int = pydantic.Field(0, exclude=True)
        _private: int = 0

        def __eq__(self, other):
            return True

        @functools.cached_property
        def size(self):
            return len(self.pair)

    account = Account(pair=(1, 2), scratch=5)
    account._private = account.size
    assert as_codec(Account).dump(account, b"k") == b'{"pair":[1,2]}'


def test_what_the_libraries_store_correctly_is_accepted():
    pydantic, msgspec = pytest.importorskip("pydantic"), pytest.importorskip("msgspec")
    numpy = pytest.importorskip("numpy")

    class Money:
        __slots__ = ("cents",)

        def __init__(self, cents):
            self.cents = getattr(cents, "cents", cents)

    def converted(cls, parse, dump):
        return Annotated[cls, pydantic.BeforeValidator(parse), pydantic.PlainSerializer(dump)]

    scratch = Annotated[int, pydantic.Field(exclude=True)]
    inner = make_dataclass("Inner", [("scratch", scratch, field(default=0, compare=False))])

    class Odd(pydantic.BaseModel, arbitrary_types_allowed=True, ser_json_inf_nan="constants"):
        money: converted(Money, lambda it: Money(it), lambda it: it.cents)
        series: converted(numpy.ndarray, lambda it: numpy.array(it), lambda it: it.tolist())
        part: inner
        tags: set[int] = pydantic.Field(deprecated=True)

    raw = msgspec.defstruct("Raw", [("tags", set[int]), ("body", msgspec.Raw), ("deep", Any)])
    deep = functools.reduce(lambda inside, _: [inside], range(600), [])
    for value in (
        Odd(money=1, series=[float("nan")], part=inner(5), tags={1}),
        raw({8, 1}, msgspec.Raw(b'{"x": "\\u00e9"}'), None),
        raw({8, 1}, msgspec.Raw(b"1"), deep),
    ):
        assert as_codec(type(value)).dump(value, b"k")
