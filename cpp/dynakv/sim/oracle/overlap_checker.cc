// I10 through changes of N, R and W: no read quorum of owners lacks an acknowledged write, whether
// or not a client happens to ask those owners.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class OverlapChecker final : public Checker {
 public:
  using Checker::Checker;

  void check_disks() override {
    if (plan().layout_changes.empty() || plan().may_lose_data()) return;
    for (const auto& [key, past] : history().keys()) {
      if (!past.acked.empty() && cluster().was_resized(key.bucket) && is_promised(key)) {
        check_key(key, past);
      }
    }
  }

 private:
  /// Changes keep R + W > N once it holds.
  bool is_promised(const SimKey& key) const {
    const BucketProperties& first = simulation().layout().properties_of(key.bucket);
    return !first.r.is_by_datacenter() && !first.w.is_by_datacenter() &&
           first.r.count_of(first.n) + first.w.count_of(first.n) > first.n;
  }

  void check_key(const SimKey& key, const KeyHistory& past) {
    // Only nodes on the same layout answer a read together.
    std::map<LayoutVersion, std::vector<int>> lacking_counts;
    for (int i = 0; i < simulation().node_count(); ++i) {
      const SimNode& node = simulation().node(i);
      if (!node.is_running() || !node.has_layout() || node.core().lacks_what_is_read()) continue;
      const Layout& layout = *node.core().layout();
      const BucketProperties& bucket = layout.properties_of(key.bucket);
      const auto owners = cluster().known_ring_of(layout)->preference_list(key.slot(), bucket.n);
      const auto copy = cluster().copy_of(i, key);
      if (!copy || std::ranges::find(owners, node.id()) == owners.end()) continue;
      std::vector<int>& counts = lacking_counts[layout.version];
      counts.resize(past.acked.size());
      for (std::size_t index = 0; index < counts.size(); ++index) {
        const Acked& acked = past.acked[index];
        if (!acked.is_strict || !acked.is_by_default) continue;
        if (history().has_reached(key, *copy, acked.reached)) continue;
        if (++counts[index] < bucket.r.count_of(bucket.n)) continue;
        return report("I10", "a read quorum of " + key.text() + " under layout " +
                                 std::to_string(to_number(layout.version)) +
                                 " lacks an acknowledged write");
      }
    }
  }
};

}  // namespace

std::unique_ptr<Checker> make_overlap_checker(const Evidence& evidence) {
  return std::make_unique<OverlapChecker>(evidence);
}

}  // namespace dynakv::checks
