"""Dataclasses, pydantic models and msgspec structs as codecs."""

import json
import pickle
from dataclasses import InitVar, dataclass, field, make_dataclass
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum
from functools import cached_property
from typing import Annotated, Literal, NotRequired, TypedDict
from uuid import UUID

import dynakv
import pytest
from dynakv.resolvers import by_field, union


@pytest.fixture(params=["dataclass", "pydantic", "msgspec"])
def classes(request):
    def define(name, **fields):
        if request.param == "dataclass":
            return make_dataclass(name, fields.items())
        library = pytest.importorskip(request.param)
        if request.param == "msgspec":
            return library.defstruct(name, fields.items())
        return library.create_model(name, **fields)

    line = define("Line", sku=str, amount=int)
    return define("Cart", note=str, lines=list[line]), line


def test_values_are_plain_json_and_siblings_merge_by_field(kv, key, classes):
    cart, line = classes
    carts = kv.bucket("carts", codec=cart, resolver=by_field({"lines": union}))
    lines = [line(sku=sku, amount=1) for sku in "ab"]
    for note, its in ("old", lines[:1]), ("new", lines[::-1]):
        with dynakv.session_scope():
            carts.put(key, cart(note=note, lines=its), w="all")
    found = carts.get(key)
    assert [type(each) for each in found.values] == [cart, cart]
    assert {"note": "old", "lines": [{"sku": "a", "amount": 1}]} in [
        json.loads(each.raw) for each in found.siblings
    ]
    with pytest.raises(TypeError, match="'line', which is not a field of Cart"):
        found.resolve(by_field({"line": union}))
    assert carts.update(key, lambda it: it).value == cart(note="new", lines=lines)


@pytest.mark.parametrize(
    ("raw", "words"),
    [
        (b'{"note": "", "lines": [{"sku": "a", "amount": "x"}]}', r"lines.0]?\.amount"),
        (b'{"lines": []}', "note"),
        (b"[]", ""),
        (b"\xff", ""),
        (b"[" * 100_000, ""),
    ],
    ids=range(5),
)
def test_a_misfit_names_its_key_and_field(kv, key, classes, raw, words):
    kv.put(key, raw)
    with pytest.raises(dynakv.ConfigError, match=f"{key}.*Cart.*{words}"):
        kv.bucket("default", codec=classes[0])[key]


def test_unknown_fields_are_kept_unless_they_are_retired(kv, key, classes):
    stored = {"note": "", "lines": [], "coupon": 5}
    kv.put(key, json.dumps(stored).encode())
    older = kv.bucket("default", codec=classes[0])
    older.update(key, lambda it: it)
    older.put(key, older[key])
    assert json.loads(kv[key]) == stored
    retiring = dynakv.class_codec(classes[0], keep_unknown_fields=False)
    kv.bucket("default", codec=retiring).update(key, lambda it: it)
    assert json.loads(kv[key]) == {"note": "", "lines": []}


def test_what_could_not_be_read_is_not_stored(kv, key, classes):
    carts, cart = kv.bucket("carts", codec=classes[0]), classes[0](note="", lines=[])
    cart.note = None
    with pytest.raises(dynakv.ConfigError, match="note"):
        carts.put(key, cart)
    with pytest.raises(TypeError, match="must be Cart, not dict"):
        carts.put(key, {})
    assert key not in carts


def test_what_would_be_read_back_differently_is_not_stored(kv, key, classes):
    cart, line = classes

    class Gift(line):
        pass

    with pytest.raises(dynakv.ConfigError, match=r"field lines\[0\] would be read back"):
        kv.bucket("carts", codec=cart).put(key, cart(note="", lines=[Gift(sku="a", amount=1)]))


def test_a_resolver_of_a_field_does_not_get_none():
    cart = make_dataclass("Cart", ["items"])
    for values, merged in ([None, [1], [2]], [1, 2]), ([None, None], None):
        siblings = [dynakv.Sibling(cart(each)) for each in values]
        assert by_field({"items": union})(siblings) == cart(merged)


def test_union_respects_the_equality_of_a_model():
    class Line(pytest.importorskip("pydantic").BaseModel):
        added_at: int

        def __eq__(self, other):
            return True

    assert len(union([dynakv.Sibling([Line(added_at=at)]) for at in (1, 2)])) == 1


class Size(Enum):
    SMALL = "s"


@dataclass(frozen=True, slots=True)
class Order:
    id: UUID
    times: tuple[datetime, date]
    prices: dict[int, Decimal]
    sizes: frozenset[Size]
    state: Literal["open", "paid"] = "open"
    weight: float | str = 0
    previous: "Order | None" = None
    notes: list = field(default_factory=list)


def test_a_dataclass_keeps_its_types(kv, key):
    parts = UUID(int=1), (datetime.now(UTC), date.min), {1: Decimal("0.10")}, frozenset(Size)
    order, orders = Order(*parts, previous=Order(*parts, "paid")), kv.bucket("o", codec=Order)
    orders.put(key, order)
    assert orders[key] == order
    assert pickle.loads(pickle.dumps(orders.codec)).decode(kv.bucket("o")[key]) == order


@pytest.mark.parametrize("hint", [bytes, str | date, "Undefined"])
def test_a_type_that_cannot_be_stored_is_refused_at_once(kv, hint):
    for cls in make_dataclass("Bad", [("it", hint)]), dict, list[bytes]:
        with pytest.raises(dynakv.ArgumentTypeError):
            kv.bucket("b", codec=cls)


def test_pydantic_keeps_aliases_and_allowed_extras_and_loses_no_secret(kv, key):
    pydantic = pytest.importorskip("pydantic")

    class User(pydantic.BaseModel, extra="allow"):
        full_name: str = pydantic.Field("", alias="fullName")
        token: pydantic.SecretStr | None = None

    users = kv.bucket("users", codec=User)
    with pytest.warns(dynakv.UsageWarning, match="'full_name'.*serialize_by_alias"):
        users.put(key, User(fullName="Ann"))
    users.put(key, User(fullName="Ann", age=3))
    assert kv.bucket("users")[key] == b'{"full_name":"Ann","token":null,"age":3}'
    assert users[key] == User(fullName="Ann", age=3)
    with pytest.raises(dynakv.ConfigError, match="field token would be read back"):
        users.put(key, User(token="t"))


def test_a_list_of_records_is_a_codec(kv, key, classes):
    line = classes[1]
    lines = kv.bucket("lines", codec=list[line])
    lines.put(key, [line(sku="a", amount=1)])
    assert lines[key] == [line(sku="a", amount=1)]
    with pytest.raises(dynakv.ConfigError, match=r"\[0\] would be read back"):
        lines.put(key, [{"sku": "a", "amount": 1}])


@dataclass
class Paid:
    id: int
    cents: int = 0
    kind: Literal["paid"] = "paid"


@dataclass
class Sent:
    id: int
    to: str = ""
    kind: Literal["sent"] = "sent"


class Parcel(TypedDict):
    id: UUID
    note: "NotRequired[str]"


def test_a_union_is_read_as_the_class_that_wrote_it():
    codec = dynakv.class_codec(Paid | Sent | Parcel | None)
    for value in Paid(1), Sent(1), {"id": UUID(int=1)}, {"id": UUID(int=1), "note": ""}, None:
        assert codec.decode(codec.encode(value)) == value
    assert codec.decode(b'{"id":1,"kind":"sent","cents":5}') == Sent(1)
    with pytest.raises(ValueError, match="field cents: expected int"):
        codec.decode(b'{"id":1,"cents":"five"}')
    twin = make_dataclass("Twin", [("id", int), ("cents", int), ("kind", Literal["paid"])])
    with pytest.raises(ValueError, match="read back differently"):
        dynakv.class_codec(Paid | twin).encode(twin(1, 2, "paid"))


def test_a_typed_dict_is_checked():
    codec = dynakv.class_codec(Parcel)
    for value in {}, {"id": 1}, {"id": UUID(int=1), "other": 1}:
        with pytest.raises(dynakv.ConfigError):
            codec.dump(value, b"k")


def test_the_libraries_read_their_own_unions_and_adapters():
    pydantic, msgspec = pytest.importorskip("pydantic"), pytest.importorskip("msgspec")
    one, two = (pydantic.create_model(name, kind=(Literal[name], name)) for name in "ab")
    three, four = (msgspec.defstruct(name, [], tag=True) for name in "cd")
    tagged = Annotated[one | two, pydantic.Field(discriminator="kind")]
    adapter = pydantic.TypeAdapter(dict[int, set[bytes]])
    for hint, value in (tagged, two()), (three | four, four()), (adapter, {2: {b"x"}, 1: set()}):
        codec = dynakv.class_codec(hint)
        assert codec.decode(codec.encode(value)) == value
    for hint in msgspec.defstruct("e", []) | msgspec.defstruct("f", []), one | three:
        with pytest.raises(dynakv.ArgumentTypeError, match="cannot read"):
            dynakv.class_codec(hint)


def test_a_struct_has_sorted_sets_and_ordered_dicts():
    msgspec = pytest.importorskip("msgspec")
    role = Enum("Role", {"B": "b", "A": "a", "C": "c"})
    user = msgspec.defstruct("User", [("roles", set[role]), ("by_id", dict[int, set[int]])])
    raw = dynakv.class_codec(user).encode(user(set(role), {17: {8, 16, 1}, 2: set()}))
    assert raw == b'{"roles":["a","b","c"],"by_id":{"17":[1,8,16],"2":[]}}'


def test_the_members_of_a_set_keep_their_bytes(kv, key):
    hint = ("parts", dict[str, int], field(hash=False))
    member = make_dataclass("Member", [hint], frozen=True)
    kv.admin.create_bucket(key, conflict="crdt")
    kv.bucket(key).set("s").add(b'{"parts":{"a":1,"z":2}}')
    members = kv.bucket(key).set("s", codec=dynakv.class_codec(member))
    members.remove(member({"z": 2, "a": 1}))
    assert members.get() == set()


def test_a_merged_record_derives_its_attributes_again():
    @dataclass
    class Cart:
        items: list[int]
        limit: InitVar[int] = 2

        def __post_init__(self, limit):
            self.first = self.items[0]
            if len(self.items) > limit:
                raise ValueError("too many")

        @cached_property
        def total(self):
            return sum(self.items)

    carts = [Cart([1]), Cart([2, 3])]
    assert [cart.total for cart in carts] == [1, 5]
    merged = by_field({"items": union})([dynakv.Sibling(cart) for cart in carts])
    assert (merged.first, merged.total, carts[1].total) == (1, 6, 5)
    with pytest.raises(ValueError, match="too many"):
        dynakv.class_codec(Cart).encode(merged)


def test_a_merged_model_has_no_cached_property():
    class Cart(pytest.importorskip("pydantic").BaseModel):
        items: list[int]

        @cached_property
        def total(self):
            return sum(self.items)

    carts = [Cart(items=[1]), Cart(items=[2])]
    assert [cart.total for cart in carts] == [1, 2]
    assert by_field({"items": union})([dynakv.Sibling(cart) for cart in carts]).total == 3


def test_of_different_classes_the_latest_is_merged():
    values = Paid(1, 5), Sent(1, "Ann"), Paid(2, 3)
    siblings = [dynakv.Sibling(it, written_at_packed=at) for at, it in enumerate(values)]
    merge = by_field({"cents": dynakv.resolvers.max_by(abs)})
    assert (merge(siblings), merge(siblings[:2])) == (Paid(2, 5), Sent(1, "Ann"))


def test_a_merged_dataclass_is_made_by_its_constructor():
    @dataclass(init=False)
    class Cart:
        items: list[int]

        def __init__(self, items):
            self.items, self.total = items, sum(items)

    assert by_field({"items": union})([dynakv.Sibling(Cart([it])) for it in (1, 2)]).total == 3
