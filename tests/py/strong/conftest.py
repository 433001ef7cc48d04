"""A cluster with strong buckets."""

from contextlib import ExitStack

import dynakv
import pytest

BUCKETS = {
    "strong": {"conflict": "strong"},
    "single": {"conflict": "strong", "single_partition": True},
}


@pytest.fixture(scope="package")
def cluster():
    """Yield four nodes, so that every partition has a node that does not own it."""
    with dynakv.LocalCluster(4, storage="memory", buckets=BUCKETS, http_api=True) as shared:
        yield shared


@pytest.fixture(params=BUCKETS)
def bucket(kv, request):
    return kv.bucket(request.param, codec=dynakv.json_codec)


@pytest.fixture
def new_simulation():
    return lambda nodes=3, **more: dynakv.Simulation(nodes, seed=1, buckets=BUCKETS, **more)


@pytest.fixture
def new_cluster():
    """Return ``new_cluster(size)``, which gives a cluster of its own and a client."""
    with ExitStack() as stack:

        def start(size, **fields):
            fields = {"storage": "memory", "buckets": BUCKETS} | fields
            started = stack.enter_context(dynakv.LocalCluster(size, **fields))
            return started, stack.enter_context(
                started.client(options=dynakv.RequestOptions(timeout=20))
            )

        yield start
