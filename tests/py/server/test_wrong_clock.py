"""A served node whose wall clock is set wrong, by libfaketime."""

import time
from pathlib import Path

import pytest

from tests.resp_client import RespClient

NAMES = ("n1", "n2", "n3")
KEYS = [f"key{number}" for number in range(20)]
LIBRARIES = list(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
pytestmark = pytest.mark.skipif(not LIBRARIES, reason="needs libfaketime")


def set_clock(machines, offset_s):
    new = machines.directory / "clock.new"
    new.write_text(f"{offset_s:+}\n")
    new.rename(machines.directory / "clock")


@pytest.mark.thorough
def test_redis_times_and_ttls_follow_the_majority_and_the_clock_is_named(machines):
    for name in NAMES:
        machines.configure(name, NAMES, resp=machines.resp(name), resp_consistency="eventual")
    machines.launch("n1", "n2")
    set_clock(machines, -7200)
    machines.launcher = [
        "env",
        f"LD_PRELOAD={LIBRARIES[0]}",
        f"FAKETIME_TIMESTAMP_FILE={machines.directory / 'clock'}",
        "FAKETIME_NO_CACHE=1",
        "DONT_FAKE_MONOTONIC=1",
    ]
    machines.start("n3")
    machines.wait_until_whole("n1")

    with RespClient(machines.resp("n3")) as redis:
        for offset_s, words in ((-7200, "behind"), (7200, "ahead of")):
            set_clock(machines, offset_s)
            before = time.time()
            times = [redis.value("TIME")[0]]
            for key in KEYS:
                redis.value("SET", f"{words} {key}", "v", "EX", 3600)
                times.append(redis.value("EVAL", "return redis.call('TIME')[1]", 1, key))
            assert all(before - 2 <= int(each) <= time.time() + 2 for each in times)
            machines.wait_for_log("n3", f"clock is 7200 s {words} the cluster's time")
            status = " ".join(machines.run("n1", "status").split())
            assert f"the clock of n3 is 7200 s {words} the cluster's time" in status

        set_clock(machines, 0)
        machines.wait_for_log("n3", "clock agrees with the cluster's time again")
        for key in KEYS:
            assert 3000 < redis.value("TTL", f"behind {key}") <= 3601
            assert 3000 < redis.value("TTL", f"ahead of {key}") <= 3601
    assert "the clock of" not in machines.run("n1", "status")
    assert "clock" not in machines.log("n1").replace(str(machines.directory), "")
