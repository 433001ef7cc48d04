"""The recipes of the manual and the examples lose nothing under concurrent callers and faults.

The two examples that use a Redis client need sockets, so they run on real nodes (test_examples.py).
"""

import asyncio
import itertools
import random
from contextlib import suppress

import dynakv
import pytest
from dynakv.resolvers import by_field, union

from tests.py.project.programs import functions_of, load

pytestmark = pytest.mark.dynakv(nodes=5, seeds=4)
NAMES = ["ann", "bob", "eve"]
STRONG = {"conflict": "strong"}


def race(sim, step, rounds=20):
    """Have each caller take its steps under faults, and then let the cluster settle.

    Blocking callers cannot take turns. Instead, one begins a step while another waits for a reply.
    """
    busy, overlaps, numbers = set(), set(), itertools.count()

    def begin(name):
        if name not in busy:
            overlaps.update(busy)
            busy.add(name)
            with suppress(dynakv.DynakvError):
                step(name, next(numbers))
            busy.remove(name)

    sim.start_faults(longest=4)
    for turn, name in itertools.product(range(rounds), NAMES):
        sim.at(sim.now + turn + random.random() * 0.004, lambda name=name: begin(name))
    sim.run_for(rounds)
    assert overlaps > set(), "no two steps have raced"
    sim.stop_faults()
    sim.run_for(30)


async def race_async(sim, step, rounds=20):
    async def caller(name):
        for turn in range(rounds):
            await asyncio.sleep(1 - sim.now % 1 + random.random() * 0.004)
            with suppress(dynakv.DynakvError):
                await step(name, turn)

    sim.start_faults(longest=4)
    await asyncio.gather(*map(caller, NAMES))
    sim.stop_faults()
    await asyncio.sleep(30)


def handles(sim, bucket, **options):
    options = {"codec": dynakv.json_codec} | options
    return {name: sim.client(name).bucket(bucket, **options) for name in [*NAMES, "reader"]}


def test_tags_and_records_keep_every_update(dynakv_sim):
    tags = handles(dynakv_sim, "tags", resolver=union)
    people = handles(dynakv_sim, "people", resolver=by_field({}))
    people["reader"].put("ann", {}, w="all")
    added, patched = set(), set()

    def step(name, number):
        tags[name].update("photo", lambda known: [*(known or []), number])
        added.add(number)
        people[name].patch("ann", {str(number): name}, allow_stale=True)
        patched.add(str(number))

    race(dynakv_sim, step)
    assert set(tags["reader"]["photo"]) >= added
    assert set(people["reader"]["ann"]) >= patched > set()


@pytest.mark.dynakv(nodes=5, buckets={"stats": {"conflict": "crdt"}})
def test_counters_sets_and_maps_keep_every_change(dynakv_sim):
    stats, done, tried = handles(dynakv_sim, "stats", codec=dynakv.str_codec), set(), set()

    def step(name, number):
        tried.add(number)
        stats[name].counter("likes").add(1)
        stats[name].set("tags").add(str(number))
        stats[name].map("ann").put({str(number): name})
        done.add(b"%d" % number)

    race(dynakv_sim, step)
    reader = stats["reader"]
    assert len(tried) >= reader.counter("likes").get() >= len(done) > 0
    assert done <= reader.set("tags").get() & reader.map("ann").get().keys()


@pytest.mark.dynakv(nodes=5, buckets={"accounts": STRONG})
def test_a_name_is_registered_once_and_a_transfer_loses_no_money(dynakv_sim):
    accounts, winners, transfers = handles(dynakv_sim, "accounts"), {}, []
    transfer = functions_of("docs/guides/strong-buckets.md")["transfer"]
    registers = {it: functions_of("docs/tutorial.md", users=accounts[it]) for it in NAMES}
    bank = accounts["reader"].collection("bank")
    bank.put("ann", 1000)

    def step(name, number):
        if registers[name]["register"](f"user{number // 3}", name):
            assert winners.setdefault(f"user{number // 3}", name) == name
        transfers.append(accounts[name].collection("bank").transact(transfer))

    race(dynakv_sim, step)
    assert all(accounts["reader"][user] == {"city": name} for user, name in winners.items())
    assert bank["ann"] + bank["bob"] == 1000
    assert bank["bob"] >= 10 * len(set(transfers)) == 10 * len(transfers) > 0


@pytest.mark.dynakv(nodes=5, buckets={"work": STRONG})
def test_the_queue_skips_no_job(dynakv_sim):
    queues = {name: it.collection("mail") for name, it in handles(dynakv_sim, "work").items()}
    recipe, submitted, handled = functions_of("docs/guides/recipes.md"), [], []

    def step(name, number):
        if name != "eve":
            recipe["submit"](queues[name], number)
            submitted.append(number)
        if name != "ann":
            recipe["work"](queues[name], handled.append)

    race(dynakv_sim, step)
    while recipe["work"](queues["reader"], handled.append):
        pass
    assert set(handled) >= set(submitted) > set()
    assert [item.key for item in queues["reader"].range()] == [b"head", b"tail"]


@pytest.mark.dynakv(nodes=5, buckets=load("chat_inbox").BUCKETS)
def test_a_chat_keeps_every_message(dynakv_sim):
    chat = load("chat_inbox").Chat
    chats, sent = {name: chat(dynakv_sim.client(name)) for name in NAMES}, set()

    def step(name, number):
        chats[name].send("bob", "ann", str(number))
        sent.add(str(number))

    race(dynakv_sim, step)
    texts = [each.text for each in chats["ann"].history("ann", "bob", count=100)]
    assert len(texts) == len(set(texts)) >= chats["ann"].unread("ann")["bob"] >= len(sent)
    assert set(texts) >= sent


@pytest.mark.dynakv(nodes=5, buckets=load("seat_reservations").BUCKETS)
def test_no_seat_is_sold_twice(dynakv_sim):
    show = load("seat_reservations").Show
    shows, promised = {name: show(dynakv_sim.client(name), "night", 10) for name in NAMES}, []

    def step(name, number):
        promised.extend((seat, str(number)) for seat in shows[name].reserve(str(number), 2))

    race(dynakv_sim, step, rounds=10)
    assert shows["ann"].sold().items() >= set(promised) > set()


def test_offline_notes_keep_every_line(dynakv_sim, tmp_path):
    device = load("offline_notes").Device
    devices, written = {name: device(tmp_path / name) for name in NAMES}, set()

    def step(name, number):
        written.add((title := f"note{number // 9}", str(number)))
        devices[name].write(title, str(number))
        devices[name].sync(dynakv_sim.client(name))

    race(dynakv_sim, step)
    for name in NAMES * 2:
        devices[name].sync(dynakv_sim.client(name))
    notes = devices["ann"].notes
    assert {(title, line) for title in notes for line in notes[title].lines} == written


@pytest.mark.dynakv(nodes=5, seeds=1)
def test_a_sync_that_fails_midway_loses_no_line_of_another_device(
    dynakv_sim, tmp_path, monkeypatch
):
    def fail(*_, **__):
        raise dynakv.RequestTimeout("the device went offline")

    devices = {name: load("offline_notes").Device(tmp_path / name) for name in NAMES[:2]}
    for name, device in devices.items():
        device.write("note", name)
    devices["ann"].sync(dynakv_sim.client("ann"))
    monkeypatch.setattr(dynakv.GetResult, "resolve", fail)
    with pytest.raises(dynakv.RequestTimeout):
        devices["bob"].sync(dynakv_sim.client("bob"))
    monkeypatch.undo()
    devices["bob"].sync(dynakv_sim.client("bob"))
    assert sorted(devices["bob"].notes["note"].lines) == ["ann", "bob"]


def browser(app, **options):
    httpx = pytest.importorskip("httpx")
    return httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://t", **options)


async def test_a_cart_keeps_what_was_added_and_not_removed(dynakv_async_sim):
    pytest.importorskip("fastapi")
    app, kept = load("cart_service").make_app("db.example:7400"), set()
    async with app.router.lifespan_context(app), browser(app) as web:

        async def step(name, turn):
            await web.put(f"/carts/shared/{name}{turn}")
            if turn % 2:
                await web.delete(f"/carts/shared/{name}{turn}")
            else:
                kept.add(f"{name}{turn}")

        await race_async(dynakv_async_sim, step)
        assert set((await web.get("/carts/shared")).json()) >= kept > set()


async def test_a_web_session_stays_logged_out_and_keeps_concurrent_changes(dynakv_async_sim):
    fastapi = pytest.importorskip("fastapi")
    app = fastapi.FastAPI()
    app.add_middleware(load("web_sessions").SharedSessions, contact_points="db.example:7400")

    @app.get("/{action}")
    async def act(action: str, request: fastapi.Request):
        session = request.state.session
        await asyncio.sleep(random.random() * 0.004)
        if action == "login":
            session |= {"user": "ann", "ann": [], "bob": []}
        elif action == "logout":
            session.clear()
            session |= random.choice([{}, {"flash": "bye"}])
        elif action != "show":
            session.setdefault(action, []).append(1)
        return session

    async def visit(action, cookies=None):
        async with browser(app, cookies=cookies) as web:
            return await web.get(f"/{action}")

    logins = [(await visit("login")).cookies for _ in range(20)]
    done = set()

    async def step(name, turn):
        action = "logout" if name == "eve" and turn % 2 else name
        await visit(action, logins[turn])
        done.add((turn, action))

    await race_async(dynakv_async_sim, step)
    assert done
    for turn, action in done:
        session = (await visit("show", logins[turn])).json()
        if action == "logout":
            assert session == {}
        elif turn % 2 == 0:
            assert session[action] == [1]


async def test_links_are_listed_for_their_owner_and_removed_only_by_that_one(dynakv_async_sim):
    example, sim = load("link_shortener"), dynakv_async_sim
    example.LINKS_PER_MINUTE = 1000
    async with example.Shortener.start(["db.example:7400"], sim.time) as server:
        promised = {}

        async def step(name, turn):
            for link in f"link{turn}", f"link{turn - 1}":
                with suppress(example.Refused):
                    await server.shorten(name, link, f"https://{name}")
                    promised[link] = name
            if name == "eve":
                await server.remove_user(name)

        await race_async(sim, step)
        await server.remove_user("eve")
        reports = {name: await server.report(name) for name in NAMES}
        listed = {link: name for name in NAMES for link in reports[name]}
        urls = {f"link{turn}": await server.follow(f"link{turn}", "") for turn in range(-1, 20)}
        assert {link: f"https://{name}" for link, name in listed.items()} == {
            link: url for link, url in urls.items() if url
        }
        assert listed.items() >= {it for it in promised.items() if it[1] != "eve"} > set()


@pytest.mark.dynakv(nodes=5, seeds=1)
async def test_a_repeated_removal_spares_the_next_owner_of_a_link(dynakv_async_sim, monkeypatch):
    async def fail(*_):
        raise dynakv.RequestTimeout("the server was cut off")

    async with load("link_shortener").Shortener.start(["db.example:7400"]) as server:
        await server.shorten("ann", "docs", "https://ann")
        monkeypatch.setattr(dynakv.AsyncSet, "remove", fail)
        with pytest.raises(dynakv.RequestTimeout):
            await server.remove_user("ann")
        monkeypatch.undo()
        await server.shorten("bob", "docs", "https://bob")
        await server.remove_user("ann")
        assert await server.follow("docs", "eve") == "https://bob"
