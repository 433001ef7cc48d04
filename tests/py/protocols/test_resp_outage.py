"""Workers of job queues outlive a database that has lost its majority."""

from contextlib import ExitStack

import pytest

from tests.resp_client import RespClient, plain


def begin_outage(cluster, others, *connections):
    """Return when the node has closed these connections. It keeps later ones for a while."""
    for index in others:
        cluster.kill(index)
    for connection in connections:
        with pytest.raises(ConnectionError):
            connection.read()


@pytest.mark.slow
@pytest.mark.extended
def test_a_worker_gets_no_error_reply_and_other_clients_do(failover, wait_until):
    cluster, proposer = failover.cluster, failover.proposer()
    address, others = cluster.resp_addresses[proposer], {0, 1, 2} - {proposer}
    with ExitStack() as stack:

        def connect(host=None):
            return stack.enter_context(RespClient(address, timeout=60, source=host))

        worker = connect()
        assert worker.value("BRPOP", "other", 0.01) is None
        begin_outage(cluster, others, worker)
        timed, reader, idle, reconnected = (connect() for _ in range(4))
        ordinary, plain_reader = connect("127.0.0.2"), connect("127.0.0.2")
        timed.send("BZPOPMIN", "scored", 1)
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "events", "$")
        idle.send("HSET", "heartbeat", "at", 1)
        ordinary.send("SET", "k", "v")
        plain_reader.send("XREAD", "STREAMS", "events", 0)
        reconnected.socket.sendall(b"MULTI\r\nHSET heartbeat at 2\r\nEXEC\r\n")
        assert [plain(reconnected.read()), plain(reconnected.read())] == [b"OK", b"QUEUED"]
        for each in (idle, timed, reader, reconnected):
            with pytest.raises(ConnectionError):
                each.read()
        for each in (ordinary, plain_reader):
            assert each.read()[1].startswith(b"TRYAGAIN")
        with pytest.raises(ConnectionError):
            connect()("BLPOP", "jobs", 0)  # the outage lasts, so it should try another node
        cluster.nodes[others.pop()].start()
        ordinary = connect("127.0.0.2")
        wait_until(lambda: ordinary("RPUSH", "jobs", "job")[0] == ":", timeout_s=60)
        assert ordinary.value("EXISTS", "heartbeat", "k") == 0


@pytest.mark.thorough
def test_a_wait_outlasts_the_time_after_which_other_commands_fail(failover, wait_until):
    cluster, proposer = failover.cluster, failover.proposer()
    address, others = cluster.resp_addresses[proposer], {0, 1, 2} - {proposer}
    with RespClient(address, timeout=60) as earlier:
        begin_outage(cluster, others, earlier)
    with RespClient(address, timeout=60) as endless, RespClient(address, timeout=60) as timed:
        endless.send("BLPOP", "jobs", 0)
        with pytest.raises(ConnectionError):
            timed("BLPOP", "jobs", 1)
        cluster.nodes[others.pop()].start()
        with RespClient(address, timeout=60, source="127.0.0.2") as producer:
            wait_until(lambda: producer("RPUSH", "jobs", "job")[0] == ":", timeout_s=60)
        assert plain(endless.read()) == [b"jobs", b"job"]


@pytest.mark.slow
@pytest.mark.extended
@pytest.mark.parametrize(
    ("commands", "is_repeatable"),
    [
        (["INCR n"], False),
        (["ZADD z INCR 1 m"], False),
        (["MULTI", "HSET h at 1", "RPUSH jobs job", "EXEC"], False),
        (["MULTI", "HSET h at 1", "EXPIRE h 60", "EXEC"], True),
    ],
)
def test_a_worker_is_not_led_to_apply_a_write_twice(failover, commands, is_repeatable):
    cluster, proposer = failover.cluster, failover.proposer()
    with RespClient(cluster.resp_addresses[proposer], timeout=60) as worker:
        assert worker.value("BRPOP", "other", 0.01) is None
        *queued, last = (command.split() for command in commands)
        for words in queued:
            worker.value(*words)
        for index in {0, 1, 2} - {proposer}:
            cluster.pause(index)
        if is_repeatable:
            with pytest.raises(ConnectionError):
                worker(*last)
        else:
            assert worker(*last)[1].startswith(b"INDOUBT")
