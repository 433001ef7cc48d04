// Runs seeds: `dynakv_sim_run --first S --seeds N`. Each seed is one whole cluster with its clients
// and faults; the exit code says what kind of failure came first: 2 usage, 3 safety, 4 liveness,
// 5 nondeterminism, 6 a rare situation that a long run never met. The last line of a failure is the
// command that replays it. A tenth of the seeds run the real store under their disks, or all with
// `--rocksdb`. A sixth have Redis and HTTP clients on the real front ends, or all with
// `--frontends`. An eighth use strong buckets; `--strong` runs small clusters that do little else.
// In the small-ring build, `--inject NAME` or `--inject all` searches the seeds for one that
// reveals an injected bug of strong buckets.
// `--nodes 1000` runs one large cluster instead (sim/run/many_nodes.h).
#include <array>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "dynakv/protocol/strong/canary.h"
#include "dynakv/sim/plan/plan_strong.h"
#include "dynakv/sim/run/many_nodes.h"
#include "dynakv/sim/run/report.h"
#include "dynakv/sim/run/run.h"
#include "dynakv/sim/run/scenario.h"
#include "dynakv/sim/run/shrink.h"
#include "dynakv/sim/run/thin_link.h"
#include "sim_run/frontends/frontend_clients.h"
#include "sim_run/rocksdb_sim_store.h"

namespace {

using dynakv::Plan;
using dynakv::PlanLimits;
using dynakv::Report;
using dynakv::RunKind;
using dynakv::RunResult;

constexpr int kUnmetStatus = 6;
constexpr std::uint64_t kFailuresShown = 5;
constexpr std::size_t kSmallRingSlotCount = 256;

struct Arguments {
  std::uint64_t first = 1;
  std::uint64_t count = 100;
  std::uint64_t jobs = 1;
  std::uint64_t repeat_every = 20;
  std::uint64_t nodes = 0;
  bool verbose = false;
  bool trace = false;
  bool shrink = false;
  bool points = false;
  bool rocksdb = false;
  bool no_rocksdb = false;
  /// No slot gets other owners: nobody joins or leaves, and nobody is called dead.
  bool fixed_members = false;
  /// Every plan clears a bucket.
  bool clears = false;
  /// Every plan has disks that the nodes' data fills.
  bool small_disks = false;
  /// Every plan has collections.
  bool collections = false;
  /// Every plan has Redis and HTTP clients.
  bool frontends = false;
  /// Every plan has feeds, and every other seed runs a schedule of feeds.
  bool feeds = false;
  /// The same for indexes.
  bool indexes = false;
  /// See strong_plan_limits().
  bool strong = false;
  /// Tells ./dev which build to run.
  bool small_ring = false;
  std::string inject;
};

bool parse(int argc, char** argv, Arguments& arguments) {
  const std::map<std::string, std::uint64_t*> numbers = {
      {"--first", &arguments.first},
      {"--seeds", &arguments.count},
      {"--jobs", &arguments.jobs},
      {"--nodes", &arguments.nodes},
      {"--repeat-every", &arguments.repeat_every}};
  const std::map<std::string, bool*> switches = {{"--verbose", &arguments.verbose},
                                                 {"--trace", &arguments.trace},
                                                 {"--shrink", &arguments.shrink},
                                                 {"--points", &arguments.points},
                                                 {"--no-rocksdb", &arguments.no_rocksdb},
                                                 {"--rocksdb", &arguments.rocksdb},
                                                 {"--fixed-members", &arguments.fixed_members},
                                                 {"--clears", &arguments.clears},
                                                 {"--collections", &arguments.collections},
                                                 {"--frontends", &arguments.frontends},
                                                 {"--feeds", &arguments.feeds},
                                                 {"--indexes", &arguments.indexes},
                                                 {"--strong", &arguments.strong},
                                                 {"--small-ring", &arguments.small_ring},
                                                 {"--small-disks", &arguments.small_disks}};
  bool good = true;
  for (int i = 1; i < argc && good; ++i) {
    if (const auto number = numbers.find(argv[i]); number != numbers.end() && i + 1 < argc) {
      char* end = nullptr;
      *number->second = std::strtoull(argv[++i], &end, 10);
      good = *argv[i] != '\0' && *end == '\0';
    } else if (const auto flag = switches.find(argv[i]); flag != switches.end()) {
      *flag->second = true;
    } else if (argv[i] == std::string("--inject") && i + 1 < argc) {
      arguments.inject = argv[++i];
    } else {
      good = false;
    }
  }
  good = good && arguments.small_ring == (dynakv::kSlotCount == kSmallRingSlotCount) &&
         (arguments.small_ring || arguments.inject.empty());
  if (good && arguments.jobs >= 1) return true;
  std::fprintf(
      stderr,
      "usage: dynakv_sim_run [--first S] [--seeds N] [--jobs N] [--repeat-every N]\n"
      "                      [--points] [--verbose] [--trace] [--shrink] [--[no-]rocksdb]\n"
      "                      [--fixed-members] [--clears] [--collections] [--frontends]\n"
      "                      [--feeds] [--indexes] [--small-disks] [--strong]\n"
      "                      [--small-ring [--inject NAME]]\n"
      "       dynakv_sim_run --nodes N [--first S]\n");
  return false;
}

struct SeedRun {
  Plan plan;
  RunResult result;
};

constexpr std::uint64_t kSickNodeEvery = 4;
constexpr std::uint64_t kThinLinkEvery = 16;
constexpr std::uint64_t kScheduleEvery = 10;

/// Successive seeds of one remainder take the scenarios in turn.
void run_scenario(std::uint64_t seed, RunResult& result) {
  constexpr std::array kScenarios{
      dynakv::check_extended_expiry,    dynakv::check_power_cut,
      dynakv::check_concurrent_updates, dynakv::check_logouts,
      dynakv::check_sequential_writes,  dynakv::check_consumed_jobs,
      dynakv::check_neighbours,         dynakv::check_long_outage,
      dynakv::check_reaping_rate,       dynakv::check_one_winner,
      dynakv::check_expired_space,      dynakv::check_killed_during_load};
  // Plans have one application, so only a scenario can reach this situation.
  constexpr std::size_t kSpared = place_of(dynakv::Sometimes::modest_sender_was_spared);
  const std::uint64_t spared_before = dynakv::point_counts()[kSpared];
  result.violations = kScenarios.at(seed / kSickNodeEvery % kScenarios.size())(seed);
  result.points[kSpared] += dynakv::point_counts()[kSpared] - spared_before;
  if (!result.violations.empty()) result.kind = RunKind::safety;
}

SeedRun run_seed(std::uint64_t seed, const Arguments& arguments) {
  PlanLimits limits{
      .watchers_percent = 25, .feeds_percent = 25, .indexes_percent = 25, .strong_percent = 15};
  if (arguments.strong) limits = dynakv::strong_plan_limits();
  if (arguments.fixed_members) {
    limits.slot_moves_percent = limits.resizes_percent = limits.quorum_steps_percent =
        limits.called_dead_percent = limits.datacenters_percent = limits.scans_percent =
            limits.mixed_releases_percent = 0;
  }
  if (arguments.clears) limits.clears_percent = 100;
  if (arguments.small_disks) limits.small_disks_percent = 100;
  if (arguments.collections) limits.collections_percent = 100;
  if (arguments.feeds) limits.feeds_percent = 100;
  if (arguments.indexes) limits.indexes_percent = 100;
  if (arguments.feeds || arguments.indexes) limits.mixed_releases_percent = 0;
  if (arguments.frontends) limits.frontends_percent = 100;
  SeedRun run{dynakv::draw_plan(seed, limits), {}};
  dynakv::add_frontends(run.plan);
  run.plan.simulation.tracing = arguments.trace;
#ifndef DYNAKV_WITHOUT_ROCKSDB
  if ((run.plan.wants_real_store && !arguments.no_rocksdb) || arguments.rocksdb) {
    run.plan.simulation.store = dynakv::new_rocksdb_sim_store;
  }
#endif
  run.result = dynakv::run_plan(run.plan);
  if (arguments.repeat_every > 0 && seed % arguments.repeat_every == 0 &&
      dynakv::run_plan(run.plan).trace_hash != run.result.trace_hash) {
    run.result.kind = RunKind::nondeterminism;
    run.result.violations.push_back({"determinism", "the same seed gave another trace", {}});
  }
  if (run.result.kind == RunKind::clean && !arguments.strong) {
    if (seed % kSickNodeEvery == 0) run.result.violations = dynakv::check_sick_node(seed);
    if (seed % kThinLinkEvery == 1) run.result.violations = dynakv::check_thin_link(seed);
    if (!run.result.violations.empty()) run.result.kind = RunKind::liveness;
    if (seed % kSickNodeEvery == 2) run_scenario(seed, run.result);
  }
  const auto run_schedule = [&](auto check, bool is_frequent, std::uint64_t remainder) {
    if (run.result.kind != RunKind::clean || arguments.strong ||
        seed % (is_frequent ? 2 : kScheduleEvery) != remainder) {
      return;
    }
    run.result.violations = check(seed);
    if (!run.result.violations.empty()) run.result.kind = RunKind::safety;
  };
  run_schedule(dynakv::check_feed, arguments.feeds, 1);
  run_schedule(dynakv::check_index, arguments.indexes, 0);
  return run;
}

/// Runs seeds on several threads and hands their results out in the order of the seeds. A run
/// itself stays on one thread.
class Runner {
 public:
  explicit Runner(const Arguments& arguments)
      : arguments_(arguments), next_(arguments.first), end_(arguments.first + arguments.count) {
    for (std::uint64_t i = 0; i < arguments.jobs; ++i) {
      threads_.emplace_back([this] { work(); });
    }
  }

  ~Runner() {
    {
      const std::lock_guard lock(mutex_);
      next_ = end_;
    }
    for (std::thread& thread : threads_) thread.join();
  }

  SeedRun wait_for(std::uint64_t seed) {
    std::unique_lock lock(mutex_);
    done_.wait(lock, [&] { return runs_.contains(seed); });
    return std::move(runs_.extract(seed).mapped());
  }

 private:
  void work() {
    std::unique_lock lock(mutex_);
    while (next_ < end_) {
      const std::uint64_t seed = next_++;
      lock.unlock();
      SeedRun run = run_seed(seed, arguments_);
      lock.lock();
      runs_.emplace(seed, std::move(run));
      done_.notify_all();
    }
  }

  const Arguments& arguments_;
  std::mutex mutex_;
  std::condition_variable done_;
  std::uint64_t next_;
  std::uint64_t end_;
  std::map<std::uint64_t, SeedRun> runs_;
  std::vector<std::thread> threads_;
};

double in_ms(dynakv::Instant at) { return static_cast<double>(at.nanoseconds) / 1e6; }

void print_run(const SeedRun& run, const Arguments& arguments) {
  const RunResult& result = run.result;
  if (arguments.verbose) {
    std::printf("seed %llu: %s  acked %llu, read %llu, failed %llu, events %llu, hash %016llx\n",
                static_cast<unsigned long long>(run.plan.seed), describe_setup(run.plan).c_str(),
                static_cast<unsigned long long>(result.acked_writes),
                static_cast<unsigned long long>(result.answered_gets),
                static_cast<unsigned long long>(result.failed_operations),
                static_cast<unsigned long long>(result.event_count),
                static_cast<unsigned long long>(result.trace_hash));
  }
  for (const auto& event : result.trace) {
    std::printf("  %10.3f ms  %s host=%d peer=%d %s\n", in_ms(event.at), event.kind.c_str(),
                event.host, event.peer, event.detail.c_str());
  }
}

void print_failure(const Plan& plan, const RunResult& result, const Arguments& arguments) {
  std::printf("seed %llu: %s\n", static_cast<unsigned long long>(plan.seed),
              describe_setup(plan).c_str());
  for (const auto& fault : plan.faults) std::printf("  %s\n", describe(fault).c_str());
  std::size_t shown = 0;
  for (const auto& violation : result.violations) {
    std::printf("  %10.3f ms  %s violated: %s\n", in_ms(violation.at), violation.invariant.c_str(),
                violation.detail.c_str());
    if (++shown == 12) break;
  }
  std::printf("replay: ./dev sim --first %llu --seeds 1 --verbose%s%s%s%s%s%s%s%s\n",
              static_cast<unsigned long long>(plan.seed),
              arguments.rocksdb      ? " --rocksdb"
              : arguments.no_rocksdb ? " --no-rocksdb"
                                     : "",
              arguments.fixed_members ? " --fixed-members" : "",
              arguments.frontends ? " --frontends" : "", arguments.strong ? " --strong" : "",
              arguments.small_disks ? " --small-disks" : "", arguments.feeds ? " --feeds" : "",
              arguments.indexes ? " --indexes" : "", arguments.small_ring ? " --small-ring" : "");
}

void print_shrunk(const SeedRun& run) {
  const dynakv::ShrunkPlan shrunk = dynakv::shrink(run.plan, run.result);
  std::printf("reduced in %d runs to %zu operations and %zu faults:\n%s", shrunk.runs,
              shrunk.plan.operations.size(), shrunk.plan.faults.size(), to_table(shrunk).c_str());
}

/// Prints what all runs together have shown; the exit status.
int conclude(const Report& report, const Arguments& arguments, double seconds) {
  const double virtual_seconds = static_cast<double>(report.virtual_time().nanoseconds) / 1e9;
  std::printf("%.1f seeds/s, %.0f events/s, %.0f x real time; %s",
              static_cast<double>(report.runs()) / seconds,
              static_cast<double>(report.events()) / seconds, virtual_seconds / seconds,
              report.totals().c_str());
  const bool must_meet_all =
      report.runs() >= dynakv::kRunsToMeetAll && (arguments.strong || !arguments.small_ring);
  if (arguments.points || must_meet_all) {
    std::printf("seeds, share and situation:\n%s", report.points().c_str());
  }
  if (report.failed() > 0) return static_cast<int>(report.kind());
  const std::vector<std::string> unmet = report.unmet_points(arguments.strong);
  if (!must_meet_all || unmet.empty()) return 0;
  for (const std::string& name : unmet) std::printf("never met: %s\n", name.c_str());
  return kUnmetStatus;
}

/// The most memory that the process had so far, as the kernel tells; 0 where it does not.
std::uint64_t peak_memory_mib() {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.rfind("VmHWM:", 0) == 0) return std::strtoull(line.c_str() + 6, nullptr, 10) / 1024;
  }
  return 0;
}

int run_large_cluster(const Arguments& arguments) {
  const auto begin = std::chrono::steady_clock::now();
  dynakv::ManyNodesOptions options;
  options.node_count = static_cast<int>(arguments.nodes);
  options.seed = arguments.first;
  const dynakv::ManyNodesResult result = dynakv::run_many_nodes(options);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  std::printf(
      "%d nodes, formed after %.1f virtual s; %llu writes acknowledged, %llu failed; "
      "%llu events, %.1f virtual s in %.1f s, %llu MiB: %s\n",
      options.node_count, static_cast<double>(result.formed_after.nanoseconds) / 1e9,
      static_cast<unsigned long long>(result.acked_writes),
      static_cast<unsigned long long>(result.failed_operations),
      static_cast<unsigned long long>(result.events),
      static_cast<double>(result.virtual_time.nanoseconds) / 1e9, took.count(),
      static_cast<unsigned long long>(peak_memory_mib()),
      result.problem.empty() ? "good" : result.problem.c_str());
  return result.problem.empty() ? 0 : static_cast<int>(RunKind::safety);
}

#ifdef DYNAKV_CANARIES
/// Whether some seed violates safety with the planted bug. Prints the first.
bool finds_planted_bug(const Arguments& arguments) {
  Runner runner(arguments);
  for (std::uint64_t seed = arguments.first; seed < arguments.first + arguments.count; ++seed) {
    const SeedRun run = runner.wait_for(seed);
    if (run.result.kind != RunKind::safety) continue;
    const std::string& detail = run.result.violations.front().detail;
    std::printf("seed %s: %s\n", std::to_string(seed).c_str(),
                detail.substr(0, detail.find('\n')).c_str());
    return true;
  }
  std::printf("NOT FOUND\n");
  return false;
}

int search_injected_bugs(const Arguments& arguments) {
  int status = 2;
  for (std::size_t i = 0; i < dynakv::strong::kStrongCanaries.size(); ++i) {
    const dynakv::CanaryRow& bug = dynakv::strong::kStrongCanaries.at(i);
    const bool is_of_all = arguments.inject == "all" && i < dynakv::strong::kSeededCanaryCount;
    if (!is_of_all && arguments.inject != bug.name) continue;
    std::printf("%-28s ", std::string(bug.name).c_str());
    dynakv::planted_canary = &bug;
    status = finds_planted_bug(arguments) && status != 1 ? 0 : 1;
    std::fflush(stdout);
  }
  if (status == 2) std::fprintf(stderr, "no such bug; see protocol/strong/canary.h\n");
  return status;
}
#endif

}  // namespace

int main(int argc, char** argv) {
  Arguments arguments;
  if (!parse(argc, argv, arguments)) return 2;
  if (arguments.nodes > 0) return run_large_cluster(arguments);
#ifdef DYNAKV_CANARIES
  if (!arguments.inject.empty()) return search_injected_bugs(arguments);
#endif
  const auto begin = std::chrono::steady_clock::now();
  Report report;
  Runner runner(arguments);
  for (std::uint64_t seed = arguments.first; seed < arguments.first + arguments.count; ++seed) {
    const SeedRun run = runner.wait_for(seed);
    report.add(run.result);
    print_run(run, arguments);
    if (run.result.kind == RunKind::clean) continue;
    if (report.failed() <= kFailuresShown) print_failure(run.plan, run.result, arguments);
    if (arguments.shrink && report.failed() == 1 && run.result.kind != RunKind::nondeterminism) {
      print_shrunk(run);
    }
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  return conclude(report, arguments, took.count());
}
