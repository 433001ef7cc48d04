// Decides whether a client operation is tried again after an attempt has failed, and when.
//
// An ordinary write is repeated only if no attempt can have been applied, or if it is idempotent.
// A strong write has a ticket, so it is repeated until its deadline. So is any request that a node
// refuses as `overloaded`, within the retry budget.
#pragma once

#include <optional>
#include <variant>

#include "dynakv/protocol/client/pending_operation.h"
#include "dynakv/protocol/client/retry_budget.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {

class RetryPolicy {
 public:
  /// The pause before the next attempt, or the error that ends the operation.
  using Verdict = std::variant<Duration, ErrorReply>;

  RetryPolicy(const ClientOptions& options, const ClusterView& view)
      : options_(options), view_(view), budget_(options.retry_percent, options.retry_burst) {}

  void note_request() { budget_.note_request(); }
  void note_retry() { budget_.note_retry(); }
  bool may_try_again(const PendingOperation& pending) const {
    return has_attempts_left(pending) && budget_.allows();
  }

  // Each of these records the failure of the present attempt in `pending`.
  Verdict after_error(Instant now, PendingOperation& pending, ErrorReply error) const;
  Verdict after_lost_connection(Instant now, PendingOperation& pending) const;
  /// The client has given up on the attempt (OverdueAttempts).
  Verdict after_silence(Instant now, PendingOperation& pending) const;
  /// The reply to a read is older than what its session has seen.
  Verdict after_stale_read(PendingOperation& pending) const;

 private:
  bool has_attempts_left(const PendingOperation& pending) const {
    return pending.attempt_count - pending.overloaded_count < options_.attempts_max;
  }
  /// The pause after a refusal by an overloaded node; nothing if the usual rules apply.
  std::optional<Duration> outlast_overload(Instant now, PendingOperation& pending,
                                           const NodeId& target) const;
  /// The pause before a write is sent again that may have been applied; nothing if it must not be.
  std::optional<Duration> move_write(Instant now, PendingOperation& pending) const;
  bool writes_by_context(const PendingOperation& pending) const;
  /// `answer` is null if the node has not answered.
  Duration strong_pause(PendingOperation& pending, ErrorCode code, const ErrorReply* answer) const;

  const ClientOptions& options_;
  const ClusterView& view_;
  RetryBudget budget_;
};

}  // namespace dynakv
