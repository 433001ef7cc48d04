"""Clients in forked children, also after a fork that Python does not see."""

import textwrap

import pytest

PROGRAM = """
import asyncio, ctypes, os, sys, threading, warnings, dynakv
warnings.simplefilter("ignore", DeprecationWarning)  # of forks beside threads
cluster = dynakv.LocalCluster(3, storage="memory", buckets={{"s": {{"conflict": "strong"}}}})
kv = cluster.client()

def in_child(work):
    if (child := {fork}()) == 0:
        work()
        sys.exit(7)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7

def fails(use, kind=dynakv.ForkedError):
    try:
        use()
    except kind:
        return True
"""


@pytest.fixture(params=["os.fork", "ctypes.PyDLL(None).fork"])
def run(request, run_python):
    def run_program(text):
        done = run_python(PROGRAM.format(fork=request.param) + textwrap.dedent(text))
        assert (done.returncode, done.stderr) == (0, "")

    return run_program


def test_a_child_has_new_sessions_and_ids_and_its_parent_goes_on(run):
    run("""
        session, counter = kv.session(), kv.bucket("s").counter("c")

        def write(value, then=None):
            kv.put("implicit", value), session.put("explicit", value), counter.add()
            if then:
                in_child(lambda: write(then))
                kv.close()

        write(b"draft")
        in_child(lambda: write(b"child", b"grandchild"))
        write(b"parent")
        for key in "implicit", "explicit":
            assert sorted(kv.get(key).values) == [b"child", b"grandchild", b"parent"]
        assert counter.get() == 4
        assert kv._connection.native.counters()["disconnects"] == 0
    """)


def test_locks_watches_and_nodes_stay_with_the_parent(run):
    run("""
        lock, watch, closed = kv.bucket("s").lock("l").acquire(), kv.watch("k"), cluster.client()
        next(watch)
        closed.close()

        def work():
            kv.put("k", b"v")
            assert all(map(fails, [lock.release, lock.acquire, watch.__next__, cluster.layout]))
            assert fails(lambda: closed.get("k"), dynakv.ClosedError)
            assert fails(kv.bucket("s").lock("l", wait=0).acquire, dynakv.LockTimeout)

        in_child(work)
        assert next(watch).value == b"v"
        lock.release()
    """)


def test_an_async_client_moves_to_the_loop_of_the_child(run):
    run("""
        loop = asyncio.new_event_loop()
        client = loop.run_until_complete(cluster.client_async())
        loop.run_until_complete(loop.shutdown_default_executor())
        warnings.simplefilter("ignore", ResourceWarning)  # a child leaves that loop open
        in_child(lambda: None)
        in_child(lambda: asyncio.run(client.put("k", b"v")))
        assert loop.run_until_complete(client.get_value("k")) == b"v"
    """)


def test_a_node_restarts_while_a_child_holds_its_sockets(run_python):
    done = run_python("""
import os, socket, warnings, dynakv
warnings.simplefilter("ignore", DeprecationWarning)
with dynakv.LocalCluster(1, resp=True) as cluster:
    host, _, port = cluster.resp_addresses[0].rpartition(":")
    with socket.create_connection((host, int(port)), timeout=30) as connection:
        connection.sendall(b"PING\\r\\n")
        assert connection.recv(64) == b"+PONG\\r\\n"
        held, release = os.pipe()
        if (child := os.fork()) == 0:
            os.close(release)
            os._exit(len(os.read(held, 1)))
        cluster.kill(0)
        assert connection.recv(1) == b""
    cluster.restart(0)
    os.close(release)
    os.waitpid(child, 0)
""")
    assert (done.returncode, done.stderr) == (0, "")
