"""A request is one session, and the application's own tasks and threads start empty."""

import asyncio
import contextlib
import gc
import itertools
import subprocess
import sys
import threading
import types
from concurrent.futures import Future, ThreadPoolExecutor
from importlib.util import find_spec
from pathlib import Path

import dynakv
import pytest
from dynakv._data.scopes import scoped_caller
from dynakv.middleware import ASGIMiddleware
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from tests.py.data.tracers import TRACERS, tracing

anyio = pytest.importorskip("anyio")
asgiref = pytest.importorskip("asgiref.sync")
fastapi = pytest.importorskip("fastapi")
httpx = pytest.importorskip("httpx")
base = pytest.importorskip("starlette.middleware.base")
responses = pytest.importorskip("starlette.responses")

NAMES_TASKS = hasattr(asgiref, "get_current_task")
needs_named_tasks = pytest.mark.skipif(not NAMES_TASKS, reason="older asgiref's jobs are refused")

# A node of a tree is a way to start code, whether it looks at its session first, and its children.
SHARING = ["middleware", "stream", "own response", "anyio"]
SEPARATE = ["create_task", "Task", "task_group", "gathered anyio", "to_thread"]
if NAMES_TASKS:
    SHARING += ["asgiref"]
    SEPARATE += ["gathered asgiref"]
if find_spec("sse_starlette"):
    SHARING += ["events", "event sender"]
TREES = st.recursive(
    st.just([]),
    lambda trees: st.lists(
        st.tuples(st.sampled_from([*SHARING, *SHARING, *SEPARATE, "scope"]), st.booleans(), trees),
        max_size=3,
    ),
    max_leaves=8,
)


@pytest.fixture(autouse=True, params=TRACERS)
def tracer(request):
    with tracing(request.param):
        yield request.param


async def serve(app, kind="http"):
    async def send(_):
        pass

    scope = {"type": kind, "method": "GET", "headers": [], "path": "/"}
    await app(scope, asyncio.Event().wait, send)


def event_stream(*arguments, **options):
    sse = pytest.importorskip("sse_starlette.sse")
    if hasattr(sse.AppStatus, "should_exit_event"):  # old releases bind it to their first loop
        sse.AppStatus.should_exit_event = None
    return sse.EventSourceResponse(*arguments, **options)


class Run:
    """Runs a tree, and records pairs of an expected session and the caller that was found."""

    def __init__(self):
        self.seen = []
        self.new_session = itertools.count(1).__next__

    def look(self, session):
        self.seen.append((session, scoped_caller()))

    async def in_task(self, session, is_early, children):
        if is_early:
            self.look(session)
        separate = [each for each in children if each[0] in SEPARATE]
        async with anyio.create_task_group() as group:
            tasks = [self.start_own(group, *each) for each in separate]
            for each in children:
                if each[0] not in SEPARATE:
                    await self.run_part(session, *each)
            await asyncio.gather(*filter(None, tasks))
        self.look(session)

    def in_thread(self, session, is_early, children):
        if is_early:
            self.look(session)
        if children:
            asgiref.async_to_sync(self.in_task)(session, not is_early, children)
        self.look(session)

    def start_own(self, group, way, *rest):
        session = self.new_session()
        if way == "task_group":
            group.start_soon(self.in_task, session, *rest)
            return None
        if way in ("create_task", "Task"):
            return getattr(asyncio, way)(self.in_task(session, *rest))
        if way == "to_thread":
            return asyncio.create_task(asyncio.to_thread(self.in_thread, session, *rest))
        return asyncio.create_task(self.job(way.split()[1], session, *rest))

    def job(self, library, session, *rest):
        if library == "anyio":
            return anyio.to_thread.run_sync(self.in_thread, session, *rest)
        # A thread-sensitive job would wait for the thread that another one blocks.
        job = asgiref.sync_to_async(self.in_thread, thread_sensitive=not rest[1] and not rest[0])
        return job(session, *rest)

    async def run_part(self, session, way, *rest):
        async def endpoint(scope, receive, send):
            await self.in_task(session, *rest)
            await responses.Response()(scope, receive, send)

        async def chunks():
            await self.in_task(session, *rest)
            yield b""

        async def own_response(scope, receive, send):
            async with anyio.create_task_group() as group:
                group.start_soon(endpoint, scope, receive, send)

        async def send_events():
            await self.in_task(session, *rest)
            has_sent.set()

        async def sent_events():
            await has_sent.wait()
            yield b""

        if way == "middleware":
            await serve(base.BaseHTTPMiddleware(endpoint, lambda request, then: then(request)))
        elif way == "stream":
            await serve(responses.StreamingResponse(chunks()))
        elif way == "own response":
            await serve(own_response)
        elif way == "events":
            await serve(event_stream(chunks()))
        elif way == "event sender":
            has_sent = asyncio.Event()
            await serve(event_stream(sent_events(), data_sender_callable=send_events))
        elif way == "scope":
            with dynakv.session_scope():
                await self.in_task(self.new_session(), *rest)
        else:
            await self.job(way, session, *rest)


@pytest.mark.parametrize("root", ["task", "main task", "thread"])
@seed(1)
@settings(max_examples=60, deadline=None, database=None, print_blob=True)
@given(is_early=st.booleans(), children=TREES)
def test_only_the_parts_that_frameworks_start_share_a_session(root, is_early, children):
    run = Run()

    async def server():
        await asyncio.create_task(dynakv.session_scope()(run.in_task)(0, is_early, children))

    with contextlib.nullcontext() if root == "task" else dynakv.session_scope():
        if root == "thread":
            run.in_thread(0, is_early, children)
        elif root == "main task":
            run.look(0)
            asyncio.run(run.in_task(0, is_early, children))
        else:
            asyncio.run(server())
    sessions, callers = zip(*run.seen, strict=True)
    assert len(set(run.seen)) == len(set(sessions)) == len(set(callers))


@needs_named_tasks
def test_a_job_finds_its_task_while_the_loop_starts_another_job():
    run, is_starting, has_looked = Run(), threading.Event(), threading.Event()

    class Pool(ThreadPoolExecutor):
        def submit(self, *arguments):  # it runs inside asgiref, on the loop's thread
            is_starting.set()
            has_looked.wait()
            return super().submit(*arguments)

    def job():
        is_starting.wait()
        run.look(0)
        has_looked.set()

    async def main(pool):
        other = asgiref.sync_to_async(int, thread_sensitive=False, executor=pool)
        task = asyncio.create_task(other())
        await asgiref.sync_to_async(job)()
        await task

    with dynakv.session_scope(), Pool(1) as pool:
        run.look(0)
        asyncio.run(main(pool))
    assert len(set(run.seen)) == 1


@needs_named_tasks
@pytest.mark.parametrize("starts_task", [False, True])
def test_a_job_that_outlives_its_task_does_not_take_the_session_of_its_thread(starts_task):
    run, jobs = Run(), []

    class Late(ThreadPoolExecutor):
        def submit(self, job):
            jobs.append(job)
            return Future()

    async def look():
        run.look(1)

    async def main(pool):
        function = (
            asgiref.async_to_sync(look, force_new_loop=True) if starts_task else lambda: run.look(1)
        )
        job = asgiref.sync_to_async(function, thread_sensitive=False, executor=pool)
        task = asyncio.create_task(job())
        asyncio.get_running_loop().call_soon(task.cancel)
        await asyncio.wait([task])

    with dynakv.session_scope(), Late() as pool:
        run.look(0)
        asyncio.run(main(pool))
        gc.collect()
        jobs.pop()()
    assert len({caller for _, caller in run.seen}) == len(run.seen) == 2


def test_a_job_finds_the_origin_of_a_task_that_is_running():
    run, may_look, has_looked = Run(), threading.Event(), threading.Event()

    def job(loop):
        loop.call_soon_threadsafe(has_begun.set)
        may_look.wait()
        run.look(0)
        has_looked.set()

    async def dispatch(request, then):
        async with anyio.create_task_group() as group:
            group.start_soon(then, request)
            await has_begun.wait()
            may_look.set()
            has_looked.wait()  # this task stays on the loop's stack
        return responses.Response()

    async def endpoint(scope, receive, send):
        await anyio.to_thread.run_sync(job, asyncio.get_running_loop())
        await responses.Response()(scope, receive, send)

    has_begun = asyncio.Event()
    with dynakv.session_scope():
        run.look(0)
        asyncio.run(serve(base.BaseHTTPMiddleware(endpoint, dispatch)))
    assert len(run.seen) == 2
    assert len(set(run.seen)) == 1


def test_a_task_is_recognised_from_a_greenlet_of_sqlalchemy():
    run, bridge = Run(), pytest.importorskip("sqlalchemy.util").greenlet_spawn
    pytest.importorskip("greenlet")

    async def view():
        await bridge(run.look, 0)

    with dynakv.session_scope():
        run.look(0)
        asgiref.async_to_sync(view)()
    assert len(set(run.seen)) == 1


@needs_named_tasks
def test_the_receivers_of_a_django_signal_continue_the_task_that_sends_it():
    run, signal = Run(), pytest.importorskip("django.dispatch").Signal()
    signal.connect(lambda sender, **_: run.look(sender), weak=False)

    async def own():
        await signal.asend(1)
        run.look(1)

    @dynakv.session_scope()
    async def view():
        run.look(0)
        await signal.asend(0)
        await asyncio.create_task(own())

    asyncio.run(view())
    assert len(set(run.seen)) == len({caller for _, caller in run.seen}) == 2


async def in_group(*coroutines):
    async with asyncio.TaskGroup() as group:
        for each in coroutines:
            group.create_task(each)


async def detached(*coroutines):
    """Run tasks that no task awaits."""
    ended = asyncio.Queue()
    for task in (tasks := [asyncio.create_task(each) for each in coroutines]):
        task.add_done_callback(ended.put_nowait)
    for _ in tasks:
        (await ended.get()).result()


STARTERS = {
    "await": lambda it: asyncio.create_task(it),
    "gather": lambda it: asyncio.gather(it),
    "wait_for": lambda it: asyncio.wait_for(asyncio.create_task(it), 60),
    "TaskGroup": in_group,
}


@pytest.mark.parametrize("starter", STARTERS)
def test_a_task_that_is_given_send_continues_its_request(starter):
    run = Run()

    async def app(scope, receive, send):
        async def respond():
            run.look(0)
            await responses.Response()(scope, receive, send)

        run.look(0)
        await STARTERS[starter](respond())

    inner = base.BaseHTTPMiddleware(app, lambda request, then: then(request))
    asyncio.run(serve(ASGIMiddleware(inner)))
    assert len(set(run.seen)) == 1


@pytest.mark.parametrize("kind", ["http", "websocket"])
@pytest.mark.parametrize("start", [in_group, detached])
def test_tasks_that_call_send_continue_only_an_http_request(start, kind):
    run = Run()

    async def respond(send):
        await send({})
        run.look(0)

    async def app(scope, receive, send):
        run.look(0)
        for _ in range(2):
            await start(respond(send))

    asyncio.run(serve(ASGIMiddleware(app), kind))
    assert len(set(run.seen)) == (1 if kind == "http" else 3)


@pytest.mark.parametrize("start", [in_group, detached])
def test_concurrent_tasks_that_call_send_lose_no_edit(kv, key, start):
    async def edit(send, value, have_read):
        await send({})
        kv.get(key)
        await have_read.wait()
        kv.put(key, value)

    async def app(scope, receive, send):
        have_read = asyncio.Barrier(2)
        await start(edit(send, b"a", have_read), edit(send, b"b", have_read))

    kv.put(key, b"old")
    asyncio.run(serve(ASGIMiddleware(app)))
    assert sorted(kv.session().get(key).values) == [b"a", b"b"]


def test_a_task_that_is_given_another_send_starts_empty():
    run = Run()

    async def work(send):
        run.look(1)

    async def endpoint(scope, send):
        await in_group(work(send))

    async def app(scope, receive, send):
        run.look(0)
        await in_group(work(print))
        await endpoint(scope, asyncio.Queue())

    asyncio.run(serve(ASGIMiddleware(app)))
    assert len({caller for _, caller in run.seen}) == 3


def test_a_task_whose_starter_is_unknown_has_a_new_session(monkeypatch):
    run = Run()

    async def main():
        run.look(0)
        await run.run_part(1, *("stream", True, []))

    with dynakv.session_scope():
        asyncio.run(main())  # AnyIO imports its backend only now
    assert len({caller for _, caller in run.seen}) == 1
    run.seen.clear()
    backend = sys.modules["anyio._backends._asyncio"]
    stand_in = types.ModuleType(backend.__name__)
    vars(stand_in).update(vars(backend))
    del stand_in._task_states
    monkeypatch.setitem(sys.modules, backend.__name__, stand_in)
    with dynakv.session_scope():
        asyncio.run(main())
    assert len({caller for _, caller in run.seen}) == 2


def visit(app, *paths):
    async def main():
        transport = httpx.ASGITransport(app)
        async with httpx.AsyncClient(transport=transport, base_url="http://testserver") as web:
            return [(await web.get(path)).raise_for_status() for path in paths]

    return asyncio.run(main())


def test_fastapi_has_one_session_from_its_middleware_to_its_background_task(kv, key):
    def count():
        kv.put(key, b"%d" % next(numbers))

    numbers = itertools.count(1)
    app = fastapi.FastAPI(dependencies=[fastapi.Depends(count)])

    @app.middleware("http")
    async def around(request, call_next):
        kv.get(key)
        response = await asyncio.wait_for(call_next(request), 60)
        count()
        return response

    app.add_middleware(ASGIMiddleware)

    @app.get("/")
    def stream(later: fastapi.BackgroundTasks):
        later.add_task(count)
        return responses.StreamingResponse(count() or b"" for _ in range(2))

    visit(app, "/", "/")
    assert kv.session().get(key).values == [b"10"]


def test_server_sent_events_continue_their_request(kv, key):
    sse = pytest.importorskip("fastapi.sse")
    app = fastapi.FastAPI(dependencies=[fastapi.Depends(lambda: kv.put(key, b"begun"))])
    app.add_middleware(ASGIMiddleware)

    @app.get("/", response_class=sse.EventSourceResponse)
    def events():
        yield 1
        kv.put(key, b"ended")

    visit(app, "/")
    assert kv.session().get(key).values == [b"ended"]


@pytest.mark.parametrize("has_middleware", [False, True])
@pytest.mark.parametrize("is_async", [False, True])
def test_sse_starlette_continues_its_request_before_the_first_event(
    kv, key, is_async, has_middleware
):
    def events():
        kv.put(key, b"first")
        yield "1"
        kv.put(key, b"ended")

    async def async_events():
        for event in events():
            yield event

    app = fastapi.FastAPI(dependencies=[fastapi.Depends(lambda: kv.put(key, b"begun"))])
    if has_middleware:  # it gives the response another send
        app.middleware("http")(lambda request, then: then(request))
    app.add_middleware(ASGIMiddleware)

    @app.get("/")
    async def stream():
        return event_stream(async_events() if is_async else events())

    visit(app, "/")
    assert kv.session().get(key).values == [b"ended"]


DJANGO = """
import sys
import dynakv
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core import signals
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path
from dynakv.middleware import ASGIMiddleware, WSGIMiddleware
import asyncio, httpx
from tests.py.data.tracers import tracing

kv = dynakv.connect(sys.argv[1])
key = sys.argv[2]

def count():
    kv.put(key, b"%d" % next(numbers))

def blocking_middleware(get_response):
    def call(request):
        count()
        response = get_response(request)
        count()
        return response
    return call

async def view(request):
    count()
    await sync_to_async(count)()
    return HttpResponse()

numbers = iter(range(1, 100))
urlpatterns = [path("", view)]
settings.configure(
    ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=["__main__.blocking_middleware"]
)
signals.request_started.connect(lambda **_: kv.get(key), weak=False)

async def visit():
    transport = httpx.ASGITransport(ASGIMiddleware(get_asgi_application()))
    async with httpx.AsyncClient(transport=transport, base_url="http://t") as web:
        (await web.get("/")).raise_for_status()

with tracing(sys.argv[3]):
    asyncio.run(visit())
    asyncio.run(visit())
    transport = httpx.WSGITransport(WSGIMiddleware(get_wsgi_application()))
    httpx.Client(transport=transport, base_url="http://t").get("/").raise_for_status()
"""


@pytest.mark.thorough
def test_django_has_one_session_from_its_signals_to_an_async_view(cluster, kv, key, tracer):
    pytest.importorskip("django")
    # Its settings are global, so it needs a process.
    command = [sys.executable, "-c", DJANGO, cluster.addresses[0], key, tracer]
    root = Path(__file__).parents[3]
    ended = subprocess.run(
        command, cwd=root, capture_output=True, text=True, check=False, timeout=120
    )
    assert ended.returncode == (not NAMES_TASKS), ended.stderr
    assert ("install asgiref 3.14" in ended.stderr) == (not NAMES_TASKS)
    assert kv.session().get(key).values == ([b"12"] if NAMES_TASKS else [])
