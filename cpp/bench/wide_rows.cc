// What it costs a node to belong to a large cluster in which nobody asks anything: gossip, trees,
// and all else that goes on by itself. Simulated, so the simulator's own time is in the figures.
#include <malloc.h>

#include <cstdio>

#include "dynakv/sim/cluster/simulation.h"
#include "bench/replicas.h"
#include "bench/rows.h"

namespace dynakv::bench {
namespace {

constexpr Duration kRestTime = seconds(10);

double bytes_in_use() { return static_cast<double>(mallinfo2().uordblks); }

void measure_idle(int node_count) {
  std::printf("wide: %d nodes that nobody asks anything, for each node\n", node_count);
  const double before = bytes_in_use();
  Simulation nodes({.node_count = node_count, .seed = 1});
  require(nodes.run_until([&] { return nodes.all_ready(); }, kPatience), "they form no cluster");
  nodes.run_for(kRestTime);  // What a beginning costs is over.
  const std::uint64_t bytes = nodes.network().counters().bytes;
  const double cpu_us = cpu_us_of_process();
  nodes.run_for(kRestTime);
  const double node_seconds =
      static_cast<double>(node_count) * static_cast<double>(kRestTime.nanoseconds) / 1e9;
  tell("time of a core", (cpu_us_of_process() - cpu_us) / 1e4 / node_seconds, "%");
  tell("memory", (bytes_in_use() - before) / node_count / (1u << 20), "MiB");
  std::printf("    sent: %.1f KB a second\n",
              static_cast<double>(nodes.network().counters().bytes - bytes) / 1e3 / node_seconds);
}

}  // namespace

void run_wide_rows(const BenchOptions& options) {
  measure_idle(100);
  if (!options.quick) measure_idle(1000);
}

}  // namespace dynakv::bench
