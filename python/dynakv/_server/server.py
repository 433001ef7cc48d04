"""One node as a process, started by `LocalCluster`; `dynakv._server.child` is how it begins.

Requests are lines of JSON on standard input, each answered by one line that has its number, on a
pipe of its own: whatever else runs in this process may write to standard output. The first line,
which has no number, has the NodeConfig and the faults between this node and others; its answer says
where the node listens. The process ends when its input does, when its parent is gone, or when its
node has left the cluster. When the node has failed, the process stays and says why.
"""

from __future__ import annotations

import json
import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from dynakv._common.exceptions import ClosedError, ConfigError, DynakvError
from dynakv._core import Member
from dynakv._server.allocator import manage_large_blocks
from dynakv._server.config import NodeConfig
from dynakv._server.node import Node, rejoin_former_cluster
from dynakv._system.descriptors import is_readable

PARENT_CHECK_S = 1.0


def _lines() -> Iterator[bytes]:
    """Yield the lines of standard input, until it ends or the parent is gone.

    When nothing comes for a second, an empty one.
    """
    parent = os.getppid()
    buffer = b""
    while os.getppid() == parent:
        if not is_readable(0, PARENT_CHECK_S):
            yield b""
            continue
        piece = os.read(0, 65536)
        if not piece:
            return
        *lines, buffer = (buffer + piece).split(b"\n")
        yield from lines


def _answer(answers: int, reply: dict[str, Any]) -> None:
    os.write(answers, json.dumps(reply).encode() + b"\n")


def _refusal(error: DynakvError) -> dict[str, Any]:
    return {"error": error.message, "class": type(error).__name__, "code": error.code}


def _handle(node: Node, request: dict[str, Any]) -> dict[str, Any]:
    if request["do"] == "bootstrap":
        node.bootstrap([Member(**fields) for fields in request["members"]])
    elif request["do"] == "form":
        node._form(request["members"])
    elif request["do"] == "link_faults":
        node._set_link_faults([tuple(row) for row in request["rows"]])
    elif request["do"] == "wait_ready":
        node.wait_ready(request["timeout"], request["peers"])
    else:
        raise ConfigError(f"unknown request {request['do']!r}")
    return {}


def main(answers: int) -> int:
    """Serve until standard input ends; 1 when the node could not start."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent decides
    os.umask(os.umask(0o077) & 0o077)  # the node can always use the files that it makes
    lines = _lines()
    first = next(filter(None, lines), None)
    if first is None:
        return 0
    try:
        begin = json.loads(first)
        config = NodeConfig.from_fields(begin["config"])
        manage_large_blocks(config.memory)
        node = Node(config)
        node._set_link_faults([tuple(row) for row in begin["link_faults"]])
        node.start()
    except DynakvError as error:
        _answer(answers, _refusal(error))
        return 1
    with node:
        ports = {"http": node.http_address, "resp": node.resp_address}
        _answer(answers, {"member": node.member.to_fields(), "pid": os.getpid(), **ports})
        for line in lines:
            if isinstance(node.failure, ClosedError) and not node._return_as_spare():
                return 0  # it has left the cluster
            with suppress(DynakvError):  # the next request gets the node's failure
                rejoin_former_cluster([node])
            if not line:
                continue
            request = json.loads(line)
            try:
                reply = _handle(node, request)
            except DynakvError as error:
                reply = _refusal(error)
            _answer(answers, {**reply, "number": request["number"]})
    return 0
