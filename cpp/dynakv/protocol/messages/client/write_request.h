// A client's write.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/bucket/quorum.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/write_id.h"
#include "dynakv/domain/strong/key_wait.h"
#include "dynakv/domain/strong/ticket.h"
#include "dynakv/protocol/messages/client/request_head.h"
#include "dynakv/protocol/messages/client/write_kind.h"
#include "dynakv/protocol/messages/membership/clock_reading.h"

namespace dynakv {

struct WriteRequest {
  RequestHead head;
  WriteKind kind = WriteKind::put;
  Precondition precondition = Precondition::none;
  QuorumSize w = QuorumSize::bucket_default();
  /// What the writer has seen, and the (bucket, key) for which it has seen it (context_scope()).
  Context context;
  std::uint64_t context_scope = 0;
  /// To merge: encode_object(). To operate: encode_operation(). To execute: the operation.
  Bytes value;
  /// It may include field stamps, as Payload::content_type does.
  Bytes content_type;
  /// Lifetime of the value; zero = for ever.
  Duration ttl;
  /// See Payload::write_id.
  std::uint64_t write_id = 0;
  /// By the receiver's clocks (PeerClocks). Set where the effect depends on when the write runs,
  /// and where the write may move to another node.
  bool has_deadline = false;
  ClockReading deadline;
  /// Wall-clock time at which the value expires; unless zero, it replaces `ttl` on newer nodes.
  std::int64_t expires_at_ms = 0;
  /// An earlier attempt failed at another node, so any owner may coordinate a write to a `crdt`
  /// bucket. Otherwise it is forwarded to the first reachable one. Sent only with a deadline.
  bool is_failover = false;
  /// Of the kind `execute`.
  Dependence dependence = Dependence::majority;
  /// The request is for a strong bucket; only then are the next two fields sent.
  bool is_strong = false;
  /// It needs only the right to read, and fails if it would write.
  bool is_read_only = false;
  strong::Ticket ticket;
  /// encode_observation() of the read that `context` is from. Sent only with a deadline.
  Bytes observation;
  /// Of the kinds `execute` and `program`. The operation may run scripts, and needs that right.
  bool runs_scripts = false;
  /// R of the read that precedes the write. Sent only with a deadline, which such a write has.
  QuorumSize r = QuorumSize::bucket_default();
  /// If owners are down or time out, a sloppy write continues with what that read has found.
  bool accepts_one_owner = false;
  /// What the write needs beyond what its other fields show; see order_of().
  WriteOrder order = WriteOrder::any_owner;
  /// The low bits of `write_id` count the earlier attempts that may have been applied.
  bool is_numbered = false;
  /// Of the kind `program`.
  strong::KeyWait wait;
  /// Of a retry: what a WriteNotice has said about the attempt before it, if any came.
  StoredAttempt previous;

  /// What a put stores.
  std::size_t payload_bytes() const { return value.size() + content_type.size(); }
  bool is_retry() const { return attempt_number(write_id) != 0 && is_numbered; }
};

/// How long the request may wait at its proposer, for a lock or a key.
Duration wait_time_of(const WriteRequest& request);

}  // namespace dynakv
