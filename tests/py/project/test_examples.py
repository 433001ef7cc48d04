"""The programs in examples/ do what they say."""

from __future__ import annotations

import asyncio
import itertools
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from typing import Any

import dynakv
import pytest

from tests.py.project.programs import EXAMPLES, load


@pytest.fixture
def nodes() -> Iterator[dynakv.LocalCluster]:
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        yield cluster


@pytest.mark.slow
def test_two_services_change_a_cart_at_the_same_time(nodes: dynakv.LocalCluster) -> None:
    client_of = pytest.importorskip("fastapi.testclient").TestClient
    make_app = load("cart_service").make_app
    with client_of(make_app(nodes.addresses)) as one, client_of(make_app(nodes.addresses)) as two:
        assert one.put("/carts/ann/milk").json() == ["milk"]
        assert two.put("/carts/ann/eggs").json() == ["eggs", "milk"]
        nodes.kill(1)
        assert one.delete("/carts/ann/milk").json() == ["eggs"]
        assert two.get("/carts/ann").json() == ["eggs"]
        assert two.get("/carts/nobody").json() == []


@pytest.mark.slow
def test_servers_share_sessions(nodes: dynakv.LocalCluster) -> None:
    client_of = pytest.importorskip("fastapi.testclient").TestClient
    from starlette.applications import Starlette
    from starlette.responses import JSONResponse
    from starlette.routing import Route

    middleware = load("web_sessions").SharedSessions

    async def visit(request: Any) -> JSONResponse:
        session = request.state.session
        session["visits"] = session.get("visits", 0) + 1
        return JSONResponse(session["visits"])

    def make_server() -> Starlette:
        app = Starlette(routes=[Route("/visit", visit)])
        app.add_middleware(middleware, contact_points=nodes.addresses)
        return app

    with client_of(make_server()) as one, client_of(make_server()) as two:
        assert one.get("/visit").json() == 1
        two.cookies = one.cookies
        assert two.get("/visit").json() == 2
        assert one.get("/visit").json() == 3
    with client_of(make_server(), cookies={"session": "made-up"}) as three:
        first = three.get("/visit")
        assert first.json() == 1
        assert first.cookies["session"] != "made-up"


def test_notes_of_two_devices_merge(tmp_path: Path) -> None:
    assert sorted(load("offline_notes").main(tmp_path)) == ["eggs", "milk", "tea"]


def test_a_chat_pages_its_history_and_counts_unread_messages() -> None:
    example = load("chat_inbox")
    with dynakv.LocalCluster(3, storage="memory", buckets=example.BUCKETS) as cluster:
        one, other = example.Chat(cluster.client()), example.Chat(cluster.client())
        for number in range(5):
            (one, other)[number % 2].send("bob", "ann", str(number))
        other.send("eve", "ann", "hello")
        latest = one.history("ann", "bob", count=3)
        earlier = one.history("ann", "bob", before=latest[-1].id)
        assert [message.text for message in latest + earlier] == list("43210")
        assert other.unread("ann") == {"bob": 5, "eve": 1}
        one.mark_read("ann", "bob")
        assert other.unread("ann") == {"eve": 1}


@pytest.mark.thorough
def test_a_search_index_survives_kills_a_join_and_a_wiped_disk(tmp_path, wait_until) -> None:
    example, path = load("search_index"), str(tmp_path / "index.sqlite")
    with (
        dynakv.LocalCluster(3, mode="process", buckets=example.BUCKETS) as cluster,
        closing(example.SearchIndex(path)) as index,
        ExitStack() as consumers,
    ):
        client = cluster.client()
        articles = client.bucket("articles")
        rounds = itertools.count()

        def start_consumer():
            command = [sys.executable, example.__file__, ",".join(cluster.addresses), path]
            process = consumers.enter_context(subprocess.Popen(command))
            consumers.callback(process.kill)
            return process

        def write():
            number = next(rounds)
            keys = [f"a{i}" for i in range(number * 100, number * 100 + 300)]
            articles.put_many({key: f"round{number} {key}".encode() for key in keys}, timeout=30)
            articles.delete_many(keys[::7], timeout=30)

        def is_equal():
            stored = {it.key: b"\n".join(sorted(it.values)).decode() for it in articles.scan()}
            return index.contents() == stored

        consumer = start_consumer()
        write()
        wait_until(lambda: index.search("round0"), timeout_s=60)
        cluster.kill(0)
        write()
        consumer.kill()
        write()
        cluster.restart(0)
        consumer = start_consumer()
        joined = cluster.add_node()
        client.admin.commit(client.admin.plan(join=[cluster.nodes[joined].name]))
        write()
        cluster.wait_until("rebalanced", timeout=120)
        wait_until(is_equal, timeout_s=60)
        consumer.kill()
        write()
        cluster.wait_until("converged", timeout=120)
        cluster.wipe(1)
        write()
        cluster.restart(1)
        start_consumer()
        wait_until(is_equal, timeout_s=120)
        assert len(index.search("round5")) == 300 - 43


def test_two_link_shorteners_share_names_limits_and_clicks(nodes: dynakv.LocalCluster) -> None:
    example = load("link_shortener")

    async def run(one: Any, other: Any) -> None:
        claims = [each.shorten("ann", "docs", "https://a.example") for each in (one, other)]
        outcomes = await asyncio.gather(*claims, return_exceptions=True)
        assert {type(each) for each in outcomes} == {type(None), example.Refused}
        await other.shorten("ann", "blog", "https://b.example")
        with pytest.raises(example.Refused, match="too many"):
            await one.shorten("ann", "more", "https://c.example")
        visits = [one.follow("docs", visitor) for visitor in ("bob", "eve", "bob")]
        assert await asyncio.gather(*visits) == ["https://a.example"] * 3
        assert await other.report("ann") == {
            "blog": ("https://b.example", 0, 0),
            "docs": ("https://a.example", 3, 2),
        }
        await other.remove_user("ann")
        assert (await one.report("ann"), await one.follow("docs", "bob")) == ({}, None)

    async def main() -> None:
        start = partial(example.Shortener.start, nodes.addresses, clock=lambda: 0.0)
        async with start() as one, start() as other:
            await run(one, other)

    asyncio.run(main())


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "count"), [("voting", 2), ("link_shortener", 11)])
def test_the_tests_of_an_application_run(name: str, count: int) -> None:
    ran = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", f"test_{name}.py"],
        cwd=EXAMPLES,
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert ran.returncode == 0, ran.stdout
    assert f"{count} passed" in ran.stdout


@pytest.mark.extended
def test_no_seat_is_sold_twice_while_nodes_are_killed(capsys) -> None:
    load("seat_reservations").main()
    sold, rest = capsys.readouterr().out.splitlines()[-1].split(maxsplit=1)
    assert (int(sold) > 0, rest) == (True, "seats sold, 0 twice, 0 lost")


@pytest.mark.slow
@pytest.mark.parametrize("rounds", [1, pytest.param(3, marks=pytest.mark.extended)])
def test_no_job_is_lost_while_nodes_and_workers_are_killed(capsys, rounds: int) -> None:
    pytest.importorskip("redis")
    load("job_queue").main(rounds)
    assert capsys.readouterr().out.splitlines()[-1] == f"{100 * rounds} jobs submitted, 0 lost"


def test_a_restarted_worker_resumes_its_job_and_repeats_change_nothing() -> None:
    pytest.importorskip("redis")
    example = load("job_queue")
    with dynakv.LocalCluster(1, storage="memory", resp=True, resp_consistency="strong") as cluster:
        queue = example.JobQueue(cluster.resp_addresses)
        for job, payload in [("a", "first"), ("a", "repeated"), ("b", "second"), ("c", "third")]:
            queue.submit(job, payload)
        assert queue.take("ann") == queue.take("ann") == ("a", "first")
        assert queue.take("bob") == ("b", "second")
        queue.finish("ann", "a", "done")
        queue.finish("ann", "a", "done again")
        assert (queue.take("ann"), queue.results()) == (("c", "third"), {"a": "done"})
        queue.close()


@pytest.mark.slow
@pytest.mark.extended
def test_load_takes_real_processes_to_six_and_back(capsys) -> None:
    load("autoscaling").main()
    timeline = capsys.readouterr().out
    assert timeline.index("6 members") < timeline.rindex("3 members") < timeline.index("verified")
