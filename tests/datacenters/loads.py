"""Writers for each kind of bucket, with a model of what the bucket must hold.

A load has one writer in each datacenter. Only one of them replaces or removes a given key or
element, so the model does not depend on their order.
"""

import hashlib
from collections import Counter, defaultdict

import dynakv

LARGE_BYTES = 1_000_000


def digest(value):
    return hashlib.sha256(value).hexdigest()[:12]


def scan(bucket):
    return {each.key.decode(): set(map(digest, each.values)) for each in bucket.scan()}


class Siblings:
    per_second = 10

    def __init__(self):
        self._values = defaultdict(set)
        self._steps = Counter()

    def write(self, kv, writer, rng):
        bucket, step = kv.bucket("siblings"), self._steps[writer]
        self._steps[writer] += 1
        key = f"{writer}-{rng.randrange(200)}"
        value = rng.randbytes(LARGE_BYTES if step % 150 == 21 else rng.choice([100, 10_000]))
        if step % 4 == 0:  # Both writers put this key without a context.
            bucket.put(f"shared-{step}", value)
            self._values[f"shared-{step}"].add(digest(value))
            return
        read = bucket.get(key)
        assert set(map(digest, read.values)) == self._values[key], f"a read of {key} differs"
        if step % 4 == 2:
            bucket.delete(key, context=read.context)
            self._values[key] = set()
        else:
            bucket.put(key, value, context=read.context)
            self._values[key] = {digest(value)}

    def check(self, kv):
        found = scan(kv.bucket("siblings"))
        for key in {*found, *self._values}:
            assert found.get(key, set()) == self._values[key], (key, found.get(key))
        assert any(len(values) == 2 for values in found.values()), "no key has siblings"


class Crdts:
    per_second = 5
    _KEYS = range(5)

    def __init__(self):
        self._increments = {key: [] for key in self._KEYS}
        self._elements = {key: set() for key in self._KEYS}

    def write(self, kv, writer, rng):
        bucket, key, amount = kv.bucket("crdt"), rng.choice(self._KEYS), rng.randint(1, 1000)
        bucket.counter(f"counter-{key}").add(amount)
        self._increments[key].append(amount)
        element = f"{writer}-{rng.randrange(20)}".encode()
        if element in self._elements[key]:
            bucket.set(f"set-{key}").remove(element)
            self._elements[key].remove(element)
        else:
            bucket.set(f"set-{key}").add(element)
            self._elements[key].add(element)

    def check(self, kv):
        bucket = kv.bucket("crdt")
        for key in self._KEYS:
            found = bucket.counter(f"counter-{key}").get(), set(bucket.set(f"set-{key}").get())
            expected = sum(self._increments[key]), self._elements[key]
            assert found == expected, (key, found, expected)


class Strong:
    """Its writes need both datacenters, so they may fail. In the model, None is a deleted key."""

    per_second = 2

    def __init__(self):
        self.acknowledged = Counter()
        self._latest = {}
        self._in_doubt = defaultdict(set)

    def write(self, kv, writer, rng):
        bucket, key = kv.bucket("strong"), f"{writer}-{rng.randrange(30)}"
        value = rng.randbytes(2000) if rng.random() < 0.8 else None
        try:
            if value:
                bucket.put(key, value, overwrite=True, timeout=5)
            else:
                bucket.delete(key, overwrite=True, timeout=5)
        except dynakv.DynakvError as error:
            if error.in_doubt:
                self._in_doubt[key].add(value and digest(value))
        else:
            self._latest[key] = value and digest(value)
            self.acknowledged[writer] += 1

    def check(self, kv):
        found = scan(kv.bucket("strong"))
        for key in {*found, *self._latest}:
            (value,) = found.get(key, [None])
            assert value in {self._latest.get(key), *self._in_doubt[key]}, (key, value)
