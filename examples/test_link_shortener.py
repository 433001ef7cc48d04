"""The link shortener under random faults, in virtual time.

    pytest examples/test_link_shortener.py --dynakv-seeds=200

The application is unchanged: inside the simulation, its connect_async reaches the simulated nodes.
"""

import asyncio
from collections import Counter
from contextlib import AsyncExitStack

import dynakv
import pytest
from link_shortener import LINKS_PER_MINUTE, Refused, Shortener

ADDRESSES = ["db.example:7400"]


@pytest.mark.dynakv(nodes=5, seeds=10)
async def test_a_name_has_one_owner_and_no_click_is_lost(dynakv_async_sim):
    sim = dynakv_async_sim
    winners, clicks = {}, Counter()

    async def user(server, name):
        for link in ("docs", "blog", "shop"):
            try:
                await server.shorten(name, link, f"https://{name}.example")
            except (Refused, dynakv.DynakvError):
                continue
            assert winners.setdefault(link, name) == name
        for _ in range(20):
            await asyncio.sleep(0.5)
            try:
                if await server.follow("docs", name):
                    clicks["docs"] += 1
            except dynakv.DynakvError:
                continue

    async with AsyncExitStack() as stack:
        servers = [
            await stack.enter_async_context(Shortener.start(ADDRESSES, sim.time)) for _ in range(3)
        ]
        sim.start_faults()
        await asyncio.gather(*map(user, servers, ("ann", "bob", "eve")))
        sim.stop_faults()
        await asyncio.sleep(30)
        assert winners
        for link, name in winners.items():
            reported = (await servers[0].report(name))[link]
            assert reported.url == f"https://{name}.example"
            assert reported.clicks >= clicks[link]  # one that ended in doubt may count too


async def test_the_rate_limit_ends_after_a_minute(dynakv_async_sim):
    async with Shortener.start(ADDRESSES, dynakv_async_sim.time) as server:
        for number in range(LINKS_PER_MINUTE):
            await server.shorten("ann", f"link{number}", "https://example.org")
        with pytest.raises(Refused, match="too many links"):
            await server.shorten("ann", "another", "https://example.org")
        await asyncio.sleep(60)
        await server.shorten("ann", "another", "https://example.org")
