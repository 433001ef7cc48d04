#include "dynakv/protocol/client/overdue_attempts.h"

#include <algorithm>

#include "dynakv/protocol/client/strong_requests.h"
#include "dynakv/protocol/config/canary.h"

namespace dynakv {

bool OverdueAttempts::is_given_up(Now now, const PendingOperation& pending) const {
  const NodeId& target = pending.attempt.target;
  const Duration waited = now.steady - pending.attempt.sent_at;
  const bool is_stalled =
      health.is_stalled(target) || (waited >= timeout && selector.is_cut_off(now.steady, pending));
  if (!is_stalled && (waited < timeout || !(pending.is_read() || pending.is_strong))) return false;
  if (view.is_transferring(now.steady, target)) return false;
  // Another node would need the same link.
  if (!is_stalled && health.awaits_transfer(now.steady, target)) return false;
  if (pending.is_strong) {
    if (is_stalled) return waited >= StrongRequests::reply_time(pending, timeout);
    // Another node would forward it to the same proposer. But a proposer that is still connecting
    // to the forwarder loses its reply, so the request is repeated once, except under load.
    constexpr std::size_t kLightLoad = 16;
    return pending.superseded_count == 0 && !StrongRequests::may_wait(pending) &&
           selector.concurrency() <= kLightLoad &&
           waited >= timeout * 2 + health.usual_round_trip(now.steady) * 4;
  }
  if (!retries.may_try_again(pending)) return false;
  if (pending.is_read()) {
    if (is_stalled) return waited >= timeout;
    // After this many, the read itself is slow, and no further attempt would be faster.
    constexpr int kAbandonedReads = 3;
    if (std::ranges::count(pending.node_errors, ErrorCode::timeout, &NodeError::code) >=
        kAbandonedReads) {
      return false;
    }
    // A node that answers, and owes much, is busy with this client's own burst (B48). The longer
    // timeout lets the probes reach their verdict first.
    return !pacer.is_busy(target) &&
           waited >= timeout * 5 / 4 + health.usual_round_trip(now.steady) * 4;
  }
  if (!pending.attempt.may_move || !selector.has_alternative(now.steady, pending)) return false;
  if (pending.attempt.asks_clock) return waited >= timeout;
  if (canary(Canary::write_moves_before_deadline)) return true;
  // The coordinator says by then whether it has stored the write, if it can. A write that cannot be
  // repeated ends in doubt, so it waits longer.
  const Duration grace = pending.is_repeatable() ? timeout / 5 : timeout * 3 / 4;
  return now.steady >= pending.attempt.deadline + grace;
}

}  // namespace dynakv
