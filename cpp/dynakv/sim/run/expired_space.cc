// I49: a cache with short TTLs is written while members are down, or while one disk is full. Each
// node stores a small multiple of the live values, and nothing is left after the outage.
#include <string>
#include <vector>

#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr std::size_t kCachedBytes = 8000;
constexpr int kCachedKeyCount = 400;
constexpr Duration kCacheInterval = milliseconds(500);
/// What a key leaves in a replica and in the hints for two owners, at most.
constexpr std::uint64_t kRemnantBytes = 600;
/// A node can hold a value once for each owner that is down, and frees it some seconds late.
constexpr std::uint64_t kLiveMultiple = 4;

class ExpiredSpaceRun {
 public:
  explicit ExpiredSpaceRun(std::uint64_t seed) : scenario_(seed, "expired space", 5, 1) {}

  std::vector<Violation> run() {
    const auto live_bytes =
        static_cast<std::uint64_t>(ttl_.nanoseconds / kCacheInterval.nanoseconds) * kCachedBytes;
    scenario_.set_situation((is_full_ ? "a disk is full of " : "nodes are down beside ") + bucket_);
    if (is_full_) {
      simulation_.node(0).disk().set_capacity(
          live_bytes / 2 + (bucket_ == Scenario::kLww ? kCachedKeyCount * kRemnantBytes : 0));
    } else {
      simulation_.crash(0);
      if (simulation_.node_count() == 5) simulation_.crash(1);
      simulation_.run_for(seconds(8));
    }
    for (int i = 0; i < kCachedKeyCount; ++i) {
      const Body outcome = scenario_.perform(0, write_of(i));
      if (const auto* error = get_if<ErrorReply>(&outcome)) {
        scenario_.report("I49", "a write failed: " + error->error.message);
      }
      simulation_.run_for(kCacheInterval);
    }
    check_stored(live_bytes * kLiveMultiple + kCachedKeyCount * kRemnantBytes, "during the fault");
    scenario_.heal();
    simulation_.run_for(seconds(150));
    check_stored(bucket_ == Scenario::kLww ? kCachedKeyCount * kRemnantBytes : 0, "afterwards");
    return scenario_.take_violations();
  }

 private:
  WriteOperation write_of(int count) {
    // A full disk takes the first write of some keys, and refuses the second.
    const int number = is_full_ ? count / 16 * 8 + count % 8 : count % key_count_;
    const Bytes key = "k" + std::to_string(number);
    const Bytes data = Bytes(kCachedBytes, 'x') + std::to_string(count);
    const TypedStep expire{StepKind::expire_in, {}, {}, ttl_.milliseconds()};
    // Sets and maps need a reap round.
    if (bucket_ != Scenario::kCrdt || !is_full_ || key.back() < '4') {
      return {.bucket = bucket_,
              .key = key,
              .value = data,
              .ttl = ttl_,
              .options = {.flow = FlowId{1}}};
    }
    return key.back() < '7'
               ? Scenario::typed_write(key, {{StepKind::add_member, data}, expire})
               : Scenario::typed_write(key, {{StepKind::put_field, "f", data}, expire});
  }

  void check_stored(std::uint64_t bytes_max, const std::string& when) {
    for (const int node : simulation_.node_hosts()) {
      if (!simulation_.node(node).is_running()) continue;
      const auto counters = simulation_.node(node).core().counters();
      const std::uint64_t bytes = counters.at("object_bytes") + counters.at("hints_pending_bytes");
      if (bytes <= bytes_max) continue;
      scenario_.report("I49", simulation_.node(node).name() + " stores " + std::to_string(bytes) +
                                  " bytes " + when);
    }
  }

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  /// Half of the runs are for `crdt`.
  const Bytes bucket_{scenario_.random().chance(1, 4)
                          ? BytesView(Scenario::kCrdt)
                          : Scenario::kAvailableBuckets.at(scenario_.random().below(3))};
  const Duration ttl_ = seconds(scenario_.random().between(5, 15));
  const bool is_full_ = scenario_.random().chance(1, 3);
  /// In some runs, each key is written again after it has expired.
  const int key_count_ = scenario_.random().chance(1, 3) ? kCachedKeyCount / 3 : kCachedKeyCount;
};

}  // namespace

std::vector<Violation> check_expired_space(std::uint64_t seed) {
  return ExpiredSpaceRun(seed).run();
}

}  // namespace dynakv
