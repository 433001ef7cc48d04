"""The rows of ``./dev bench features`` for the Redis protocol, HTTP and the command line."""

from __future__ import annotations

import http.client
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from typing import Any

import dynakv
import redis
from costs import Costs, Work
from python_features import VALUE, followed, names

# The tools are installed without their bytecode, which users have.
_ENVIRONMENT = {**os.environ, "PYTHONDONTWRITEBYTECODE": ""}


def _pipeline(client: redis.Redis, commands: Iterable[tuple[object, ...]]) -> Work:
    listed = list(commands)

    def run() -> None:
        pipeline = client.pipeline(transaction=False)
        for command in listed:
            pipeline.execute_command(*command)  # type: ignore[no-untyped-call]
        pipeline.execute()

    return run


def _redis_rows(costs: Costs, client: redis.Redis, kind: str, size: int) -> None:
    all_keys, text = names(size), ",".join(names(size))
    digest = client.script_load("return redis.call('set', KEYS[1], ARGV[1])")
    sets = "pipelined SET", _pipeline(client, (("SET", key, "1") for key in all_keys))
    pipelines: dict[str, Iterable[tuple[object, ...]]] = {
        "HSET on one key": (("HSET", f"hash{i // 20}", i, "1") for i in range(size)),
        "INCR and EXPIRE": (
            ("EXPIRE", f"n{i // 2}", 3600) if i % 2 else ("INCR", f"n{i // 2}") for i in range(size)
        ),
        "scripts": (("EVALSHA", digest, 1, key, "1") for key in all_keys),
    }
    for name, commands in pipelines.items():
        costs.compare(f"{kind} pipelined {name}, {size}", _pipeline(client, commands), *sets)
    client.sadd(f"set{size}", *all_keys)
    put, get = ("SET", lambda: client.set("text", text)), ("GET", lambda: client.get("text"))
    costs.compare(f"{kind} SADD, {size}", lambda: client.sadd(f"set{size}", "new"), *put)
    costs.compare(f"{kind} SCARD, {size}", lambda: client.scard(f"set{size}"), *get)
    costs.compare(f"{kind} DBSIZE, {size}", client.dbsize, *get)


def redis_port(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """Both kinds of database, against plain commands with as many keys or bytes."""
    kv.admin.create_bucket("db1", exist_ok=True, conflict="crdt")
    for database, kind in enumerate(("strong", "eventual")):
        url = f"redis://{costs.cluster.resp_addresses[0]}/{database}"
        with redis.Redis.from_url(url, socket_timeout=60) as client:
            _redis_rows(costs, client, kind, size)


def http_api(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """HTTP, against the same from Python."""
    bucket, one, value = followed(kv, size), kv.bucket(f"one{size}"), VALUE * size
    with closing(http.client.HTTPConnection(costs.cluster.http_addresses[0])) as connection:

        def send(method: str, path: str, body: bytes | None = None) -> bytes:
            connection.request(method, path, body)
            response = connection.getresponse()
            assert response.status < http.HTTPStatus.MULTIPLE_CHOICES, response.read()
            return response.read()

        def pages(path: str) -> Work:
            def run() -> None:
                page: dict[str, Any] = {"next": f"/v1/buckets/{bucket.name}/{path}"}
                while page.get("next") and not page.get("caught_up"):
                    page = json.loads(send("GET", page["next"]))

            return run

        key = f"/v1/buckets/{one.name}/keys/key"
        rows: dict[str, tuple[Work, Work]] = {
            "PUT": (
                lambda: send("PUT", f"{key}?overwrite=true", value),
                lambda: one.put("own", value, overwrite=True),
            ),
            "GET": (lambda: send("GET", key), lambda: one["own"]),
            "keys": (pages("keys?limit=1000"), lambda: list(bucket.scan())),
            "matches": (
                pages("matches?index=state&limit=1000"),
                lambda: list(bucket.find("state", "open")),
            ),
            "changes": (pages("changes?wait=0"), lambda: list(bucket.changes(follow=False))),
        }
        for name, (work, baseline) in rows.items():
            costs.compare(f"HTTP {name}, {size}", work, "from Python", baseline)


def commands(costs: Costs, kv: dynakv.Client, size: int) -> None:
    """The command line, against a short Python program that makes the plain requests."""
    at, name = costs.cluster.addresses[0], followed(kv, size).name

    def python(*words: str) -> Work:
        command = [sys.executable, *words]
        return lambda: subprocess.run(command, check=True, capture_output=True, env=_ENVIRONMENT)

    def program(code: str) -> tuple[str, Work]:
        start = f"import dynakv; b = dynakv.connect({at!r}).bucket({name!r})"
        return "a program", python("-c", f"{start}; {code}")

    key = names(size)[0]
    scan = program("[print(each.key, each.value) for each in b.scan()]")
    with tempfile.TemporaryDirectory() as folder:
        file, backups = str(Path(folder, "keys.jsonl")), str(Path(folder, "backups"))
        rows = [
            (f"get {key}", program(f"print(b[{key!r}])")),
            ("scan --values", scan),
            ("find state open", scan),
            ("changes", scan),
            (f"export {file}", scan),
            (
                f"import {file} --overwrite",
                program(f"b.put_many([(str(i), b'1') for i in range({size})], overwrite=True)"),
            ),
            (f"restore {backups} --key {key}", program(f"print(b[{key!r}])")),
        ]
        backup = "-m", "dynakv", "backup", "--at", at, "--to"
        python(*backup, backups)()
        costs.compare(
            f"dynakv backup, {size}", lambda: python(*backup, tempfile.mkdtemp(dir=folder))(), *scan
        )
        for line, baseline in rows:
            work = python("-m", "dynakv", *line.split(), "--bucket", name, "--at", at)
            costs.compare(f"dynakv {line.split()[0]}, {size}", work, *baseline)


GROUPS = redis_port, http_api, commands
