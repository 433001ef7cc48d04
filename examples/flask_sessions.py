"""A Flask application whose sessions and counters survive kill -9 of any node.

    dynakv up 3 --process --resp-port 6379
    DYNAKV_RESP=127.0.0.1:6379,127.0.0.1:6380,127.0.0.1:6381 python flask_sessions.py

Flask-Session and redis-py are unmodified. In production, one TCP load balancer in front of the
nodes replaces `any_node`.
"""

from __future__ import annotations

import itertools
import os
import socket
from collections.abc import Sequence

import redis
from flask import Flask, session
from flask_session import Session


def any_node(addresses: Sequence[str]) -> redis.Redis:
    """Return a client whose connections go to the next node that accepts them."""
    nodes = itertools.cycle(addresses)

    class NodeConnection(redis.Connection):
        def _connect(self) -> socket.socket:
            for address in itertools.islice(nodes, len(addresses)):
                self.host, _, port = address.rpartition(":")
                self.port = int(port)
                try:
                    return super()._connect()
                except OSError:
                    continue
            raise ConnectionRefusedError("no node is reachable")

    return redis.Redis(connection_pool=redis.ConnectionPool(connection_class=NodeConnection))


def make_app(addresses: Sequence[str]) -> Flask:
    """Return an application that counts the visits of each user, and of all."""
    app = Flask(__name__)
    store = any_node(addresses)
    app.config.update(SESSION_TYPE="redis", SESSION_REDIS=store)
    Session(app)

    @app.get("/")
    def visit() -> dict[str, object]:
        session["visits"] = session.get("visits", 0) + 1
        return {"yours": session["visits"], "all": store.incr("visits")}

    return app


if __name__ == "__main__":
    make_app(os.environ["DYNAKV_RESP"].split(",")).run()
