"""A pytest plugin for testing applications that use DynaKV. pytest loads it automatically.

- ``dynakv_cluster`` is a new `dynakv.LocalCluster` of three in-memory nodes, whose data survives
  ``kill`` and ``restart``.
- ``dynakv_client`` is a client of that cluster, and ``dynakv_async_client`` one for an async test.
- ``dynakv_bucket`` is an empty bucket in a cluster shared by the whole test session, which makes it
  very cheap. With pytest-xdist, each worker has its own cluster.
- ``dynakv_strong_bucket`` is the same with ``conflict="strong"``, for locks and transactions.
- ``dynakv_sim`` is a `dynakv.Simulation`, with virtual time and fault injection.
- ``dynakv_async_sim`` is the same for an async test, which the plugin runs in `Simulation.run`.

The ``dynakv`` marker sets the arguments of the cluster or simulation::

    @pytest.mark.dynakv(nodes=5, n=3, w="quorum")
    def test_something(dynakv_sim): ...

A test inherits the seeds and faults of its class's and module's markers, unless it sets its own.
Only the closest marker describes the cluster.

The marker's ``seeds=50`` repeats a test with 50 seeds; ``--dynakv-seeds`` overrides that number.
``faults=True``, or a list of kinds, calls `Simulation.start_faults`. An async test also takes
``inline_threads`` and ``run_timeout``, for `Simulation.run`.

A simulation's seed comes from ``--dynakv-seed`` or, failing that, the marker's ``seed=``. Otherwise
it is derived from the test's ID, so every run is identical. ``--dynakv-seed=random`` picks a new
seed for each test. A failing test prints its seed, the command that replays it, and a timeline of
its last operations and faults.

The plugin is a separate package because pytest imports it on every run. DynaKV and its native
module are loaded only when a fixture is used.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import functools
import inspect
import os
import random
import secrets
import unittest
import warnings
import zlib
from collections.abc import Callable, Generator, Iterator, Mapping
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    import dynakv
    import dynakv.sim

__all__ = [
    "dynakv_async_client",
    "dynakv_async_sim",
    "dynakv_bucket",
    "dynakv_client",
    "dynakv_cluster",
    "dynakv_seed",
    "dynakv_shared",
    "dynakv_sim",
    "dynakv_strong_bucket",
]

_SHOWN_EVENTS = 10  # of the trace, when a test fails

# Of the marker, beside the arguments of the cluster and the simulation.
_RUN_ARGUMENTS = {"seeds", "faults", "inline_threads", "run_timeout"}
_SEEDS_MAX = 1_000_000

_FUNCTION = pytest.StashKey[Callable[..., object]]()
_SEED = pytest.StashKey[int]()
_SIMULATION = pytest.StashKey["dynakv.Simulation"]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add --dynakv-seed and --dynakv-seeds."""
    parser.getgroup("dynakv").addoption(
        "--dynakv-seed",
        metavar="S",
        type=_seed_option,
        help="seed for the dynakv_sim fixture, or 'random'; default: derived from the test ID",
    )
    parser.getgroup("dynakv").addoption(
        "--dynakv-seeds",
        metavar="N",
        type=int,
        help="number of seeds for each test whose dynakv marker has seeds=",
    )


def pytest_configure(config: pytest.Config) -> None:
    """Register the ``dynakv`` marker."""
    config.addinivalue_line(
        "markers",
        "dynakv(**arguments): keyword arguments for this test's dynakv.LocalCluster or "
        "dynakv.Simulation",
    )


def _seed_option(text: str) -> int | str:
    if text == "random" or (text.isdecimal() and int(text) < 2**64):
        return text if text == "random" else int(text)
    raise argparse.ArgumentTypeError(f"{text!r} is not a valid seed; use 0 to 2**64-1, or random")


@pytest.fixture
def dynakv_cluster(request: pytest.FixtureRequest) -> Iterator[dynakv.LocalCluster]:
    """Yield a new cluster for this test, configured by the ``dynakv`` marker."""
    from dynakv._local.cluster import FixtureCluster

    given, _ = _arguments(request.node)
    with FixtureCluster(**given) as cluster:
        yield cluster


@pytest.fixture
def dynakv_client(dynakv_cluster: dynakv.LocalCluster) -> Iterator[dynakv.Client]:
    """Yield a client of ``dynakv_cluster``."""
    with dynakv_cluster.client() as client:
        yield client


@pytest.fixture
def dynakv_async_client(dynakv_cluster: dynakv.LocalCluster) -> Iterator[dynakv.AsyncClient]:
    """Yield an asyncio client of ``dynakv_cluster``, for the event loop that first uses it."""
    from dynakv._client.async_client import unbound_client

    with dynakv_cluster.client() as blocking:
        client = unbound_client(blocking)
        yield client
        client._close_at_exit()


@pytest.fixture(scope="session")
def dynakv_shared() -> Iterator[dynakv.Client]:
    """Yield a client of the cluster shared by the whole test session."""
    import dynakv

    with dynakv.LocalCluster(3, storage="memory") as cluster, cluster.client() as client:
        yield client


@pytest.fixture
def dynakv_bucket(
    request: pytest.FixtureRequest, dynakv_shared: dynakv.Client
) -> dynakv.Bucket[bytes]:
    """Return a new, empty bucket in the shared cluster."""
    return dynakv_shared.bucket(f"{request.node.name[:60]}-{secrets.token_hex(8)}")


@pytest.fixture
def dynakv_strong_bucket(
    request: pytest.FixtureRequest, dynakv_shared: dynakv.Client
) -> Iterator[dynakv.Bucket[bytes]]:
    """Yield a new, empty strong bucket in the shared cluster, and drop it afterwards.

    It is a single partition if the ``dynakv`` marker has ``single_partition=True``.
    """
    is_single = _marked(request.node).get("single_partition", False)
    name = f"strong-{secrets.token_hex(8)}"
    dynakv_shared.admin.create_bucket(name, conflict="strong", single_partition=is_single)
    yield dynakv_shared.bucket(name)
    dynakv_shared.admin.drop_bucket(name)


@pytest.fixture
def dynakv_seed(request: pytest.FixtureRequest) -> int:
    """Return the seed of this test's simulation."""
    if hasattr(request, "param"):
        return int(request.param)
    return _seed_of(request.node, _marked(request.node).get("seed"))


@pytest.fixture
def dynakv_sim(request: pytest.FixtureRequest, dynakv_seed: int) -> Iterator[dynakv.Simulation]:
    """Yield a new simulation for this test, configured by the ``dynakv`` marker."""
    import dynakv

    _, given = _arguments(request.node)
    request.node.stash[_SEED] = dynakv_seed
    simulation = dynakv.Simulation(**{"nodes": 3, **given, "seed": dynakv_seed})
    request.node.stash[_SIMULATION] = simulation
    if (faults := _marked(request.node).get("faults")) is True:
        simulation.start_faults()
    elif faults:
        simulation.start_faults(faults)
    yield simulation
    del request.node.stash[_SIMULATION]  # tests live as long as the whole run


@pytest.fixture
def dynakv_async_sim(
    request: pytest.FixtureRequest, dynakv_sim: dynakv.Simulation
) -> dynakv.Simulation:
    """Return ``dynakv_sim``. An async test that uses this fixture runs in its virtual time."""
    if isinstance(request.instance, unittest.TestCase):
        raise pytest.UsageError(
            "unittest runs its tests itself; use dynakv_sim, and sim.run(main())"
        )
    return dynakv_sim


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Repeat a test for each of the marker's seeds."""
    marked = _marked(metafunc.definition)
    if "seeds" not in marked or "dynakv_seed" not in metafunc.fixturenames:
        return
    config = metafunc.config
    count = marked["seeds"] if (asked := config.getoption("dynakv_seeds")) is None else asked
    if type(count) is not int or not 1 <= count <= _SEEDS_MAX:
        raise pytest.UsageError(f"seeds is {count!r}; use a number from 1 to {_SEEDS_MAX:,}")
    first = config.getoption("dynakv_seed")
    if first == "random":  # the workers of pytest-xdist must collect the same tests
        run = getattr(config, "workerinput", {}).get("testrunuid") or secrets.token_hex()
        first = zlib.crc32(run.encode())
    elif first is None:
        first = marked.get("seed", 1)
    elif asked is None:
        count = 1
    seeds = range(first, first + count)
    metafunc.parametrize("dynakv_seed", seeds, indirect=True, ids="seed{}".format)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, Any, None]:
    """Note the test function before pytest-asyncio wraps it."""
    if isinstance(item, pytest.Function) and "dynakv_async_sim" in item.fixturenames:
        item.stash[_FUNCTION] = getattr(*_place_of_function(item))
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, Any, None]:
    """Run an async test of a simulation in virtual time, whichever plugin has claimed it."""
    with pytest.MonkeyPatch.context() as patch:
        if _FUNCTION in pyfuncitem.stash:
            patch.setattr(*_place_of_function(pyfuncitem), _in_virtual_time(pyfuncitem))
        elif _needs_an_event_loop(pyfuncitem):
            test = pyfuncitem.obj
            patch.setattr(pyfuncitem, "obj", lambda **given: asyncio.run(test(**given)))
        yield


def _place_of_function(item: pytest.Function) -> tuple[object, str]:
    """Hypothesis calls the test function from a wrapper of its own."""
    hypothesis = getattr(item.obj, "hypothesis", None)
    return (item, "obj") if hypothesis is None else (hypothesis, "inner_test")


def _in_virtual_time(item: pytest.Item) -> Callable[..., object]:
    test, simulation, marked = item.stash[_FUNCTION], item.stash[_SIMULATION], _marked(item)
    options = {"inline_threads": marked.get("inline_threads", False)}
    if "run_timeout" in marked:
        from dynakv._common.arguments import LIFETIME_MAX_S, as_seconds

        options["timeout"] = as_seconds("run_timeout", marked["run_timeout"], most=LIFETIME_MAX_S)

    @functools.wraps(test)
    def call(*arguments: Any, **given: Any) -> object:
        result = test(*arguments, **given)
        return simulation.run(result, **options) if asyncio.iscoroutine(result) else result

    return call


def _needs_an_event_loop(item: pytest.Function) -> bool:
    """Whether this is an async test of a real cluster that no other plugin runs."""
    return (
        "dynakv_async_client" in item.fixturenames
        and "anyio_backend" not in item.fixturenames
        and inspect.iscoroutinefunction(item.obj)
    )


def _marked(item: pytest.Item) -> Mapping[str, Any]:
    """Return the closest marker's arguments, and those that it inherits.

    The arguments of a cluster depend on each other: an inherited n=5 would contradict nodes=3.
    """
    marked: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers("dynakv"))):
        inherited = {name: marked[name] for name in marked.keys() & {"seed", *_RUN_ARGUMENTS}}
        marked = {**inherited, **marker.kwargs}
    return marked


def _seed_of(item: pytest.Item, marked: int | None) -> int:
    asked: int | str | None = item.config.getoption("dynakv_seed")
    if asked == "random":
        return random.SystemRandom().randrange(2**32)
    if isinstance(asked, int):
        return asked
    return zlib.crc32(item.nodeid.encode()) if marked is None else marked


def _arguments(item: pytest.Item) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the markers' arguments for the cluster, and those for the simulation.

    Only the closest marker must fit the test's fixtures, because the others also serve other tests.
    """
    marker = item.get_closest_marker("dynakv")
    if marker is None:
        return {}, {}
    if marker.args:
        raise pytest.UsageError(
            f"{item.nodeid}: the dynakv marker takes only keyword arguments, such as nodes=5, n=3"
        )
    import dataclasses

    import dynakv

    of_config = {field.name for field in dataclasses.fields(dynakv.NodeConfig)}
    of_cluster = _keywords(inspect.signature(dynakv.LocalCluster)) | of_config
    of_simulation = _keywords(inspect.signature(dynakv.Simulation))
    unknown = marker.kwargs.keys() - of_cluster - of_simulation - {"single_partition"}
    if "dynakv_sim" in getattr(item, "fixturenames", ()):
        unknown -= _RUN_ARGUMENTS
    elif unused := unknown & _RUN_ARGUMENTS:
        raise pytest.UsageError(
            f"{item.nodeid}: {', '.join(sorted(unused))} in the dynakv marker needs the fixture "
            "dynakv_sim or dynakv_async_sim"
        )
    if unknown:
        raise pytest.UsageError(
            f"{item.nodeid}: the dynakv marker does not accept {', '.join(sorted(unknown))}; use "
            "arguments of dynakv.LocalCluster or dynakv.Simulation"
        )
    given = {name for each in item.iter_markers("dynakv") for name in each.kwargs}
    if ignored := sorted(given - _marked(item).keys()):
        warnings.warn(
            f"this test ignores {', '.join(ignored)} of an outer dynakv marker; state all "
            "arguments of the cluster in its closest marker",
            dynakv.UsageWarning,
            stacklevel=1,
        )
    return (
        {name: value for name, value in _marked(item).items() if name in of_cluster},
        {name: value for name, value in _marked(item).items() if name in of_simulation},
    )


def _keywords(signature: Any) -> set[str]:
    return {name for name, each in signature.parameters.items() if each.kind != each.VAR_KEYWORD}


@pytest.hookimpl(hookwrapper=True)  # the form that older versions of pytest take, too
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Add the simulation's seed and timeline to the report of a failed test."""
    outcome = yield
    report = outcome.get_result()
    if report.failed and _SEED in item.stash:
        seed = item.stash[_SEED]
        lines = [f"seed {seed}"]
        simulation = item.stash.get(_SIMULATION, None)
        if simulation is not None:
            from dynakv import viz

            lines[0] += f", {simulation.now:.6f} virtual seconds, hash {simulation.trace_hash:016x}"
            lines += [_line(event) for event in simulation.trace[-_SHOWN_EVENTS:]]
            lines += ["", viz.timeline(simulation).text()]
        lines += _replay(item, seed)
        report.sections.append(("dynakv simulation", "\n".join(lines)))


def _replay(item: pytest.Item, seed: int) -> list[str]:
    from dynakv._system.machine import shell_command

    file = str(item.path)
    with contextlib.suppress(ValueError):  # on Windows, it may be on another drive
        file = os.path.relpath(file, item.config.invocation_params.dir)
    words = ["pytest", f"{file}::{item.nodeid.partition('::')[2]}", f"--dynakv-seed={seed}"]
    hash_seed = os.environ.get("PYTHONHASHSEED", "")
    is_fixed = hash_seed.isdecimal()
    command = shell_command(words, PYTHONHASHSEED=hash_seed if is_fixed else "0")
    caveat = (
        "PYTHONHASHSEED was not set, so sets of str or bytes may have another order in a replay."
    )
    return [f"replay: {command}"] if is_fixed else [caveat, f"replay: {command}"]


def _line(event: dynakv.sim.SimEvent) -> str:
    words = (event.kind, event.host, event.peer, event.detail)
    return f"  {event.at:.6f}  " + " ".join(word for word in words if word)
