"""DynaKV: a key-value store in the style of Dynamo, with strong buckets where data cannot merge.

Read a key, then write it back with the causal context of that read::

    import dynakv

    with dynakv.LocalCluster(nodes=3) as cluster:
        kv = cluster.client()
        kv.put("cart:42", b"milk")
        got = kv.get("cart:42")
        kv.put("cart:42", b"milk,eggs", context=got.context)

Concurrent writes are kept as siblings, so none is lost, and the next reader merges them
(`GetResult.resolve`, `Bucket.update`, `dynakv.resolvers`). In this package's examples, ``kv`` is a
`Client` and ``cluster`` is a `LocalCluster`.
"""

import importlib as _importlib
import typing as _typing

# The first comes first: it refuses interpreters in which the native module would hang.
from dynakv import _interpreter, resolvers  # noqa: F401
from dynakv._client.client import Client, Session, connect
from dynakv._common.exceptions import (
    ArgumentTypeError,
    AuthError,
    BatchError,
    ClosedError,
    ConditionFailed,
    ConfigError,
    ContextError,
    CorruptionError,
    CounterOverflow,
    CursorExpired,
    DiskFull,
    DynakvError,
    ForkedError,
    InternalError,
    KeyTooLarge,
    LockLost,
    LockTimeout,
    NoNodesAvailable,
    NotFound,
    Overloaded,
    ProtocolError,
    QuorumError,
    QuorumTimeout,
    QuorumUnavailable,
    RequestTimeout,
    SiblingsError,
    SiblingsWarning,
    StaleError,
    StorageError,
    TooManySiblings,
    UnsupportedError,
    UsageWarning,
    ValueTooLarge,
    VersionMismatch,
    WrongType,
)
from dynakv._common.explain import Explain, ExplainEvent
from dynakv._common.options import Quorum, ReadRepair, RequestOptions, RetryPolicy, deadline
from dynakv._core import Context, Layout, Member
from dynakv._data.bucket import Bucket, Collection
from dynakv._data.changes import DELETE, Deletion
from dynakv._data.locks import AsyncLock, Lock
from dynakv._data.matches import AsyncMatches, Matches
from dynakv._data.requests import BucketProperties
from dynakv._data.scopes import session_scope
from dynakv._data.transactions import AsyncTransaction, Transaction
from dynakv._data.typed import Counter, Map, Set
from dynakv._values.arrays import array_codec
from dynakv._values.change_batch import Change, ChangeBatch
from dynakv._values.classes import class_codec
from dynakv._values.codecs import Codec, bytes_codec, json_codec, str_codec
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult, PutResult, Resolver, StandIn
from dynakv._values.siblings import Dot, Sibling
from dynakv._values.terms import Term

# What a blocking client does not need is imported on first use, so that programs start sooner.
_LATE = {
    "_admin.activity": "Activity DatabaseStatus HotKey IndexStatus JournalStatus Traffic",
    "_admin.admin": "Admin",
    "_admin.bucket_clears": "ClearResult",
    "_admin.bucket_stats": "BucketStats",
    "_admin.data_loss": "DataLoss",
    "_admin.disk_use": "DiskUse",
    "_admin.merkle": "SlotComparison SlotTree UnevenLeaf",
    "_admin.plan": "Loss Plan plan",
    "_admin.recount": "MiscountedKey RecountReport",
    "_admin.restore_report": "RestoreReport",
    "_admin.tombstones": "TombstoneReport",
    "_admin.verify": "UnevenKey Verification WrongIndex verify",
    "_backup.largest_keys": "KeySize",
    "_backup.store": "BackupStore",
    "_backup.stored": "BackupInfo",
    "_client.async_admin": "AsyncAdmin",
    "_client.async_client": "AsyncClient AsyncSession connect_async",
    "_data.async_bucket": "AsyncBucket AsyncCollection",
    "_data.async_typed": "AsyncCounter AsyncMap AsyncSet",
    "_local.async_cluster": "AsyncLocalCluster",
    "_local.cluster": "LocalCluster",
    "_server.config": "NodeConfig",
    "_server.node": "Node",
    "_server.status": "NodeStatus PeerStatus Placement copies_left",
    "_sim.simulation": "Simulation",
}

if _typing.TYPE_CHECKING:
    from dynakv._admin.activity import (
        Activity,
        DatabaseStatus,
        HotKey,
        IndexStatus,
        JournalStatus,
        Traffic,
    )
    from dynakv._admin.admin import Admin
    from dynakv._admin.bucket_clears import ClearResult
    from dynakv._admin.bucket_stats import BucketStats
    from dynakv._admin.data_loss import DataLoss
    from dynakv._admin.disk_use import DiskUse
    from dynakv._admin.merkle import SlotComparison, SlotTree, UnevenLeaf
    from dynakv._admin.plan import Loss, Plan, plan
    from dynakv._admin.recount import MiscountedKey, RecountReport
    from dynakv._admin.restore_report import RestoreReport
    from dynakv._admin.tombstones import TombstoneReport
    from dynakv._admin.verify import UnevenKey, Verification, WrongIndex, verify
    from dynakv._backup.largest_keys import KeySize
    from dynakv._backup.store import BackupStore
    from dynakv._backup.stored import BackupInfo
    from dynakv._client.async_admin import AsyncAdmin
    from dynakv._client.async_client import AsyncClient, AsyncSession, connect_async
    from dynakv._data.async_bucket import AsyncBucket, AsyncCollection
    from dynakv._data.async_typed import AsyncCounter, AsyncMap, AsyncSet
    from dynakv._local.async_cluster import AsyncLocalCluster
    from dynakv._local.cluster import LocalCluster
    from dynakv._server.config import NodeConfig
    from dynakv._server.node import Node
    from dynakv._server.status import NodeStatus, PeerStatus, Placement, copies_left
    from dynakv._sim.simulation import Simulation

    __version__: str
else:

    def __getattr__(name: str) -> object:
        module = next((each for each, names in _LATE.items() if name in names.split()), None)
        if module is not None:
            found = getattr(_importlib.import_module(f"dynakv.{module}"), name)
        elif name == "__version__":
            found = _installed_version()
        else:
            raise AttributeError(f"module 'dynakv' has no attribute {name!r}")
        return globals().setdefault(name, found)

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})


def _installed_version() -> str:
    from importlib import metadata

    try:
        return metadata.version("dynakv")
    except metadata.PackageNotFoundError:  # run from a source tree
        return "0+unknown"


__all__ = [
    "DELETE",
    "Activity",
    "Admin",
    "ArgumentTypeError",
    "AsyncAdmin",
    "AsyncBucket",
    "AsyncClient",
    "AsyncCollection",
    "AsyncCounter",
    "AsyncLocalCluster",
    "AsyncLock",
    "AsyncMap",
    "AsyncMatches",
    "AsyncSession",
    "AsyncSet",
    "AsyncTransaction",
    "AuthError",
    "BackupInfo",
    "BackupStore",
    "BatchError",
    "Bucket",
    "BucketProperties",
    "BucketStats",
    "Change",
    "ChangeBatch",
    "ClearResult",
    "Client",
    "ClosedError",
    "Codec",
    "Collection",
    "ConditionFailed",
    "ConfigError",
    "Context",
    "ContextError",
    "CorruptionError",
    "Counter",
    "CounterOverflow",
    "CursorExpired",
    "DataLoss",
    "DatabaseStatus",
    "Deletion",
    "DiskFull",
    "DiskUse",
    "Dot",
    "DynakvError",
    "Explain",
    "ExplainEvent",
    "ForkedError",
    "GetResult",
    "HotKey",
    "IndexStatus",
    "InternalError",
    "JournalStatus",
    "KeyDict",
    "KeySize",
    "KeyTooLarge",
    "Layout",
    "LocalCluster",
    "Lock",
    "LockLost",
    "LockTimeout",
    "Loss",
    "Map",
    "Matches",
    "Member",
    "MiscountedKey",
    "NoNodesAvailable",
    "Node",
    "NodeConfig",
    "NodeStatus",
    "NotFound",
    "Overloaded",
    "PeerStatus",
    "Placement",
    "Plan",
    "ProtocolError",
    "PutResult",
    "Quorum",
    "QuorumError",
    "QuorumTimeout",
    "QuorumUnavailable",
    "ReadRepair",
    "RecountReport",
    "RequestOptions",
    "RequestTimeout",
    "Resolver",
    "RestoreReport",
    "RetryPolicy",
    "Session",
    "Set",
    "Sibling",
    "SiblingsError",
    "SiblingsWarning",
    "Simulation",
    "SlotComparison",
    "SlotTree",
    "StaleError",
    "StandIn",
    "StorageError",
    "Term",
    "TombstoneReport",
    "TooManySiblings",
    "Traffic",
    "Transaction",
    "UnevenKey",
    "UnevenLeaf",
    "UnsupportedError",
    "UsageWarning",
    "ValueTooLarge",
    "Verification",
    "VersionMismatch",
    "WrongIndex",
    "WrongType",
    "__version__",
    "array_codec",
    "bytes_codec",
    "class_codec",
    "connect",
    "connect_async",
    "copies_left",
    "deadline",
    "json_codec",
    "plan",
    "resolvers",
    "session_scope",
    "str_codec",
    "verify",
]
