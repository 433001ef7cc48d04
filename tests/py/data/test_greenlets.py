"""Sessions of greenlets. Each test runs a program of its own, since patching cannot be undone."""

import textwrap
from importlib.util import find_spec

import pytest

pytestmark = pytest.mark.slow

# Importing eventlet here would make every later fork of this process warn.
if not (find_spec("gevent") and find_spec("eventlet")):
    pytest.skip("gevent or eventlet is not installed", allow_module_level=True)

# Each defines patch(), pause(), and together(), which runs functions and returns their greenlets.
LIBRARIES = {
    "gevent": """
        def patch():
            from gevent import monkey
            monkey.patch_all()

        def pause():
            import gevent
            gevent.spawn(lambda: None).join()

        def together(functions):
            import gevent
            done = gevent.joinall([gevent.spawn(it) for it in functions], raise_error=True)
            gevent.idle()
            return done
    """,
    "eventlet": """
        def patch():
            import eventlet
            eventlet.monkey_patch()

        def pause():
            import eventlet
            eventlet.spawn(lambda: None).wait()

        def together(functions):
            import eventlet
            started = [eventlet.spawn(it) for it in functions]
            for each in started:
                each.wait()
            pause()
            return started
    """,
    "greenlet": """
        def pause():
            import greenlet
            greenlet.getcurrent().parent.switch()

        def together(functions):
            import greenlet
            started = [greenlet.greenlet(it) for it in functions]
            while waiting := [it for it in started if not it.dead]:
                for each in waiting:
                    each.switch()
            return started
    """,
}

COMMON = """
    import warnings
    warnings.simplefilter("ignore")  # of late patching, and of eventlet's deprecation

    def connect():
        import dynakv
        return dynakv.connect(ADDRESS)

    def values(key):
        return sorted(kv.session().get(key).values)

    def writer(key, value):
        def write():
            kv.get(key)
            pause()
            kv.put(key, b"draft of " + value)
            pause()
            kv.put(key, value)
        return write

    def check_writers(key):
        together([writer(key, it) for it in (b"a", b"b", b"c")])
        assert values(key) == [b"a", b"b", b"c"], values(key)

    def session_count():
        import gc
        from dynakv._data.flows import Flow
        flows = [it for it in gc.get_objects() if type(it) is Flow]
        return sum(it._forget.__name__ == "forget_flow" for it in flows)
"""


@pytest.fixture
def run(cluster, key, run_python):
    def run_program(library, *parts):
        constants = f"ADDRESS, KEY = {cluster.addresses[0]!r}, {key!r}"
        texts = (constants, COMMON, LIBRARIES[library], *parts)
        done = run_python("\n".join(map(textwrap.dedent, texts)))
        assert (done.returncode, done.stderr) == (0, "")

    return run_program


CONNECT = "kv = connect(); kv.put(KEY + 'main', b'1')"
ORDERS = {
    "before-import": f"patch(); {CONNECT}",
    "after-import": f"import dynakv; patch(); {CONNECT}",
    "after-connect": f"{CONNECT}; patch()",
    "never": CONNECT,
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("library", "order"),
    [*((it, order) for it in ("gevent", "eventlet") for order in ORDERS), ("greenlet", "never")],
)
def test_each_greenlet_has_a_session_whenever_the_process_is_patched(run, library, order):
    program = """
        check_writers(KEY)
        kv.put(KEY + "main", b"2")
        assert values(KEY + "main") == [b"2"]
    """
    run(library, ORDERS[order], program)


@pytest.mark.parametrize("library", ["gevent", "greenlet"])
def test_greenlets_that_a_task_starts_have_their_own_sessions(run, library):
    program = """
        import asyncio

        async def handle():
            kv.put(KEY + "task", b"1")
            check_writers(KEY)
            kv.put(KEY + "task", b"2")

        async def main():
            await asyncio.create_task(handle())

        asyncio.run(main())
        assert values(KEY + "task") == [b"2"]
    """
    run(library, CONNECT, program)


def test_tasks_keep_their_sessions_in_a_loop_that_a_greenlet_runs(run):
    program = """
        import asyncio
        import greenlet

        async def write(value):
            kv.put(KEY, b"draft of " + value)
            pause()
            await asyncio.to_thread(lambda: None)
            kv.put(KEY, value)

        async def main():
            kv.put(KEY + "loop", b"2")
            await asyncio.gather(write(b"a"), write(b"b"))

        def serve():
            kv.put(KEY + "loop", b"1")
            asyncio.run(main())

        loop = greenlet.greenlet(serve)
        while not loop.dead:
            loop.switch()
            kv.put(KEY + "main", b"dead" if loop.dead else b"in a task")
        found = [values(KEY + it) for it in ("", "loop", "main")]
        assert found == [[b"a", b"b"], [b"2"], [b"dead"]], found
    """
    run("greenlet", CONNECT, program)


def test_synchronous_calls_through_sqlalchemy_belong_to_their_task(run):
    pytest.importorskip("sqlalchemy")
    program = """
        import asyncio
        from sqlalchemy.ext.asyncio import AsyncSession

        async def write(key, value):
            await AsyncSession().run_sync(lambda _: kv.put(key, b"draft of " + value))
            await asyncio.to_thread(lambda: None)
            await AsyncSession().run_sync(lambda _: kv.put(key, value))

        async def main():
            await write(KEY + "main", b"2")
            await asyncio.gather(write(KEY, b"a"), write(KEY, b"b"))

        asyncio.run(main())
        assert (values(KEY), values(KEY + "main")) == ([b"a", b"b"], [b"2"])
    """
    run("greenlet", CONNECT, program)


@pytest.mark.parametrize(
    ("library", "original"),
    [
        ("gevent", "from gevent.monkey import get_original as original"),
        (
            "eventlet",
            "import eventlet; original = lambda m, it: getattr(eventlet.patcher.original(m), it)",
        ),
    ],
    ids=["gevent", "eventlet"],
)
def test_native_threads_of_a_patched_process_keep_their_sessions(run, library, original):
    program = """
        import sys
        sys.setswitchinterval(1e-6)
        start, new_lock = (original("_thread", it) for it in ("start_new_thread", "allocate_lock"))
        numbers, locks = [], [new_lock() for _ in range(3)]

        def work(lock):
            try:
                numbers.append({kv._flow().number for _ in range(20_000)})
            finally:
                lock.release()

        for lock in locks:
            lock.acquire()
            start(work, (lock,))
        for lock in locks:
            lock.acquire()
        assert [len(it) for it in numbers] == [1, 1, 1] and len(set.union(*numbers)) == 3, numbers
    """
    run(library, ORDERS["before-import"], original, program)


@pytest.mark.parametrize("library", ["gevent", "eventlet"])
def test_a_session_ends_with_a_greenlet_that_is_still_referenced(run, library):
    program = """
        def read():
            kv.get(KEY)
            pause()
            counts.append(session_count())

        counts = []
        kept = together([read] * 5)
        assert (max(counts), session_count()) == (6, 1), (counts, session_count())
    """
    run(library, ORDERS["after-connect"], program)


def test_sessions_of_finished_bare_greenlets_do_not_accumulate(run):
    program = """
        kept = together([lambda: kv.get(KEY)] * 500)
        assert 1 < session_count() <= 65, session_count()
        del kept
        assert session_count() == 1
    """
    run("greenlet", CONNECT, program)


def test_a_running_greenlet_keeps_no_session_of_a_closed_client(run):
    program = """
        import gc

        def work():
            for _ in range(3):
                with connect() as client:
                    client.get(KEY)
            del client
            gc.collect()
            assert session_count() == 0, session_count()

        together([work])
    """
    run("gevent", program)


@pytest.mark.parametrize("order", ORDERS)
def test_under_gevent_a_waiting_request_lets_others_run(run, order):
    program = """
        import dynakv, gevent
        with dynakv.LocalCluster(1, storage="memory") as cluster:
            slow = cluster.client(timeout=30)
            cluster.pause(0)
            waiting = [gevent.spawn(slow.put, str(number), b"v") for number in range(2000)]
            connecting = gevent.spawn(dynakv.connect, cluster.addresses, connect_timeout=30)
            pause()
            kv.get(KEY)
            assert not any(it.ready() for it in [connecting, *waiting])
            waiting.pop().kill()
            cluster.resume(0)
            gevent.joinall(waiting, raise_error=True)
            assert connecting.get()["0"] == b"v"
        assert not dynakv.Simulation(3, seed=1).client().get(KEY).exists
    """
    run("gevent", ORDERS[order], program)
