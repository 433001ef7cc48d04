// A client operation from its start to its reply, across all attempts: its state, the request for
// its next attempt, and the error that it reports when it fails.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/write_id.h"
#include "dynakv/protocol/client/client_operations.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/node_error.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/peer_clocks.h"

namespace dynakv {

/// How often a delete reads and removes the values that others write meanwhile.
inline constexpr std::uint8_t kDeleteRoundsMax = 16;

struct PendingOperation {
  PendingOperation(OperationId id, AnyOperation&& started)
      : operation(id), what(std::move(started)) {}

  OperationId operation{};
  AnyOperation what;
  Instant deadline;
  /// The hashes of a get's or write's key. A scan has only the token at which it starts.
  KeyHashes hashes;
  /// context_scope() of the key.
  std::uint64_t scope = 0;
  /// Attempts that count towards the limit; refusals because of the layout do not.
  int attempts = 0;
  /// Those of them that ClientOptions::outlasts_overload excuses.
  int overloaded_count = 0;
  /// The attempt in flight. The target is nil if there is none.
  RequestId request{};
  NodeId target;
  Instant sent_at;
  /// The node applies the attempt only before then (AttemptDeadlines).
  Instant attempt_deadline;
  /// See RequestHead::may_move and GetRequest::accepts_one_owner.
  bool may_move = false;
  bool accepts_one_owner = false;
  /// See ReplicaSelector::skips_sick_owners().
  bool skips_sick_owners = false;
  /// The attempt is only a probe, whose answer brings the node's clock. The write follows it.
  bool asks_clock = false;
  Instant first_probe_at = Instant::far_future();
  /// Its value and those queued before it; zero if they are small.
  std::uint32_t queued_kib = 0;
  /// The last node that answered with its clock, and how long the expired attempt took there.
  NodeId answered_by;
  Duration answered_in;
  /// What the attempt's coordinator has stored, if it has said so; and the same of the last attempt
  /// that may have been applied.
  StoredAttempt stored;
  StoredAttempt previous;
  /// The layout under which the last attempt was sent.
  LayoutVersion layout{};
  std::vector<NodeId> failed_targets;
  std::vector<NodeError> node_errors;
  /// The error of the last attempt, if any.
  std::unique_ptr<ErrorReply> last_error;
  std::optional<Instant> retry_at;
  std::uint64_t write_id = 0;
  /// What a get's session had seen of the key when the get started or was last overtaken.
  SeenVersion seen_before;
  /// An overwrite that waits for its context. Meanwhile `what` is the get that fetches it.
  std::unique_ptr<WriteOperation> deferred_write;
  /// Set while that get is optional: `deadline` is then its own, and this is the write's.
  std::optional<Instant> write_deadline;
  /// The reply to a delete that has begun another round. It stands if that round fails.
  std::unique_ptr<WriteReply> last_round;
  /// How many reads have preceded this delete.
  std::uint8_t delete_round = 0;
  /// A direct read was tried; further attempts go to a coordinator.
  bool has_asked_owners = false;
  /// The read before an overwrite counted fallbacks, or was skipped.
  bool has_read_sloppily = false;
  /// An earlier attempt may have applied the write.
  bool maybe_applied = false;
  /// See WriteRequest::is_numbered.
  bool is_numbered = false;
  /// The read returned less than its session has seen, and now asks all owners.
  bool ask_all = false;
  /// A sloppy read found no value, and the get now asks for a strict quorum.
  bool doubts_absence = false;
  /// It is retried once it is known whether the client or the node has the older layout.
  bool waits_for_layout = false;
  /// It is queued in the ClientPacer; no attempt is in flight.
  bool waits_in_line = false;
  /// It goes to the proposer of a strong partition in this slot (StrongRequests).
  bool is_strong = false;
  /// Attempts that were followed by another because their node was unresponsive.
  std::uint8_t superseded_count = 0;
  Slot slot{};
  /// Of a strong write: its number, and the hash of its partition.
  std::uint64_t sequence = 0;
  std::uint64_t partition = 0;

  bool changes_data() const {
    const auto* write = std::get_if<WriteOperation>(&what);
    return write != nullptr && !write->is_read_only;
  }
  /// The operation is a write that may be applied although it has no reply.
  bool is_in_doubt() const {
    if (last_round) return true;
    return changes_data() && (maybe_applied || (!target.is_nil() && !asks_clock));
  }
  /// Applying it twice leaves the same data as applying it once. REQUIRES: it is a write.
  bool is_repeatable() const;
  /// It is a get or an overwrite whose options allow a read with one owner.
  bool may_read_one_owner() const;
  /// It changes nothing, and any node may be asked.
  bool is_read() const { return !changes_data() && !std::holds_alternative<StatusOperation>(what); }
  /// The operation is a get or a write.
  bool has_key() const {
    return std::holds_alternative<GetOperation>(what) ||
           std::holds_alternative<WriteOperation>(what);
  }
  /// The operation is a write of the kind `execute`.
  bool is_interpreted() const;
  /// The operation writes to a `crdt` bucket. REQUIRES: the view has a layout.
  bool is_typed_write(const ClusterView& view) const;
  /// `any_owner` unless it is a write. REQUIRES: the view has a layout.
  WriteOrder order(const ClusterView& view) const;
  /// Of a range read, its collection. REQUIRES: has_key(), or a range read.
  KeyRef key() const;

  /// The request for an attempt at `target`.
  Body make_request(Instant now, const ClusterView& view, const PeerClocks& clocks) const;
  /// The same for a get. REQUIRES: the operation is one.
  GetRequest make_get_request(Instant now, LayoutVersion version) const;

  /// Errors: invalid_argument, if the bucket is not of OperationOptions::expected_kind.
  Status check_kind(const ClusterView& view) const;
  /// Makes an explicit context the condition of a put to a `crdt` or strong bucket, and of a strong
  /// delete. A delete in a `crdt` bucket spares unseen values by itself.
  void enforce_context(const ClusterView& view);
  /// Makes a get strict if this reply reports an absence that only owners may report.
  bool try_confirm_absence(const GetReply& reply);

  /// Turns an overwrite into a get of the context to replace, if its bucket writes by context.
  void defer_overwrite(const ClusterView& view);
  /// Turns that get back into the write, which then replaces `read`.
  void resume_overwrite(const Context& read);
  /// Makes a delete that has read first read again, if a healthy cluster reports survivors. A
  /// conditional write between the read and the delete would otherwise undo it (I44).
  bool try_next_round(const WriteReply& reply);

  /// Ends an attempt that is repeated although no node is at fault, so that it does not count.
  void excuse_attempt();
  /// The attempt may have been applied, so the next one gets a higher number. Call it once for
  /// each.
  void count_doubtful_attempt();
  /// A clear has erased the attempts so far. Nodes still remember them, and the contexts of later
  /// writes can cover their dots, so the next one must follow a number that was never sent.
  void disown_attempts();
  /// Marks `error` as in doubt if an earlier attempt may have been applied (I13).
  void admit_doubt(ErrorReply& error) const;
  /// The error to report at the deadline. `awaited_owners` is null unless a direct read is open.
  ErrorReply deadline_error(const std::vector<NodeId>* awaited_owners) const;
  /// Turns the outcome of the last attempt into that of the whole operation.
  void conclude(Reply::Outcome& outcome);
};

}  // namespace dynakv
