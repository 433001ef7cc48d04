"""What an update stores, in the cases that generated classes do not reach."""

import json
from dataclasses import dataclass, field, make_dataclass, replace
from decimal import Decimal
from itertools import count
from typing import Annotated

import dynakv
import pytest
from dynakv.resolvers import by_field, lww, max_by, union
from typing_extensions import TypedDict

pydantic = pytest.importorskip("pydantic")
msgspec = pytest.importorskip("msgspec")
CAMEL = {"alias_generator": pytest.importorskip("pydantic.alias_generators").to_camel}


@pytest.fixture
def updated(kv, key):
    def run(cls, change, *olds, resolver=None):
        kv.delete(key, overwrite=True)
        for old in olds:
            with dynakv.session_scope():
                kv.put(key, old.encode(), w="all")
        result = kv.bucket("default", codec=cls).update(key, change, resolver=resolver)
        assert kv.get(key).values == [result.siblings[0].raw]
        return result.siblings[0].raw.decode()

    return run


def setting(**fields):
    return lambda model: model.model_copy(update=fields)


def test_each_kind_of_alias_is_kept(updated):
    class User(pydantic.BaseModel):
        a: int = pydantic.Field(0, validation_alias="A")
        b: int = pydantic.Field(0, validation_alias=pydantic.AliasChoices("B", "bee"))
        c: int = pydantic.Field(0, validation_alias=pydantic.AliasPath("deep", 1))
        d: int = pydantic.Field(0, alias="D")
        e: int = pydantic.Field(0, alias="E")

    stored = updated(User, setting(a=2, b=2, c=2, d=2, e=2), '{"A":1,"bee":1,"deep":[1,1],"d":1}')
    assert stored == '{"A":2,"bee":2,"deep":[1,2],"d":2,"E":2}'


def test_new_records_get_the_names_of_their_document(updated):
    class Line(TypedDict):
        unit_price: int

    class Lines(pydantic.RootModel[list[Line]]):
        model_config = CAMEL

    class Cart(pydantic.BaseModel, **CAMEL):
        line_items: Lines

    def add(cart):
        cart.line_items.root.append({"unit_price": 5})
        return cart

    assert updated(Cart, add, '{"lineItems":[]}') == '{"lineItems":[{"unitPrice":5}]}'
    with pytest.warns(dynakv.UsageWarning, match="serialize_by_alias"):
        assert updated(Cart, add, '{"line_items": []}') == '{"line_items":[{"unit_price":5}]}'


def test_untouched_values_keep_every_digit_and_secrets_stay(updated):
    class Account(pydantic.BaseModel):
        visits: int
        rate: float
        sum: Decimal
        token: pydantic.SecretStr

    old = '{"visits":1,"rate":0.12345678901234567890,"sum":1.10,"token":"t","x":1e999}'
    assert updated(Account, setting(visits=2), old) == old.replace(":1,", ":2,")
    with pytest.raises(dynakv.ConfigError, match="token would be read back"):
        updated(Account, setting(token=pydantic.SecretStr("new")), old)


def test_a_list_in_a_list_is_recognised(updated):
    assert updated(list[list[Decimal]], lambda it: [it[1].pop() and it[1]], '[[],["1e1","2"]]') == (
        '[["1e1"]]'
    )


def test_a_default_is_stored_only_if_another_read_could_give_another(updated):
    @dataclass
    class Job:
        number: int = field(default_factory=count().__next__)
        plan: str = "free"
        tags: list[str] = field(default_factory=list)

    assert updated(Job, lambda job: job, "{}") == '{"number":0}'


def test_a_validator_that_reorders_its_input_changes_no_value(updated):
    class Scores(pydantic.BaseModel, **CAMEL):
        all_scores: list[int]
        order = pydantic.field_validator("all_scores")(lambda scores: sorted(scores))

    stored = updated(Scores, setting(all_scores=[1]), '{"allScores":[3,1],"new":1}')
    assert stored == '{"allScores":[1],"new":1}'


@dataclass(frozen=True)
class Line:
    sku: str
    amount: int


@dataclass
class Cart:
    lines: list[Line]
    saved: list[Line] = field(default_factory=list)


CART = '{"lines":[{"sku":"a","amount":1,"gift":1},{"sku":"b","amount":1,"gift":2}]}'


@pytest.mark.parametrize(
    ("change", "gifts"),
    [
        (lambda it: Cart([replace(line, amount=2) for line in it.lines[::-1]]), [2, 1]),
        (lambda it: Cart([Line("c", 1), *it.lines]), [None, 1, 2]),
        (lambda it: Cart([Line("b", 1)]), [2]),
        (lambda it: Cart(it.lines[1:], saved=it.lines[:1]), [2, 1]),
    ],
)
def test_unknown_fields_follow_their_item(updated, change, gifts):
    stored = json.loads(updated(Cart, change, CART))
    assert [line.get("gift") for line in stored["lines"] + stored.get("saved", [])] == gifts


def test_an_item_that_cannot_be_recognised_is_refused(updated):
    with pytest.raises(dynakv.ConfigError, match=r"lines\[\]\.gift; nothing was written"):
        updated(Cart, lambda it: Cart([Line("c", 1), it.lines[1]]), CART)


def test_a_merge_keeps_the_unknown_fields_of_all_siblings(updated):
    olds = '{"lines":[{"sku":"c","amount":1,"gift":3}],"x":1,"y":1}', CART[:-1] + ',"y":2}'
    merged = json.loads(updated(Cart, lambda it: it, *olds, resolver=by_field({"lines": union})))
    assert ([line["gift"] for line in merged["lines"]], merged["x"], merged["y"]) == (
        [3, 1, 2],
        1,
        2,
    )
    assert updated(Cart, lambda it: it, *olds, resolver=lww) == olds[1]


def test_structs_that_omit_defaults_or_are_arrays(updated):
    class Point(msgspec.Struct, array_like=True, tag=True):
        x: int

    class User(msgspec.Struct, omit_defaults=True):
        at: Point
        plan: str = "free"
        role: str = "guest"

    def change(user):
        return User(Point(2), user.plan)

    old = '{"at":["Point",1,9],"plan":"free","role":"admin"}'
    assert updated(User, change, old) == '{"at":["Point",2,9],"plan":"free"}'
    # There, a field that is not stored was chosen by its writer.
    olds = old, '{"at":["Point",1]}'
    assert "admin" not in updated(User, lambda it: it, *olds, resolver=by_field({}))


@pytest.mark.parametrize("old", [{"a": 1}, [], "", 0, False])
def test_a_function_that_forgets_to_return_writes_nothing(kv, key, old):
    documents = kv.bucket("default", codec=dynakv.json_codec)
    assert not documents.update(key, lambda _: None)
    assert not kv.update(key, lambda _: None)
    assert key not in documents
    documents.put(key, None)
    assert documents.update(key, lambda it: it).values == [None]
    documents.put(key, old)
    with pytest.raises(dynakv.ArgumentTypeError, match=f"returned None for b'{key}'"):
        documents.update(key, lambda _: None)
    assert documents[key] == old


@pytest.mark.parametrize("skus", ["ab", "aa"])
def test_a_coincidence_moves_no_unknown_field(updated, skus):
    cls = make_dataclass("Line", [("amount", int), ("sku", str)][:: 1 if skus == "ab" else -1])
    old = json.dumps([{"amount": at, "sku": sku, "price": at} for at, sku in enumerate(skus)])
    with pytest.raises(dynakv.ConfigError, match="price"):
        updated(list[cls], lambda its: [replace(it, amount=it.amount + 1) for it in its], old)


@pytest.mark.parametrize("rearrange", [reversed, lambda items: items[1:]])
def test_items_that_a_validator_has_moved_inherit_nothing(updated, rearrange):
    event = pydantic.create_model("Event", at=int)
    hint = Annotated[list[event], pydantic.AfterValidator(lambda its: validate(its))]

    def validate(items):
        return list(rearrange(items)) if items[0].at == 20 else items

    def later(events):
        for each in events:
            each.at += 1
        return events

    old = '[{"at":20,"x":1},{"at":10,"x":2}]'
    assert updated(hint, lambda events: events, old) == old
    with pytest.raises(dynakv.ConfigError, match=r"\[\]\.x;"):
        updated(hint, later, old)


def test_only_the_chosen_sibling_passes_on_unknown_fields(updated):
    olds = '{"sku":"a","amount":9,"by":1}', '{"sku":"a","amount":1,"by":2,"banned":true}'
    resolver = max_by(lambda line: line.amount)
    stored = updated(Line, lambda it: replace(it, amount=10), *olds, resolver=resolver)
    assert stored == '{"sku":"a","amount":10,"by":1}'


def test_a_computed_field_is_not_kept_out_of_date(updated):
    class Count(pydantic.BaseModel):
        n: int
        twice = pydantic.computed_field(property(lambda self: self.n * 2), return_type=int)

    assert updated(Count, setting(n=5), '{"n":1,"twice":2}') == '{"n":5}'


@pytest.mark.parametrize("form", [dict.fromkeys, lambda members: ["set", *sorted(members)]])
def test_a_set_can_have_a_form_of_its_own(updated, form):
    parse = pydantic.BeforeValidator(lambda it: set(it) - {"set"})
    hint = Annotated[set[str], parse, pydantic.PlainSerializer(lambda it: form(it))]
    flags = pydantic.create_model("Flags", on=hint, n=(int, 0))
    olds = (json.dumps({"on": form(it)}) for it in ("a", "b"))
    stored = updated(flags, lambda it: it, *olds, resolver=by_field({"on": union}))
    assert json.loads(stored) == {"on": form("ab")}
