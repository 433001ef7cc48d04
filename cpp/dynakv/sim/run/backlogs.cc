// I47: what works for a minute goes on working, and what has piled up meanwhile drains.
#include <algorithm>
#include <string>
#include <vector>

#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

std::uint64_t sum_of_counter(Simulation& simulation, const std::string& name) {
  std::uint64_t sum = 0;
  for (const int node : simulation.node_hosts())
    sum += simulation.node(node).core().counters().at(name);
  return sum;
}

void draw_hint_limits(Random& random, SimulationOptions& options) {
  options.node_count = static_cast<int>(random.between(5, 6));
  if (random.chance(1, 2)) {
    options.protocol.hints.age_max = seconds(2);
  } else {
    options.protocol.hints.bytes_max = 500;
  }
}

/// A round of the usual size would need thousands of keys a second.
void draw_small_rounds(Random& random, SimulationOptions& options) {
  options.protocol.reaping.key_count = 4 + random.below(3);
}

}  // namespace

std::vector<Violation> check_long_outage(std::uint64_t seed) {
  constexpr int kKeyCount = 200;
  Scenario scenario(seed, "long outage", 3, 1, draw_hint_limits);
  Simulation& simulation = scenario.simulation();
  const Bytes bucket(Scenario::kAvailableBuckets.at(scenario.random().below(3)));
  simulation.crash(0);
  simulation.crash(1);
  for (int i = 0; i < kKeyCount; ++i) {
    simulation.run_for(milliseconds(30));
    const Body outcome = scenario.perform(
        0, WriteOperation{.bucket = bucket, .key = "k" + std::to_string(i), .value = "v"});
    if (const auto* error = get_if<ErrorReply>(&outcome)) {
      scenario.report("I47", "a put failed while two nodes were down: " + error->error.message);
    }
  }
  scenario.heal();
  if (sum_of_counter(simulation, "hints_pending") != 0) scenario.report("I47", "hints are left");
  for (int i = 0; i < kKeyCount; ++i) {
    const Bytes key = "k" + std::to_string(i);
    if (scenario.read_all(bucket, key).live_count() == 0) scenario.report("I1", key + " is lost");
  }
  return scenario.take_violations();
}

std::vector<Violation> check_reaping_rate(std::uint64_t seed) {
  constexpr int kKeysPerSecond = 25;
  constexpr int kKeyCount = kKeysPerSecond * 60;
  constexpr int kBacklogMax = kKeysPerSecond * 20;
  Scenario scenario(seed, "reaping rate", 6, 1, draw_small_rounds);
  Simulation& simulation = scenario.simulation();
  const Duration delay = milliseconds(scenario.random().between(60, 120));
  const int far = simulation.node_count() - 1;
  const bool has_slow_disk = scenario.random().chance(1, 2);
  scenario.set_situation(has_slow_disk ? "a disk is slow" : "a link is long");
  if (has_slow_disk) simulation.set_disk_delay(far, milliseconds(400));
  for (int node = 0; node < far && !has_slow_disk; ++node) {
    simulation.network().set_delay(node, far, delay);
    simulation.network().set_delay(far, node, delay);
  }
  for (int i = 0; i < kKeyCount; ++i) {
    simulation.run_for(seconds(1) / kKeysPerSecond);
    scenario.start(0, WriteOperation{.bucket = Bytes(kDefaultBucket),
                                     .key = "k" + std::to_string(i),
                                     .value = "v",
                                     .ttl = seconds(1)});
  }
  scenario.finish_all();
  const auto backlog = [&] {
    return kKeyCount - static_cast<int>(sum_of_counter(simulation, "tombstones_reaped") / 3);
  };
  if (backlog() > kBacklogMax) {
    scenario.report("I47", std::to_string(backlog()) + " expired keys are still stored");
  }
  for (int second = 0; second < 120 && backlog() > 0; ++second) simulation.run_for(seconds(1));
  if (backlog() > 0) {
    scenario.report("I47", std::to_string(backlog()) + " expired keys are never reaped");
  }
  return scenario.take_violations();
}

}  // namespace dynakv
