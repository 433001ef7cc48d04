// Puts on two clusters that differ in one protocol option.
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <thread>

#include "bench/rows.h"
#include "bench/store_load.h"
#include "bench/temp_directory.h"

namespace dynakv::bench {
namespace {

std::atomic<bool> has_slow_syncs = false;

constexpr std::uint64_t kOptionKeys = 100'000;
constexpr int kOptionInFlight = 192;

class FilledCluster {
 public:
  explicit FilledCluster(const NodeOptions& options)
      : cluster_(directory_.path(), options), client_(cluster_.connect(10 * kOptionKeys)) {
    StoreLoad fill = puts(kOptionKeys, 0);
    fill.load.distribution = KeyOrder::kSequential;
    (void)run_store_load(cluster_, {client_.get()}, fill);
  }

  std::function<Sample(int)> concurrent_puts(std::uint64_t count) const {
    return [this, count](int round) {
      StoreLoad load = puts(count, round);
      load.batch = kOptionInFlight / 3;
      return run_store_load(cluster_, {client_.get()}, load);
    };
  }
  std::function<Sample(int)> lone_puts(std::uint64_t count) const {
    return [this, count](int round) {
      return run_store_serial(cluster_, *client_, puts(count, round));
    };
  }

 private:
  static StoreLoad puts(std::uint64_t count, int round) {
    StoreLoad load{.flow = FlowId{1}};
    load.load.operations = count;
    load.load.keys = kOptionKeys;
    load.load.in_flight = kOptionInFlight;
    load.load.seed = static_cast<std::uint64_t>(round) + 1;
    return load;
  }

  TempDirectory directory_;
  StoreCluster cluster_;
  std::unique_ptr<Client> client_;
};

void run_overlap_rows(Report& report) {
  if (!report.wants_any({"overlap_rate", "overlap_latency", "overlap_slow_disk"})) return;
  NodeOptions options;
  const FilledCluster with(options);
  options.protocol.coordinators.overlaps_syncs = false;
  const FilledCluster without(options);
  const std::uint64_t puts = report.options().count(20'000);
  report.run({.name = "overlap_rate",
              .what = "puts, 192 in flight; the owners' syncs overlap, against one after the other",
              .floor_name = "serial syncs",
              .floor = without.concurrent_puts(puts),
              .store = with.concurrent_puts(puts),
              .round_factor = 3});
  RowPlan lone{.name = "overlap_latency",
               .what = "the same, one put at a time",
               .compare = Compare::latency,
               .floor_name = "serial syncs",
               .floor = without.lone_puts(puts / 20),
               .store = with.lone_puts(puts / 20)};
  report.run(lone);
  lone.name = "overlap_slow_disk";
  lone.what = "the same, with 2 ms added to every sync";
  lone.goal = 0.6;
  lone.floor = without.lone_puts(puts / 100);
  lone.store = with.lone_puts(puts / 100);
  has_slow_syncs = true;
  report.run(lone);
  has_slow_syncs = false;
}

/// `plan` names the row.
void run_rate_row(Report& report, RowPlan plan, const NodeOptions& with,
                  const NodeOptions& without) {
  if (!report.wants(plan.name)) return;
  const FilledCluster store(with);
  const FilledCluster floor(without);
  plan.store = store.concurrent_puts(report.options().count(20'000));
  plan.floor = floor.concurrent_puts(report.options().count(20'000));
  plan.round_factor = 8;
  report.run(plan);
}

}  // namespace

void run_option_rows(Report& report) {
  run_overlap_rows(report);
  NodeOptions singly;
  singly.protocol.coordinators.batch_size_max = 1;
  run_rate_row(report,
               {.name = "batches",
                .what = "puts, 192 in flight; replicated in batches, against one by one",
                .floor_name = "one by one"},
               {}, singly);
  NodeOptions saving;
  saving.protocol.summaries.object_count_min = 0;
  run_rate_row(report,
               {.name = "journal",
                .what = "puts, 192 in flight; with the journal of a large store, against without",
                .floor_name = "no journal"},
               saving, {});
}

}  // namespace dynakv::bench

/// Takes the place of the C library's function in this program, RocksDB included.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" int fdatasync(int descriptor) {
  if (dynakv::bench::has_slow_syncs) std::this_thread::sleep_for(std::chrono::milliseconds(2));
  return static_cast<int>(::syscall(SYS_fdatasync, descriptor));
}
