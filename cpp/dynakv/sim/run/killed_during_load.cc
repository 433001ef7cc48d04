// I42: a client begins thousands of puts, or a few large ones, and a node is killed at once. All of
// them succeed, long before their timeout.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "dynakv/sim/run/scenario.h"

namespace dynakv {

std::vector<Violation> check_killed_during_load(std::uint64_t seed) {
  constexpr std::array<std::size_t, 5> kValueBytes{100, 3000, 20'000, 300'000, 2'000'000};
  constexpr std::array<BytesView, 4> kBuckets{kDefaultBucket, Scenario::kLww, Scenario::kCrdt,
                                              Scenario::kStrong};
  constexpr std::size_t kLoadBytes = 4'000'000;
  constexpr Duration kLoadTimeMax = milliseconds(1500);
  Scenario scenario(seed, "killed during load", 5, 1);
  Simulation& simulation = scenario.simulation();
  const Bytes bucket(kBuckets.at(scenario.random().below(kBuckets.size())));
  const Bytes value(kValueBytes.at(scenario.random().below(kValueBytes.size())), 'x');
  scenario.set_situation("values of " + std::to_string(value.size()) + " bytes go to " + bucket);
  // Small writes say little about the rate of a link.
  for (int i = scenario.pick(3) * 10; i > 0; --i) {
    const Bytes small(scenario.random().chance(1, 2) ? 1 : 17'000, 'x');
    scenario.perform(0, WriteOperation{.bucket = bucket, .key = std::to_string(i), .value = small});
  }
  const Instant begun = simulation.now();
  std::string failure;
  for (std::size_t i = std::min<std::size_t>(kLoadBytes / value.size(), 1200); i > 0; --i) {
    scenario.start(0,
                   WriteOperation{.bucket = bucket, .key = "k" + std::to_string(i), .value = value},
                   [&failure](const Body& outcome) {
                     if (const auto* error = get_if<ErrorReply>(&outcome)) {
                       failure = error->error.message;
                     }
                   });
  }
  const int victim = scenario.pick(simulation.node_count());
  scenario.after(scenario.up_to(milliseconds(6)), [&] { simulation.crash(victim); });
  scenario.finish_all();
  const Duration took = simulation.now() - begun;
  if (!failure.empty()) {
    scenario.report("I42", "a put failed: " + failure);
  } else if (took > kLoadTimeMax) {
    scenario.report("I42", "the load took " + std::to_string(took.milliseconds()) + " ms");
  }
  return scenario.take_violations();
}

}  // namespace dynakv
