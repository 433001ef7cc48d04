// I41: all nodes lose power, one returns with a wrong clock, and too few of the others return at
// once to outvote it. No value or lock ends early, and a lock of that time ends after its TTL.
// What is added to a key that has expired during the outage is refused, or stays.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "dynakv/domain/object/item_key.h"
#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr Duration kLongTtl = seconds(3600);
constexpr Duration kShortLockTtl = seconds(12);
constexpr Duration kOutageTime = seconds(60);
constexpr int kPowerCutKeyCount = 12;
constexpr std::array<std::int64_t, 4> kClockErrorsMs{7'200'000, -7'200'000, 400'000'000'000,
                                                     -400'000'000'000};

WriteOperation lock_acquisition(const Bytes& name, Duration ttl) {
  return {.bucket = item_keyspace_of(Scenario::kStrong),
          .key = item_key(name, {}),
          .kind = WriteKind::lock,
          .value = strong::encode_lock_request({strong::LockAction::acquire, 0, ttl, {}})};
}

class PowerCutRun {
 public:
  explicit PowerCutRun(std::uint64_t seed) : scenario_(seed, "power cut", 5, 1) {}

  std::vector<Violation> run() {
    for (int i = 0; i < kPowerCutKeyCount; ++i) create("old" + std::to_string(i));
    const TypedStep expire{StepKind::expire_in, {}, {}, kOutageTime.milliseconds() / 2};
    for_each_cart([&](const Bytes& bucket, const Bytes& key) {
      scenario_.start(0, step_write(bucket, key, {{StepKind::add_member, "old"}, expire}));
    });
    scenario_.finish_all();
    cut_power();
    simulation_.run_for(scenario_.up_to(seconds(5)));
    for (const auto& [bucket, key] : std::vector(values_)) touch(bucket, key);
    for_each_cart([this](const Bytes& bucket, const Bytes& key) {
      write(step_write(bucket, key, {{StepKind::add_member, "v"}}));
    });
    contest(long_locks_);
    for (int i = 0; i < kPowerCutKeyCount; ++i) {
      create("new" + std::to_string(i));
      acquire("short" + std::to_string(i), kShortLockTtl, short_locks_);
    }
    const Instant locked_at = simulation_.now();
    scenario_.finish_all();
    for (const int node : simulation_.node_hosts()) {
      if (!simulation_.node(node).is_running()) restart(node);
    }
    simulation_.run_for(locked_at + kShortLockTtl / 2 - simulation_.now());
    contest(short_locks_);
    scenario_.finish_all();
    simulation_.run_for(kShortLockTtl + seconds(5));
    check_end();
    return scenario_.take_violations();
  }

 private:
  static void for_each_cart(const std::function<void(const Bytes&, const Bytes&)>& action) {
    for (const char* bucket : {Scenario::kCrdt, Scenario::kStrong}) {
      for (int i = 0; i < kPowerCutKeyCount / 2; ++i) action(bucket, "cart" + std::to_string(i));
    }
  }

  static WriteOperation step_write(const Bytes& bucket, const Bytes& key,
                                   ShortList<TypedStep> steps) {
    WriteOperation write = Scenario::typed_write(key, std::move(steps));
    write.bucket = bucket;
    return write;
  }

  void create(const Bytes& key) {
    for (const Bytes& bucket : {Bytes(kDefaultBucket), Bytes(Scenario::kStrong)}) {
      write({.bucket = bucket, .key = key, .value = "v", .ttl = kLongTtl});
    }
    write(Scenario::typed_write(key, {{StepKind::add_member, "v"},
                                      {StepKind::expire_in, {}, {}, kLongTtl.milliseconds()}}));
    acquire(key, kLongTtl, long_locks_);
  }

  void write(const WriteOperation& write) {
    scenario_.start(0, write, [this, write](const Body& outcome) {
      if (holds_alternative<WriteReply>(outcome)) values_.emplace_back(write.bucket, write.key);
    });
  }

  void acquire(const Bytes& name, Duration ttl, std::vector<Bytes>& held) {
    scenario_.start(0, lock_acquisition(name, ttl), [name, &held](const Body& outcome) {
      if (holds_alternative<WriteReply>(outcome)) held.push_back(name);
    });
  }

  void restart(int node) { DYNAKV_CHECK(simulation_.restart(node).has_value()); }

  void cut_power() {
    for (const int node : simulation_.node_hosts()) simulation_.crash(node, true);
    simulation_.run_for(kOutageTime);
    const std::int64_t error_ms =
        kClockErrorsMs.at(scenario_.random().below(kClockErrorsMs.size()));
    scenario_.set_situation("a clock is off by " + std::to_string(error_ms / 1000) + " s");
    simulation_.set_wall_offset(0, error_ms);
    restart(0);
    simulation_.run_for(scenario_.up_to(seconds(3)));
    for (int node = 1 + scenario_.pick(simulation_.node_count() / 2); node > 0; --node)
      restart(node);
  }

  /// Each of these would delete a value that it finds expired.
  void touch(const Bytes& bucket, const Bytes& key) {
    if (bucket == Scenario::kStrong) return scenario_.start(0, GetOperation{bucket, key});
    if (bucket == Scenario::kCrdt) {
      return scenario_.start(0, Scenario::typed_write(key, {{StepKind::add_member, "w"}}));
    }
    scenario_.start(0, WriteOperation{.bucket = bucket, .key = key, .value = "w"});
  }

  void contest(const std::vector<Bytes>& held) {
    for (const Bytes& name : held) {
      scenario_.start(0, lock_acquisition(name, kLongTtl), [this, name](const Body& outcome) {
        if (holds_alternative<WriteReply>(outcome)) scenario_.report("I41", name + " was unlocked");
      });
    }
  }

  void check_end() {
    for (const auto& [bucket, key] : values_) {
      if (std::ranges::count(Scenario::values_of(scenario_.read_all(bucket, key)), "v") == 0) {
        scenario_.report("I41", std::string(key).append(" of ").append(bucket) + " ended early");
      }
    }
    contest(long_locks_);
    for (const Bytes& name : short_locks_) {
      const Body outcome = scenario_.perform(0, lock_acquisition(name, kLongTtl));
      if (!holds_alternative<WriteReply>(outcome)) scenario_.report("I41", name + " stays locked");
    }
    scenario_.finish_all();
  }

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  /// What was acknowledged: buckets with keys, and the names of locks.
  std::vector<std::pair<Bytes, Bytes>> values_;
  std::vector<Bytes> long_locks_;
  std::vector<Bytes> short_locks_;
};

}  // namespace

std::vector<Violation> check_power_cut(std::uint64_t seed) { return PowerCutRun(seed).run(); }

}  // namespace dynakv
