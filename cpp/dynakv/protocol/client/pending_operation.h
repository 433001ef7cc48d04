// A client operation from its start to its reply, across all attempts: its state, the request for
// its next attempt, and the error that it reports when it fails.
//
// Invariant: between two events, an operation waits for exactly one thing, which `awaited` names.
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
#include "dynakv/protocol/client/read_then_write.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/node_error.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/peer_clocks.h"

namespace dynakv {

/// One request of an operation. The next attempt replaces it whole.
struct ClientAttempt {
  RequestId request{};
  /// Nil if the owners are asked directly.
  NodeId target;
  /// Zero before the first attempt.
  LayoutVersion layout{};
  Instant sent_at;
  /// The node applies the attempt only before then (AttemptDeadlines).
  Instant deadline;
  /// What its coordinator has stored, if it has said so.
  StoredAttempt stored;
  /// Its value and those queued before it; zero if they are small.
  std::uint32_t queued_kib = 0;
  /// Of a probe: its padding and that of the probes before it.
  std::uint32_t probed_kib = 0;
  /// See RequestHead::may_move and GetRequest::accepts_one_owner.
  bool may_move = false;
  bool accepts_one_owner = false;
  /// See ReplicaSelector::skips_sick_owners().
  bool skips_sick_owners = false;
  /// It is only a probe, whose answer brings the node's clock. The write follows it.
  bool asks_clock = false;
};

enum class Awaited : std::uint8_t {
  /// Only while the session handles an event of this operation.
  nothing,
  /// The answer of the attempt's target.
  answer,
  /// The answers to a direct read (DirectReads).
  owners,
  /// Its turn in the ClientPacer.
  turn,
  /// The time `retry_at`.
  pause,
  /// The news whether the client or the node has the older layout; `retry_at` at the latest.
  layout,
};

struct PendingOperation {
  PendingOperation(OperationId id, AnyOperation&& started)
      : operation(id), what(std::move(started)) {}

  OperationId operation{};
  /// The present step: the operation itself, or the get of `prior_read`.
  AnyOperation what;
  ReadThenWrite prior_read;
  /// Of the present step.
  Instant deadline;
  /// The hashes of a get's or write's key. A scan has only the token at which it starts.
  KeyHashes hashes;
  /// context_scope() of the key.
  std::uint64_t scope = 0;

  /// The present attempt, or the last one.
  ClientAttempt attempt;
  Awaited awaited = Awaited::nothing;
  Instant retry_at;

  // What the attempts so far have shown.
  /// Those that count towards the limit; refusals because of the layout do not.
  int attempt_count = 0;
  /// Those of them that ClientOptions::outlasts_overload excuses.
  int overloaded_count = 0;
  std::vector<NodeId> failed_targets;
  std::vector<NodeError> node_errors;
  /// The error of the last attempt, if any.
  std::unique_ptr<ErrorReply> last_error;

  // Of a get.
  /// What its session had seen of the key when the get started or was last overtaken.
  SeenVersion seen_before;
  /// A direct read was tried; further attempts go to a coordinator.
  bool has_asked_owners = false;
  /// The read returned less than its session has seen, and now asks all owners.
  bool ask_all = false;
  /// A sloppy read found no value, and the get now asks for a strict quorum.
  bool doubts_absence = false;

  // Of a write.
  /// An earlier attempt may have applied it.
  bool maybe_applied = false;
  /// See WriteRequest::is_numbered.
  bool is_numbered = false;
  std::uint64_t write_id = 0;
  /// What was stored by the last attempt that may have been applied.
  StoredAttempt previous;
  /// The error of an `if_absent` put that has lost. The present step removes its value.
  std::unique_ptr<ErrorReply> loss;
  Instant first_probe_at = Instant::far_future();
  /// The last node that answered with its clock, and how long the expired attempt took there.
  NodeId answered_by;
  Duration answered_in;

  // Of an operation on a strong bucket (StrongRequests).
  /// It goes to the proposer of a partition in `slot`.
  bool is_strong = false;
  /// Attempts that were followed by another because their node was unresponsive.
  std::uint8_t superseded_count = 0;
  Slot slot{};
  /// Of a strong write: its number, and the hash of its partition.
  std::uint64_t sequence = 0;
  std::uint64_t partition = 0;

  bool has_retry_time() const { return awaited == Awaited::pause || awaited == Awaited::layout; }
  bool changes_data() const {
    const auto* write = std::get_if<WriteOperation>(&what);
    return write != nullptr && !write->is_read_only;
  }
  /// The operation is a write that may be applied although it has no reply.
  bool is_in_doubt() const {
    if (prior_read.has_finished_round() || loss) return true;
    return changes_data() && (maybe_applied || (awaited == Awaited::answer && !attempt.asks_clock));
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

  /// The request of the present attempt.
  Body make_request(Instant now, const ClusterView& view, const PeerClocks& clocks) const;
  /// The same for a get. REQUIRES: the operation is one.
  GetRequest make_get_request(Instant now, const ClientAttempt& of) const;

  /// Errors: invalid_argument, if the bucket is not of OperationOptions::expected_kind.
  Status check_kind(const ClusterView& view) const;
  /// Makes an explicit context the condition of a put to a `crdt` or strong bucket, and of a strong
  /// delete. A delete in a `crdt` bucket spares unseen values by itself.
  void enforce_context(const ClusterView& view);
  /// Makes a get strict if this reply reports an absence that only owners may report.
  bool try_confirm_absence(const GetReply& reply);

  /// Makes an overwrite read first, if its bucket writes by context.
  void begin_prior_read(const ClusterView& view);
  /// Goes on with the write. Returns its deadline, if the read had its own.
  std::optional<Instant> end_prior_read(const ReadThenWrite::Found& found);
  /// See ReadThenWrite::try_next_round().
  bool try_next_round(const WriteReply& reply);

  /// Makes the operation remove the value that has lost, and then fail with this error. Only the
  /// client can do so, because no other attempt will follow that could win. REQUIRES: it is a put.
  void withdraw_value(ErrorReply error, std::uint64_t new_write_id);

  /// The last attempt does not count, because it is repeated although no node is at fault.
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
