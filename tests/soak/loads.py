"""Applications that know what their data must be.

A load's ``step(number)`` is repeated until it succeeds, so each must be safe to repeat.
"""

import time
from random import Random


def element(*name):
    """Return the content that belongs to a name: 100 bytes to 20 KB, mostly small."""
    random = Random(repr(name))
    return random.randbytes(int(100 * 200 ** (random.random() ** 3)))


class Archive:
    """Data that is written once: a list, a hash, a stream and strings, and an ordinary bucket."""

    BATCH = 200

    def __init__(self, redis, bucket):
        self._redis, self._bucket, self._batch_count = redis, bucket, 0

    def _items(self, batch):
        numbers = range(batch * self.BATCH + 1, (batch + 1) * self.BATCH + 1)
        return numbers, {f"archive:{n}": element(n) for n in numbers}

    def fill(self, size):
        while size > 0:
            numbers, items = self._items(self._batch_count)
            with self._redis.pipeline(transaction=False) as pipeline:
                pipeline.mset(items).hset("archive:hash", mapping=items)
                pipeline.rpush("archive:list", *items.values())
                for number, value in zip(numbers, items.values(), strict=True):
                    pipeline.xadd("archive:stream", {"v": value}, id=number)
                pipeline.execute()
            self._bucket.put_many(items)
            size -= 5 * sum(map(len, items.values()))
            self._batch_count += 1

    def delete(self):
        self._redis.delete("archive:hash", "archive:list", "archive:stream")
        for batch in range(self._batch_count):
            keys = list(self._items(batch)[1])
            assert self._redis.delete(*keys) == len(keys)
            self._bucket.delete_many(keys)

    def check(self):
        redis = self._redis
        sizes = redis.hlen("archive:hash"), redis.llen("archive:list"), redis.xlen("archive:stream")
        assert set(sizes) == {self._batch_count * self.BATCH}
        for batch in range(self._batch_count):
            numbers, items = self._items(batch)
            first, last, keys = numbers[0], numbers[-1], list(items)
            found = {
                "strings": redis.mget(keys),
                "hash": redis.hmget("archive:hash", keys),
                "list": redis.lrange("archive:list", first - 1, last - 1),
                "stream": [each[b"v"] for _, each in redis.xrange("archive:stream", first, last)],
                "bucket": [each.value for each in self._bucket.get_many(keys).values()],
            }
            wrong = [kind for kind, values in found.items() if values != list(items.values())]
            assert not wrong, f"elements {first} to {last} differ in {wrong}"


class Leaderboard:
    def __init__(self, redis, size):
        self._redis, self._scores = redis, list(range(size))
        for first in range(0, size, 2000):
            redis.zadd("board", {n: n for n in range(first, min(first + 2000, size))})

    def step(self, number):
        random = Random(number)
        player = random.randrange(len(self._scores))
        score = self._scores[player] = random.uniform(0, len(self._scores))
        self._redis.zadd("board", {player: score})
        rank = self._redis.zrevrank("board", player)
        if number % 50 == 0:
            assert rank == sum(other > score for other in self._scores), "a rank is wrong"

    def check(self):
        found = {
            int(player): score for player, score in self._redis.zscan_iter("board", count=2000)
        }
        assert found == dict(enumerate(self._scores)), "the leaderboard differs"


class Sessions:
    """Every tenth session outlasts the test, and the others expire after three seconds."""

    def __init__(self, redis):
        self._redis, self._count, self._written_at = redis, 0, 0

    def step(self, number):
        self._redis.set(f"session:{number}", element(number), ex=3 if number % 10 else 86_400)
        self._count, self._written_at = number + 1, time.monotonic()

    def have_expired(self):
        return time.monotonic() > self._written_at + 3

    def check(self):
        found = {key: self._redis.get(key) for key in self._redis.scan_iter("session:*", 2000)}
        lasting = {b"session:%d" % n: element(n) for n in range(0, self._count, 10)}
        assert found == lasting, "the sessions differ"


class Carts:
    """Puts and deletes in an ordinary bucket."""

    def __init__(self, bucket):
        self._bucket, self._carts = bucket, {}

    def step(self, number):
        key = f"cart:{Random(number).randrange(2000)}"
        context = self._bucket.get(key).context
        if number % 5:
            self._bucket.put(key, element(number), context=context)
        else:
            self._bucket.delete(key, context=context)
        self._carts[key] = {element(number)} if number % 5 else set()

    def check(self):
        found = {key: set(self._bucket.get(key).values) for key in self._carts}
        assert found == self._carts, "the carts differ"


class Jobs:
    """Celery tasks. Their worker notes each run in a file."""

    def __init__(self, app, runs):
        self._app, self._runs, self._count = app, runs, 0

    def wait_for_worker(self):
        self.step(-1)

    def step(self, number):
        self._count = number + 2
        result = self._app.send_task("square", [self._count])
        assert result.get(timeout=30) == self._count**2, "a job's result is wrong"
        result.forget()

    def check(self):
        runs = sorted(map(int, self._runs.read_text().split()))
        assert runs == list(range(1, self._count + 1)), "a job was lost or ran twice"


class Neighbour:
    """Another application, which writes large values and bursts of small ones."""

    def __init__(self, bucket):
        self._bucket, self._files = bucket, {}

    def step(self, number):
        if number % 40 == 0:
            key = f"file:{number // 40 % 4}"
            self._bucket.put(key, Random(number).randbytes(4 << 20), overwrite=True)
            self._files[key] = number
        elif number % 40 == 20:
            lines = {f"line:{number}:{i}": b"x" for i in range(2000)}
            self._bucket.put_many(lines, ttl=3)

    def check(self):
        for key, number in self._files.items():
            assert self._bucket.get(key).values == [Random(number).randbytes(4 << 20)], key
