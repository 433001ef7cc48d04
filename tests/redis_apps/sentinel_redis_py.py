"""Sets new keys through the Sentinels in SENTINELS, and prints each acknowledged one."""

import itertools
import os
import threading

import redis

addresses = [each.rpartition(":")[::2] for each in os.environ["SENTINELS"].split()]
sentinel = redis.Sentinel(addresses, sentinel_kwargs={"socket_timeout": 1.5, "retry": None})
client = sentinel.master_for("mymaster", socket_timeout=3, retry=None)
for number in itertools.count():
    threading.Event().wait(0.02)
    try:
        client.set(f"py:{number}", 1)
        print(f"py:{number}", flush=True)
    except redis.RedisError as error:
        print("!", repr(error), flush=True)
