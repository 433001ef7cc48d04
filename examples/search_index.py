"""Keeps a SQLite full-text index in step with the bucket "articles".

    python examples/search_index.py                          # a demonstration
    python examples/search_index.py HOST:PORT index.sqlite   # follows a running cluster

The bucket needs a feed. Each batch and its cursor are committed together, so the program can be
killed at any moment, and continues where it was.
"""

from __future__ import annotations

import sqlite3
import sys
from contextlib import closing

import dynakv

BUCKETS = {"articles": {"feed": "64MiB"}}
SCHEMA = """
CREATE TABLE IF NOT EXISTS feed (id INTEGER PRIMARY KEY CHECK (id = 1), cursor TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS keys (id INTEGER PRIMARY KEY, key BLOB NOT NULL UNIQUE);
CREATE VIRTUAL TABLE IF NOT EXISTS texts USING fts5 (text);
"""


class SearchIndex:
    """The texts of a bucket's keys. A key with siblings is found by the words of each."""

    def __init__(self, path: str) -> None:
        self._db = sqlite3.connect(path)
        self._db.executescript(SCHEMA)

    def close(self) -> None:
        """Close the database."""
        self._db.close()

    def follow(self, client: dynakv.Client, *, forever: bool = True) -> None:
        """Apply the changes since the last call. An expired cursor rebuilds the index."""
        saved = self._db.execute("SELECT cursor FROM feed").fetchone()
        articles = client.bucket("articles")
        for batch in articles.changes(saved and saved[0], follow=forever, restart=True):
            with self._db:
                if batch.reset:
                    self._db.execute("DELETE FROM keys")
                    self._db.execute("DELETE FROM texts")
                for change in batch:
                    if change.collection is None:
                        self._replace(change.key, change.values if change.type == "value" else [])
                self._db.execute("REPLACE INTO feed VALUES (1, ?)", (batch.cursor,))

    def _replace(self, key: bytes, values: list[bytes]) -> None:
        db = self._db
        db.execute("DELETE FROM texts WHERE rowid = (SELECT id FROM keys WHERE key = ?)", (key,))
        db.execute("DELETE FROM keys WHERE key = ?", (key,))
        if values:
            row = db.execute("INSERT INTO keys (key) VALUES (?)", (key,)).lastrowid
            text = b"\n".join(sorted(values)).decode(errors="replace")
            db.execute("INSERT INTO texts (rowid, text) VALUES (?, ?)", (row, text))

    def search(self, query: str) -> list[bytes]:
        """Return the keys that match an FTS5 query, the best first."""
        rows = self._db.execute(
            "SELECT key FROM texts JOIN keys ON id = texts.rowid WHERE texts MATCH ? ORDER BY rank",
            (query,),
        )
        return [key for (key,) in rows]

    def contents(self) -> dict[bytes, str]:
        """Return the indexed text of each key."""
        return dict(self._db.execute("SELECT key, text FROM texts JOIN keys ON id = texts.rowid"))


def demonstrate() -> None:
    """Index a few articles, also while a node is down."""
    with (
        dynakv.LocalCluster(3, storage="memory", buckets=BUCKETS) as cluster,
        closing(SearchIndex(":memory:")) as index,
    ):
        client = cluster.client()
        articles = client.bucket("articles")
        articles.put_many({"tea": b"Green tea needs cool water", "rice": b"Rice needs water"})
        index.follow(client, forever=False)
        print("water:", index.search("water"))
        cluster.kill(0)
        articles.delete("rice")
        index.follow(client, forever=False)
        print("water:", index.search("water"))


def main(arguments: list[str]) -> None:
    """Follow the cluster that the arguments name, or else run the demonstration."""
    if not arguments:
        demonstrate()
        return
    addresses, path = arguments
    with dynakv.connect(addresses) as client, closing(SearchIndex(path)) as index:
        index.follow(client)


if __name__ == "__main__":
    main(sys.argv[1:])
