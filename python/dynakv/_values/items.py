"""An observed-remove set (OR-Set) CRDT, stored as a value."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence, Set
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


def _new_tag() -> frozenset[str]:
    return frozenset({random_bits(8 * TAG_BYTES).to_bytes(TAG_BYTES).hex()})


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
        self._tags: dict[str, frozenset[str]]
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
    def _made(cls, tags: dict[str, frozenset[str]], removed: frozenset[str]) -> Items:
        made = cls()
        left = {item: found - removed for item, found in tags.items()}
        made._tags = {item: left[item] for item in sorted(left) if left[item]}
        made._removed = removed
        return made

    def add(self, *items: str) -> Items:
        """Return a new set with these items added. The add wins over a concurrent remove."""
        new = {item: self._tags.get(_checked(item), frozenset()) | _new_tag() for item in items}
        return self._made({**self._tags, **new}, self._removed)

    def remove(self, *items: str) -> Items:
        """Return a new set without these items. Items that are not in the set are ignored."""
        tags = (self._tags.get(_checked(item), frozenset()) for item in items)
        return self._made(self._tags, self._removed.union(*tags))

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
    tags: dict[str, frozenset[str]] = {}
    removed: frozenset[str] = frozenset()
    for sibling in siblings:
        removed |= sibling.value._removed
        for item, found in sibling.value._tags.items():
            tags[item] = tags.get(item, frozenset()) | found
    return Items._made(tags, removed)


def _encode(items: Items) -> bytes:
    if not isinstance(items, Items):
        raise ConfigError(
            f"values in this bucket must be Items, not {type(items).__name__}; change the stored "
            "value with Items(value).add(…) and .remove(…)"
        )
    tags = {item: sorted(found) for item, found in items._tags.items()}
    return json.dumps({"items": tags, "removed": sorted(items._removed)}).encode()


def _decode(raw: bytes) -> Items:
    stored = json.loads(raw)
    try:
        tags = {str(item): frozenset(map(str, found)) for item, found in stored["items"].items()}
        return Items._made(tags, frozenset(map(str, stored["removed"])))
    except (KeyError, TypeError, AttributeError) as error:
        raise ConfigError("the value is not an Items set; another codec wrote it") from error


items_codec: Codec[Items] = Codec("items", "application/json", _encode, _decode)
