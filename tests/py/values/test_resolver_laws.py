"""The laws of the built-in resolvers, on generated siblings."""

from __future__ import annotations

import json
from dataclasses import dataclass

import dynakv
import pytest
from dynakv import Dot, Sibling
from dynakv.resolvers import (
    Items,
    by_field,
    fail,
    items_codec,
    lww,
    max_by,
    merge_counters,
    merge_items,
    union,
)
from hypothesis import given, settings
from hypothesis import strategies as st

few = settings(max_examples=40, print_blob=True)

# Small alphabets, so that overlaps and ties are common.
NAMES = st.sampled_from(["a", "b", "c", "dd"])
JSON = st.sampled_from([None, 2, 10, "a", "b", [2], [2, 10], {"x": 2}, {"x": [2], "y": None}])
COUNTERS = st.dictionaries(NAMES, st.integers(0, 3))
RECORDS = st.fixed_dictionaries(
    {}, optional={"tags": st.sets(NAMES), "seen": COUNTERS, "title": NAMES}
)
RECORD_RESOLVER = by_field({"tags": union, "seen": merge_counters, "title": max_by(len)})


def as_set(items):
    return {json.dumps(item, sort_keys=True) for item in items}


def same(value):
    return value


# Resolvers that depend on values alone form a semilattice.
LATTICES = {
    "union of sets": (union, st.sets(NAMES), same),
    "union of lists": (union, st.lists(JSON, max_size=4), as_set),
    "union of dicts": (union, st.dictionaries(NAMES, JSON), same),
    "merge_counters": (merge_counters, COUNTERS, same),
    "max_by": (max_by(len), st.dictionaries(NAMES, JSON, max_size=2), same),
    "by_field": (RECORD_RESOLVER, RECORDS, same),
}


@pytest.mark.parametrize("name", LATTICES)
@few
@given(data=st.data())
def test_merging_is_commutative_associative_and_idempotent(name, data):
    resolver, values, key = LATTICES[name]
    a, b, c = (data.draw(values) for _ in range(3))

    def merge(*given):
        return resolver([Sibling(value) for value in given])

    assert key(merge(a, a)) == key(a)
    assert key(merge(a, b)) == key(merge(b, a))
    assert key(merge(merge(a, b), c)) == key(merge(a, merge(b, c))) == key(merge(c, a, b))
    assert key(merge(merge(a, b), a)) == key(merge(a, b))


@pytest.mark.parametrize(
    ("resolver", "values", "needs_dots"),
    [
        (lww, JSON, False),
        (by_field({}), st.dictionaries(NAMES, JSON), False),
        (by_field({}, others=max_by(len)), st.dictionaries(NAMES, NAMES), False),
        (by_field({}, others=union), st.dictionaries(NAMES, st.lists(NAMES)), True),
        (union, st.lists(JSON, max_size=3), True),
    ],
)
@few
@given(data=st.data())
def test_the_order_of_siblings_never_matters(resolver, values, needs_dots, data):
    has_dots = needs_dots or data.draw(st.booleans())
    siblings = [
        Sibling(
            data.draw(values),
            dot=Dot(actor, 1) if has_dots else None,
            written_at_packed=data.draw(st.integers(0, 1)),
        )
        for actor in range(3)
    ]
    assert resolver(data.draw(st.permutations(siblings))) == resolver(siblings)


@few
@given(st.lists(st.integers(1, 99), min_size=2, unique=True))
def test_lww_takes_the_latest_write(stamps):
    assert lww([Sibling(-stamp, written_at_packed=stamp) for stamp in stamps]) == -max(stamps)


def test_resolvers_refuse_what_they_cannot_merge():
    with pytest.raises(dynakv.SiblingsError):
        fail([Sibling(1), Sibling(1)])
    with pytest.raises(dynakv.ArgumentTypeError, match="merges dicts, not bytes"):
        by_field({})([Sibling(b"a"), Sibling(b"b")])


def merged(*sets):
    return merge_items([Sibling(items_codec.decode(items_codec.encode(each))) for each in sets])


REPLICAS = st.integers(0, 2)


@settings(few, max_examples=100)
@given(
    st.lists(
        st.tuples(st.sampled_from(["add", "remove", "merge"]), REPLICAS, REPLICAS, NAMES),
        min_size=8,
    )
)
def test_items_hold_exactly_the_adds_that_no_removal_has_seen(steps):
    sets = [Items(["a"])] * 3
    adds = [{("a", -1)} for _ in sets]
    removed = [set() for _ in sets]
    for number, (operation, here, there, item) in enumerate(steps):
        if operation == "add":
            sets[here] = sets[here].add(item)
            adds[here].add((item, number))
        elif operation == "remove":
            sets[here] = sets[here].remove(item)
            removed[here] |= {add for add in adds[here] if add[0] == item}
        else:
            sets[here] = merged(sets[here], sets[there])
            adds[here] |= adds[there]
            removed[here] |= removed[there]
        assert set(sets[here]) == {item for item, _ in adds[here] - removed[here]}
    a, b, c = sets
    assert set(merged(a, b, c)) == {item for item, _ in set.union(*adds) - set.union(*removed)}
    ways = [merged(merged(a, b), c), merged(a, merged(c, b)), merged(c, merged(a, b, c), a)]
    assert len({items_codec.encode(each) for each in ways}) == 1


def test_adding_an_item_again_wins_over_a_concurrent_removal():
    cart = Items(["milk"])
    assert set(merged(cart.remove("milk"), cart.add("milk"))) == {"milk"}
    assert not merged(cart, cart.add("milk").remove("milk"))


def test_items_stored_by_earlier_releases_still_merge():
    old = items_codec.decode(
        b'{"items": {"17": ["0a0a0a0a0a0a"], "tea": ["0b0b0b0b0b0b"]}, "removed": ["0c0c0c0c0c0c"]}'
    )
    older = items_codec.decode(b'{"items": {"milk": ["0c0c0c0c0c0c"]}, "removed": []}')
    assert set(merged(older, old.remove("17", "tea"), old.add("tea"))) == {"tea"}


@pytest.mark.parametrize("item", [17, b"milk", None, ("a",), ["a"]])
def test_items_refuse_what_would_not_come_back_unchanged(item):
    for use in (lambda: Items([item]), lambda: Items().add(item), lambda: Items().remove(item)):
        with pytest.raises(dynakv.ArgumentTypeError, match="Items holds str"):
            use()


@dataclass
class Line:
    text: str


@pytest.mark.parametrize("wrap", [same, lambda x: [x], lambda x: {"id": {"of": [x]}}, Line])
def test_union_compares_each_item_a_bounded_number_of_times(wrap):
    comparisons = []

    class Counted(str):
        __hash__ = str.__hash__

        def __eq__(self, other):
            comparisons.append(other)
            return str.__eq__(self, other)

    siblings = [Sibling([wrap(Counted(n)) for n in range(at, at + 500)]) for at in (0, 100)]
    assert len(union(siblings)) == 600
    assert len(comparisons) <= 1000
