#include "dynakv/protocol/requests/scans/scan_flight.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/merkle_tree.h"

namespace dynakv {

QuorumSize ScanFlight::quorum(const Layout& layout) const {
  const BucketProperties& bucket = layout.properties_of(question.bucket);
  return r.is_default() || bucket.is_strong() ? bucket.r : r;
}

bool ScanFlight::has_pending() const {
  return std::ranges::find(asked, Answer::pending, &Asked::answer) != asked.end();
}

QuorumState ScanFlight::state_of(const ClusterView& view, const NodeId& self, std::uint32_t slot,
                                 const HasListed& has_listed) const {
  const Ring& ring = view.ring();
  const BucketProperties& bucket = view.layout().properties_of(question.bucket);
  const auto answer_of = [&](std::uint16_t member) {
    const auto at = std::ranges::lower_bound(asked, member, {}, &Asked::member);
    if (at == asked.end() || at->member != member) return Answer::failed;
    if (at->answer != Answer::listed) return at->answer;
    const bool is_complete = !at->incomplete || !at->incomplete->test(slot);
    return is_complete && has_listed(*at) ? Answer::listed : Answer::failed;
  };
  const QuorumSize size = quorum(view.layout());
  if (size.is_by_datacenter() && ring.has_datacenters()) {
    const KeyRef first =
        KeyRef::position(question.bucket, range_of(static_cast<Slot>(slot)).first());
    const Route route = view.route_to(first, QuorumMode::strict);
    const QuorumGroups groups = route.read_groups(size, route.local_owner(self));
    JointCount count(groups);
    for (const auto& [owner, in] : groups.members()) {
      const Answer answer = answer_of(*ring.index_of(owner));
      if (answer == Answer::listed) count.add_yes(in);
      if (answer == Answer::pending) count.add_open(in);
    }
    return count.state();
  }
  const auto owners = ring.owners(static_cast<Slot>(slot), bucket.n);
  int listed = 0;
  int pending = 0;
  for (const std::uint16_t owner : owners) {
    const Answer answer = answer_of(owner);
    listed += answer == Answer::listed ? 1 : 0;
    pending += answer == Answer::pending ? 1 : 0;
  }
  const int required = size.count_of(bucket.n);
  if (listed >= required) return QuorumState::met;
  return listed + pending >= required ? QuorumState::waiting : QuorumState::failed;
}

std::uint32_t ScanFlight::surely_listed_end(const ClusterView& view) const {
  const QuorumSize size = quorum(view.layout());
  if (size.is_by_datacenter() && view.ring().has_datacenters()) return 0;
  const int n = view.layout().properties_of(question.bucket).n;
  // All slots have equally many owners, and this many of them may lag.
  const auto spare = std::ssize(view.ring().owners(Slot{}, n)) - size.count_of(n);
  if (spare < 0) return 0;
  std::vector<std::uint32_t> ends;
  ends.reserve(asked.size());
  for (const Asked& each : asked) {
    ends.push_back(each.answer == Answer::listed && !each.incomplete ? each.slot : 0);
  }
  DYNAKV_CHECK(spare < std::ssize(ends));
  std::ranges::nth_element(ends, ends.begin() + spare);
  return std::min(*(ends.begin() + spare), slot_end);
}

}  // namespace dynakv
