"""Client libraries outlive the node that they are connected to."""

import pytest

from tests import sentinel_clients

pytestmark = [pytest.mark.slow, pytest.mark.extended]


@pytest.mark.parametrize("fault", sentinel_clients.DYNAKV_FAULTS)
def test_each_library_resumes_and_loses_nothing(failover, program, tmp_path, fault):
    program("npm"), program("go"), program("mvn"), program("javac")
    sentinel_clients.install(tmp_path)
    cluster, own = failover.cluster, failover.proposer()
    sentinels = cluster.resp_addresses[own:] + cluster.resp_addresses[:own]
    cause = sentinel_clients.DYNAKV_FAULTS[fault]
    outcomes = sentinel_clients.fail_over(
        tmp_path, sentinels, failover.survivor, lambda: cause(cluster, own), 120
    )
    assert not {name: it for name, it in outcomes.items() if it.pause is None or it.lost}
