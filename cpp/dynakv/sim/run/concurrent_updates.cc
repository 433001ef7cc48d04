// I44: busy clients increment a few numbers by reading them and writing with `if_context`, while a
// link, a node or a disk becomes slow and recovers. Each number must equal its successful writes.
#include <array>
#include <functional>
#include <string>
#include <vector>

#include "dynakv/domain/object/observation.h"
#include "dynakv/protocol/messages/write_reply.h"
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
    for (const Bytes& bucket : {Bytes(Scenario::kCrdt)}) {
      for (int i = 0; i < 4; ++i) keys_.push_back({bucket, "k" + std::to_string(keys_.size())});
    }
    end_ = simulation_.now() + kUpdateTime;
    schedule_slowness();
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
  /// None of these stalls a node.
  void schedule_slowness() {
    const int peer = 1 + scenario_.pick(simulation_.host_count() - 1);
    const Duration delay = milliseconds(scenario_.random().between(15, 120));
    const std::array<std::pair<const char*, std::function<void(bool)>>, 4> kinds{{
        {"nothing", [](bool) {}},
        {"a link",
         [this, peer, delay](bool is_slow) {
           simulation_.network().set_delay(0, peer, is_slow ? delay : Duration{});
           simulation_.network().set_delay(peer, 0, is_slow ? delay : Duration{});
         }},
        {"a node", [this](bool is_slow) { simulation_.set_slowness(0, is_slow ? 50 : 1); }},
        {"a disk",
         [this, delay](bool is_slow) {
           simulation_.set_disk_delay(0, is_slow ? delay + milliseconds(50) : Duration{});
         }},
    }};
    const auto& [name, set_slow] = kinds.at(scenario_.random().below(kinds.size()));
    scenario_.set_situation(std::string(name) + " is slow");
    const Duration begin = scenario_.up_to(milliseconds(500));
    scenario_.after(begin, std::bind_front(set_slow, true));
    scenario_.after(begin + seconds(3), std::bind_front(set_slow, false));
  }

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
    WriteOperation put{.bucket = key.bucket,
                       .key = key.name,
                       .precondition = Precondition::if_context,
                       .has_context = true,
                       .context = found.context(),
                       .context_scope = context_scope(key.bucket, key.name),
                       .value = std::to_string(number_in(found) + 1),
                       .observation = encode_observation(observe_read(found, {}))};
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
