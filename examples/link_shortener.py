"""The storage layer of a link shortener, with asyncio.

    python examples/link_shortener.py

Names must be unique, so links are in a strong bucket. Clicks, visitors and rate limits merge, so
they are in a crdt bucket. Any number of servers can run this code at the same time.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from typing import NamedTuple

import dynakv

LINKS_PER_MINUTE = 3


class Refused(Exception):
    """The name is taken, or the user has reached the rate limit."""


class Link(NamedTuple):
    """A line of a user's report."""

    url: str
    clicks: int
    visitors: int


class Shortener:
    """One server's handles on the shared data."""

    def __init__(self, client: dynakv.AsyncClient, clock: Callable[[], float]) -> None:
        self._links = client.bucket("links", conflict="strong", codec=dynakv.str_codec)
        self._stats = client.bucket("stats", conflict="crdt")
        self._clock = clock

    @classmethod
    @asynccontextmanager
    async def start(
        cls, addresses: Sequence[str], clock: Callable[[], float] = time.time
    ) -> AsyncIterator[Shortener]:
        """Connect, and create the buckets if this is the first start."""
        async with dynakv.connect_async(addresses) as client:
            await client.admin.create_bucket("links", conflict="strong", exist_ok=True)
            await client.admin.create_bucket("stats", conflict="crdt", exist_ok=True)
            yield cls(client, clock)

    def _names_of(self, user: str) -> dynakv.AsyncSet[str]:
        return self._stats.set(f"names:{user}", codec=dynakv.str_codec)

    async def shorten(self, user: str, name: str, url: str) -> None:
        """Give a URL a short name. Of concurrent claims for one name, exactly one succeeds."""
        minute = int(self._clock() // 60)
        if await self._stats.counter(f"rate:{user}:{minute}").add(ttl=120) > LINKS_PER_MINUTE:
            raise Refused("too many links; try again in a minute")
        try:
            await self._links.put(name, url, if_absent=True)
        except dynakv.ConditionFailed:
            raise Refused(f"the name {name!r} is taken") from None
        await self._names_of(user).add(name)

    async def follow(self, name: str, visitor: str) -> str | None:
        """Return a link's URL, and count the visit."""
        url = await self._links.get_value(name)
        if url is not None:
            await asyncio.gather(
                self._stats.counter(f"clicks:{name}").add(),
                self._stats.set(f"visitors:{name}:{self._day()}").add(visitor, ttl=2 * 86400),
            )
        return url

    async def report(self, user: str) -> dict[str, Link]:
        """Return a user's links, with all clicks and today's visitors."""
        names = sorted(await self._names_of(user).get())
        found = await self._links.get_many(names)
        report = {}
        for name in names:
            link = found[name]
            if isinstance(link, dynakv.DynakvError):
                raise link
            if link.exists:
                clicks = await self._stats.counter(f"clicks:{name}").get()
                visitors = await self._stats.set(f"visitors:{name}:{self._day()}").size()
                report[name] = Link(link.value, clicks, visitors)
        return report

    async def remove_user(self, user: str) -> None:
        """Delete a user's links and their statistics."""
        names = await self._names_of(user).get()
        keys = [f"clicks:{name}" for name in names]
        keys += [f"visitors:{name}:{self._day()}" for name in names]
        for bucket, doomed in ((self._stats, keys), (self._links, names)):
            for outcome in (await bucket.delete_many(doomed)).values():
                if isinstance(outcome, dynakv.DynakvError):
                    raise outcome
        await self._names_of(user).remove(*names)

    def _day(self) -> int:
        return int(self._clock() // 86400)


async def main() -> None:
    """Run two servers against a local cluster."""
    async with dynakv.AsyncLocalCluster(nodes=3, storage="memory") as cluster:
        addresses = cluster.addresses
        async with Shortener.start(addresses) as one, Shortener.start(addresses) as other:
            await one.shorten("ann", "docs", "https://example.org/docs")
            try:
                await other.shorten("bob", "docs", "https://example.org/other")
            except Refused as refusal:
                print("bob:", refusal)
            await asyncio.gather(*(other.follow("docs", f"visitor {i % 7}") for i in range(100)))
            await cluster.kill(0)
            print("with a node down:", await one.report("ann"))


if __name__ == "__main__":
    asyncio.run(main())
