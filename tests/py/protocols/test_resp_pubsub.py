"""Publish and subscribe across nodes."""

import socket
from contextlib import ExitStack

import dynakv
import pytest

from tests.resp_client import RespClient, encode, plain, redis_server

CONVERSATION = """
    0 subscribe a b|1 psubscribe a* [ab]|2 publish a 1|<0|<1|<1|<0|<1|2 pubsub numsub a b c
    2 pubsub numpat|2 pubsub channels b*|0 get k|0 ping|0 ping x|0 unsubscribe a|2 publish a 2|<1|<1
    0 ssubscribe a|2 spublish a 3|<0|2 pubsub shardnumsub a|2 pubsub shardchannels|0 sunsubscribe
    0 unsubscribe|0 unsubscribe|0 get k|1 reset|2 publish a 4|0 multi|0 subscribe c|0 exec|2 multi
    2 incr n|2 publish c 5|2 exec|<0|0 punsubscribe x|0 quit
"""


def converse(addresses, protocol):
    """Each step sends a command on a connection, or only reads from it after "<"."""
    with ExitStack() as stack:
        clients = [stack.enter_context(RespClient(each)) for each in addresses[:3]]
        for client in clients:
            client("HELLO", protocol)
        heard = [[], [], []]
        for step in CONVERSATION.replace("\n", "|").split("|"):
            number, *command = step.split() or [""]
            if number:
                client = clients[int(number[-1])]
                heard[int(number[-1])].append(client(*command) if command else client.read())
        # Patterns match in no particular order.
        return heard[0], sorted(heard[1], key=repr), heard[2]


@pytest.mark.slow
@pytest.mark.parametrize("protocol", [2, 3])
def test_a_conversation_across_nodes_equals_one_with_redis(
    served, resp, program, tmp_path, protocol
):
    program("redis-server")
    with redis_server(tmp_path) as address:
        assert converse(served.resp_addresses, protocol) == converse([address] * 3, protocol)


def test_messages_arrive_in_order_and_after_the_writes_before_them(connect_strong):
    publisher, subscriber, reader = connect_strong(0), connect_strong(1), connect_strong(2)
    subscriber.value("SUBSCRIBE", "c")
    publisher.socket.sendall(
        b"".join(encode("SET", "k", i) + encode("PUBLISH", "c", i) for i in range(200))
    )
    for i in range(200):
        assert plain(subscriber.read()) == [b"message", b"c", b"%d" % i]
        assert int(reader.value("GET", "k")) >= i


@pytest.mark.slow
def test_a_subscriber_that_does_not_read_is_disconnected_and_others_go_on(served, resp):
    with (
        RespClient(served.resp_addresses[1]) as slow,
        RespClient(served.resp_addresses[1]) as quick,
    ):
        slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        slow.value("SUBSCRIBE", "big")
        quick.value("SUBSCRIBE", "big")
        message, counts = b"x" * 1_000_000, []
        while len(counts) < 200 and counts[-1:] != [1]:
            counts.append(resp.value("PUBLISH", "big", message))
            assert plain(quick.read())[2] == message
        assert (counts[0], counts[-1]) == (2, 1)


def test_a_subscription_beyond_a_limit_is_refused_whole(resp):
    assert b"1024 bytes" in resp("SUBSCRIBE", "a", "c" * 1025)[1]
    assert b"4,096 distinct patterns" in resp("PSUBSCRIBE", *range(4097))[1]
    assert (resp.value("PUBSUB", "NUMPAT"), resp.value("PUBSUB", "NUMSUB", "a")) == (0, [b"a", 0])


def test_members_that_are_down_or_have_no_redis_port_do_not_stop_a_message():
    with dynakv.LocalCluster(
        3, storage="memory", resp=True, resp_consistency="eventual"
    ) as cluster:
        cluster.add_node(resp="")
        cluster.kill(2)
        with (
            RespClient(cluster.resp_addresses[0]) as one,
            RespClient(cluster.resp_addresses[1]) as two,
        ):
            one.value("SUBSCRIBE", "c")
            assert two.value("PUBLISH", "c", "m") == 1


@pytest.mark.slow
def test_a_message_reaches_a_node_that_is_suspect_but_still_connected(wait_until):
    with (
        dynakv.LocalCluster(
            2, n=2, storage="memory", resp=True, resp_consistency="eventual"
        ) as cluster,
        RespClient(cluster.resp_addresses[0]) as publisher,
        RespClient(cluster.resp_addresses[1]) as subscriber,
    ):
        subscriber.value("SUBSCRIBE", "c")
        cluster.pause(1)
        wait_until(
            lambda: "suspect" in [peer.state for peer in cluster.nodes[0].status().peers],
            timeout_s=60,
        )
        assert publisher.value("PUBLISH", "c", "while suspect") == 0
        cluster.resume(1)
        assert subscriber.read()[1][2] == ("$", b"while suspect")
