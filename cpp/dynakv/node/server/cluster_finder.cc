#include "dynakv/node/server/cluster_finder.h"

#include <set>
#include <utility>

#include "dynakv/protocol/membership/former_cluster.h"

namespace dynakv {
namespace {

/// Several times the longest interval between a member's dials.
constexpr Duration kCallerLifetime = seconds(10);

}  // namespace

void ClusterFinder::note_caller(Instant now, const Hello& hello) {
  if (hello.cluster.is_nil()) return;
  if (const Layout* own = node_.core.layout()) {
    if (hello.cluster == own->cluster || own->find_by_name(hello.name) != nullptr ||
        !may_be_second_cluster(*own)) {
      return;
    }
    if (callers_.size() >= kMemberCountMax) callers_.clear();
    callers_[hello.sender] = now;
  }
  fetch({hello.address, false});
}

void ClusterFinder::note_failed_dial(const std::string& address) {
  if (node_.core.layout() == nullptr) fetch({address, true});
}

void ClusterFinder::note_peer_up(const Hello& hello) {
  if (node_.core.is_forming() && !hello.cluster.is_nil()) fetch({hello.address, true});
}

void ClusterFinder::fetch(LayoutFetcher::Source source) {
  if (fetcher_ == nullptr) {
    fetcher_ = std::make_unique<LayoutFetcher>(node_.reactor, node_.tls, random_);
  }
  fetcher_->request(std::move(source));
}

bool ClusterFinder::advance(Now now) {
  const auto fetched = fetcher_ != nullptr ? fetcher_->advance(now) : std::nullopt;
  if (!fetched || !examine(now.steady, *fetched)) return false;
  std::vector<std::string> contacts;
  for (const Member& member : fetched->layout.members) {
    if (member.name != node_.core.name()) contacts.push_back(member.address);
  }
  return std::exchange(contacts_, contacts) != contacts;
}

bool ClusterFinder::examine(Instant now, const LayoutFetcher::Fetched& fetched) {
  const Member self{.id = node_.core.id(), .name = node_.core.name(), .address = node_.address};
  const std::string source = printable(fetched.source.address, kAddressBytesMax);
  if (const Layout* own = node_.core.layout()) {
    std::set<NodeId> callers;
    for (const auto& [caller, at] : callers_) {
      if (now - at <= kCallerLifetime) callers.insert(caller);
    }
    if (!must_yield(self, *own, fetched.layout, callers)) return false;
    failure_ = Error{ErrorCode::invalid_argument,
                     "'" + printable(self.name) + "' is a member of the cluster at " + source +
                         ", but started a new cluster with an empty data directory; start it with "
                         "an empty directory and that address as its contact point"};
    return true;
  }
  if (const Member* former = fetched.layout.find_by_name(self.name)) {
    return fetched.source.was_dialled || former->address == self.address;
  }
  if (!node_.core.is_forming() || !fetched.source.was_dialled || !node_.contact_points.empty())
    return false;
  const auto line = throttle_.admit(
      now, source,
      "the cluster cannot form, because the initial member at " + source +
          " already belongs to a cluster without this node; to join that cluster, use "
          "contact_points in place of members; otherwise correct that node's configuration and "
          "start it with an empty directory");
  if (line) node_.log.write(LogLevel::warning, *line);
  return false;
}

Instant ClusterFinder::next_timer() const {
  return fetcher_ != nullptr ? fetcher_->next_timer() : Instant::far_future();
}

void ClusterFinder::close() {
  if (fetcher_ != nullptr) fetcher_->close();
}

}  // namespace dynakv
