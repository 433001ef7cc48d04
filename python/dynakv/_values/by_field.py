"""The resolver that `dynakv.resolvers.by_field` returns."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import Any, TypeAlias

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values import stamps
from dynakv._values.classes import stored_form
from dynakv._values.records import is_unset, record_in, with_fields
from dynakv._values.siblings import Sibling, write_order
from dynakv._values.stamps import Stamps, name_of
from dynakv._values.stored import ABSENT, Stored

_Resolver: TypeAlias = Callable[[Sequence[Sibling[Any]]], Any]


class ByField:
    """Merges records. A handle that has it as its resolver stamps the fields that it changes."""

    __name__ = "by_field"

    def __init__(self, named: Mapping[str, _Resolver], others: _Resolver, lww: _Resolver) -> None:
        self._named = dict(named)
        self._others = others
        self._lww = lww

    def by_stamps(self) -> ByField:
        """Return one with the same nesting that calls none of the application's resolvers."""

        def plain(merge: _Resolver) -> _Resolver:
            return merge.by_stamps() if isinstance(merge, ByField) else self._lww

        named = {name: plain(merge) for name, merge in self._named.items()}
        return ByField(named, plain(self._others), self._lww)

    def __call__(self, siblings: Sequence[Sibling[Any]]) -> Any:
        has_stamps = any(each._has_stamps for each in siblings)
        records = [_Record(it, has_stamps=has_stamps) for it in sorted(siblings, key=write_order)]
        last: Any = records[-1].sibling.value if records else {}
        is_class = not isinstance(last, Mapping)
        if is_class:
            records = [each for each in records if type(each.sibling.value) is type(last)]
        names = list(dict.fromkeys(name for each in records for name in each.fields))
        merged = {}
        # Only a class's codec stores the order of a dict.
        for name in names if is_class or any(each.form for each in records) else sorted(names):
            merge = self._named.get(name, self._others)
            if has_stamps and (merge is self._lww or isinstance(merge, ByField)):
                value = self._latest(name, merge, records)
            else:
                value = self._of_holders(name, merge, records, is_class=is_class)
            if value is not ABSENT:
                merged[name] = value
        return self._instance(last, merged, siblings) if is_class else merged

    def _latest(self, name: str, merge: _Resolver, records: list[_Record]) -> Any:
        """Merge a field by its stamps. Of a value and a removal with one stamp, the value wins."""
        parts = [(each, each.stamps_of(name)) for each in records]
        ranks = [(max(it.latest for it in its), each.holds(name)) for each, its in parts]
        highest = max(ranks)
        winners = [each for each, rank in zip(records, ranks, strict=True) if rank == highest]
        if not highest[1]:
            return winners[-1].fields.get(name, ABSENT)  # a class has given it a default
        values = [Sibling(each.fields[name]) for each in winners]
        value = values[0].value if len(values) == 1 else self._lww(values)
        if merge is self._lww or record_in(value) is None:
            return value
        holders = [each for each in records if each.holds(name)]
        holders = [each for each in holders if record_in(each.fields[name]) is not None]
        return value if len(holders) == 1 else merge([each.part(name) for each in holders])

    def _of_holders(
        self, name: str, merge: _Resolver, records: list[_Record], *, is_class: bool
    ) -> Any:
        """Merge the values of the siblings that have the field."""
        holders = [each for each in records if name in each.fields]
        holders = [each for each in holders if each.holds(name)] or holders[-1:]
        values = [each.part(name) for each in holders]
        if merge is not self._lww and is_class:
            values = [each for each in values if not is_unset(each.value)] or values[:1]
        return values[0].value if len(values) == 1 else merge(values)

    def _instance(self, last: Any, merged: dict[str, Any], siblings: Sequence[Sibling[Any]]) -> Any:
        known = {name for each in siblings for name in _fields(each.value)}
        unknown = self._named.keys() - known
        if unknown and getattr(last, "model_extra", None) is None:
            raise ArgumentTypeError(
                f"by_field() has a resolver for {min(unknown)!r}, which is not a field of "
                f"{type(last).__name__}"
            )
        made = with_fields(last, merged)
        extra = getattr(made, "model_extra", None) or {}
        for removed in extra.keys() - merged.keys():
            del extra[removed]
        return made


class _Part(Sibling[Any]):
    """One field of a sibling. It tells a nested `by_field` what was stored."""

    __slots__ = ("form", "stamps")
    form: Stored | None
    stamps: list[Stamps]

    @property
    def _has_stamps(self) -> bool:
        return bool(self.stamps)


class _Record:
    """A sibling whose value has fields."""

    def __init__(self, sibling: Sibling[Any], *, has_stamps: bool) -> None:
        self.sibling = sibling
        self.fields = _fields(sibling.value)
        # Equal values are one sibling, which has the stamps of each.
        self._stamps: list[Stamps] = []
        if isinstance(sibling, _Part):
            self.form, self._stamps = sibling.form, sibling.stamps
        else:
            self.form = stored_form(sibling)
            self._stamps = [stamps.decode(each)[0] for each in sibling._versions if has_stamps]
        if self.form is not None:
            self.form.open()
        parts = (self.form and self.form.parts) or {}
        self._forms = {id(part.value): part for part in parts.values()}

    def holds(self, name: str) -> bool:
        return name in self.fields and (self.form is None or name not in self.form.defaulted)

    def stamps_of(self, name: str) -> list[Stamps]:
        keys = self._stored_keys.get(name) or (name_of(name),)
        is_held = self.holds(name)
        return [each.of(key, is_held=is_held) for each in self._stamps for key in keys]

    @cached_property
    def _stored_keys(self) -> dict[Any, set[str]]:
        """By the name of a field: its key as a put writes it, and as it is stored."""
        form = self.form
        if form is None or form.parts is None:
            return {}
        names = form.names
        if not names and len(form.written) == len(self.fields):  # keys that are not str
            names = dict(zip(form.written, self.fields, strict=True))
        keys = {name: {str(key)} for key, name in names.items()}
        for key, part in form.parts.items():
            if key in names and len(part.path) == 1:
                keys[names[key]].add(str(part.path[0]))
        return keys

    def part(self, name: str) -> Sibling[Any]:
        whole, value = self.sibling, self.fields[name]
        part = _Part(value, dot=whole.dot, written_at_packed=whole.written_at_packed)
        part.form = self._forms.get(id(value))
        part.stamps = self.stamps_of(name) if self._stamps else []
        return part


def _fields(value: object) -> Mapping[str, Any]:
    record = record_in(value)
    if record is None:
        raise ArgumentTypeError(
            f"by_field() merges dicts, not {type(value).__name__}; choose a codec that decodes to "
            "them, such as json_codec, or a class as the codec"
        )
    return record
