"""An observed-remove set (OR-Set) CRDT, stored as a value."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence, Set
from itertools import chain
from typing import TypeVar

from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._common.sources import random_bits
from dynakv._values.codecs import Codec
from dynakv._values.siblings import Sibling

TAG_BYTES = 6

_T = TypeVar("_T")


def _checked(item: object) -> str:
    if not isinstance(item, str):
        raise ArgumentTypeError(
            f"Items holds str, not {type(item).__name__}; convert it, for example with str(item)"
        )
    return item


def _new_tag() -> list[str]:
    return [random_bits(8 * TAG_BYTES).to_bytes(TAG_BYTES).hex()]


class Items(Set[str]):
    """A CRDT set of strings that merges concurrent changes; an add wins over a concurrent remove.

    Every `add` gives the item a new random tag, and `remove` removes only the tags it has observed.
    A concurrently added item is therefore kept, and a removed item does not reappear. Each tag
    takes about 16 bytes permanently, even after its removal. Change a stored set with `add` and
    `remove`, starting from `Items(cart)`, which is an empty set if `cart` is None. The set
    operators `-` and `|` return a `frozenset`, which the codec rejects.

    This is an observed-remove set (Shapiro et al., 2011, "A comprehensive study of convergent and
    commutative replicated data types", section 3.3.5).

    Examples
    --------
    >>> from dynakv.resolvers import Items, items_codec, merge_items
    >>> carts = kv.bucket("orders", codec=items_codec, resolver=merge_items)
    >>> _ = carts.update("42", lambda cart: Items(cart).add("milk", "eggs"))
    >>> _ = carts.update("42", lambda cart: cart.remove("milk"))
    >>> sorted(carts["42"])
    ['eggs']
    """

    __slots__ = ("_removed", "_tags")

    def __init__(self, items: Iterable[str] | None = None) -> None:
        self._tags: dict[str, list[str]]  # as they are stored: sorted, and never changed
        self._removed: frozenset[str]
        if isinstance(items, Items):
            self._tags, self._removed = items._tags, items._removed
        else:
            self._tags = {_checked(item): _new_tag() for item in items or ()}
            self._removed = frozenset()

    @classmethod
    def _from_iterable(cls, it: Iterable[_T]) -> frozenset[_T]:
        """Make what the operators of `Set` return: they know nothing of removals."""
        return frozenset(it)

    @classmethod
    def _made(cls, tags: dict[str, list[str]], removed: frozenset[str]) -> Items:
        if removed and not removed.isdisjoint(chain.from_iterable(tags.values())):
            tags = {item: [it for it in its if it not in removed] for item, its in tags.items()}
        made = cls()
        made._tags = {item: its for item in sorted(tags) if (its := tags[item])}
        made._removed = removed
        return made

    def add(self, *items: str) -> Items:
        """Return a new set with these items added. The add wins over a concurrent remove."""
        new = {item: sorted(self._tags.get(_checked(item), []) + _new_tag()) for item in items}
        return self._made(self._tags | new, self._removed)

    def remove(self, *items: str) -> Items:
        """Return a new set without these items. Items that are not in the set are ignored."""
        left = dict(self._tags)
        tags = [left.pop(_checked(item), []) for item in items]
        return self._made(left, self._removed.union(*tags))

    def __contains__(self, item: object) -> bool:
        return item in self._tags

    def __iter__(self) -> Iterator[str]:
        return iter(self._tags)

    def __len__(self) -> int:
        return len(self._tags)

    def __repr__(self) -> str:
        return f"Items({list(self)})"


def merge_items(siblings: Sequence[Sibling[Items]]) -> Items:
    """Merge sibling `Items` sets, applying the adds and removes of all of them.

    Examples
    --------
    >>> from dynakv import Sibling
    >>> from dynakv.resolvers import Items
    >>> cart = Items(["milk", "eggs"])
    >>> merge_items([Sibling(cart.remove("milk")), Sibling(cart.add("tea"))])
    Items(['eggs', 'tea'])
    """
    tags: dict[str, list[str]] = {}
    removed: frozenset[str] = frozenset()
    for sibling in siblings:
        removed |= sibling.value._removed
        for item, found in sibling.value._tags.items():
            if (known := tags.setdefault(item, found)) != found:
                tags[item] = sorted({*known, *found})
    return Items._made(tags, removed)


def _encode(items: Items) -> bytes:
    if not isinstance(items, Items):
        raise ConfigError(
            f"values in this bucket must be Items, not {type(items).__name__}; change the stored "
            "value with Items(value).add(…) and .remove(…)"
        )
    return json.dumps({"items": items._tags, "removed": sorted(items._removed)}).encode()


def _decode(raw: bytes) -> Items:
    stored = json.loads(raw)
    try:
        tags = stored["items"]
        kinds = set(map(type, tags.values())), set(map(type, chain.from_iterable(tags.values())))
        if not (kinds[0] <= {list} and kinds[1] <= {str}):
            raise TypeError
        return Items._made(tags, frozenset(map(str, stored["removed"])))
    except (KeyError, TypeError, AttributeError) as error:
        raise ConfigError("the value is not an Items set; another codec wrote it") from error


items_codec: Codec[Items] = Codec("items", "application/json", _encode, _decode)
