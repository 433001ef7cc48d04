"""The application's own classes as values: dataclasses, pydantic models and msgspec structs.

A program that has such a class has imported its library, so this module never needs to.
"""

from __future__ import annotations

import copy
import dataclasses
import functools
from collections.abc import Callable, Sequence
from contextlib import suppress
from types import UnionType
from typing import Any, Protocol, TypeAlias, TypeVar, overload

from dynakv._common.escapes import printable
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values import defaults, documents, stored
from dynakv._values.class_kind import ClassKind, is_type, kind_of
from dynakv._values.codecs import Codec, json_codec, json_member, lenient_json
from dynakv._values.read_back import first_difference
from dynakv._values.records import is_struct, unwrapped
from dynakv._values.rewrite import Rewrite, unknown_fields
from dynakv._values.siblings import NOT_DECODED, Sibling, write_order

V = TypeVar("V")
V_co = TypeVar("V_co", covariant=True)

# What the libraries and the application's validators raise besides ValueError.
_MISFITS = (TypeError, AssertionError, RecursionError)
_NAMES_SHOWN = 20
_LEAVES = frozenset({str, bytes, bool, type(None)})


class _Adapter(Protocol[V_co]):
    """A pydantic `TypeAdapter`."""

    def validate_json(self, data: bytes, /) -> V_co: ...


OneClass: TypeAlias = type[V] | _Adapter[V]
# Type checkers take `A | B` for either a UnionType or `type[A]`, so they cannot name its values.
UnionOfClasses: TypeAlias = UnionType | type[Any]
ClassLike: TypeAlias = OneClass[V] | UnionType


@overload
def class_codec(cls: OneClass[V], *, keep_unknown_fields: bool = True) -> Codec[V]: ...
@overload
def class_codec(cls: UnionOfClasses, *, keep_unknown_fields: bool = True) -> Codec[Any]: ...
def class_codec(cls: ClassLike[Any], *, keep_unknown_fields: bool = True) -> Codec[Any]:
    """Return the codec that stores instances of a class as JSON.

    Passing the class itself as a bucket's ``codec`` has the same effect as the default options.

    Parameters
    ----------
    cls : class or type
        A dataclass, a `TypedDict`, a pydantic model or `TypeAdapter`, a msgspec struct, or a type
        such as ``list[A]`` or ``A | B``.
    keep_unknown_fields : bool
        Whether a write that is based on a read keeps the stored fields that the class does not
        have. Pass False to retire a field.

    Raises
    ------
    ArgumentTypeError
        If values of the type cannot be stored.

    Examples
    --------
    >>> from dataclasses import dataclass
    >>> @dataclass
    ... class User:
    ...     city: str
    >>> _ = kv.bucket("people").put("ann", b'{"city":"Oslo","phone":"123"}')
    >>> users = kv.bucket("people", codec=User)
    >>> users.update("ann", lambda user: User("Rome")).siblings[0].raw
    b'{"city":"Rome","phone":"123"}'
    >>> users = kv.bucket("people", codec=dynakv.class_codec(User, keep_unknown_fields=False))
    >>> users.update("ann", lambda user: user).siblings[0].raw
    b'{"city":"Rome"}'
    """
    if not isinstance(keep_unknown_fields, bool):
        raise ArgumentTypeError(
            f"keep_unknown_fields is {keep_unknown_fields!r}; use True or False"
        )
    if not is_type(cls):
        raise ArgumentTypeError(f"{cls!r} is not a class, a type or a TypeAdapter")
    functions = _ClassJson(cls, keep_unknown_fields)
    return Codec(functions.kind.name, json_codec.content_type, functions.encode, functions.decode)


def as_codec(given: Codec[V] | ClassLike[V]) -> Codec[V]:
    """Return the codec that a ``codec=`` argument stands for."""
    return class_codec(given) if is_type(given) else given  # type: ignore[arg-type, return-value]


def is_json(codec: Codec[Any]) -> bool:
    """Whether it is `json_codec` or the codec of a class."""
    return codec.encode is json_codec.encode or _functions_of(codec) is not None


def is_class_codec(codec: Codec[Any] | None) -> bool:
    return _functions_of(codec) is not None


def class_kind_of(codec: Codec[Any]) -> ClassKind | None:
    functions = _functions_of(codec)
    return functions.kind if functions else None


def keeps_unknown_fields(codec: Codec[Any]) -> bool:
    functions = _functions_of(codec)
    return functions is not None and functions.keeps_unknown


def for_members(codec: Codec[V]) -> Codec[V]:
    """Return the codec for the members of a set, whose bytes are their identity."""
    functions = _functions_of(codec)
    encode = functions.encode_member if functions else json_member
    return dataclasses.replace(codec, encode=encode) if is_json(codec) else codec


def for_merged(codec: Codec[V]) -> Codec[V]:
    """Return the codec for a value that is checked but not stored."""
    functions = _functions_of(codec)
    encode = functions.encode_quietly if functions else lenient_json
    return dataclasses.replace(codec, encode=encode) if is_json(codec) else codec


def with_unknown_fields(
    codec: Codec[Any], key: bytes, raw: bytes, olds: Sequence[bytes]
) -> bytes | None:
    """Return an encoded value with the unknown fields of the old ones; None if they have none.

    Raises
    ------
    ConfigError
        Some field has no place in the new value.
    """
    functions = _functions_of(codec)
    assert functions is not None
    forms = [form for form in map(functions.foreign_form, olds) if form is not None]
    if not unknown_fields(functions.kind.converter, forms):
        return None
    return _over(codec, forms).dump(codec.load(raw, key), key)


def written_document(codec: Codec[Any], load: Callable[[], object], plain: bytes | None) -> Any:
    """Return the JSON that a put of a value would write, with objects for records that are arrays.

    `plain` is that put's text, if it is at hand.
    """
    functions = _functions_of(codec)
    if functions is None or (plain and b"[" not in plain):
        return documents.parse(plain or lenient_json(load()))
    converter, value = functions.kind.converter, load()

    def named(part: Any, written: Any) -> Any:
        if isinstance(written, list) and is_struct(type(part)):
            parts = converter.parts(part, written)
            return {str(at): named(parts.get(at), each) for at, each in enumerate(written)}
        if isinstance(written, dict) and not _LEAVES.issuperset(map(type, written.values())):
            parts = converter.parts(part, written)
            return {key: named(parts.get(key), each) for key, each in written.items()}
        return written

    return named(unwrapped(value), documents.parse(plain or functions._dump(converter.dump, value)))


def defaults_in(codec: Codec[Any], value: object) -> defaults.Defaults:
    functions = _functions_of(codec)
    return defaults.find(functions.kind.converter, value) if functions else defaults.Defaults({})


def has_unknown_fields(codec: Codec[Any], raw: bytes) -> bool:
    functions = _functions_of(codec)
    assert functions is not None
    form = functions.foreign_form(raw)
    return form is not None and any(part.unknown for part in form.walk())


def with_unknown_from(
    codec: Codec[Any], raw: bytes, merged: dict[str, Any], written: tuple[Any, Any]
) -> bytes:
    """Return an encoded value whose unknown fields are those of the merged siblings.

    `written` is the JSON of the old and the new value. A nested record that differs between them
    may have moved, so it keeps the unknown fields that it has.
    """
    functions = _functions_of(codec)
    if functions is None or not (form := functions.foreign_form(raw)):
        return raw

    def replace(part: stored.Stored, latest: Any, old: Any, new: Any) -> None:
        if not all(isinstance(each, dict) for each in (part.data, latest, old, new)):
            return
        for name in part.unknown:
            if name in latest:
                part.data[name] = latest[name]
            else:
                del part.data[name]
        for key, each in (part.parts or {}).items():
            if len(each.path) == 1 and old.get(key) == new.get(key):
                replace(each, latest.get(each.path[0]), old.get(key), new.get(key))

    replace(form, merged, *written)
    return documents.write(form.data)


def for_update(codec: Codec[V], siblings: Sequence[Sibling[V]], old: object) -> Codec[V]:
    """Return the codec that replaces siblings, which resolve to `old`, before that is changed."""
    functions = _functions_of(codec)
    if functions is None or not siblings:
        return codec
    if len(siblings) > 1:
        siblings = [functions.as_stored(each) for each in siblings]
        siblings = [each for each in siblings if each._value is old] or siblings
    if len(siblings) == 1:
        form = functions.foreign_form(siblings[0].raw, lambda: siblings[0].value)
        return _over(codec, [form]) if form else dataclasses.replace(codec, encode=functions.encode)
    newest_first = sorted(siblings, key=write_order, reverse=True)
    return _over(codec, [form for form in map(stored_form, newest_first) if form is not None])


def _over(codec: Codec[V], olds: list[stored.Stored]) -> Codec[V]:
    """Return the codec that writes in the form of these values, which must be unchanged so far."""
    functions = _functions_of(codec)
    assert functions is not None
    stored.open_for_rewrite(olds)
    return dataclasses.replace(codec, encode=functools.partial(functions.encode_over, olds))


def stored_form(sibling: Sibling[Any]) -> stored.Stored | None:
    """Return how a sibling's value relates to its JSON, if a class's codec can read it."""
    if functions := _functions_of(sibling._codec):
        with suppress(ValueError, *_MISFITS):  # a resolver may have chosen another sibling
            converter, value = functions.kind.converter, sibling.value
            return stored.read(converter, value, sibling.raw, converter.dump(value))
    return None


def _functions_of(codec: Codec[Any] | None) -> _ClassJson | None:
    pair = (getattr(codec, name, None) for name in ("encode", "decode"))
    encoder, decoder = (getattr(function, "__self__", None) for function in pair)
    return encoder if isinstance(encoder, _ClassJson) and encoder is decoder else None


def _without_place(names: list[str]) -> str:
    shown = ", ".join(printable(name[:200]) for name in names[:_NAMES_SHOWN])
    more = f" and {len(names) - _NAMES_SHOWN} more" * (len(names) > _NAMES_SHOWN)
    return (
        f"the stored value has fields that the class lacks, and their place in the new value is "
        f"unclear: {shown}{more}; nothing was written; remove items of a list and add others in "
        "separate writes, change or move the same objects within update(), or drop the fields "
        "with class_codec(cls, keep_unknown_fields=False)"
    )


@dataclasses.dataclass(frozen=True)
class _ClassJson:
    """The functions of a class's codec. Unlike its converter, they can be pickled."""

    cls: Any
    keeps_unknown: bool

    @functools.cached_property
    def kind(self) -> ClassKind:
        return kind_of(self.cls)

    def __reduce__(self) -> tuple[Any, ...]:
        return _ClassJson, (self.cls, self.keeps_unknown)

    def decode(self, raw: bytes) -> Any:
        try:
            return self.kind.converter.load(raw)
        except _MISFITS as error:
            raise ValueError(str(error)) from error

    def encode(self, value: object) -> bytes:
        raw = self.encode_quietly(value)
        self.kind.warn_of_aliases()
        return raw

    def encode_quietly(self, value: object) -> bytes:
        return self._checked(value, self._dump(self.kind.converter.dump, value))

    def encode_member(self, value: object) -> bytes:
        return self._checked(value, self._dump(self.kind.converter.dump_member, value))

    def encode_over(self, olds: list[stored.Stored], value: object) -> bytes:
        """Encode a value in the form of those that it replaces.

        A validator that rearranges its input can defeat that. Then only the names are reused, and
        failing that nothing.
        """
        kind, keeps = self.kind, self.keeps_unknown
        written = self._dump(kind.converter.dump, value)
        for is_fresh in False, True:
            rewrite = Rewrite(kind.converter, olds, keeps_unknown=keeps, is_fresh=is_fresh)
            with suppress(ValueError, LookupError, *_MISFITS):
                raw = self._checked(value, rewrite.of(value, written))
                omits_aliases, lost = rewrite.omits_aliases, rewrite.lost_fields()
                break
        else:
            raw, omits_aliases = self._checked(value, written), True
            lost = unknown_fields(kind.converter, olds)
        if keeps and lost:
            raise ValueError(_without_place(lost))
        if omits_aliases:
            kind.warn_of_aliases()
        return raw

    def foreign_form(
        self, raw: bytes, decoded: Callable[[], object] | None = None
    ) -> stored.Stored | None:
        """Return the tree of stored JSON, unless a put would write just that or cannot read it."""
        converter = self.kind.converter
        with suppress(ValueError, *_MISFITS):
            value = decoded() if decoded else converter.load(raw)
            if (written := converter.dump(value)) != raw:
                return stored.read(converter, value, raw, written)
        return None

    def as_stored(self, sibling: Sibling[Any]) -> Sibling[Any]:
        """Return the sibling, or a fresh copy of it if a resolver has changed its value."""
        converter, fresh = self.kind.converter, copy.copy(sibling)
        fresh._value = NOT_DECODED
        with suppress(ValueError, *_MISFITS):
            if converter.dump(sibling.value) == converter.dump(fresh.value):
                return sibling
        return fresh

    def _dump(self, dump: Callable[[Any], bytes], value: object) -> bytes:
        if self.kind.exact_class not in (None, type(value)):
            raise ArgumentTypeError(
                f"values in this bucket must be {self.kind.name}, not {type(value).__name__}"
            )
        try:
            return dump(value)
        except _MISFITS as error:
            raise ValueError(str(error)) from error

    def _checked(self, value: object, raw: bytes) -> bytes:
        read = self.decode(raw)
        try:
            path = first_difference(value, read)
        except RecursionError:  # the libraries can nest deeper than Python
            path = None if value == read else ""
        if path is not None:
            what = f"field {path.removeprefix('.')}" if path else "it"
            raise ValueError(
                f"{what} would be read back differently; check its type, aliases, serializers and "
                "validators"
            )
        return raw
