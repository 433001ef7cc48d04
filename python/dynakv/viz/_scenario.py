"""What a reader does to a simulation, carried out and kept as the source of a test."""

from __future__ import annotations

import inspect
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any, Literal, TypeVar

from dynakv._common.arguments import Seconds, as_seconds, bucket_name, encode_key, utf8
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, DynakvError
from dynakv._common.options import OptionArguments, Quorum
from dynakv._common.reading import counted, readable
from dynakv._sim.operation_words import contents
from dynakv._sim.sim_client import check_choice
from dynakv._sim.simulation import Simulation
from dynakv._values.results import GetResult
from dynakv.viz._recorder import Recorder

R = TypeVar("R")
Side = Literal["left", "right"]
SIDES: tuple[Side, ...] = ("left", "right")

# Long enough for the nodes to notice a partition and to turn to fallbacks.
_TIMEOUT_S = 20


class Scenario:
    """The actions of a `Playground`, without its widgets."""

    def __init__(self, sim: Simulation, key: str, bucket: str) -> None:
        if not isinstance(sim, Simulation):
            raise ArgumentTypeError(f"a playground needs a Simulation, not {type(sim).__name__}")
        encode_key(key)
        bucket_name(bucket)
        self.sim, self.key, self.bucket = sim, key, bucket
        self.log: list[str] = []
        #: While the network is cut, the nodes on the side of the client "right".
        self.right: frozenset[int] | None = None
        self.recorder = Recorder(sim)
        self._keys: dict[str, None] = {}
        self._position = sim._setup.started
        self._was_used_elsewhere = False
        self._check_position()
        self._source = [f"sim = dynakv.Simulation({_arguments_of(sim)})"]
        self._buckets = {}
        for side in SIDES:
            handle = sim.client(side).bucket(bucket, timeout=_TIMEOUT_S)
            self._buckets[side] = self.recorder.watch(handle, side)
            self._source.append(
                f"{side} = sim.client({side!r}).bucket({bucket!r}, timeout={_TIMEOUT_S})"
            )
        self._position = sim._position

    def put(self, value: str, *, side: Side = "left", w: Quorum | None = None) -> None:
        """Write text. It replaces the versions that this side has read or written."""
        if not isinstance(value, str):
            raise ArgumentTypeError(f"value must be str, not {type(value).__name__}")
        self._write(f"put {value}", side, w, utf8("value", value))

    def delete(self, *, side: Side = "left", w: Quorum | None = None) -> None:
        """Delete the versions that this side has read or written."""
        self._write("delete", side, w, None)

    def get(self, *, side: Side = "left", r: Quorum | None = None) -> list[bytes] | None:
        """Read the key; return its sorted values, or None if the request has failed."""
        options: OptionArguments = {} if r is None else {"r": r}
        call = f"{self._side(side)}.get({_arguments(self.key, **options)})"

        def read() -> tuple[GetResult[bytes], list[bytes]]:
            found = self._buckets[side].get(self.key, **options)
            return found, sorted(found.values)

        if (outcome := self._attempt(f"{side}: get", call, read)) is None:
            return None
        found, values = outcome
        told = " | ".join(contents(found)) or "no value"
        told += f" ({counted(len(values), 'sibling')})" * (len(values) > 1)
        self._note(f"{side}: get → {told}", f"assert sorted({call}.values) == {values!r}")
        return values

    def merge(
        self, *, side: Side = "left", r: Quorum | None = None, w: Quorum | None = None
    ) -> None:
        """Read the key, and replace any siblings by the union of their comma-separated items."""
        values = self.get(side=side, r=r)
        if values is not None and len(values) > 1:
            items = {item.strip() for value in values for item in readable(value).split(",")}
            self.put(", ".join(sorted(items - {""})), side=side, w=w)

    def kill(self, node: int) -> None:
        """Crash a node."""
        self._do(f"kill n{node}", f"sim.crash({node!r})", lambda: self.sim.crash(node))

    def restart(self, node: int) -> None:
        """Restart a node that is down."""
        self._do(f"restart n{node}", f"sim.restart({node!r})", lambda: self.sim.restart(node))

    def add_node(self) -> None:
        """Let a new node join, on the left side. If the last one could not join, try that again."""
        members = {member.name for member in self.sim.layout.members}
        index = len(self.sim.nodes) - 1
        if f"n{index}" in members:
            index += 1
            self._do(f"start n{index}", "sim.add_node()", self.sim.add_node)
            if self.right is not None:
                self._partition([index], self.right, "")
        admin, name = self.sim.client("left").admin, f"n{index}"
        self._source.append("admin = sim.client('left').admin")
        call = f"admin.commit(admin.plan(join=[{name!r}]))"
        if self._attempt(f"join {name}", call, lambda: admin.commit(admin.plan(join=[name]))):
            self._note(f"join {name} → slots move as time advances", call)

    def cut(self, right: Iterable[int]) -> None:
        """Partition these nodes and the client "right" from the others and the client "left"."""
        chosen = list(right)
        for node in chosen:
            self.sim._node(node)
        if self.right is not None:
            self.heal()
        self.right = frozenset(chosen)
        left = [node.index for node in self.sim.nodes if node.index not in self.right]
        sides = (
            ", ".join(f"n{i}" for i in sorted(side)) or "no node" for side in (left, self.right)
        )
        self._partition(
            [*left, "left"], self.right, "cut: left has {}; right has {}".format(*sides)
        )

    def heal(self) -> None:
        """End the partition."""
        self.right = None
        self._do("heal", "sim.heal()", self.sim.heal)

    def advance(self, seconds: Seconds) -> None:
        """Let virtual time pass."""
        span = as_seconds("seconds", seconds)
        self._do(f"advance {span:g} s", f"sim.run_for({span!r})", lambda: self.sim.run_for(span))

    def export(self, path: str | os.PathLike[str] | None = None) -> str:
        """Return a pytest test that repeats the actions, and write it to `path` if that is given.

        The test asserts each outcome, and the final replicas of the keys that were used.

        Raises
        ------
        ConfigError
            If the simulation was also used outside the playground.
        """
        self._check_position()
        if self._was_used_elsewhere:
            raise ConfigError(
                "the simulation was also used outside this playground, so a test could not repeat "
                "the run; give the playground a new Simulation, and use only its methods"
            )
        lines = list(self._source)
        for key in self._keys:
            stored = [sorted(each.values) for each in self.sim.replicas(key, bucket=self.bucket)]
            replicas = f"sim.replicas({key!r}, bucket={self.bucket!r})"
            lines.append(f"assert [sorted(each.values) for each in {replicas}] == {stored!r}")
        has_errors = any(line.startswith("with pytest") for line in lines)
        source = "import dynakv\n" + "import pytest\n" * has_errors + "\n\ndef test_playground():\n"
        source += "".join(f"    {line}\n" for line in lines)
        if path is not None:
            Path(path).write_text(source, encoding="utf-8")
        return source

    def _changed(self) -> None:
        """Called after each action."""

    def _side(self, side: Side) -> Side:
        check_choice("side", side, SIDES)
        encode_key(self.key)
        self._keys[self.key] = None
        return side

    def _write(self, words: str, side: Side, w: Quorum | None, value: bytes | None) -> None:
        options: dict[str, Any] = {} if w is None else {"w": w}
        verb, given = ("delete", ()) if value is None else ("put", (value,))
        call = f"{self._side(side)}.{verb}({_arguments(self.key, *given, **options)})"
        method = getattr(self._buckets[side], verb)
        wrote = self._attempt(f"{side}: {words}", call, lambda: method(self.key, *given, **options))
        if wrote is not None:
            hinted = "".join(f", hint at {hint}" for hint in wrote.hinted)
            self._note(f"{side}: {words} → acknowledged by {', '.join(wrote.acked)}{hinted}", call)

    def _partition(self, left: list[int | str], right: frozenset[int], words: str) -> None:
        others: list[int | str] = [*sorted(right), "right"]
        source = f"sim.partition({left!r}, {others!r})"
        self._do(words, source, lambda: self.sim.partition(left, others))

    def _do(self, words: str, source: str, action: Callable[[], object]) -> None:
        self._check_position()
        action()
        self._note(words, source)

    def _attempt(self, words: str, call: str, request: Callable[[], R]) -> R | None:
        """Return the request's result, or note its error and return None."""
        self._check_position()
        try:
            return request()
        except DynakvError as error:
            name = type(error).__name__
            raises = f"with pytest.raises(dynakv.{name}):"
            self._note(f"{words} → {name}: {error.message}", raises, f"    {call}")
            return None

    def _note(self, words: str, *source: str) -> None:
        self._source += source
        self._position = self.sim._position
        if words:
            self.log.append(words)
        self._changed()

    def _check_position(self) -> None:
        self._was_used_elsewhere |= self.sim._position != self._position


def _literal(value: object) -> object:
    """Return the same in built-in types, whose ``repr`` is source code."""
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, Mapping):
        return {name: _literal(each) for name, each in value.items()}
    if isinstance(value, Sequence) and not isinstance(value, (str, bytes)):
        return [_literal(each) for each in value]
    return value


def _arguments(*given: object, **named: object) -> str:
    keywords = (f"{name}={_literal(value)!r}" for name, value in named.items())
    return ", ".join([*map(repr, given), *keywords])


def _arguments_of(sim: Simulation) -> str:
    parameters = inspect.signature(Simulation).parameters
    given = sim._setup.arguments.items()
    return _arguments(**{k: v for k, v in given if k == "nodes" or v != parameters[k].default})
