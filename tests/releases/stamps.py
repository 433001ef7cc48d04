"""Records with field stamps, which the previous release must read as plain JSON."""

from __future__ import annotations

import sys

import dynakv
from dynakv.resolvers import by_field

BUCKET = "stamped"
SIBLINGS = [{"city": "Oslo", "phone": "2"}, {"city": "Rome", "phone": "1"}]


def write(client: dynakv.Client, key: str) -> bool:
    """Give a key and an item two siblings. Return whether both changes survive their merge."""
    bucket = client.bucket(BUCKET, codec=dynakv.json_codec, resolver=by_field({}))
    merged = []
    for keys in (bucket, bucket.collection("items")):
        context = keys.put(key, {"city": "Oslo", "phone": "1"}).context
        for value in (*SIBLINGS, SIBLINGS[0]):
            keys.put(key, value, context=context)
        merged.append(keys[key])
    return merged == [{"city": "Rome", "phone": "2"}] * 2


def read(addresses: list[str]) -> int:
    """Read all of them with this interpreter's release; return an exit code."""
    with dynakv.connect(addresses) as client:
        bucket = client.bucket(BUCKET, codec=dynakv.json_codec)
        results = [*bucket.scan(), *bucket.collection("items").range()]
        for key in [each.key for each in bucket.scan()]:
            results.append(bucket.get(key))
            try:
                bucket.put(key, {}, if_absent=True)
            except dynakv.ConditionFailed as error:
                results.append(error.result)
    wrong = [
        each
        for each in results
        if sorted(each.values, key=str) != SIBLINGS
        or {sibling.content_type for sibling in each.siblings} != {"application/json"}
    ]
    print(f"client of {dynakv.__version__}: {len(results)} reads of records, {len(wrong)} wrong")
    return 1 if wrong or not results else 0


if __name__ == "__main__":
    sys.exit(read(sys.argv[1:]))
