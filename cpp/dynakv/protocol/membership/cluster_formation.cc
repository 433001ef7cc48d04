#include "dynakv/protocol/membership/cluster_formation.h"

#include <algorithm>

#include "dynakv/domain/layout/layout_difference.h"
#include "dynakv/protocol/messages/hello_messages.h"

namespace dynakv {

Status ClusterFormation::begin(FirstCluster first) {
  std::vector<Member>& members = first.members;
  const auto self = std::find_if(members.begin(), members.end(),
                                 [this](const Member& member) { return member.name == name_; });
  if (self == members.end()) {
    return fail(ErrorCode::invalid_argument,
                "the list of initial members does not include this node, '" + name_ + "'");
  }
  if (view_.has_layout()) {
    Layout asked;
    asked.members = members;
    asked.buckets = first.buckets;
    asked.buckets.emplace(kOtherBuckets, first.defaults);
    // They may have changed since.
    if (to_number(view_.version()) > 1) asked.buckets = view_.layout().buckets;
    // After a membership change, the list of first members only supplies contact points.
    if (to_number(view_.layout().move.begun_from) != 0) asked.members = view_.layout().members;
    const std::string differing = difference(view_.layout(), asked);
    if (differing.empty()) return {};
    return fail(ErrorCode::invalid_argument,
                "the node '" + name_ + "' already belongs to a cluster: " + differing +
                    "; start it with its original configuration, without the list of initial "
                    "members, or with an empty data directory");
  }
  self->id = identity_.id();
  std::vector<Member> trial = members;
  for (std::size_t i = 0; i < trial.size(); ++i) trial[i].id = {1, i + 1};
  if (const auto layout = unplanned_layout(std::move(trial), first.defaults, first.buckets);
      !layout) {
    return fail(layout.error());
  }
  first_ = std::move(first);
  return {};
}

std::optional<Result<Layout>> ClusterFormation::take_layout() {
  const std::vector<Member>& members = first_.members;
  if (members.empty() || std::any_of(members.begin(), members.end(),
                                     [](const Member& member) { return member.id.is_nil(); })) {
    return std::nullopt;
  }
  FirstCluster formed = std::exchange(first_, {});
  return first_layout(std::move(formed.members), formed.defaults, std::move(formed.buckets));
}

void ClusterFormation::handle_peer_up(Now, const Hello& hello, Outbox&) {
  for (Member& member : first_.members) {
    if (member.name == hello.name) member.id = hello.sender;
  }
}

}  // namespace dynakv
