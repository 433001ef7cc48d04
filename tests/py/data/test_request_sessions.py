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

import dynakv
import pytest
from dynakv._data.scopes import scoped_caller
from dynakv.middleware import ASGIMiddleware
from hypothesis import given, seed, settings
from hypothesis import strategies as st

anyio = pytest.importorskip("anyio")
asgiref = pytest.importorskip("asgiref.sync")
fastapi = pytest.importorskip("fastapi")
httpx = pytest.importorskip("httpx")
base = pytest.importorskip("starlette.middleware.base")
responses = pytest.importorskip("starlette.responses")

NAMES_TASKS = hasattr(asgiref, "get_current_task")
pytestmark = pytest.mark.filterwarnings("ignore:this release of asgiref")

# A node of a tree is a way to start code, whether it looks at its session first, and its children.
SHARING = ["middleware", "stream", "anyio", "asgiref"]
SEPARATE = ["create_task", "Task", "task_group", "gathered anyio", "gathered asgiref", "to_thread"]
TREES = st.recursive(
    st.just([]),
    lambda trees: st.lists(
        st.tuples(st.sampled_from([*SHARING, *SHARING, *SEPARATE, "scope"]), st.booleans(), trees),
        max_size=3,
    ),
    max_leaves=8,
)


async def serve(app):
    async def send(_):
        pass

    await app({"type": "http", "headers": [], "path": "/"}, asyncio.Event().wait, send)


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
        return job(session if NAMES_TASKS else self.new_session(), *rest)

    async def run_part(self, session, way, *rest):
        async def endpoint(scope, receive, send):
            await self.in_task(session, *rest)
            await responses.Response()(scope, receive, send)

        async def chunks():
            await self.in_task(session, *rest)
            yield b""

        if way == "middleware":
            await serve(base.BaseHTTPMiddleware(endpoint, lambda request, then: then(request)))
        elif way == "stream":
            await serve(responses.StreamingResponse(chunks()))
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
    assert len(set(run.seen)) == (1 if NAMES_TASKS else 2)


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

asyncio.run(visit())
asyncio.run(visit())
transport = httpx.WSGITransport(WSGIMiddleware(get_wsgi_application()))
httpx.Client(transport=transport, base_url="http://t").get("/").raise_for_status()
"""


def test_django_has_one_session_from_its_signals_to_an_async_view(cluster, kv, key):
    pytest.importorskip("django")
    command = [sys.executable, "-c", DJANGO, cluster.addresses[0], key]  # its settings are global
    ended = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    assert ended.returncode == 0, ended.stderr
    assert ended.stderr.count("install asgiref 3.14") == (not NAMES_TASKS)
    assert kv.session().get(key).values == [b"12"] or not NAMES_TASKS
