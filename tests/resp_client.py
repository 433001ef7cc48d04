"""A client of the Redis protocol that keeps the type of each reply, and a Redis to compare."""

from __future__ import annotations

import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


def encode(*words):
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts)


def plain(reply):
    """Return a reply without its types; a null is None."""
    kind, content = reply
    if isinstance(content, list):
        return [plain(each) for each in content]
    return None if kind in "*_" else content


def host_and_port(address):
    host, _, port = address.rpartition(":")
    return host, int(port)


class RespClient:
    """Replies are pairs of the type's character and the content, such as ``(":", 1)``."""

    def __init__(self, address, timeout=30, tls=None, source=None):
        self.socket = socket.create_connection(
            host_and_port(address), timeout, source and (source, 0)
        )
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket)
        self._input = self.socket.makefile("rb")

    def send(self, *words):
        self.socket.sendall(encode(*words))

    def value(self, *words):
        """Return the reply without its types. It must not be an error."""
        reply = self(*words)
        assert reply[0] != "-", reply
        return plain(reply)

    def __call__(self, *words):
        self.send(*words)
        return self.read()

    def read(self):
        line = self._input.readline()
        if not line:
            raise ConnectionResetError("the server closed the connection")
        kind, text = line[:1].decode(), line[1:-2]
        if kind == ":":
            return kind, int(text)
        if kind in "$=":
            return kind, None if text == b"-1" else self._input.read(int(text) + 2)[:-2]
        if kind in "*~%>" and text != b"-1":
            return kind, [self.read() for _ in range(int(text) * (2 if kind == "%" else 1))]
        return kind, text

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._input.close()
        self.socket.close()


@contextmanager
def redis_server(directory: Path, *options: str) -> Iterator[str]:
    """Run Debian's redis-server on a free loopback port, and yield its address."""
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
    directory.mkdir(parents=True, exist_ok=True)
    command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", *options]
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL) as server:
        try:
            deadline = time.monotonic() + 30
            while not _accepts(port):
                assert server.poll() is None, "redis-server has exited"
                assert time.monotonic() < deadline, "redis-server does not listen"
                threading.Event().wait(0.01)
            yield f"127.0.0.1:{port}"
        finally:
            server.kill()


def _accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
