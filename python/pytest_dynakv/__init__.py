"""A pytest plugin for testing applications that use DynaKV. pytest loads it automatically.

- ``dynakv_cluster`` is a new `dynakv.LocalCluster` of three in-memory nodes.
- ``dynakv_client`` is a client of that cluster.
- ``dynakv_bucket`` is an empty bucket in a cluster shared by the whole test session, which makes it
  very cheap. With pytest-xdist, each worker has its own cluster.
- ``dynakv_strong_bucket`` is the same with ``conflict="strong"``, for locks and transactions.
- ``dynakv_sim`` is a `dynakv.Simulation`, with virtual time and fault injection.

The ``dynakv`` marker sets the arguments of the cluster or simulation::

    @pytest.mark.dynakv(nodes=5, n=3, w="quorum")
    def test_something(dynakv_sim): ...

A simulation's seed comes from ``--dynakv-seed`` or, failing that, the marker's ``seed=``. Otherwise
it is derived from the test's ID, so every run is identical. ``--dynakv-seed=random`` picks a new
seed for each test. A failing test prints its seed, the command that replays it, and a timeline of
its operations and faults.

The plugin is a separate package because pytest imports it on every run. DynaKV and its native
module are loaded only when a fixture is used.
"""

from __future__ import annotations

import argparse
import random
import secrets
import shlex
import zlib
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    import dynakv
    import dynakv.sim

__all__ = [
    "dynakv_bucket",
    "dynakv_client",
    "dynakv_cluster",
    "dynakv_shared",
    "dynakv_sim",
    "dynakv_strong_bucket",
]

_SHOWN_EVENTS = 10  # of the trace, when a test fails

_SEED = pytest.StashKey[int]()
_SIMULATION = pytest.StashKey["dynakv.Simulation"]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add --dynakv-seed."""
    parser.getgroup("dynakv").addoption(
        "--dynakv-seed",
        metavar="S",
        type=_seed_option,
        help="seed for the dynakv_sim fixture, or 'random'; default: derived from the test ID",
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
    import dynakv

    given, _ = _arguments(request.node)
    with dynakv.LocalCluster(**{"nodes": 3, "storage": "memory", **given}) as cluster:
        yield cluster


@pytest.fixture
def dynakv_client(dynakv_cluster: dynakv.LocalCluster) -> Iterator[dynakv.Client]:
    """Yield a client of ``dynakv_cluster``."""
    with dynakv_cluster.client() as client:
        yield client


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
    marker = request.node.get_closest_marker("dynakv")
    is_single = marker is not None and marker.kwargs.get("single_partition", False)
    name = f"strong-{secrets.token_hex(8)}"
    dynakv_shared.admin.create_bucket(name, conflict="strong", single_partition=is_single)
    yield dynakv_shared.bucket(name)
    dynakv_shared.admin.drop_bucket(name)


@pytest.fixture
def dynakv_sim(request: pytest.FixtureRequest) -> Iterator[dynakv.Simulation]:
    """Yield a new simulation for this test, configured by the ``dynakv`` marker."""
    import dynakv

    _, given = _arguments(request.node)
    seed = _seed_of(request.node, given.pop("seed", None))
    request.node.stash[_SEED] = seed
    simulation = dynakv.Simulation(**{"nodes": 3, **given, "seed": seed})
    request.node.stash[_SIMULATION] = simulation
    yield simulation
    del request.node.stash[_SIMULATION]  # tests live as long as the whole run


def _seed_of(item: pytest.Item, marked: int | None) -> int:
    asked: int | str | None = item.config.getoption("dynakv_seed")
    if asked == "random":
        return random.SystemRandom().randrange(2**32)
    if isinstance(asked, int):
        return asked
    return zlib.crc32(item.nodeid.encode()) if marked is None else marked


def _arguments(item: pytest.Item) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return what the marker says to the cluster, and what to the simulation."""
    marker = item.get_closest_marker("dynakv")
    if marker is None:
        return {}, {}
    if marker.args:
        raise pytest.UsageError(
            f"{item.nodeid}: the dynakv marker takes only keyword arguments, such as nodes=5, n=3"
        )
    import dataclasses
    import inspect

    import dynakv

    of_config = {field.name for field in dataclasses.fields(dynakv.NodeConfig)}
    of_cluster = _keywords(inspect.signature(dynakv.LocalCluster)) | of_config
    of_simulation = _keywords(inspect.signature(dynakv.Simulation))
    unknown = marker.kwargs.keys() - of_cluster - of_simulation - {"single_partition"}
    if unknown:
        raise pytest.UsageError(
            f"{item.nodeid}: the dynakv marker does not accept {', '.join(sorted(unknown))}; use "
            "arguments of dynakv.LocalCluster or dynakv.Simulation"
        )
    return (
        {name: value for name, value in marker.kwargs.items() if name in of_cluster},
        {name: value for name, value in marker.kwargs.items() if name in of_simulation},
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
        lines.append(f"replay: pytest {shlex.quote(item.nodeid)} --dynakv-seed={seed}")
        report.sections.append(("dynakv simulation", "\n".join(lines)))


def _line(event: dynakv.sim.SimEvent) -> str:
    words = (event.kind, event.host, event.peer, event.detail)
    return f"  {event.at:.6f}  " + " ".join(word for word in words if word)
