#include "dynakv/protocol/client/retry_policy.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/routing/recent_refusals.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

constexpr int kRefusalDoublingsMax = 6;
constexpr int kStrongDoublingsMax = 3;
constexpr int kOverloadDoublingsMax = 4;
constexpr Duration kOverloadPauseMin = milliseconds(5);
/// A node must read a value even to refuse it, so a refused one is sent at 16 MB/s at most.
constexpr Duration kPausePerKib = microseconds(64);
/// Of a request that is repeated until its deadline.
constexpr std::size_t kFailuresKept = 8;
constexpr Duration kSpacePause = milliseconds(250);

ErrorReply behind_its_flow() {
  sometimes(Sometimes::read_went_stale);
  return refused(ErrorCode::stale,
                 "the owners that answered have older data than this session has seen; retry when "
                 "more owners are up");
}

/// The owner to which a request was forwarded in vain; nil if it failed otherwise.
NodeId abandoned_owner(const ErrorReply& reply) {
  const bool is_abandoned = reply.error.code == ErrorCode::quorum_timeout &&
                            reply.node_errors.size() == 1 &&
                            reply.node_errors.front().code == ErrorCode::no_nodes_available;
  return is_abandoned ? reply.node_errors.front().node : NodeId{};
}

/// The coordinator that its forwarder has lost, or that has itself lost all other nodes although
/// the client reaches one of them. Nil if the request failed otherwise.
NodeId lost_coordinator(const ErrorReply& reply, const ClusterView& view) {
  // Only a coordinator names the quorum that it required.
  if (reply.required == 0) return abandoned_owner(reply);
  const auto is_lost_only_there = [&](const NodeError& error) {
    return error.code == ErrorCode::no_nodes_available && view.is_up(error.node);
  };
  const bool is_alone = reply.acked.size() == 1 && reply.error.code == ErrorCode::quorum_timeout &&
                        std::ranges::any_of(reply.node_errors, is_lost_only_there);
  return is_alone ? reply.acked.front() : NodeId{};
}

/// Records that the attempt's node has not answered.
void leave_target(PendingOperation& pending, ErrorCode code) {
  const NodeId& target = pending.attempt.target;
  pending.failed_targets.push_back(target);
  pending.node_errors.push_back({target, code});
  if (pending.attempt.asks_clock) --pending.attempt_count;
}

/// The value that has failed the condition may already contain an earlier attempt, so the caller
/// must not compute the write again. Returns whether it becomes a sibling of that value instead.
bool drop_condition(PendingOperation& pending, const ErrorReply& error) {
  auto* write = std::get_if<WriteOperation>(&pending.what);
  if (!pending.maybe_applied || write == nullptr || !write->is_condition_optional ||
      error.error.code != ErrorCode::condition_failed) {
    return false;
  }
  // A sibling would undo a delete.
  const auto found = decode_object(error.object);
  if (!found || found->live_count() == 0) return false;
  write->precondition = Precondition::none;
  write->is_condition_optional = false;
  return true;
}

}  // namespace

RetryPolicy::Verdict RetryPolicy::after_error(Instant now, PendingOperation& pending,
                                              ErrorReply error) const {
  const NodeId& target = pending.attempt.target;
  const ErrorCode code = error.error.code;
  const bool is_of_layout = code == ErrorCode::stale_layout;
  // It costs no try, however often: nothing is wrong at the node, and it has done no work.
  if (is_of_layout) --pending.attempt_count;
  if (pending.is_strong && !pending.changes_data()) error.in_doubt = false;
  const bool is_unknown = error.in_doubt || code == ErrorCode::quorum_timeout;
  if (pending.is_strong && !error.is_decided && error_is_retryable(code) &&
      (is_unknown || pending.maybe_applied || pending.superseded_count != 0)) {
    pending.last_error = std::make_unique<ErrorReply>(std::move(error));
    return strong_pause(pending, code, pending.last_error.get());
  }
  if (drop_condition(pending, error)) return Duration{};
  if (const NodeId lost = lost_coordinator(error, view_);
      error.in_doubt && !lost.is_nil() && pending.changes_data()) {
    if (const auto pause = move_write(now, pending)) {
      pending.failed_targets.push_back(lost);
      if (lost == target) pending.node_errors.push_back({target, code});
      pending.last_error = std::make_unique<ErrorReply>(std::move(error));
      return *pause;
    }
  }
  if (pending.ask_all &&
      (code == ErrorCode::quorum_unavailable || code == ErrorCode::quorum_timeout)) {
    return behind_its_flow();
  }
  // In the midst of an upgrade, another node may know the request. But a key's operations must stay
  // with its first owner, so their sender falls back to steps.
  const bool is_temporary = error_is_retryable(code) ||
                            (code == ErrorCode::version_mismatch && !pending.is_interpreted());
  const bool may_repeat =
      !error.in_doubt && !error.is_decided && is_temporary && code != ErrorCode::timeout;
  if (may_repeat && code == ErrorCode::overloaded) {
    if (const auto pause = outlast_overload(now, pending, target)) {
      pending.last_error = std::make_unique<ErrorReply>(std::move(error));
      return *pause;
    }
  }
  // The budget is against overload, and this refusal has cost the node nothing.
  const bool seeks_proposer =
      pending.is_strong && RecentRefusals::is_reason(code) && has_attempts_left(pending);
  if (may_repeat && (is_of_layout || seeks_proposer || may_try_again(pending))) {
    sometimes(Sometimes::client_retried_refusal);
    pending.node_errors.push_back({target, code});
    pending.last_error = std::make_unique<ErrorReply>(std::move(error));
    pending.failed_targets.push_back(target);
    // It goes on when the node has shown its layout, or has been silent.
    if (is_of_layout) return options_.silent_after;
    const int doublings =
        std::clamp(pending.attempt_count - pending.overloaded_count - 1, 0, kRefusalDoublingsMax);
    return options_.retry_pause * (std::int64_t{1} << doublings);
  }
  // Such a read rewrites its value, and compactions soon return the space that earlier ones took.
  if (code == ErrorCode::disk_full && pending.is_strong && options_.attempts_max > 1 &&
      std::holds_alternative<GetOperation>(pending.what) &&
      now + kSpacePause * 2 < pending.deadline) {
    pending.last_error = std::make_unique<ErrorReply>(std::move(error));
    pending.failed_targets.clear();
    return kSpacePause;
  }
  pending.admit_doubt(error);
  error.node_errors.insert(error.node_errors.begin(), pending.node_errors.begin(),
                           pending.node_errors.end());
  return error;
}

std::optional<Duration> RetryPolicy::outlast_overload(Instant now, PendingOperation& pending,
                                                      const NodeId& target) const {
  if (!options_.outlasts_overload || options_.attempts_max == 1 || !budget_.allows()) {
    return std::nullopt;
  }
  const int doublings = std::min(pending.overloaded_count, kOverloadDoublingsMax);
  Duration pause =
      std::max(options_.retry_pause, kOverloadPauseMin) * (std::int64_t{1} << doublings);
  if (const auto* write = std::get_if<WriteOperation>(&pending.what)) {
    pause = pause + kPausePerKib * static_cast<std::int64_t>(write->value.size() >> 10);
  }
  // An attempt that is out at the deadline would turn a definite error into one in doubt.
  if (now + pause * 2 >= pending.deadline) {
    pending.overloaded_count = 0;
    return std::nullopt;
  }
  sometimes(Sometimes::client_outlasted_overload, pending.attempt_count >= options_.attempts_max);
  ++pending.overloaded_count;
  if (pending.node_errors.size() < kFailuresKept) {
    pending.node_errors.push_back({target, ErrorCode::overloaded});
  }
  // Any other node would forward it to the same coordinator.
  if (pending.is_strong || (view_.has_layout() && pending.order(view_) != WriteOrder::any_owner)) {
    return pause;
  }
  // So would a node that is no owner.
  pending.failed_targets.push_back(target);
  const int owner_count = pending.has_key() ? view_.layout().copies_of(pending.key().bucket) : 0;
  if (std::ssize(pending.failed_targets) >= std::max(owner_count, 2)) {
    pending.failed_targets.erase(pending.failed_targets.begin());
  }
  return pause;
}

RetryPolicy::Verdict RetryPolicy::after_lost_connection(Instant now,
                                                        PendingOperation& pending) const {
  if (pending.is_strong) return strong_pause(pending, ErrorCode::no_nodes_available, nullptr);
  leave_target(pending, ErrorCode::no_nodes_available);
  if (pending.attempt.asks_clock) return Duration{};
  const auto* write = std::get_if<WriteOperation>(&pending.what);
  sometimes(Sometimes::connection_lost_under_read, write == nullptr);
  sometimes(Sometimes::connection_lost_under_write, write != nullptr);
  // A condition that the first try may itself have changed is not asked again at once.
  const bool is_conditional = write != nullptr && (write->precondition == Precondition::if_absent ||
                                                   write->precondition == Precondition::if_context);
  // A second coordinator would count an increment again, or reorder the key's operations.
  const bool is_typed = pending.is_typed_write(view_) && !canary(Canary::increment_is_retried);
  const std::optional<Duration> pause = write != nullptr ? move_write(now, pending) : std::nullopt;
  if (write != nullptr && !pause) pending.count_doubtful_attempt();
  // In a register, an attempt that arrives late would win over the client's next write.
  const bool must_wait = pause && !writes_by_context(pending);
  if (!is_conditional && !is_typed && !must_wait && may_try_again(pending)) return Duration{};
  if (pause) return *pause;
  sometimes(Sometimes::conditional_not_retried, is_conditional);
  ErrorReply error =
      refused(write != nullptr ? ErrorCode::quorum_timeout : ErrorCode::no_nodes_available,
              "the connection was lost before the reply");
  error.in_doubt = write != nullptr;
  error.node_errors = pending.node_errors;
  return error;
}

RetryPolicy::Verdict RetryPolicy::after_silence(Instant now, PendingOperation& pending) const {
  if (pending.is_strong) return strong_pause(pending, ErrorCode::timeout, nullptr);
  leave_target(pending, ErrorCode::timeout);
  sometimes(Sometimes::slow_read_tried_elsewhere, pending.is_read());
  if (pending.is_read() || pending.attempt.asks_clock) return Duration{};
  if (move_write(now, pending)) {
    sometimes(Sometimes::write_moved);
    return Duration{};
  }
  ErrorReply error = refused(
      ErrorCode::timeout,
      "the coordinator has stalled, and the write is not safe to repeat; it may have been applied");
  error.in_doubt = true;
  error.node_errors = pending.node_errors;
  return error;
}

bool RetryPolicy::writes_by_context(const PendingOperation& pending) const {
  return traits_of(view_.layout().properties_of(pending.key().bucket).kind).writes_by_context;
}

std::optional<Duration> RetryPolicy::move_write(Instant now, PendingOperation& pending) const {
  if (!pending.attempt.may_move || pending.attempt.deadline >= pending.deadline ||
      !pending.is_repeatable() || !may_try_again(pending)) {
    return std::nullopt;
  }
  pending.count_doubtful_attempt();
  auto& write = std::get<WriteOperation>(pending.what);
  if (pending.previous.is_known() && writes_by_context(pending)) {
    sometimes(Sometimes::moved_write_superseded);
    write.context.add_isolated(pending.previous.dot);
    write.context_scope = pending.scope;
  }
  return std::max(pending.attempt.deadline - now, Duration{});
}

RetryPolicy::Verdict RetryPolicy::after_stale_read(PendingOperation& pending) const {
  if (pending.ask_all || !may_try_again(pending)) return behind_its_flow();
  pending.ask_all = true;
  sometimes(Sometimes::read_asked_all);
  return Duration{};
}

Duration RetryPolicy::strong_pause(PendingOperation& pending, ErrorCode code,
                                   const ErrorReply* answer) const {
  const NodeError failure{pending.attempt.target, code};
  // Only a refusal with `in_doubt` unset says that the attempt was not applied.
  const bool is_refusal = answer != nullptr && !answer->in_doubt;
  pending.maybe_applied = pending.maybe_applied || (pending.changes_data() && !is_refusal);
  const bool is_kept = pending.node_errors.size() < kFailuresKept;
  const bool is_first =
      is_kept && std::ranges::count(pending.node_errors, failure.node, &NodeError::node) == 0;
  if (is_kept) pending.node_errors.push_back(failure);
  if (pending.failed_targets.size() >= view_.up().size()) pending.failed_targets.clear();
  if (code == ErrorCode::stale_layout) return options_.silent_after;
  // That node now avoids the owner, whereas each other one would first wait for it too.
  const NodeId owner = answer != nullptr ? abandoned_owner(*answer) : NodeId{};
  if (is_first && !owner.is_nil()) {
    pending.failed_targets.push_back(owner);
    return {};
  }
  pending.failed_targets.push_back(failure.node);
  // An unanswered attempt has waited long enough.
  if (answer == nullptr && code == ErrorCode::timeout) return {};
  const int doublings =
      std::clamp(pending.attempt_count - pending.superseded_count - 1, 0, kStrongDoublingsMax);
  return options_.retry_pause * ((std::int64_t{1} << doublings) - 1);
}

}  // namespace dynakv
