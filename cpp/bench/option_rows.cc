// Puts on two clusters that differ in one protocol option.
#include "bench/rows.h"
#include "bench/store_load.h"
#include "bench/temp_directory.h"

namespace dynakv::bench {
namespace {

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
