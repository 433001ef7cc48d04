// I18: the Merkle trees and the census of a node match its objects, also when it has loaded them.
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class SummaryChecker final : public Checker {
 public:
  using Checker::Checker;

  // A node verifies loaded trees itself, and corrects them.
  void check_disks() override {
    for (int i = 0; i < simulation().node_count(); ++i) {
      const SimNode& node = simulation().node(i);
      if (!node.is_running() || node.run() == 1) continue;
      const auto counters = node.core().counters();
      if (counters.at("merkle_trees_corrected") != 0) {
        report("I18", node.name() + " had a Merkle tree that did not match its objects");
      }
      if (counters.at("slots_uncounted") == 0 && counters.at("slots_to_erase") == 0 &&
          !node.disk().written().has_pending()) {
        check_census(node);
      }
    }
  }

 private:
  void check_census(const SimNode& node) {
    // The head of a strong collection is neither a key nor a tombstone.
    const auto is_counted = [](const auto& record) {
      const auto parts = parse_object_key(record.first);
      if (record.first.starts_with(kEntryPrefix)) return false;
      return !parts || !is_collection_head(parts->bucket, parts->key);
    };
    const auto stored = static_cast<std::size_t>(
        std::ranges::count_if(node.disk().written().written(Space::objects), is_counted));
    std::size_t counted = 0;
    for (const CountedBucket& bucket : node.core().top_buckets(kAllBuckets)) {
      counted += bucket.counts.keys + bucket.counts.tombstones;
    }
    if (counted == stored) return;
    report("I18", node.name() + " counts " + std::to_string(counted) + " objects, but stores " +
                      std::to_string(stored));
  }

  /// More than any plan has.
  static constexpr std::size_t kAllBuckets = 100;
};

}  // namespace

std::unique_ptr<Checker> make_summary_checker(const Evidence& evidence) {
  return std::make_unique<SummaryChecker>(evidence);
}

}  // namespace dynakv::checks
