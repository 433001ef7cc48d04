// dynakv_bench: measures DynaKV, and compares its variants within one run.
//
// Usage: dynakv_bench [--quick] [--rounds N] [--only NAME] [--json] [--keep FILE]
//        dynakv_bench --work NAME COUNT        measures nothing (bench/workloads.h)
//        dynakv_bench --drive ...              loads a running cluster (bench/client_load.h)
//        dynakv_bench --drive-strong ...       the same for a strong bucket (bench/strong_load.h)
//
// Prints, for each row, the median and the range of N rounds (5): operations per second, CPU time
// of the whole process for each operation, and the ratio of two variants by round. A goal that is
// not reached is told, and is no failure. See PERFORMANCE.md §3.
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "bench/client_load.h"
#include "bench/rows.h"
#include "bench/strong_load.h"
#include "bench/temp_directory.h"
#include "bench/workloads.h"

namespace {

using dynakv::bench::BenchOptions;
using dynakv::bench::Report;

[[noreturn]] void fail_with_usage(const std::string& why) {
  std::fprintf(stderr,
               "dynakv_bench: %s\n"
               "usage: dynakv_bench [--quick] [--rounds N] [--only NAME] [--json] [--keep FILE]\n"
               "  --quick        a tenth of the operations, and keeps rounds that others disturb\n"
               "  --rounds N     rounds of each row, at least 1 (5); more decide a close goal\n"
               "  --only NAME    rows whose names contain NAME, or just those of a list: put,get\n"
               "  --json         one object with all rows, instead of text\n"
               "  --keep FILE    writes that object there as well\n",
               why.c_str());
  std::exit(2);
}

BenchOptions parse(int argc, char** argv) {
  BenchOptions options;
  options.command_line = "dynakv_bench";
  for (int i = 1; i < argc; ++i) {
    const std::string name = argv[i];
    options.command_line += " " + name;
    const auto value = [&]() -> std::string {
      if (i + 1 == argc) fail_with_usage(name + " needs a value");
      options.command_line += std::string(" ") + argv[i + 1];
      return argv[++i];
    };
    if (name == "--quick") {
      options.quick = true;
    } else if (name == "--json") {
      options.json = true;
    } else if (name == "--keep") {
      options.keep = value();
    } else if (name == "--only") {
      options.only = value();
    } else if (name == "--rounds") {
      options.rounds = std::atoi(value().c_str());
      if (options.rounds < 1) fail_with_usage("--rounds is at least 1");
    } else {
      fail_with_usage("unknown argument " + name);
    }
  }
  return options;
}

int work(const std::string& name, const std::string& count) {
  if (dynakv::bench::run_workload(name, std::strtoull(count.c_str(), nullptr, 10))) return 0;
  std::string names;
  for (const std::string& each : dynakv::bench::workload_names()) names += " " + each;
  fail_with_usage("no workload '" + name + "'; there are:" + names);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 4 && std::string(argv[1]) == "--work") return work(argv[2], argv[3]);
  if (argc > 1 && std::string(argv[1]) == "--drive") {
    dynakv::bench::run_client_load(std::vector<std::string>(argv + 2, argv + argc));
    return 0;
  }
  if (argc > 1 && std::string(argv[1]) == "--drive-strong") {
    dynakv::bench::run_strong_load(std::vector<std::string>(argv + 2, argv + argc));
    return 0;
  }
  Report report(parse(argc, argv));
  dynakv::bench::leave_nothing_when_interrupted();
  report.begin();
  dynakv::bench::run_cluster_rows(report);
  dynakv::bench::run_option_rows(report);
  dynakv::bench::run_shard_rows(report);
  dynakv::bench::run_anti_entropy_rows(report);
  dynakv::bench::run_move_rows(report);
  dynakv::bench::run_load_rows(report);
  dynakv::bench::run_large_rows(report);
  dynakv::bench::run_overload_rows(report);
  dynakv::bench::run_wide_rows(report);
  report.end();
  return 0;
}
