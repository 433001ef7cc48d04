"""asyncio code in a simulation's virtual time."""

import asyncio
import gc
import random
import socket
import threading
from contextlib import suppress

import dynakv
import pytest
from dynakv.resolvers import Items, items_codec, merge_items
from dynakv.sim import SimulationError

BUCKETS = {"strong": {"conflict": "strong"}, "crdt": {"conflict": "crdt"}}


@pytest.fixture
def sim():
    return dynakv.Simulation(3, seed=1, buckets=BUCKETS)


def test_timers_follow_virtual_time(sim):
    async def main():
        began, wall = sim.now, sim.time()
        await asyncio.sleep(30)
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(5):
                await asyncio.Event().wait()
        return asyncio.get_running_loop().time() - began, sim.time() - wall

    assert sim.run(main()) == pytest.approx((35, 35), abs=2e-3)


def test_an_idle_minute_runs_the_events_of_run_for(sim):
    fork = sim.fork()
    sim.run(asyncio.sleep(60))
    fork.run_for(sim.now - fork.now)
    assert sim.trace_hash == fork.trace_hash


async def busy_application():
    """Everything that has a random or unordered part."""

    async def worker(number):
        async with dynakv.connect_async("db:7400", connect_timeout=60) as kv:
            carts = kv.bucket("carts", codec=items_codec, resolver=merge_items)
            strong = kv.bucket("strong")
            changes = kv.watch("news")
            while True:
                with suppress(dynakv.DynakvError, TimeoutError), dynakv.deadline(3):
                    await carts.update("cart", lambda cart: Items(cart).add(f"item{number}"))
                    await strong.update("count", lambda old: b"%d" % (int(old or 0) + 1))
                    async with strong.lock("lock", ttl=1):
                        await kv.put("news", random.randbytes(4), overwrite=True)
                    await asyncio.wait_for(anext(changes, None), random.random())
                await asyncio.sleep(0.2)

    with suppress(TimeoutError):
        async with asyncio.timeout(4), asyncio.TaskGroup() as group:
            for number in range(5):
                group.create_task(worker(number))
    await asyncio.sleep(1)


def run_busy(seed):
    sim = dynakv.Simulation(3, seed=seed, buckets=BUCKETS)
    sim.start_faults(longest=2)
    sim.run(busy_application())
    return sim


def test_the_same_seed_gives_the_same_run():
    hashes = []
    for turn, seed in enumerate((1, 2, 1, 2, 1, 2)):
        noise = [[] for _ in range(997 * turn)]  # other addresses and collections
        hashes.append(run_busy(seed).trace_hash)
        del noise
    assert hashes[:2] == hashes[2:4] == hashes[4:]
    assert hashes[0] != hashes[1]


def test_a_fork_repeats_cancellations_and_watches():
    sim = run_busy(3)
    fork = sim.fork()
    for each in (sim, fork):
        each.stop_faults()
    assert fork.history.full() == sim.history.full()
    assert len(sim.history.full()) > 100


def test_the_process_is_left_as_it_was(sim):
    state = random.getstate()
    with pytest.raises(ZeroDivisionError):
        sim.run(asyncio.wait_for(divide(), 1))
    assert (random.getstate(), gc.isenabled()) == (state, True)
    with socket.create_server(("127.0.0.1", 0)):
        pass


async def divide():
    return 1 / 0


def test_the_whole_api_works(sim, tmp_path):
    async def main():
        kv = await dynakv.connect_async("db:7400")
        await kv.admin.create_bucket("shows", conflict="strong")
        seats = kv.bucket("shows", conflict="strong").collection("friday")
        await seats.put_many({"a": b"ann", "b": b"bob"})

        async def swap(transaction):
            a, b = await asyncio.gather(transaction.get_value("a"), transaction.get_value("b"))
            transaction.put("a", b)
            transaction.put("b", a)

        await asyncio.gather(*(seats.transact(swap) for _ in range(3)))
        assert [each.value async for each in seats.range()] == [b"bob", b"ann"]
        counter = kv.bucket("crdt").counter("clicks")
        await asyncio.gather(*(counter.add() for _ in range(500)))
        assert await counter.get() == 500
        await kv.put_many({f"k{i}": bytes(2000) for i in range(600)})
        assert len([each async for each in kv.scan()]) == 600
        await kv.admin.backup_to(tmp_path)
        await kv.admin.clear_bucket("default")
        assert not (await kv.get("k1")).exists
        await kv.admin.restore(tmp_path)
        assert (await kv.get("k1")).exists
        assert [node.state for node in await kv.admin.status()] == ["up"] * 3
        assert dynakv.connect("db:7400").get("k1").exists
        await kv.aclose()
        with pytest.raises(dynakv.ClosedError):
            await kv.get("k1")

    sim.run(main())


def test_each_task_has_its_own_session(sim):
    async def main():
        kv = await sim.client_async()

        async def write(value):
            await kv.put("k", value + b"1")
            await kv.put("k", value + b"2")

        await asyncio.gather(write(b"a"), write(b"b"))
        return sorted((await kv.get("k", r="all")).values)

    assert sim.run(main()) == [b"a2", b"b2"]


def test_a_deadline_follows_virtual_time(sim):
    async def main():
        kv = await sim.client_async("web")
        sim.partition(kv, [0, 1, 2])
        began = sim.now
        with dynakv.deadline(0.25), pytest.raises(dynakv.DynakvError):
            await kv.get("k")
        assert sim.now - began == pytest.approx(0.25, abs=0.01)

    sim.run(main())
    client = sim.client()
    with dynakv.deadline(100):
        client.get("k")
        sim.run_for(101)
        with pytest.raises(dynakv.RequestTimeout, match="not sent"):
            client.get("k")
        dynakv.Simulation(1, n=1, seed=1).client().get("k")  # its clock has just begun


def test_a_cancelled_write_ends_in_doubt_and_is_not_retried(sim):
    async def main():
        kv = await sim.client_async("web")
        sim.partition("web", [0, 1, 2])
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(kv.bucket("strong").put("k", b"v", timeout=60), 0.5)
        sim.heal()
        await asyncio.sleep(10)
        return (await kv.bucket("strong").get("k")).exists

    assert not sim.run(main())
    assert (sim.history[0].outcome, sim.history[0].error) == ("unknown", "closed")


@pytest.mark.parametrize("network", ["stream", "hostile"])
def test_a_watch_sees_changes_and_expiry(network):
    sim = dynakv.Simulation(3, seed=1, network=network)

    async def main():
        reader, writer = await sim.client_async("reader"), await sim.client_async("writer")
        changes = reader.watch("k", every=5)
        assert not (await anext(changes)).exists
        waiting = asyncio.ensure_future(anext(changes))
        await asyncio.sleep(100)
        reads, began = len(sim.history), sim.now
        await writer.put("k", b"v", ttl=50)
        assert (await waiting).value == b"v"
        if network == "stream":
            assert (reads < 6, sim.now - began < 0.1) == (True, True)
        assert not (await anext(changes)).exists
        assert 50 <= sim.now - began < 56

    sim.run(main())


def test_connecting_fails_without_nodes(sim):
    for node in range(3):
        sim.crash(node)
    with pytest.raises(dynakv.NoNodesAvailable):
        sim.run(dynakv.connect_async("db:7400", connect_timeout=2))
    sim.at(sim.now + 1, lambda: sim.restart(0))
    assert sim.run(dynakv.connect_async("db:7400")).client_name == "app2"


def test_a_deadlock_names_the_waiting_code(sim):
    async def philosopher(one, other):
        async with one:
            await asyncio.sleep(1)
            await other.acquire()

    async def main():
        a, b = asyncio.Lock(), asyncio.Lock()
        await asyncio.gather(philosopher(a, b), philosopher(b, a))

    sim.start_faults()
    with pytest.raises(SimulationError, match=r"(?s)deadlock at 1\..*philosopher waits at .*py:"):
        sim.run(main())
    assert sim.run(asyncio.sleep(1, "again")) == "again"


def test_a_pending_action_is_no_deadlock(sim):
    event = asyncio.Event()
    sim.at(sim.now + 7, event.set)
    assert sim.run(event.wait())


def test_code_that_never_ends_meets_the_timeout(sim):
    async def stubborn():
        while True:
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(10)

    with pytest.raises(SimulationError, match="within 20 virtual seconds"):
        sim.run(asyncio.sleep(30), timeout=20)
    with pytest.raises(SimulationError, match="after their cancellation"):
        sim.run(stubborn(), timeout=20)


def test_polling_lets_time_pass(sim):
    async def main():
        put = asyncio.ensure_future((await sim.client_async()).put("k", b"v"))
        while not put.done():
            await asyncio.sleep(0)
        return put.result().acked

    assert len(sim.run(main())) == 2


def test_the_outside_world_is_refused(sim):
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()

        async def blocking():
            with socket.socket() as client:
                client.connect(address)

        async def cluster():
            dynakv.LocalCluster(1, storage="memory")

        for main, words in [
            (asyncio.open_connection(*address), "create_connection.*real socket"),
            (asyncio.start_server(print, "127.0.0.1"), "create_server"),
            (asyncio.create_subprocess_exec("true"), "subprocess_exec"),
            (asyncio.to_thread(int), "inline_threads=True"),
            (blocking(), "socket.connect"),
        ]:
            with pytest.raises(SimulationError, match=words):
                sim.run(main)
        with pytest.raises(dynakv.ConfigError, match="real nodes"):
            sim.run(cluster())
    assert sim.run(asyncio.to_thread(int, "7"), inline_threads=True) == 7


def test_a_thread_that_calls_the_loop_is_refused(sim):
    async def main():
        loop, event = asyncio.get_running_loop(), asyncio.Event()
        thread = threading.Thread(target=loop.call_soon_threadsafe, args=[event.set], name="pump")
        thread.start()
        thread.join()
        await event.wait()

    with pytest.raises(SimulationError, match="'pump'"):
        sim.run(main())


def test_it_runs_where_a_loop_is_running_already(sim):
    async def inner():
        return (await (await dynakv.connect_async()).put("k", b"v")).key

    async def notebook():
        with pytest.raises(SimulationError, match="own event loop"):
            await sim.client_async()
        return sim.run(inner())

    assert asyncio.run(notebook()) == b"k"
    with pytest.raises(SimulationError, match="already running"):
        sim.run(nested(sim))
    with pytest.raises(dynakv.ArgumentTypeError, match=r"main\(\)"):
        sim.run(inner)


async def nested(sim):
    sim.run(divide())


@pytest.mark.slow
def test_fastapi_runs_without_threads():
    fastapi, httpx = pytest.importorskip("fastapi"), pytest.importorskip("httpx")
    app = fastapi.FastAPI()

    def blocking_client():
        with dynakv.connect("db:7400") as kv:
            yield kv

    @app.post("/visits")
    def visit(kv=fastapi.Depends(blocking_client)):  # noqa: B008
        return kv.bucket("crdt").counter("visits").add()

    async def main():
        transport = httpx.ASGITransport(app)
        async with httpx.AsyncClient(transport=transport, base_url="http://app") as web:
            replies = await asyncio.gather(*(web.post("/visits") for _ in range(4)))
        return sorted(reply.json() for reply in replies)

    sims = [dynakv.Simulation(3, seed=1, buckets=BUCKETS) for _ in range(2)]
    assert [sim.run(main()) for sim in sims] == [[1, 2, 3, 4]] * 2
    assert sims[0].trace_hash == sims[1].trace_hash


def test_random_faults_take_one_node_at_a_time_and_end(sim):
    sim.client("web")
    sim.start_faults(longest=1)
    for _ in range(300):
        sim.run_for(0.05)
        assert sum(node.state != "running" for node in sim.nodes) <= 1
    sim.stop_faults()
    kinds = {event.kind.split()[0] for event in sim.trace}
    assert kinds >= {"crash", "power", "pause", "slowness", "block", "hold"}
    sim.run_for(10)
    events = len(sim.trace)
    assert len(sim.client("web").put("k", b"v", w="all").acked) == 3
    sim.run_for(10)
    assert len(sim.trace) == events
    with pytest.raises(dynakv.ConfigError, match="'power loss'"):
        sim.start_faults(["flood"])


async def cancelled_by_anyio(order):
    anyio = pytest.importorskip("anyio")

    async def worker(number):
        try:
            with anyio.fail_after(200):
                await anyio.sleep_forever()
        finally:
            order.append(number)

    async with anyio.create_task_group() as group:
        for number in range(20):
            group.start_soon(worker, number)
        await asyncio.sleep(1)
        group.cancel_scope.cancel()


async def left_open(order):
    async def generator(number):
        try:
            yield
        finally:
            order.append(number)

    generators = [generator(number) for number in range(20)]
    for each in generators:
        await anext(each)
    return generators


async def cancelled_by_a_group(order):
    async def worker(number):
        try:
            await asyncio.sleep(100)
        finally:
            order.append(number)

    asyncio.get_running_loop().set_task_factory(getattr(asyncio, "eager_task_factory", None))
    with suppress(TimeoutError):
        async with asyncio.timeout(1), asyncio.TaskGroup() as group:
            for number in range(20):
                group.create_task(worker(number))


@pytest.mark.parametrize("main", [cancelled_by_anyio, left_open, cancelled_by_a_group])
def test_cleanups_do_not_run_in_the_order_of_addresses(sim, main):
    order = []
    sim.run(main(order))
    assert order == list(range(20))


def test_a_blocking_wait_meets_the_timeout(sim):
    async def main():
        for _ in dynakv.connect().watch("k"):
            pass

    with pytest.raises(SimulationError, match="within 10 virtual seconds"):
        sim.run(main(), timeout=10)


def test_a_refusal_fails_the_run_although_it_is_caught(sim):
    async def main():
        with suppress(Exception):
            await asyncio.to_thread(int)

    with pytest.raises(SimulationError, match="real thread"):
        sim.run(main())


def test_a_fork_inside_a_deadline_has_its_time(sim):
    sim.run_for(100)
    with dynakv.deadline(30):
        fork = sim.fork()
        fork.client().get("k")
        fork.run_for(30)
        with dynakv.deadline(5), pytest.raises(dynakv.RequestTimeout):
            fork.client().get("k")


def test_a_watch_progresses_although_each_timeout_is_shorter_than_a_read():
    sim = dynakv.Simulation(3, seed=1, delay=0.05)

    async def main():
        kv = await dynakv.connect_async()
        changes = kv.watch("k")
        await anext(changes)
        await kv.put("k", b"v")
        while True:
            with suppress(TimeoutError):
                return (await asyncio.wait_for(anext(changes), 0.01)).value

    assert sim.run(main(), timeout=30) == b"v"


@pytest.mark.parametrize("one_way", [False, True])
def test_random_faults_leave_those_of_the_test(sim, one_way):
    client = sim.client()
    sim.start_faults("crash", longest=1)
    sim.run_until(lambda: sim.nodes[2].state == "down")
    fork = sim.fork()
    sim.crash(2)
    sim.partition([0, client], [1], one_way=one_way)
    sim.start_faults(longest=1)
    sim.run_for(30)
    for each in (sim, fork):
        each.stop_faults()
        each.run_for(20)
    assert [each.nodes[2].state for each in (sim, fork)] == ["down", "running"]
    assert client.put("k", b"v", w=1).acked == ("n0",)
    with pytest.raises(dynakv.QuorumError):
        client.put("k", b"v", w=2)
