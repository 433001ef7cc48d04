#include "dynakv/domain/bucket/joint_quorum.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/canary.h"

namespace dynakv {

static_assert(kQuorumGroupsMax >= std::size_t{2} * kReplicasMax);
static_assert(kQuorumGroupsMax <= 8 * sizeof(GroupSet));

QuorumGroups::Member& QuorumGroups::member(const NodeId& node) {
  const auto at = std::ranges::find(members_, node, &Member::node);
  return at != members_.end() ? *at : members_.emplace_back(Member{node});
}

[[gnu::flatten]] void QuorumGroups::add(std::span<const NodeId> nodes, int required) {
  DYNAKV_CHECK(count_ < kQuorumGroupsMax);
  required_[count_] = static_cast<std::uint8_t>(required);
  const GroupSet group = GroupSet{1} << count_++;
  for (const NodeId& node : nodes) {
    Member& found = member(node);
    DYNAKV_CHECK((found.groups & group) == 0);
    found.groups |= group;
  }
}

void QuorumGroups::add_uncounted(std::span<const NodeId> nodes) {
  for (const NodeId& node : nodes) (void)member(node);
}

JointCount::JointCount(const QuorumGroups& groups)
    : group_count_(groups.count()), required_(groups.required_) {
  if (!canary(DomainCanary::quorum_one_too_few)) return;
  for (std::size_t group = 0; group < group_count_; ++group) --required_[group];
}

QuorumState JointCount::state() const {
  QuorumState joint = QuorumState::met;
  for (std::size_t group = 0; group < group_count_; ++group) {
    if (yes_[group] >= required_[group]) continue;
    if (yes_[group] + open_[group] < required_[group]) return QuorumState::failed;
    joint = QuorumState::waiting;
  }
  return joint;
}

std::size_t JointCount::furthest() const {
  std::size_t furthest = 0;
  const auto lacks = [this](std::size_t group) { return required_[group] - yes_[group]; };
  for (std::size_t group = 1; group < group_count_; ++group) {
    if (lacks(group) > lacks(furthest)) furthest = group;
  }
  return furthest;
}

}  // namespace dynakv
