"""How the items of collections are named; this mirrors domain/object/item_key.h."""

from __future__ import annotations

from typing import NamedTuple

from dynakv._common.arguments import key_bytes
from dynakv._common.exceptions import ConfigError, KeyTooLarge

PARTITION_KEY_BYTES_MAX = 1024
SORT_KEY_BYTES_MAX = 2048
LAST_SORT_KEY = b"\xff" * SORT_KEY_BYTES_MAX
_SUFFIX = b"\xff"  # never part of a bucket's name, which is UTF-8


def item_keyspace(bucket: bytes) -> bytes:
    """Return the name under which nodes store the items of a bucket."""
    return bucket + _SUFFIX


def is_item_keyspace(keyspace: bytes) -> bool:
    """Return whether the keyspace holds items instead of plain keys."""
    return keyspace.endswith(_SUFFIX)


def bucket_of(keyspace: bytes) -> bytes:
    """Return the bucket to which a keyspace belongs."""
    return keyspace.removesuffix(_SUFFIX)


def _checked(what: str, key: object, bytes_max: int) -> bytes:
    encoded = key_bytes(key)
    rule = f"it must have 1 to {bytes_max} bytes"
    if not encoded:
        raise ConfigError(f"the {what} is empty; {rule}")
    if len(encoded) > bytes_max:
        raise KeyTooLarge(f"the {what} has {len(encoded)} bytes; {rule}")
    return encoded


def encode_partition_key(key: object) -> bytes:
    """Return a partition key's bytes, or raise `ConfigError` or a subclass."""
    return _checked("partition key", key, PARTITION_KEY_BYTES_MAX)


def encode_lock_name(name: object) -> bytes:
    """Return a lock name's bytes, or raise `ConfigError` or a subclass."""
    return _checked("lock name", name, PARTITION_KEY_BYTES_MAX)


def encode_sort_key(key: object) -> bytes:
    """Return a sort key's bytes, or raise `ConfigError` or a subclass."""
    return _checked("sort key", key, SORT_KEY_BYTES_MAX)


def item_key(partition_key: bytes, sort_key: bytes = b"") -> bytes:
    """Return an item's key in its keyspace; without a sort key, the prefix of its collection."""
    return len(partition_key).to_bytes(2) + partition_key + sort_key


class KeyName(NamedTuple):
    """A plain key or an item, as users name it."""

    bucket: bytes
    collection: bytes | None
    """The partition key of an item; None for a plain key."""
    key: bytes

    @classmethod
    def from_stored(cls, keyspace: bytes, key: bytes) -> KeyName:
        """Return the name of what nodes store under this keyspace and key.

        Examples
        --------
        >>> KeyName.from_stored(*KeyName(b"inbox", b"ann", b"17").stored())
        KeyName(bucket=b'inbox', collection=b'ann', key=b'17')
        """
        if not is_item_keyspace(keyspace):
            return cls(keyspace, None, key)
        end = 2 + int.from_bytes(key[:2])
        return cls(bucket_of(keyspace), key[2:end], key[end:])

    def stored(self) -> tuple[bytes, bytes]:
        """Return the keyspace and the key."""
        if self.collection is None:
            return self.bucket, self.key
        return item_keyspace(self.bucket), item_key(self.collection, self.key)
