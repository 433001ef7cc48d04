// One node, and two that share the machine as `dynakv serve --shards 2` has them.
#include <optional>
#include <string>
#include <thread>

#include "bench/rows.h"
#include "bench/store_load.h"
#include "bench/temp_directory.h"

namespace dynakv::bench {
namespace {

constexpr std::uint64_t kShardKeys = 100'000;
constexpr int kShardInFlight = 192;
/// It fills the keys too, so that each later put replaces what is there.
constexpr FlowId kShardFlow{1};

/// Nodes that hold each key once, so that one of them can be compared with two.
struct Shards {
  explicit Shards(int count)
      : cluster(directory.path(), NodeOptions{}, {.nodes = count, .copies = 1}),
        client(cluster.connect(10 * kShardKeys)) {
    StoreLoad fill{.flow = kShardFlow};
    fill.load.operations = fill.load.keys = kShardKeys;
    fill.load.distribution = FloorDistribution::kSequential;
    fill.load.in_flight = kShardInFlight;
    (void)run_store_load(cluster, {client.get()}, fill);
  }

  Sample run(FloorKind kind, std::uint64_t count, int round) const {
    StoreLoad load{.flow = kShardFlow};
    load.load.operations = count;
    load.load.keys = kShardKeys;
    load.load.kind = kind;
    load.load.in_flight = kShardInFlight;
    load.load.seed = static_cast<std::uint64_t>(round) + 1;
    return run_store_load(cluster, {client.get()}, load);
  }

  TempDirectory directory;
  StoreCluster cluster;
  std::unique_ptr<Client> client;
};

}  // namespace

void run_shard_rows(Report& report) {
  if (!report.wants_any({"shards_put", "shards_get"})) return;
  const Shards one(1);
  const Shards two(2);
  const auto row = [&](const char* name, FloorKind kind, std::uint64_t count) {
    report.run(
        {.name = name,
         .what = std::string(kind == FloorKind::kPut ? "puts" : "gets") +
                 " of 100,000 keys with one copy each, 192 in flight, two shards against one",
         .goal = 1,
         .floor_name = "one shard",
         .floor = [&, kind, count](int round) { return one.run(kind, count, round); },
         .store = [&, kind, count](int round) { return two.run(kind, count, round); },
         .round_factor = kind == FloorKind::kGet ? kShortRounds : 1});
  };
  row("shards_put", FloorKind::kPut, report.options().count(60'000));
  row("shards_get", FloorKind::kGet, 20'000);
}

}  // namespace dynakv::bench
