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
/// RowPlan::round_factor, because the difference is small. Hot gets are quick enough for
/// kShortRounds.
constexpr int kShardRounds = 4;
/// It fills the keys too, so that each later put replaces what is there.
constexpr FlowId kShardFlow{1};

/// Nodes that hold each key once, so that one of them can be compared with two.
struct Shards {
  Shards(int count, const NodeOptions& options)
      : cluster(directory.path(), options, {.nodes = count, .copies = 1}),
        client(cluster.connect(10 * kShardKeys)) {
    StoreLoad fill{.flow = kShardFlow};
    fill.load.operations = fill.load.keys = kShardKeys;
    fill.load.distribution = KeyOrder::kSequential;
    fill.load.in_flight = kShardInFlight;
    (void)run_store_load(cluster, {client.get()}, fill);
  }

  Sample run(LoadKind kind, std::uint64_t count, int round) const {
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

/// `is_cold`: the shards have room for one recent object in twenty, one as much as two together.
void run_shards(Report& report, bool is_cold) {
  const std::string put = is_cold ? "shards_put_cold" : "shards_put";
  const std::string get = is_cold ? "shards_get_cold" : "shards_get";
  if (!report.wants_any({put, get})) return;
  const auto shards_of = [is_cold](int count) {
    NodeOptions options;
    if (is_cold) options.protocol.objects.cache_bytes = (1u << 20) / static_cast<unsigned>(count);
    return Shards(count, options);
  };
  const Shards one = shards_of(1);
  const Shards two = shards_of(2);
  const auto row = [&](const std::string& name, LoadKind kind, std::uint64_t count) {
    report.run({.name = name,
                .what = std::string(kind == LoadKind::kPut ? "puts" : "gets") +
                        " of 100,000 keys with one copy each, " +
                        (is_cold ? "most only in RocksDB, " : "") +
                        "192 in flight, two shards against one",
                .floor_name = "one shard",
                .floor = [&, kind, count](int round) { return one.run(kind, count, round); },
                .store = [&, kind, count](int round) { return two.run(kind, count, round); },
                .round_factor = kind == LoadKind::kGet && !is_cold ? kShortRounds : kShardRounds});
  };
  row(put, LoadKind::kPut, report.options().count(60'000));
  row(get, LoadKind::kGet, 20'000);
}

}  // namespace

void run_shard_rows(Report& report) {
  // With all keys in memory, the client needs about as much time as the shards, on the same cores.
  for (const bool is_cold : {false, true}) run_shards(report, is_cold);
}

}  // namespace dynakv::bench
