"""A snapshot of the public interface, and what a later release breaks of it.

A snapshot maps each name (function, class, attribute, command, route, metric) to a list of facts:

    key@0          parameter or argument ``key`` may be given at position 0
    key=           it may be given by keyword
    key='a'        its default
    key:a          one of the words that it accepts
    requires key   it must be given

A later release may add names and facts, but no ``requires``, and may remove only a ``requires``.
"""

from __future__ import annotations

import dataclasses
import io
import json
import re
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import redirect_stdout
from typing import Any

import dynakv
import typer
from dynakv.cli import _app

from tests.releases import python_interface

Snapshot = dict[str, list[str]]
Entries = Iterator[tuple[str, set[str]]]

ROUTES = ("/", "/metrics", "/health/live", "/health/ready", "/status")
KEY_ROUTES = ("/owners/default/k", "/versions/default/k")
# Commands whose --json output is recorded, with their arguments.
JSON_COMMANDS = (("status",), ("ring",), ("where", "k"), ("get", "k"), ("put", "other", "v"))


def command_entries(command: Any, name: str) -> Entries:
    facts = set()
    arguments = [each for each in command.params if each.param_type_name == "argument"]
    for each in command.params:
        if each.name.endswith("_completion"):  # options of Typer itself
            continue
        if each in arguments:
            words = [f"argument@{arguments.index(each)}"]
        else:
            facts.update(each.secondary_opts)
            words = [word if each.is_flag else f"{word}=" for word in each.opts]
        facts.update(words)
        word = words[0].rstrip("=")
        facts.update([f"requires {word}"] * each.required)
        facts.update([f"{word} repeats"] * (each.multiple or each.nargs == -1))
        facts.update([f"{word} from ${each.envvar}"] * bool(each.envvar))
        if isinstance(each.default, (int, float, str)) and each.default not in (False, ""):
            facts.add(f"{word}={getattr(each.default, 'value', each.default)!r}")
    yield f"command {name}", facts
    for word, subcommand in getattr(command, "commands", {}).items():
        yield from command_entries(subcommand, f"{name} {word}")


def json_paths(value: object, path: str = "") -> Iterator[str]:
    if isinstance(value, dict):
        for key, inner in value.items():
            yield f"{path}.{key}"
            yield from json_paths(inner, f"{path}.{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from json_paths(inner, f"{path}[]")


def metric_entries(text: str) -> Entries:
    for name, kind in re.findall(r"^# TYPE (\S+) (\S+)", text, re.M):
        series = " ".join(re.findall(rf"^{name}(?:_bucket)?{{(.*)}}", text, re.M))
        yield f"metric {name}", {kind, *(f"label {n}" for n in re.findall(r'(\w+)="', series))}


def http_entries(address: str) -> Entries:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for route in ROUTES + KEY_ROUTES:
        try:
            answer = direct.open(f"http://{address}{route}", timeout=30)
        except urllib.error.HTTPError as error:
            error.close()
            continue
        with answer:
            kind, text = answer.headers.get_content_type(), answer.read().decode()
        paths = json_paths(json.loads(text)) if kind == "application/json" else ()
        yield f"route {route}", {kind, *paths}
        if route == "/metrics":
            yield from metric_entries(text)


def output_entries(address: str) -> Entries:
    commands = typer.main.get_command(_app.app).commands
    for name, *arguments in JSON_COMMANDS:
        if not any("--json" in each.opts for each in commands[name].params):
            continue
        with redirect_stdout(io.TextIOWrapper(io.BytesIO(), "utf-8")) as output:
            code = _app.run([name, *arguments, "--json", "--at", address, "--timeout", "30"])
            assert code == 0, name
            output.seek(0)
            yield f"output dynakv {name} --json", set(json_paths(json.load(output)))


def running_entries() -> Entries:
    """Describe what only a running cluster shows."""
    yield "counters Simulation.metrics", set(dynakv.Simulation(3, seed=1).metrics["n0"])
    has_http = any(field.name == "http" for field in dataclasses.fields(dynakv.NodeConfig))
    with dynakv.LocalCluster(3, **({"http": "127.0.0.1:0"} if has_http else {})) as cluster:
        kv = cluster.client(via=0, options=dynakv.RequestOptions(timeout=30))
        kv.put("k", b"v", w=3)
        kv.get("k", r=3)
        yield "counters Admin.status", set(kv.admin.status(timeout=30)[0].counters)
        yield "counters Node.metrics", set(cluster.nodes[0].metrics())
        yield from output_entries(cluster.addresses[0])
        if has_http:
            yield from http_entries(cluster.nodes[0].http_address)


def snapshot() -> Snapshot:
    """Describe the installed release."""
    entries = python_interface.entries()
    entries.update(command_entries(typer.main.get_command(_app.app), "dynakv"))
    entries.update(running_entries())
    return {name: sorted(facts) for name, facts in entries.items()}


def breaks(old: Snapshot, new: Snapshot) -> list[str]:
    """Return each difference that can break a program written against `old`."""
    found = []
    for name, facts in old.items():
        if name not in new:
            found.append(f"{name}: removed")
            continue
        for fact in sorted(set(facts) ^ set(new[name])):
            if fact.startswith("requires "):
                found += [f"{name}: now {fact}"] * (fact not in facts)
            elif fact in facts:
                found.append(f"{name}: lost {fact}")
    return found
