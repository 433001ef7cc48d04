"""Seeded histories of stamped records, without a cluster and under partitions."""

import copy
import itertools
import json
import random

import dynakv
import pytest
from dynakv import Sibling, json_codec
from dynakv._values import stamps
from dynakv._values.stamping import Base, Stamper
from dynakv.resolvers import by_field

RESOLVER = by_field({"home": by_field({})})
PATHS = [("a",), ("b",), ("whole",), ("home", "x"), ("home", "y")]
FIRST = {"a": 0, "b": 0, "whole": {"n": 0}, "home": {"x": 0, "y": 0}}


def changed(record, path, generator, number):
    """Return a copy in which the field is set or removed."""
    record = parent = copy.deepcopy(record)
    for name in path[:-1]:
        parent = parent[name]
    if generator.random() < 0.25:
        parent.pop(path[-1], None)
    else:
        parent[path[-1]] = {generator.choice("mn"): number} if path == ("whole",) else number
    return record


def value_at(record, path):
    return record.get(path[0], "absent") if len(path) == 1 else value_at(record[path[0]], path[1:])


def read(versions):
    siblings = [Sibling._from_version(each, b"k", json_codec) for each in versions]
    return RESOLVER(siblings) if len(siblings) > 1 else siblings[0].value


def written(record, versions, now):
    stamper = Stamper(json_codec, RESOLVER, now)
    raw, encoded = stamper.stamped(b"k", json_codec.encode(record), Base(versions))
    return raw, encoded, 1, None, None


def joined(generator, *versions):
    """Merge them and write the result back, with any clock."""
    return written(read(versions), versions, generator.uniform(1, 2000))


def history(seed, *, shares_fields):
    """Return each writer's last version, and the last value that any gave to each field."""
    generator = random.Random(seed)
    versions = [written(FIRST, (), 1000)] * len(PATHS)
    expected = {path: value_at(FIRST, path) for path in PATHS}
    for number in range(1, 25):
        writer = generator.randrange(len(PATHS))
        seen = [versions[writer], *generator.sample(versions, generator.choice([0, 0, 1, 2]))]
        path = generator.choice(PATHS) if shares_fields else PATHS[writer]
        record = changed(read(seen), path, generator, number % 3 if shares_fields else number)
        versions[writer] = written(record, seen, 1000 + number + generator.uniform(-500, 500))
        expected[path] = value_at(record, path)
    return generator, versions, expected


def seeds(request, first):
    for seed in range(first, first + 100):
        print(f"seed {seed}; replay: pytest '{request.node.nodeid}'")
        yield seed


@pytest.mark.parametrize("first", [0, 100])
def test_no_change_to_a_distinct_field_is_lost_with_wrong_clocks(request, first):
    for seed in seeds(request, first):
        _, versions, expected = history(seed, shares_fields=False)
        assert {path: value_at(read(versions), path) for path in PATHS} == expected


@pytest.mark.parametrize("first", [0, 100])
def test_the_merge_is_commutative_associative_and_idempotent(request, first):
    for seed in seeds(request, first):
        generator, versions, _ = history(seed, shares_fields=True)
        three = generator.sample(versions, 3)
        result = read(three)
        for one, two, last in itertools.permutations(three):
            assert read([one, two, last]) == result
            assert read([joined(generator, one, two), last]) == result
            assert read([joined(generator, one, two, last), one]) == result
            assert read([one, one]) == json.loads(one[0])


def test_stamps_survive_their_encoding_and_damage_only_drops_them(request):
    def tree(depth):
        names = generator.sample(["a", "", "é", "\ud800", '"'], generator.randrange(4))
        names += map(str, range(generator.choice([0, 0, 0, 200]) if depth == 0 else 0))
        entries = {it: tree(depth + 1) if generator.random() < 0.2 else stamp() for it in names}
        return stamps.Stamps(stamp(), entries, generator.choice([stamps.NONE, stamp()]))

    def stamp():
        return generator.choice([0, 1, 2**57, generator.getrandbits(60)])

    for seed in seeds(request, 0):
        generator = random.Random(seed)
        whole = tree(0)
        dots = {whole.latest: (generator.getrandbits(64), 1)}
        encoded = stamps.encode(whole, dots)
        assert stamps.decode((b"", encoded, 5, None, None)) == (whole, dots)
        for _ in range(20):
            damaged = bytearray(encoded)
            damaged[generator.randrange(len(damaged))] = generator.choice(b'[]{}",:-.e09n\xff')
            decoded, _ = stamps.decode((b"", bytes(damaged), 5, None, None))
            assert all(isinstance(each, int) for each in decoded.every())


@pytest.mark.dynakv(nodes=5, seeds=8)
def test_no_change_is_lost_under_partitions(dynakv_sim):
    sim, generator = dynakv_sim, random.Random(random.random())
    writers = [
        sim.client(f"writer {node}", via=node).bucket("b", codec=json_codec, resolver=RESOLVER)
        for node in range(5)
    ]
    writers[0].put("k", FIRST, w="all")
    for node in generator.sample(range(5), 2):
        sim.skew(node, generator.uniform(-3600, 3600))
    # A write in doubt may or may not have been stored, so its writer makes no further one.
    possible = {path: [value_at(FIRST, path)] for path in PATHS}
    conflicts = 0
    for number in range(1, 61):
        if number % 10 == 1:
            sim.heal()
            sim.run_for(generator.choice([0.1, 20]))
            nodes = generator.sample(range(5), 5)
            sim.partition(
                *([*side, *(f"writer {it}" for it in side)] for side in (nodes[:2], nodes[2:]))
            )
            sim.run_for(generator.choice([0.1, 10]))
        node = generator.randrange(5)
        path = PATHS[node]
        if len(possible[path]) > 1:
            continue
        try:
            found = writers[node].get("k")
        except dynakv.DynakvError:
            continue
        if not found.exists:
            continue
        conflicts += found.in_conflict
        record = changed(found.value, path, generator, number)
        try:
            writers[node].put("k", record, context=found.context if number % 2 else None)
            possible[path] = [value_at(record, path)]
        except dynakv.DynakvError as error:
            possible[path] += [value_at(record, path)] * error.in_doubt
    sim.heal()
    sim.run_for(120)
    final = writers[0].get("k", r="all")
    assert conflicts or final.in_conflict
    for path in PATHS:
        assert value_at(final.value, path) in possible[path]
