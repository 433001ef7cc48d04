"""Workers of job queues outlive a database that has lost its majority."""

from contextlib import ExitStack

import dynakv
import pytest

from tests.resp_client import RespClient, plain


def lacks_majority(kv):
    try:
        kv.bucket("db0").get("k", timeout=0.5)
    except dynakv.DynakvError as error:
        return isinstance(error, dynakv.QuorumUnavailable)
    return False


@pytest.mark.slow
@pytest.mark.extended
def test_a_worker_gets_no_error_reply_and_other_clients_do(failover, wait_until):
    cluster, proposer = failover.cluster, failover.proposer()
    address, others = cluster.resp_addresses[proposer], {0, 1, 2} - {proposer}
    with ExitStack() as stack:

        def connect(host=None):
            return stack.enter_context(RespClient(address, timeout=60, source=host))

        endless, timed, reader, idle = (connect() for _ in range(4))
        ordinary, plain_reader = connect("127.0.0.2"), connect("127.0.0.2")
        assert idle.value("BRPOP", "other", 0.01) is None
        endless.send("BLPOP", "jobs", 0)
        wait_until(lambda: b"blocked_clients:1" in ordinary.value("INFO", "clients"))
        for index in others:
            cluster.kill(index)
        with cluster.client(via=proposer) as kv:
            wait_until(lambda: lacks_majority(kv))
        timed.send("BZPOPMIN", "scored", 1)
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "events", "$")
        idle.send("HSET", "heartbeat", "at", 1)
        ordinary.send("SET", "k", "v")
        plain_reader.send("XREAD", "STREAMS", "events", 0)
        for each in (idle, timed, reader):
            with pytest.raises(ConnectionError):
                each.read()
        for each in (ordinary, plain_reader):
            assert each.read()[1].startswith(b"TRYAGAIN")
        reconnected = connect()
        reconnected.socket.sendall(b"MULTI\r\nHSET heartbeat at 2\r\nEXEC\r\n")
        assert [plain(reconnected.read()), plain(reconnected.read())] == [b"OK", b"QUEUED"]
        with pytest.raises(ConnectionError):
            reconnected.read()
        cluster.nodes[others.pop()].start()
        wait_until(lambda: ordinary("RPUSH", "jobs", "job")[0] == ":", timeout_s=60)
        assert plain(endless.read()) == [b"jobs", b"job"]
        assert ordinary.value("EXISTS", "heartbeat", "k") == 0


@pytest.mark.slow
def test_a_wait_outlasts_the_time_after_which_other_commands_fail(failover, wait_until):
    cluster, proposer = failover.cluster, failover.proposer()
    address, others = cluster.resp_addresses[proposer], {0, 1, 2} - {proposer}
    with RespClient(address, timeout=60) as endless, RespClient(address, timeout=60) as timed:
        for index in others:
            cluster.kill(index)
        with cluster.client(via=proposer) as kv:
            wait_until(lambda: lacks_majority(kv))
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
