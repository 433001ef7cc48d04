"""A bucket with a feed or an index, which the previous release can use but not administer."""

from __future__ import annotations

import sys

import dynakv

BUCKET = "followed"
KEYS = [f"k{number}".encode() for number in range(100)]


def use(addresses: list[str]) -> int:
    """Write and read with this interpreter's release; return an exit code."""
    with dynakv.connect(addresses) as client:
        bucket = client.bucket(BUCKET)
        bucket.put_many(dict.fromkeys(KEYS, b'{"n":1}'))
        count = sum(1 for _ in bucket.scan())
        refusal = ""
        try:
            client.admin.set_bucket(BUCKET, w="all")
        except dynakv.ConfigError as error:
            refusal = str(error)
    print(f"client of {dynakv.__version__}: {count} keys beside a feed or index; {refusal}")
    return 0 if count == len(KEYS) and "upgrade" in refusal else 1


if __name__ == "__main__":
    sys.exit(use(sys.argv[1:]))
