// A healthy cluster at rest repairs nothing (I19): early Riak repaired for ever.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "dynakv/sim/cluster/simulation.h"

namespace dynakv {
namespace {

constexpr int kNodeCount = 3;
constexpr int kKeyCount = 500;

/// What all nodes sent each other to make their copies equal, or to forget something.
std::map<std::string, std::uint64_t> work_done(const Simulation& simulation) {
  std::map<std::string, std::uint64_t> sums;
  for (int i = 0; i < kNodeCount; ++i) {
    const auto counters = simulation.node(i).core().counters();
    for (const char* name : {"anti_entropy_sent", "anti_entropy_received", "read_repairs",
                             "hints_made", "replica_puts", "tombstones_reaped"}) {
      sums[name] += counters.at(name);
    }
  }
  return sums;
}

void write(Simulation& simulation, WriteKind kind, int key) {
  WriteOperation write;
  write.kind = kind;
  write.bucket = Bytes(kDefaultBucket);
  write.key = "k" + std::to_string(key);
  write.value = "v";
  write.precondition = Precondition::overwrite;
  simulation.start(0, std::move(write));
  simulation.run_for(milliseconds(20));
}

TEST(IdleExtended, I19NothingIsRepairedInTenHours) {
  SimulationOptions options;
  options.node_count = kNodeCount;
  options.seed = 3;
  Simulation simulation(options);
  simulation.on_reply = [](int, const Reply&) {};
  simulation.add_client();
  simulation.run_for(seconds(5));
  for (int key = 0; key < kKeyCount; ++key) write(simulation, WriteKind::put, key);
  for (int key = 0; key < kKeyCount; key += 5) write(simulation, WriteKind::remove, key);
  simulation.run_for(seconds(120));
  const auto before = work_done(simulation);
  EXPECT_EQ(before.at("tombstones_reaped"), std::uint64_t{kNodeCount * kKeyCount / 5});

  std::uint64_t messages = simulation.network().counters().sent;
  simulation.run_for(seconds(10 * 3600));
  messages = simulation.network().counters().sent - messages;
  EXPECT_EQ(work_done(simulation), before);
  std::printf("  %.1f messages a second in a cluster of %d at rest\n",
              static_cast<double>(messages) / 36000, kNodeCount);
}

}  // namespace
}  // namespace dynakv
