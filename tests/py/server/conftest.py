"""Real ``dynakv serve -c FILE`` processes, as an operator runs them."""

from __future__ import annotations

import json
import os
import random
import shutil
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress

import dynakv
import pytest

PATIENCE_S = 120
# Shards, HTTP and Redis each get a run of four ports.
PORTS_PER_MACHINE = 12
SERVE = (sys.executable, "-u", "-m", "dynakv", "serve")


def _toml(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(k)} = {_toml(v)}" for k, v in value.items()) + "}"
    return json.dumps(value)


class Machines:
    """Each machine has a configuration file, a data directory and a log, named after it."""

    def __init__(self, directory, wait_until):
        self.directory = directory
        self.processes = {}
        self.launcher = []  # a command that runs each server
        self._wait_until = wait_until
        self._ports = {}

    def wait(self, condition, what="", timeout_s=PATIENCE_S):
        try:
            self._wait_until(condition, timeout_s=timeout_s, what=what)
        except BaseException:
            for name in self.processes:
                print(f"--- {name}\n{self.log(name)[-3000:]}")
            raise

    def port(self, name):
        while name not in self._ports:
            # Below the ephemeral range, so that no connection takes a port while its node is down.
            first = random.SystemRandom().randrange(10_000, 30_000, PORTS_PER_MACHINE)
            try:
                with ExitStack() as stack:
                    for port in range(first, first + PORTS_PER_MACHINE):
                        stack.enter_context(socket.create_server(("127.0.0.1", port)))
            except OSError:
                continue
            if first not in self._ports.values():
                self._ports[name] = first
        return self._ports[name]

    def address(self, name):
        return f"127.0.0.1:{self.port(name)}"

    def http(self, name):
        return f"127.0.0.1:{self.port(name) + 4}"

    def resp(self, name):
        return f"127.0.0.1:{self.port(name) + 8}"

    def configure(self, name, members=(), contacts=(), **settings):
        content = {"name": name, "data_dir": name, "listen": self.address(name), **settings}
        if members:
            content["members"] = {each: self.address(each) for each in members}
        if contacts:
            content["contact_points"] = [self.address(each) for each in contacts]
        lines = [f"{key} = {_toml(value)}\n" for key, value in content.items()]
        (self.directory / f"{name}.toml").write_text("".join(lines))

    def launch(self, *names, options=()):
        for name in names:
            with (self.directory / f"{name}.log").open("w") as log:
                self.processes[name] = subprocess.Popen(
                    [*self.launcher, *SERVE, "-c", f"{name}.toml", *options],
                    cwd=self.directory,
                    stdout=log,
                    stderr=log,
                )

    def start(self, *names, options=()):
        self.launch(*names, options=options)
        for name in names:
            self.wait_for_log(name, "is ready")

    def form(self, *names, **settings):
        for name in names:
            self.configure(name, names, **settings)
        self.start(*names)

    def log(self, name):
        return (self.directory / f"{name}.log").read_text()

    def wait_for_log(self, name, text):
        process = self.processes[name]
        self.wait(lambda: process.poll() is not None or text in self.log(name), f"{name}: {text}")
        assert text in self.log(name)

    def exit_code(self, name):
        self.wait(lambda: self.processes[name].poll() is not None, f"{name} exits")
        return self.processes[name].returncode

    def kill(self, *names):
        for name in names:
            self.processes[name].kill()
            self.processes[name].wait()

    def lose_disk(self, *names):
        self.kill(*names)
        for name in names:
            shutil.rmtree(self.directory / name)

    def connect(self, name, **arguments):
        options = dynakv.RequestOptions(timeout=30)
        return dynakv.connect(self.address(name), connect_timeout=30, options=options, **arguments)

    def run(self, name, *words, exit_code=0, timeout_s=PATIENCE_S * 2):
        """Run a command against a machine; return its output, and its errors if it must fail."""
        done = subprocess.run(
            [sys.executable, "-m", "dynakv", *words],
            cwd=self.directory,
            env=os.environ | {"DYNAKV_AT": self.address(name)},
            capture_output=True,
            text=True,
            timeout=timeout_s,
            check=False,
        )
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done.stdout + (done.stderr if exit_code else "")

    def store_bytes(self, name):
        """Return the size of the files in a machine's store."""
        total = 0
        for file in (self.directory / name / "db").iterdir():
            with suppress(FileNotFoundError):
                total += file.stat().st_size
        return total

    def wait_until_known(self, name, *nodes):
        """Wait until the cluster of a machine has heard of these nodes."""
        with self.connect(name) as kv:
            self.wait(
                lambda: {p.name for s in kv.admin.status() for p in s.peers} >= set(nodes),
                f"{name} knows {nodes}",
            )

    def wait_until_whole(self, name):
        """Wait until all members of a machine's cluster are ready, complete and connected."""
        with self.connect(name) as kv:

            def is_whole():
                nodes = kv.admin.status()
                names = {node.name for node in nodes}
                return all(
                    node.ready and not node.recovering and {node.name, *node.connected} >= names
                    for node in nodes
                )

            self.wait(is_whole, f"the cluster of {name} is whole")


@pytest.fixture
def machines(tmp_path, wait_until):
    pytest.importorskip("typer")
    made = Machines(tmp_path, wait_until)
    yield made
    made.kill(*made.processes)


@pytest.fixture
def mount(machines):
    """Return ``mount(name, *arguments)``, which gives a machine a file system of its own."""
    mounted = set()

    def unmount(path):
        subprocess.run(["umount", "--lazy", path], check=True)

    def mount_disk(name, *arguments):
        path = machines.directory / name
        path.mkdir(exist_ok=True)
        if path in mounted:
            unmount(path)
        subprocess.run(["mount", *arguments, path], check=True)
        mounted.add(path)

    yield mount_disk
    for path in mounted:
        unmount(path)
