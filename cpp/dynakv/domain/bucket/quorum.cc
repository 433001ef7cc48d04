#include "dynakv/domain/bucket/quorum.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/domain/canary.h"

namespace dynakv {

Result<int> QuorumSize::misfit(int n) const {
  DYNAKV_CHECK(!is_default());
  return fail(ErrorCode::invalid_argument,
              "a quorum of " + text() + " is out of range for N=" + std::to_string(n) +
                  "; use 1 to " + std::to_string(n) + ", \"quorum\" or \"all\"");
}

std::string QuorumSize::text() const {
  if (*this == bucket_default()) return "default";
  if (*this == majority()) return "quorum";
  if (*this == all()) return "all";
  if (*this == local_majority()) return "local_quorum";
  if (*this == each_majority()) return "each_quorum";
  return std::to_string(number_);
}

QuorumTally::QuorumTally(int required, const std::vector<NodeId>& asked) : required_(required) {
  DYNAKV_CHECK(required_ >= 1 && static_cast<std::size_t>(required_) <= asked.size());
  for (const NodeId& node : asked) ask(node);
}

void QuorumTally::ask(const NodeId& node) {
  DYNAKV_CHECK(!is_asked(node));
  asked_.push_back({node});
  ++pending_count_;
}

bool QuorumTally::take(const NodeId& node, Answer answer) {
  const auto asked = std::ranges::find(asked_, node, &Asked::node);
  if (asked == asked_.end() || asked->answer != Answer::pending) return false;
  asked->answer = answer;
  --pending_count_;
  return true;
}

bool QuorumTally::add_success(const NodeId& node) {
  if (!take(node, Answer::success) && !canary(DomainCanary::quorum_counts_twice)) return false;
  ++success_count_;
  return true;
}

bool QuorumTally::add_failure(const NodeId& node) { return take(node, Answer::failure); }

QuorumState QuorumTally::state() const {
  if (success_count_ >= required_ - (canary(DomainCanary::quorum_one_too_few) ? 1 : 0)) {
    return QuorumState::met;
  }
  return success_count_ + pending_count_ < required_ ? QuorumState::failed : QuorumState::waiting;
}

std::vector<NodeId> QuorumTally::succeeded() const {
  std::vector<NodeId> nodes;
  for (const Asked& asked : asked_) {
    if (asked.answer == Answer::success) nodes.push_back(asked.node);
  }
  return nodes;
}

}  // namespace dynakv
