"""The limits that users can reach, with their values from the source."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass

from generators.markdown import count, duration, size, table
from generators.sources import CORE, constant, literal


@dataclass(frozen=True)
class Limit:
    """A row of the page. `name` is a constant of the file, or a pattern with one group."""

    subject: str
    unit: Callable[[float], str]
    path: str
    name: str
    note: str = ""

    @property
    def value(self) -> str:
        read = literal if "(" in self.name else constant
        return self.unit(read(self.path, self.name))


_OPTIONS = "protocol/config/options.h"
_NODE = "node/support/node_options.h"
_BUCKET = "domain/bucket/bucket.h"
_ITEM_KEY = "domain/object/item_key.h"
_STAMPS = "domain/object/field_stamps.h"
_FEED_READER = "protocol/client/feed/feed_reader.h"
_INDEX = "domain/index/index_definition.h"
_INDEXES = "domain/layout/bucket_indexes.h"
_ENTRIES = "domain/index/index_entries.h"
_TYPES = "domain/object/typed_operation.h"
_TRANSACTION = "domain/strong/transaction.h"
_BROKER = "node/resp/pubsub/broker.h"
_RECORDS = "protocol/containers/records.h"
_USERS = "domain/bucket/users.h"
_LAYOUT = "domain/layout/layout.h"
_HTTP = "node/http/http_door.h"
_HTTP_CONNECTION = "node/http/http_connection.h"
_RESP_PARSER = "node/resp/connection/resp_parser.h"
_CERTIFICATES = "adapters/openssl/openssl_certificates.h"
_OVERLOADED = "`Overloaded`."

# fmt: off
LIMITS = {
    "Keys and values": [
        Limit("Key, scan prefix", size, _OPTIONS, "kKeyBytesMax",
              "`KeyTooLarge`. A key cannot be empty."),
        Limit("Partition key", size, _ITEM_KEY, "kPartitionKeyBytesMax", "As for keys."),
        Limit("Sort key", size, _ITEM_KEY, "kSortKeyBytesMax", "As for keys."),
        Limit("Value, by default", size, _OPTIONS, "AdmissionOptions::value_bytes_max",
              "`ValueTooLarge`. Setting: `value_bytes_max`."),
        Limit("Value, with any setting", size, _OPTIONS, "kValueBytesHardMax"),
        Limit("Content type", size, _STAMPS, "kContentTypeBytesMax"),
        Limit("Field stamps of a value", size, _STAMPS, "kStampBytesMax",
              "`ValueTooLarge`. Removals are forgotten first."),
        Limit("Members of a set, fields of a map", count, _TYPES, "kTypedCountMax",
              "`ValueTooLarge`. Merging concurrent writes may exceed it."),
        Limit("Combined size of a set's members, or a map's fields and values", size, _TYPES,
              "kTypedBytesMax", "`ValueTooLarge`."),
        Limit("One operation on a data type", size, _TYPES, "kOperationBytesMax",
              "`ValueTooLarge`. It also bounds a write of the Redis protocol, with all its words."),
        Limit("Siblings of a key after a put", count, _OPTIONS,
              "CoordinatorOptions::sibling_count_max",
              "`TooManySiblings`; a warning from a quarter of it. Setting: `sibling_count_max`."),
        Limit("Combined size of several siblings after a put", size, _OPTIONS,
              "CoordinatorOptions::object_bytes_max",
              "`TooManySiblings`. Replication and repair may exceed both limits on siblings."),
        Limit("TTL", duration, "_common/arguments.py", "LIFETIME_MAX_S"),
    ],
    "Clusters and buckets": [
        Limit("Members", count, _LAYOUT, "kMemberCountMax",
              "Each shard and each spare counts, but no removed node."),
        Limit("Replicas (N)", count, _BUCKET, "kReplicasMax", "At most the number of members."),
        Limit("Buckets with their own properties", count, "domain/layout/next_layout.h",
              "kBucketCountMax", "Buckets with the default properties are not limited."),
        Limit("Bucket name, user name", size, _BUCKET, "kBucketNameBytesMax"),
        Limit("Node name, zone", size, _LAYOUT, "kNameBytesMax"),
    ],
    "Strong buckets": [
        Limit("Items and ranges that a transaction reads; items that it writes", count,
              _TRANSACTION, "kTransactionItemsMax", "Each. `ValueTooLarge`."),
        Limit("Keys and values in one request of a transaction", size, _TRANSACTION,
              "kTransactionBytesMax", "`ValueTooLarge`."),
        Limit("Stored values that a transaction reads, replaces or deletes", size,
              "protocol/strong/execution/transaction_runner.h", "kTransactionStoredBytesMax",
              "`ValueTooLarge`."),
        Limit("Records in the ranges that a transaction reads", count, _TRANSACTION,
              "kTransactionRangeRecordsMax", "Tombstones count. `ValueTooLarge`."),
        Limit("Lock name", size, _ITEM_KEY, "kPartitionKeyBytesMax"),
        Limit("Requests that wait for locks or keys at one node", count,
              "domain/strong/key_wait.h", "kWaiterCountMax", _OVERLOADED),
        Limit("Time for which a write is retried", duration, "domain/strong/ticket.h",
              "kRetryTimeMax", "A longer timeout is shortened."),
        Limit("Values overwritten in those partitions meanwhile", size, _OPTIONS,
              "StrongOptions::snapshot_bytes_max", "The backup fails, and can be resumed."),
        Limit("Layout version", count, "domain/strong/stamp.h", "kStrongLayoutVersionMax",
              "Beyond it, strong buckets refuse all requests."),
    ],
    "Clients": [
        Limit("Timeout of one attempt at a node", duration, _OPTIONS,
              "AdmissionOptions::timeout_max", "A longer one is shortened."),
        Limit("Requests in flight, by default", count, _OPTIONS, "ClientOptions::in_flight_max",
              f"{_OVERLOADED} Argument: `max_in_flight`."),
        Limit("Keys that the sessions of a client remember", count, _OPTIONS,
              "ClientOptions::session_context_count_max",
              "Fewer if contexts are long. A put of a forgotten key adds a sibling."),
        Limit("Reads that a process remembers for unknown fields and stamps", size,
              "_values/read_memory.py", "BYTES_MAX", "A put whose read is forgotten reads again."),
    ],
    "Nodes": [
        Limit("Requests in flight", count, _OPTIONS, "AdmissionOptions::in_flight_max",
              f"{_OVERLOADED} Lower while requests are slow."),
        Limit("Bytes in flight", size, _OPTIONS, "AdmissionOptions::in_flight_bytes_max",
              f"{_OVERLOADED} Setting: `in_flight_bytes_max`."),
        Limit("Time in which a peer reads no output", duration, _NODE, "output_stall_timeout",
              "The connection is closed."),
        Limit("Stored hints", size, _OPTIONS, "HintOptions::bytes_max",
              "Only hints that a quorum needs are accepted, until the disk is nearly full. "
              "Anti-entropy repairs the owner."),
        Limit("Age of an owner's oldest hint", duration, _OPTIONS, "HintOptions::age_max",
              "The same, for the hints of that owner."),
        Limit("Reserved disk space", size, "adapters/rocksdb/rocksdb_setup.cc", "kReserveBytesMax",
              "Less on small disks, and more while compactions need it. Puts that would use it "
              "fail with `DiskFull`."),
        Limit("Message from a client", size, _OPTIONS, "kClientMessageBytesMax"),
        Limit("Message from a node", size, _OPTIONS, "kMessageBytesMax",
              "Bounds all siblings of a key together."),
    ],
    "Security": [
        Limit("Users", count, _USERS, "kUserCountMax"),
        Limit("Grants of a user", count, _USERS, "kGrantCountMax"),
        Limit("Node or user name in `dynakv certs`", size, _CERTIFICATES,
              "kCertifiedNameBytesMax"),
        Limit("Certificate chain of a peer", size, "adapters/openssl/openssl_context.cc",
              "kChainBytesMax"),
    ],
    "HTTP port": [
        Limit("Connections", count, _HTTP, "kHttpConnectionsMax"),
        Limit("Request line; header fields; chunk extensions with trailer fields", size,
              "adapters/beast/beast_http.h", "kHttpRequestBytesMax", "Each. Status 414 or 400."),
        Limit("Time between requests", duration, _HTTP_CONNECTION, "kHttpIdleMax",
              "With TLS, a request without credentials ends its connection."),
        Limit("Time to send a body; time to produce a response", duration, _HTTP_CONNECTION,
              "kHttpPageMax", "Status 408; status 504."),
    ],
    "HTTP API": [
        Limit("Connections, instead of the limit above", count, _HTTP, "kHttpApiConnectionsMax",
              "Status 503."),
        Limit("Request line, instead of the limit above", size, "adapters/beast/beast_http.h",
              "kHttpLineBytesMax", "Status 414."),
        Limit("Request body", size, "node/api/http_api.h", "kApiBodyBytesMax",
              "Status 413. Twice `value_bytes_max` if that is more."),
        Limit("Nesting of JSON", count, "node/api/documents.h", "kJsonDepthMax"),
        Limit("Elements of JSON", count, "node/api/documents.h", "kJsonElementCountMax"),
        Limit("Operations in a batch", count, "node/api/routes.h", "kBatchOperationCountMax"),
        Limit("Values in the response to a batch", size, "node/frontend/caller.h",
              "kResponseBytesMax", "At most an eighth of `in_flight_bytes_max`."),
        Limit("Entries in a page", count, "node/api/query.h", "kPageSizeMax"),
        Limit("`timeout`; time of a whole batch", duration, "node/api/query.h",
              "kTimeoutSecondsMax"),
    ],
    "Redis protocol": [
        Limit("Connections", count, "node/resp/connection/session.h", "kConnectionCountMax",
              "The largest are closed if all hold a quarter of `in_flight_bytes_max`, or their "
              "share of `memory`. The HTTP API has an equal budget."),
        Limit("Words in a command", count, _RESP_PARSER, "kRespArgumentCountMax",
              "Each has at most `value_bytes_max` bytes."),
        Limit("Command, or all commands after MULTI", size, _RESP_PARSER, "kRespCommandBytesMax"),
        Limit("Inline command", size, _RESP_PARSER, "kRespLineBytesMax"),
        Limit("Reply", size, "node/frontend/caller.h", "kResponseBytesMax"),
        Limit("Pattern", size, "node/resp/arguments.cc", "kPatternBytesMax"),
        Limit("Time to authenticate", duration, "node/resp/connection/resp_frontend.cc",
              "kLoginTimeout"),
        Limit("Time in which a client neither reads its replies nor sends", duration,
              "node/resp/connection/resp_frontend.cc", "kReplyStallTimeout",
              "The connection is closed."),
        Limit("Subscriptions of a connection", count, _BROKER, "kSubscriptionCountMax"),
        Limit("Channel name", size, "node/resp/pubsub/publication.h", "kChannelBytesMax"),
        Limit("Distinct patterns subscribed to at a node", count, _BROKER, "kPatternCountMax",
              "Each counts once for every 64 bytes."),
        Limit("Messages waiting for a subscriber, beyond its output buffer", size, _BROKER,
              "kInboxBytesMax", "The connection is closed."),
        Limit("Memory of a script; its reply", size, "node/resp/data/call_context.h",
              "kScriptBytesMax",
              "Its time is limited by `script_timeout`."),
        Limit("Messages that a script publishes", size, "node/resp/scripts/script_runner.cc",
              "kPublicationBytesMax"),
        Limit("Scripts that a node remembers", size, "node/resp/scripts/script_cache.h",
              "kScriptCacheBytesMax", "The least recently used are forgotten."),
    ],
    "Strong Redis databases": [
        Limit("Command or transaction", size, _OPTIONS, "kValueBytesHardMax"),
        Limit("Records that it changes", count, _RECORDS, "kOperationChangesMax",
              "An element is one, and a member of a sorted set two."),
        Limit("Size of the records that it changes", size, _RECORDS, "kOperationEffectBytesMax",
              "With about 90 bytes of overhead for each."),
        Limit("Records that it examines", count, _RECORDS, "kOperationRecordsMax",
              "Tombstones count. Use `HSCAN` and the like for larger keys."),
        Limit("Bytes that it examines", size, _RECORDS, "kOperationWorkBytesMax"),
        Limit("Reply of a command that writes", size, "protocol/strong/execution/executor.h",
              "kProgramReplyBytesMax"),
        Limit("Time for which it is retried", duration, "node/resp/execution/strong_executor.h",
              "kStrongTimeout", "`TRYAGAIN` or `INDOUBT`; a worker is disconnected."),
        Limit("Key that Python or HTTP reads at once", size, "protocol/containers/shown.h",
              "kShownContainerBytesMax", "With 64 bytes for each element. `ValueTooLarge`."),
        Limit("`COUNT` of a scan", count, "node/resp/arguments.h", "kScanPageCountMax",
              "A larger one is lowered."),
        Limit("Watched keys of a connection", count, "node/resp/connection/session.h",
              "kWatchedKeyCountMax"),
        Limit("Blocked clients", count, "domain/strong/key_wait.h", "kWaiterCountMax",
              "For all databases of one proposer. Further ones retry."),
        Limit("Keys that one command waits for", count, "node/resp/data/data_commands.h",
              "kAwaitedKeyCountMax"),
    ],
    "Watches": [
        Limit("Watches registered at a node", count, "protocol/requests/watch_registry.h",
              "kWatchCountMax", "Further watchers poll."),
        Limit("Watches of one client at a node", count, "protocol/requests/watch_registry.h",
              "kClientWatchCountMax",
              "Further watchers poll. A registration causes one notice of a change, however "
              "slow its client is."),
    ],
    "Indexes": [
        Limit("Indexes of a bucket", count, _INDEXES, "kBucketIndexesMax"),
        Limit("Indexes of a cluster", count, _INDEXES, "kIndexCountMax"),
        Limit("Fields of an index", count, _INDEX, "kIndexFieldsMax"),
        Limit("Names in a field's path", count, _INDEX, "kFieldStepsMax"),
        Limit("Definition of an index", size, _INDEX, "kIndexNameBytesMax"),
        Limit("Part of the fields that decides the order", size, _ENTRIES, "kTermBytesMax"),
        Limit("Entries of one value", size, _ENTRIES, "kEntriesBytesMax",
              "Every query of the index reads a value with more."),
        Limit("Elements of one field", count, _ENTRIES, "kFieldTermsMax", "The same."),
        Limit("Depth of a value", count, "base/json_events.h", "kJsonDepthMax",
              "A deeper one is not indexed."),
    ],
    "Change feeds": [
        Limit("Feeds of a cluster", count, "domain/layout/feeds.h", "kFeedCountMax"),
        Limit("Journal of a feed on each node", size, _BUCKET, "kFeedBytesMax", "At least 1 MiB."),
        Limit("Changes in a batch", count, _FEED_READER, "kFeedLimitMax", "Over HTTP, 1,000."),
        Limit("Values in a batch", size, _FEED_READER, "kFeedBatchBytesMax"),
    ],
    "Files and tools": [
        Limit("Backup name", size, "protocol/messages/admin/backup_messages.h",
              "kBackupNameBytesMax", "Letters, digits, `.`, `-` and `_`; no leading dot."),
        Limit("Nodes of a `Simulation`", count, "bindings/sim/bind_sim.cc", "kNodeCountMax"),
    ],
}
# fmt: on

# Bounds in headers that no request, name or setting can reach, or that follow from a listed one.
INTERNAL = frozenset(
    """
    kAwaitedAnswerCountMax kBurstCountMax kDelayedBytesMax kDetectorWindowMax kDurationMax
    kEarlyMessageBytesMax kEarlyMessageCountMax kFetchCountMax kFetchTogetherMax
    kFirstFrameBodyBytesMax kFrameBodyBytesMax kFrameBytesMax kHelloPaddingBytesMax kIncarnationMax
    kFirstClusterBytesMax kLeafBitsMax kListBytesMax kMessagesAheadMax kMultiGetMax kMultiPutMax
    kLabelBytesMax kObservationBytesMax kObservedDotsMax kPeerRunCountMax kPlaceBytesMax
    kQuorumGroupsMax kReapKeyCountMax kRedialPauseMax kRunCountMax kSlotsAheadMax
    kKeyspaceBytesMax kReadOperationBytesMax kRequestTimeMax kSortKeyBoundBytesMax kStepCountMax
    kStoredKeyBytesMax kElementNameBytesMax kFinishedRangesMax kPackedBytesMax kPackedRecordsMax
    kReadOnlyReplyBytesMax kReadAheadBytesMax kDirectReadBytesMax kHiddenPeriodsMax
    kMarkedContextSizeMax kDeleteRoundsMax kModestyMax kCatchUpTimeMax kFeedRecordBytesMax
    kEntryBytesMax kFieldsAtOnceMax kJoinedCountMax kScheduleWaitMax
    """.split()  # noqa: SIM905
)

# Bounds that programs rarely reach, or that another page states.
RARE = frozenset(
    """
    kAddressBytesMax kCapacityPercentMax kCertifiedHostCountMax kClearsMax kCursorBytesMax
    kDescriptorReserveMax kErrorTextBytesMax kHotKeyBytesMax kHotKeyCountMax kHttpAtOnceMax
    kHttpUnsentBytesMax kLayoutBytesMax kObservedSubtotalsMax kPathBytesMax kReceiptBytesMax
    kReportedDatabaseCountMax kRequestsPerPageMax kReturnedKeysMax kSnapshotCountMax
    kTrafficNameCountMax kWatchBackoffMax kWorkerHostCountMax
    """.split()  # noqa: SIM905
)


def unclassified() -> set[str]:
    """Return the bounds that a header of the server exports and this file does not mention."""
    exported = {
        name
        for path in CORE.rglob("*.h")
        if not path.is_relative_to(CORE / "sim")
        for name in re.findall(r"(?m)^inline constexpr \S+ (k\w+Max) =", path.read_text("utf-8"))
    }
    listed = {limit.name for group in LIMITS.values() for limit in group}
    return exported - INTERNAL - RARE - listed


def render() -> str:
    return "\n".join(
        f"## {title}\n\n"
        + table(("Limit", "Value", "Notes"), [(it.subject, it.value, it.note) for it in group])
        for title, group in LIMITS.items()
    )
