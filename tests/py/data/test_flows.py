"""Who is one flow: threads, tasks, and somebody at a prompt, whatever runs what they type."""

from __future__ import annotations

import ast
import asyncio
import textwrap
import unittest
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from typing import Any
from unittest import mock

import dynakv
import pytest

from tests.py.data.tracers import TRACERS, tracing

CELLS = [
    """
    import asyncio
    import dynakv
    cluster = dynakv.LocalCluster(1, storage="memory", n=1)
    kv = cluster.client()
    kv.put("k", b"1")
    """,
    'kv.put("k", b"2")',
    'assert kv.get("k").values == [b"2"], kv.get("k")',
    """
    over = await cluster.client_async()
    await over.put("a", b"1")
    """,
    'await over.put("a", b"2")',
    'assert (await over.get("a")).values == [b"2"]',
    """
    async def write(value):
        kv.put("t", value)

    await asyncio.gather(*(asyncio.create_task(write(each)) for each in (b"x", b"y")))
    assert sorted(kv.get("t").values) == [b"x", b"y"], kv.get("t")
    """,
    """
    await over.aclose()
    cluster.stop()
    """,
]


@pytest.mark.slow
def test_the_cells_of_a_notebook_are_one_flow() -> None:
    import nbformat
    from nbclient import NotebookClient

    notebook = nbformat.v4.new_notebook()
    notebook.cells = [nbformat.v4.new_code_cell(textwrap.dedent(cell)) for cell in CELLS]
    NotebookClient(notebook, timeout=60, kernel_name="python3").execute()


@pytest.fixture(params=TRACERS)
def tracer(request: pytest.FixtureRequest) -> Iterator[None]:
    with tracing(request.param):
        yield


def run_as(module: str, do: Callable[[], object]) -> None:
    """Run a function in a task whose coroutine is of that module, and which a loop has started."""
    space: dict[str, Any] = {"__name__": module}
    exec("async def run(do):\n    do()", space)
    run_in_loop(space["run"](do))


def run_in_loop(coroutine: Coroutine[Any, Any, None]) -> None:
    async def main() -> None:
        await asyncio.create_task(coroutine)

    asyncio.run(main())


@pytest.mark.parametrize("prompt", ["ipykernel.ipkernel", "IPython.core.interactiveshell"])
@pytest.mark.usefixtures("tracer")
def test_tasks_of_a_prompt_are_its_thread(kv: dynakv.Client, key: str, prompt: str) -> None:
    run_as(prompt, lambda: kv.put(key, b"1"))
    run_as(prompt, lambda: kv.put(key, b"2"))
    kv.put(key, b"3")
    assert kv.get(key).values == [b"3"]


@pytest.mark.usefixtures("tracer")
def test_other_tasks_are_not(kv: dynakv.Client, key: str) -> None:
    run_as("ipykernels", lambda: kv.put(key, b"1"))
    run_as(__name__, lambda: kv.put(key, b"2"))
    assert sorted(kv.get(key).values) == [b"1", b"2"]


@pytest.mark.usefixtures("tracer")
def test_lines_that_await_at_a_prompt_are_its_thread(kv: dynakv.Client, key: str) -> None:
    async def put(value: bytes) -> None:
        kv.put(key, value)

    def line(text: str) -> Coroutine[Any, Any, None]:
        code = compile(text, "<console>", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        made: Coroutine[Any, Any, None] = eval(code, {"put": put, "asyncio": asyncio})
        return made

    run_in_loop(line("await put(b'1')"))
    run_in_loop(line("await put(b'2')"))
    assert kv.get(key).values == [b"2"]
    run_in_loop(line("await asyncio.create_task(put(b'3'))"))
    assert sorted(kv.get(key).values) == [b"2", b"3"]


@pytest.mark.usefixtures("tracer")
def test_what_a_thread_runs_one_after_another_is_one_flow(kv: dynakv.Client, key: str) -> None:
    async def put(value: bytes) -> None:
        kv.put(key, value)

    kv.put(key, b"1")
    asyncio.run(put(b"2"))
    asyncio.run(put(b"3"))
    kv.put(key, b"4")
    assert kv.get(key).values == [b"4"]


@pytest.mark.usefixtures("tracer")
def test_set_up_and_test_are_one_flow(cluster: dynakv.LocalCluster, key: str) -> None:
    class Case(unittest.IsolatedAsyncioTestCase):
        async def asyncSetUp(self) -> None:
            self.kv = await cluster.client_async()
            await self.kv.put(key, b"1")

        async def test(self) -> None:
            await self.kv.put(key, b"2")
            assert (await self.kv.get(key)).values == [b"2"]

        async def asyncTearDown(self) -> None:
            await self.kv.aclose()

    outcome = unittest.TestResult()
    Case("test").run(outcome)
    assert outcome.testsRun == 1
    assert not outcome.errors + outcome.failures


async def gathered(verb: Awaitable[Any]) -> Any:
    return (await asyncio.gather(verb))[0]


Awaited = Awaitable[Any]
WRAPPERS: dict[str, Callable[[Awaited], Awaited]] = {
    "wait_for": lambda verb: asyncio.wait_for(verb, 20),
    "shield": asyncio.shield,
    "gather": gathered,
    "create_task": lambda verb: asyncio.create_task(verb),  # type: ignore[arg-type]
    "itself": lambda verb: verb,
}


@pytest.mark.parametrize("wrapper", WRAPPERS)
def test_a_verb_belongs_to_the_flow_that_calls_it(
    cluster: dynakv.LocalCluster, key: str, wrapper: str
) -> None:
    wrapped = WRAPPERS[wrapper]

    async def flow(kv: dynakv.AsyncClient, name: str) -> None:
        await wrapped(kv.put(name, b"1"))
        await wrapped(kv.put(name, b"2"))
        await wrapped(kv.put_many({name: b"3"}))
        await wrapped(kv.update(name, lambda old: (old or b"") + b"!"))
        assert (await wrapped(kv.get(name))).values == [b"3!"]
        assert await wrapped(kv.get_value(name)) == b"3!"
        await wrapped(kv.delete(name))
        assert not (await wrapped(kv.get_many([name])))[name.encode()].exists

    async def main() -> None:
        async with await cluster.client_async() as kv:
            await flow(kv, key)  # in the task that the thread waits for
            await asyncio.create_task(flow(kv, key + "t"))  # in another

    asyncio.run(main())


def test_tasks_of_ones_own_coroutines_are_flows(cluster: dynakv.LocalCluster, key: str) -> None:
    async def main() -> None:
        async def write(value: bytes) -> None:
            await kv.put(key, value)

        async with await cluster.client_async() as kv:
            await asyncio.gather(write(b"1"), write(b"2"))
            await kv.put(key, b"3")
            assert sorted((await kv.get(key)).values) == [b"1", b"2", b"3"]

    asyncio.run(main())


def test_mocks_of_an_async_client_are_async() -> None:
    double = mock.create_autospec(dynakv.AsyncClient, instance=True)
    for name in ("get", "get_value", "put", "delete", "update", "get_many", "put_many"):
        assert asyncio.iscoroutinefunction(getattr(double, name)), name
