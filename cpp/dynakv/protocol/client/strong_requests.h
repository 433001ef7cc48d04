// The client's side of strong buckets.
//
// Each write gets a ticket, under which it can be retried at any node even if it may have been
// applied. Range reads, and scans of a single-partition bucket, are sent as read-only transactions,
// because only the partition's proposer can serve them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/domain/strong/ticket.h"
#include "dynakv/protocol/client/pending_operation.h"

namespace dynakv {

class StrongRequests {
 public:
  /// `client` must be random.
  explicit StrongRequests(std::uint64_t client) : client_(client | 1U) {}

  /// Before each attempt: sets `is_strong` and `slot` as the layout says, and the ticket.
  void prepare(const ClusterView& view, PendingOperation& pending);
  /// The error that ends a write whose earlier attempt may have been applied, if its receipt may be
  /// gone.
  static std::optional<ErrorReply> why_not_retry(const ClusterView& view,
                                                 const PendingOperation& pending) {
    return pending.maybe_applied && pending.sequence != 0 ? check_receipt(view, pending)
                                                          : std::nullopt;
  }
  /// REQUIRES: the operation is strong, and no get.
  Body make_request(Instant now, const ClusterView& view, const PeerClocks& clocks,
                    const PendingOperation& pending);
  /// The operation has ended.
  void release(const PendingOperation& pending) {
    if (pending.sequence != 0) finish({pending.partition, pending.sequence});
    if (pending.superseded_count != 0) forget_attempts(pending.operation);
  }

  /// How long the present attempt awaits an unresponsive node before another one is made.
  static Duration reply_time(const PendingOperation& pending, Duration silent_after);
  /// A late reply then says nothing about the load or health of its node.
  static bool may_wait(const PendingOperation& pending);
  /// Makes the further attempts of an acquisition or a blocking program take nothing: they report
  /// the outcome of an earlier attempt, or prevent one. False for other operations, and if it is
  /// withdrawn already.
  static bool withdraw(PendingOperation& pending);
  /// Another attempt follows, but the reply to the present one may still arrive.
  void supersede(PendingOperation& pending);
  /// The operation that this reply to a superseded attempt ends, if any.
  std::optional<OperationId> concluded_by(const Origin& answer, const Body& reply) const;

  /// The reply to a range read or scan, from that of its transaction.
  static Body page_of(const PendingOperation& pending, const WriteReply& reply);

 private:
  struct Attempt {
    OperationId operation{};
    NodeId target;
  };

  /// The hash of a write's partition, and its sequence number.
  using Write = std::pair<std::uint64_t, std::uint64_t>;

  static std::optional<ErrorReply> check_receipt(const ClusterView& view,
                                                 const PendingOperation& pending);
  void finish(const Write& write);
  /// Takes some of the unreported writes of the partition.
  std::vector<strong::SequenceRange> take_finished(std::uint64_t partition);
  void forget_attempts(OperationId operation);

  std::uint64_t client_;
  std::uint64_t write_count_ = 0;
  std::set<Write> unfinished_;
  /// Those of them after which a write has finished that no ticket has reported.
  std::set<Write> before_unreported_;
  std::map<RequestId, Attempt> superseded_;
  std::multimap<OperationId, RequestId> superseded_of_;
};

}  // namespace dynakv
