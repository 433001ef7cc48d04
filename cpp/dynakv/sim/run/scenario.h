// A cluster and clients with default options, for checks of what ordinary applications rely on.
//
// A plan draws its options and its faults so widely that it can require little of a single result.
// A scenario has few faults, and requires exact results.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv {

class Scenario {
 public:
  /// Beside these, the default bucket keeps siblings.
  static constexpr const char* kLww = "lww";
  static constexpr const char* kCrdt = "crdt";
  static constexpr const char* kStrong = "strong";
  static constexpr std::array<BytesView, 3> kAvailableBuckets{kDefaultBucket, kLww, kCrdt};
  using Adjustment = std::function<void(Random& random, SimulationOptions& options)>;
  using Continuation = std::function<void(const Body& outcome)>;

  /// The seed chooses the size of the cluster, from three nodes on. All are ready afterwards.
  /// `adjust` makes a threshold small that the defaults would reach only after hours or gigabytes.
  Scenario(std::uint64_t seed, BytesView name, int node_count_max, int client_count,
           const Adjustment& adjust = {});

  Random& random() { return random_; }
  Simulation& simulation() { return simulation_; }
  int pick(int count) { return static_cast<int>(random_.below(static_cast<unsigned>(count))); }
  Duration up_to(Duration longest) { return Duration{random_.between(0, longest.nanoseconds)}; }
  void after(Duration delay, std::function<void()> action) {
    simulation_.at(simulation_.now() + delay, std::move(action));
  }

  void start(int client, AnyOperation operation, Continuation then = {});
  /// Runs until every operation has ended, also those that continuations start.
  void finish_all();
  Body perform(int client, AnyOperation operation);
  /// What all owners of the key hold. Reports a failure, and returns an absent object then.
  Object read_all(const Bytes& bucket, const Bytes& key);

  /// Gives node 0 one of ten faults, and returns a description.
  std::string begin_node_fault();
  /// Makes a link, a node, a disk or nothing slow for three seconds. None of these stalls a node.
  void schedule_slowness();
  /// Ends all faults, and lets the cluster recover.
  void heal();

  /// Each report begins with this.
  void set_situation(std::string situation) { situation_ = std::move(situation); }
  void report(const char* invariant, const std::string& detail);
  std::vector<Violation> take_violations() { return std::move(violations_); }

  static WriteOperation typed_write(const Bytes& key, ShortList<TypedStep> steps);
  /// Replaces what `read` has found, if that is unchanged.
  static WriteOperation conditional_put(const GetOperation& read, const Object& found, Bytes value);
  /// Nothing unless the outcome is the reply to a get.
  static std::optional<Object> object_in(const Body& outcome);
  /// The values of any kind of object, sorted; of a set or map, its names.
  static std::vector<Bytes> values_of(const Object& object, WallTime wall = {});

 private:
  Random random_;
  Simulation simulation_;
  std::map<OperationId, Continuation> pending_;
  std::string situation_;
  std::vector<Violation> violations_;
};

/// I32: a write at an owner that missed an extension erases nothing, and revives nothing.
std::vector<Violation> check_extended_expiry(std::uint64_t seed);
/// I41: after a power cut with one wrong clock, nothing ends early, and no lock ends late.
std::vector<Violation> check_power_cut(std::uint64_t seed);
/// I42: while one node is sick, everyday operations succeed.
std::vector<Violation> check_sick_node(std::uint64_t seed);
/// I42: a node that is killed during a bulk load fails no put, and delays none for long.
std::vector<Violation> check_killed_during_load(std::uint64_t seed);
/// I44: beside slow links, nodes and disks, concurrent updates lose no edit.
std::vector<Violation> check_concurrent_updates(std::uint64_t seed);
/// I44: beside the same, no conditional refresh undoes a delete.
std::vector<Violation> check_logouts(std::uint64_t seed);
/// I45: one fault leaves no wrong key to clients that write in sequence.
std::vector<Violation> check_sequential_writes(std::uint64_t seed);
/// I45: beside a hung disk, at most 5 % of the jobs that a consumer has deleted return.
std::vector<Violation> check_consumed_jobs(std::uint64_t seed);
/// I46: an application whose requests pile up behind a sick node does not delay another.
std::vector<Violation> check_neighbours(std::uint64_t seed);
/// I47: puts succeed beyond the limits for hints, which are all delivered afterwards.
std::vector<Violation> check_long_outage(std::uint64_t seed);
/// I47: over long links and beside a slow disk, expired keys are reaped as fast as they come.
std::vector<Violation> check_reaping_rate(std::uint64_t seed);
/// I48: under any fault that keeps the disks, a condition has at most one winner.
std::vector<Violation> check_one_winner(std::uint64_t seed);
/// I49: during a long outage and on a full disk, expired values free their space.
std::vector<Violation> check_expired_space(std::uint64_t seed);
/// I50: after a schedule of feed_schedules.h with further events, a consumer has the bucket.
std::vector<Violation> check_feed(std::uint64_t seed);
/// I51, I52: the same for a schedule of index_schedules.h, and its queries.
std::vector<Violation> check_index(std::uint64_t seed);

}  // namespace dynakv
