"""Session scopes and the middleware."""

import asyncio
import contextvars
import gc
import inspect
import io
import weakref
from concurrent.futures import ThreadPoolExecutor
from wsgiref.util import FileWrapper

import dynakv
import pytest
from dynakv.middleware import ASGIMiddleware, WSGIMiddleware


def stored(kv, key):
    return sorted(kv.session().get(key).values)


@pytest.mark.parametrize("is_simulated", [False, True])
def test_a_scope_is_one_new_session_and_the_outer_one_continues(kv, key, is_simulated):
    kv = dynakv.Simulation(3, seed=1).client() if is_simulated else kv
    kv.put(key, b"outer draft")
    with dynakv.session_scope():
        kv.put(key, b"draft")
        dynakv.session_scope()(kv.put)(key, b"nested")
        kv.put(key, b"scoped")
    kv.put(key, b"outer")
    assert stored(kv, key) == [b"nested", b"outer", b"scoped"]


def test_a_scope_frees_its_session_without_the_garbage_collector(kv):
    gc.disable()
    try:
        with dynakv.session_scope():
            flow = weakref.ref(kv._flow())
            assert flow() is not None
        assert flow() is None
    finally:
        gc.enable()


def runner(name):
    async def inline(function, *arguments):
        return function(*arguments)

    if name == "anyio":
        return pytest.importorskip("anyio.to_thread").run_sync
    if name == "asgiref":
        pytest.importorskip("asgiref", "3.14")
        sync_to_async = pytest.importorskip("asgiref.sync").sync_to_async
        return lambda function, *arguments: sync_to_async(function)(*arguments)
    return asyncio.to_thread if name == "to_thread" else inline


@pytest.mark.parametrize("name", ["inline", "anyio", "asgiref", "to_thread"])
def test_concurrent_tasks_replace_only_what_they_have_read(kv, key, name):
    run = runner(name)
    kv.put(key, b"old")

    async def write(value, have_read, turn):
        await run(kv.get, key)
        await have_read.wait()
        async with turn:
            await run(kv.put, key, value)

    @dynakv.session_scope()
    async def main():
        shared = asyncio.Barrier(2), asyncio.Lock()
        await asyncio.gather(write(b"a", *shared), write(b"b", *shared))
        await run(kv.put, key, b"parent")

    asyncio.run(main())
    unread = [b"old"] if name == "to_thread" else []  # each of its jobs is a session
    assert stored(kv, key) == [b"a", b"b", *unread, b"parent"]


def test_tasks_whose_jobs_return_to_the_thread_of_the_scope_are_separate(kv, key):
    asgiref, run = pytest.importorskip("asgiref.sync"), runner("asgiref")

    async def view():
        await asyncio.gather(*(run(kv.put, key, it) for it in (b"a", b"b")))

    with dynakv.session_scope():
        kv.put(key, b"draft")
        asgiref.async_to_sync(view)()
        kv.put(key, b"thread")
    assert stored(kv, key) == [b"a", b"b", b"thread"]


def test_a_job_whose_task_asgiref_does_not_name_is_refused(kv, key, monkeypatch):
    asgiref = pytest.importorskip("asgiref.sync")
    monkeypatch.delattr(asgiref, "get_current_task", raising=False)

    @dynakv.session_scope()
    async def view():
        for _ in range(2):
            with pytest.raises(dynakv.ConfigError, match=r"install asgiref 3\.14"):
                await asgiref.sync_to_async(kv.put)(key, b"refused")
        await asgiref.sync_to_async(dynakv.session_scope()(kv.put))(key, b"own scope")

    asyncio.run(view())
    assert stored(kv, key) == [b"own scope"]


def test_celery_can_still_check_the_arguments_of_a_scoped_task():
    assert inspect.getfullargspec(dynakv.session_scope()(lambda a, b: 0)).args == ["a", "b"]


def test_jobs_of_one_thread_with_copies_of_a_scope_are_separate(kv, key):
    def write(value):
        kv.put(key, b"draft")
        kv.put(key, value)

    with ThreadPoolExecutor(1) as pool, dynakv.session_scope():
        for value in b"a", b"b":
            pool.submit(contextvars.copy_context().run, write, value).result()
    assert stored(kv, key) == [b"a", b"b"]


def test_jobs_that_a_job_starts_on_its_own_thread_are_separate(kv, key):
    def start():
        kv.get(key)
        return [pool.submit(contextvars.copy_context().run, kv.put, key, it) for it in (b"a", b"b")]

    kv.put(key, b"old")
    with ThreadPoolExecutor(1) as pool, dynakv.session_scope():
        for job in pool.submit(contextvars.copy_context().run, start).result():
            job.result()
    assert stored(kv, key) == [b"a", b"b", b"old"]


def test_the_callbacks_of_a_loop_are_separate(kv, key):
    async def main():
        loop = asyncio.get_running_loop()
        kv.put(key, b"main")
        for value in b"a", b"b":
            loop.call_soon(kv.put, key, value)
        loop.call_soon((ended := asyncio.Event()).set)
        await ended.wait()

    with dynakv.session_scope():
        asyncio.run(main())
    assert stored(kv, key) == [b"a", b"b", b"main"]


def test_the_greenlets_of_a_job_are_separate(kv, key):
    run, greenlet = runner("asgiref"), pytest.importorskip("greenlet")

    def job():
        for value in b"a", b"b":
            greenlet.greenlet(contextvars.copy_context().run).switch(kv.put, key, value)

    with dynakv.session_scope():
        asyncio.run(run(job))
    assert stored(kv, key) == [b"a", b"b"]


def test_fastapi_has_one_session_for_each_request(kv, key):
    fastapi, httpx = pytest.importorskip("fastapi"), pytest.importorskip("httpx")
    app = fastapi.FastAPI()
    app.add_middleware(ASGIMiddleware)

    @app.put("/blind/{value}")
    async def blind(value: str):
        kv.put(key, value.encode())

    @app.put("/merge", dependencies=[fastapi.Depends(lambda: kv.get(key))])
    def merge():
        kv.put(key, b"merged")

    @app.delete("/")
    def delete():
        kv.delete(key)

    async def main():
        async with httpx.AsyncClient(
            transport=httpx.ASGITransport(app), base_url="http://t"
        ) as web:
            await web.put("/blind/a")
            await web.put("/blind/b")
            assert stored(kv, key) == [b"a", b"b"]
            await web.put("/merge")
            assert stored(kv, key) == [b"merged"]
            await web.put("/blind/c")
            await web.delete("/")
            assert stored(kv, key) == []

    asyncio.run(main())


def test_a_wsgi_scope_lasts_until_its_response_is_closed(kv, key):
    def app(environ, _):
        def body():
            try:
                kv.put(key, b"streaming")
                yield b""
            finally:
                kv.put(key, environ["value"])

        kv.put(key, b"draft")
        return body()

    first, second = (WSGIMiddleware(app)({"value": value}, None) for value in (b"a", b"b"))
    assert next(iter(first)) == b""
    assert list(second) == [b""]
    first.close()
    assert stored(kv, key) == [b"a", b"b"]


@pytest.mark.parametrize("body", [[b"whole"], FileWrapper(io.BytesIO())])
def test_a_wsgi_server_still_recognizes_lists_and_files(body):
    assert WSGIMiddleware(lambda *_: body)({"wsgi.file_wrapper": FileWrapper}, None) is body


def test_a_scope_that_would_have_no_effect_is_refused():
    with pytest.raises(TypeError, match=r"write @session_scope\(\)"):
        dynakv.session_scope(print)
    with pytest.raises(TypeError, match="generator"):
        dynakv.session_scope()(lambda: (yield))
    scope = dynakv.session_scope()
    contextvars.copy_context().run(scope.__enter__)
    with pytest.raises(dynakv.ConfigError, match="in use"):
        scope.__enter__()
    with pytest.raises(dynakv.ConfigError, match="middleware"):
        scope.__exit__(None, None, None)
