"""A chat inbox: the latest messages of a conversation, and unread counts for each sender.

    python examples/chat_inbox.py

Each conversation is a collection whose sort keys begin with the time, so its last page is one range
read. Each user has a map of counters. Any number of servers can run this code at the same time.
"""

from __future__ import annotations

import json
import uuid
from datetime import UTC, datetime
from typing import NamedTuple

import dynakv

BUCKETS = {"messages": {"conflict": "siblings"}, "unread": {"conflict": "crdt"}}


class Message(NamedTuple):
    """`id` sorts by the sending server's clock."""

    id: str
    sender: str
    text: str


class Chat:
    """The storage layer of a chat server."""

    def __init__(self, client: dynakv.Client) -> None:
        self._messages: dynakv.Bucket[list[str]] = client.bucket(
            "messages", codec=dynakv.json_codec
        )
        self._unread: dynakv.Bucket[bytes] = client.bucket("unread", conflict="crdt")

    def _conversation(self, one: str, other: str) -> dynakv.Collection[list[str]]:
        return self._messages.collection(json.dumps(sorted((one, other))))

    def send(self, sender: str, recipient: str, text: str) -> None:
        """Store a message, then count it. A failure in between leaves it visible but uncounted."""
        message_id = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%f}/{uuid.uuid4().hex}"
        self._conversation(sender, recipient).put(message_id, [sender, text])
        self._unread.map(recipient).add(sender)

    def history(
        self, user: str, other: str, *, count: int = 20, before: str | None = None
    ) -> list[Message]:
        """Return the latest messages, newest first; `before` is the last ID of the page above."""
        items = self._conversation(user, other).range(stop=before, reverse=True, limit=count)
        return [Message(item.key.decode(), *item.value) for item in items]

    def unread(self, user: str) -> dict[str, int]:
        """Return the number of unread messages from each sender."""
        return {name.decode(): int(count) for name, count in self._unread.map(user).get().items()}

    def mark_read(self, user: str, sender: str) -> None:
        """Reset the count. A message that is counted concurrently stays unread."""
        self._unread.map(user).remove(sender)


def main() -> None:
    """Exchange a few messages through two servers."""
    with dynakv.LocalCluster(3, storage="memory", buckets=BUCKETS) as cluster:
        one, other = Chat(cluster.client()), Chat(cluster.client())
        one.send("bob", "ann", "Lunch?")
        other.send("bob", "ann", "At noon?")
        other.send("eve", "ann", "Hello")
        print("unread:", one.unread("ann"))
        for message in reversed(one.history("ann", "bob")):
            print(f"{message.sender}: {message.text}")
        one.mark_read("ann", "bob")
        print("unread:", other.unread("ann"))


if __name__ == "__main__":
    main()
