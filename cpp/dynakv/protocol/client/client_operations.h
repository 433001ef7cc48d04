// The operations that an application starts on a ClientSession.
#pragma once

#include <cstdint>
#include <optional>
#include <type_traits>
#include <variant>

#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/strong/key_wait.h"
#include "dynakv/protocol/client/seen_version.h"
#include "dynakv/protocol/messages/admin/backup_messages.h"
#include "dynakv/protocol/messages/admin/inspection_messages.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/client/feed_messages.h"
#include "dynakv/protocol/messages/client/item_range.h"
#include "dynakv/protocol/messages/client/scan_question.h"
#include "dynakv/protocol/messages/client/write_kind.h"

namespace dynakv {

/// Names a flow; 0 = no flow: nothing is remembered.
enum class FlowId : std::uint64_t {};

struct OperationOptions {
  /// R of a get, range or scan; W of a put or delete.
  QuorumSize quorum = QuorumSize::bucket_default();
  /// Zero = the client's default.
  Duration timeout;
  FlowId flow{};
  QuorumMode mode = QuorumMode::bucket_default;
  /// Of a get.
  ReadRepair read_repair = ReadRepair::bucket_default;
  /// The reply carries the coordinator's decision record.
  bool explain = false;
  /// Of a get whose result may never reach the application: it is checked against what the flow has
  /// seen, but counts as seen only after ClientSession::remember().
  bool is_provisional = false;
  /// R of the read that precedes a write; see prior_r_of().
  QuorumSize prior_quorum = QuorumSize::bucket_default();
  /// Of a get, an overwrite or a delete: a sloppy read may succeed with one complete owner.
  bool accepts_one_owner = false;
  /// Of a get whose caller cannot tell a sloppy result: if that has no value, R owners are asked.
  /// REQUIRES: the get carries no operation.
  bool confirms_absence = false;
  /// The operation fails if its bucket has another kind.
  std::optional<ObjectKind> expected_kind;
};

/// The result of a provisional get, when the application has received it.
struct SeenKey {
  /// context_scope() of the key.
  std::uint64_t scope = 0;
  SeenVersion version;
  ReadOrigin origin;
};

struct GetOperation {
  Bytes bucket;
  Bytes key;
  OperationOptions options;
  /// See GetRequest::operation. REQUIRES: it is empty in a flow.
  Bytes operation;
};

struct WriteOperation {
  Bytes bucket;
  Bytes key;
  WriteKind kind = WriteKind::put;
  Precondition precondition = Precondition::none;
  /// An explicit context replaces what the flow remembers. Where a write would destroy a value that
  /// this context does not cover, it implies `if_context`; see enforce_context().
  bool has_context = false;
  Context context;
  std::uint64_t context_scope = 0;
  Bytes value;
  /// See WriteRequest::content_type.
  Bytes content_type;
  Duration ttl;
  OperationOptions options;
  /// See WriteRequest::expires_at_ms.
  std::int64_t expires_at_ms = 0;
  /// Of the explicit context; see WriteRequest::observation.
  Bytes observation;
  Dependence dependence = Dependence::majority;
  /// See WriteRequest::is_read_only.
  bool is_read_only = false;
  /// See WriteRequest for these two.
  bool runs_scripts = false;
  strong::KeyWait wait;
  /// Of the kind `execute`: running it twice leaves the same data as running it once.
  bool is_idempotent = false;
  /// Of `if_context` in a bucket with siblings: where the condition cannot be decided, the value
  /// is stored anyway, and may become a sibling.
  bool is_condition_optional = false;
  /// Of a delete without a context: it fails in doubt if a value survives. It also reads first,
  /// unless its session's last access to the key was a read that returned a value. Should the read
  /// fail, it continues only if the session knows a live value.
  bool empties_key = false;
  /// See WriteRequest::order.
  WriteOrder order = WriteOrder::any_owner;
};

/// Asks one member, or any member (nil), for its status, and what it has of a key (empty: of none).
struct StatusOperation {
  NodeId node;
  Bytes bucket;
  Bytes key;
  OperationOptions options;
  /// Asks only this instead.
  std::optional<RangeRequest> range;
  /// Wishes that the cluster goes on under this layout (encode_layout()) instead. The reply has the
  /// one that it went on under.
  std::optional<Bytes> next_layout;
  /// Wishes a backup of the node's store instead.
  std::optional<BackupRequest> backup;
  /// Asks for a BucketReport on `bucket` in which these owners are skipped.
  std::optional<std::vector<NodeId>> report_without;
  /// See StatusRequest.
  bool reclaims_space = false;
  bool wants_activity = false;
  bool wants_objects = false;
  /// Asks for a page of the node's journal instead.
  std::optional<FeedRequest> feed;
};

/// Asks for one page of keys or buckets.
struct ScanOperation {
  ScanQuestion question;
  OperationOptions options;
};

/// Asks for one page of a collection. The session neither checks nor remembers its items; see
/// ClientSession::remember().
struct RangeOperation {
  /// The item keyspace, and the collection as an item_key() without a sort key.
  Bytes bucket;
  Bytes key;
  ItemRange range;
  OperationOptions options;
};

using AnyOperation =
    std::variant<GetOperation, WriteOperation, StatusOperation, ScanOperation, RangeOperation>;

/// Empty if the operation concerns no single bucket.
inline BytesView keyspace_of(const AnyOperation& operation) {
  return std::visit(
      []<typename Kind>(const Kind& its) -> BytesView {
        if constexpr (std::is_same_v<Kind, ScanOperation>) {
          return its.question.bucket;
        } else {
          return its.bucket;
        }
      },
      operation);
}

}  // namespace dynakv
