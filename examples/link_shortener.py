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
from dataclasses import dataclass
from typing import NamedTuple

import dynakv

LINKS_PER_MINUTE = 3


class Refused(Exception):
    """The name is taken, or the user has reached the rate limit."""


@dataclass
class Target:
    """What a short name stands for."""

    user: str
    url: str


class Link(NamedTuple):
    """A line of a user's report."""

    url: str
    clicks: int
    visitors: int


class Shortener:
    """One server's handles on the shared data."""

    def __init__(self, client: dynakv.AsyncClient, clock: Callable[[], float]) -> None:
        self._links = client.bucket("links", conflict="strong", codec=Target)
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
        # The name is listed first, so that no failure leaves a link that its user cannot find.
        await self._names_of(user).add(name)
        try:
            await self._links.put(name, Target(user, url), if_absent=True)
        except dynakv.ConditionFailed:
            raise Refused(f"the name {name!r} is taken") from None

    async def follow(self, name: str, visitor: str) -> str | None:
        """Return a link's URL, and count the visit."""
        target = await self._links.get_value(name)
        if target is None:
            return None
        await asyncio.gather(
            self._stats.counter(f"clicks:{name}").add(),
            self._stats.set(f"visitors:{name}:{self._day()}").add(visitor, ttl=2 * 86400),
        )
        return target.url

    async def report(self, user: str) -> dict[str, Link]:
        """Return a user's links, with all clicks and today's visitors."""
        report = {}
        for name, link in await self._owned(user, await self._names_of(user).get()):
            clicks = await self._stats.counter(f"clicks:{name}").get()
            visitors = await self._stats.set(f"visitors:{name}:{self._day()}").size()
            report[name] = Link(link.value.url, clicks, visitors)
        return report

    async def remove_user(self, user: str) -> None:
        """Delete a user's links and their statistics, once the user can make no more."""
        names = await self._names_of(user).get()
        for name, link in await self._owned(user, names):
            await self._stats.delete(f"clicks:{name}")
            await self._stats.delete(f"visitors:{name}:{self._day()}")
            await self._links.delete(name, if_context=link.context)
        await self._names_of(user).remove(*names)

    async def _owned(
        self, user: str, names: frozenset[str]
    ) -> list[tuple[str, dynakv.GetResult[Target]]]:
        """Return the links with these names, except those that another user has claimed."""
        found, owned = await self._links.get_many(sorted(names)), []
        for name in sorted(names):
            link = found[name]
            if link.exists and link.value.user == user:
                owned.append((name, link))
        return owned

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
