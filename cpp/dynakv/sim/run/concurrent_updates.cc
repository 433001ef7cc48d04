// I44: busy clients increment a few numbers by reading them and writing with `if_context`, while a
// link, a node or a disk becomes slow and recovers. Each number must equal its successful writes.
#include <string>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr int kUpdatingClientCount = 3;
/// From sixteen operations on, a client spreads its plain writes over the owners.
constexpr int kUpdatersPerClient = 18;
constexpr Duration kUpdateTime = seconds(7);

struct UpdatedKey {
  Bytes bucket;
  Bytes name;
  std::int64_t acknowledged_count = 0;
};

struct Updater {
  int client = 0;
  /// It keeps the first key busy, so that a change of its coordinator finds a write in flight.
  bool is_restless = false;
};

std::int64_t number_in(const Object& object) {
  const std::vector<Bytes> values = Scenario::values_of(object);
  return values.empty() ? 0 : std::stoll(values.front());
}

class ConcurrentUpdatesRun {
 public:
  explicit ConcurrentUpdatesRun(std::uint64_t seed)
      : scenario_(seed, "concurrent updates", 5, kUpdatingClientCount) {}

  std::vector<Violation> run() {
    const Bytes bucket(Scenario::kAvailableBuckets.at(scenario_.random().below(3)));
    for (int i = 0; i < 4; ++i) keys_.push_back({bucket, "k" + std::to_string(i)});
    end_ = simulation_.now() + kUpdateTime;
    scenario_.schedule_slowness();
    for (int i = 0; i < kUpdatingClientCount * kUpdatersPerClient; ++i) {
      update({i % kUpdatingClientCount, i < kUpdatingClientCount});
    }
    simulation_.run_for(kUpdateTime);
    scenario_.finish_all();
    scenario_.heal();
    for (const UpdatedKey& key : keys_) {
      const Object object = scenario_.read_all(key.bucket, key.name);
      if (number_in(object) == key.acknowledged_count && object.live_count() <= 1) continue;
      scenario_.report("I44", key.name + " of " + key.bucket + " has " +
                                  std::to_string(number_in(object)) + " of " +
                                  std::to_string(key.acknowledged_count) + " updates");
    }
    return scenario_.take_violations();
  }

 private:
  void update(Updater updater) {
    if (simulation_.now() >= end_) return;
    UpdatedKey& key = keys_.at(updater.is_restless ? 0 : scenario_.random().below(keys_.size()));
    scenario_.start(updater.client, GetOperation{key.bucket, key.name},
                    [this, updater, &key](const Body& outcome) {
                      const auto found = Scenario::object_in(outcome);
                      found ? write(updater, key, *found) : scenario_.report("I44", "a get failed");
                    });
  }

  void write(Updater updater, UpdatedKey& key, const Object& found) {
    WriteOperation put = Scenario::conditional_put({key.bucket, key.name}, found,
                                                   std::to_string(number_in(found) + 1));
    scenario_.start(updater.client, std::move(put), [this, updater, &key](const Body& outcome) {
      const auto* error = get_if<ErrorReply>(&outcome);
      if (error == nullptr) {
        ++key.acknowledged_count;
      } else if (error->error.code != ErrorCode::condition_failed) {
        scenario_.report("I44", "an update failed: " + error->error.message);
      }
      if (updater.is_restless) return update(updater);
      // Updaters that pause for the same time meet again.
      const Duration to_next_round{
          kRound.nanoseconds - (simulation_.now() - Instant{}).nanoseconds % kRound.nanoseconds};
      scenario_.after(to_next_round + scenario_.up_to(milliseconds(1)),
                      [this, updater] { update(updater); });
    });
  }

  static constexpr Duration kRound = milliseconds(40);

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  std::vector<UpdatedKey> keys_;
  Instant end_;
};

}  // namespace

std::vector<Violation> check_concurrent_updates(std::uint64_t seed) {
  return ConcurrentUpdatesRun(seed).run();
}

}  // namespace dynakv
