// dynakv_bench: the benchmarks and load generators in C++.
//
// Usage: dynakv_bench load|large [--quick] [--rounds N]
//        dynakv_bench --work NAME COUNT        measures nothing (bench/workloads.h)
//        dynakv_bench --drive ...              loads a running cluster (bench/client_load.h)
//        dynakv_bench --drive-strong ...       the same for a strong bucket (bench/strong_load.h)
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "bench/client_load.h"
#include "bench/rows.h"
#include "bench/strong_load.h"
#include "bench/temp_directory.h"
#include "bench/workloads.h"

namespace {

using dynakv::bench::BenchOptions;

[[noreturn]] void fail_with_usage(const std::string& why) {
  std::fprintf(stderr,
               "dynakv_bench: %s\n"
               "usage: dynakv_bench load|large [--quick] [--rounds N]\n"
               "  --quick        a tenth of the operations\n"
               "  --rounds N     rounds of each size of large, at least 1 (5)\n",
               why.c_str());
  std::exit(2);
}

BenchOptions parse(int argc, char** argv) {
  BenchOptions options;
  for (int i = 2; i < argc; ++i) {
    const std::string name = argv[i];
    if (name == "--quick") {
      options.quick = true;
    } else if (name == "--rounds" && i + 1 < argc) {
      options.rounds = std::atoi(argv[++i]);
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
  const std::string name = argc > 1 ? argv[1] : "";
  const auto run = name == "load"    ? dynakv::bench::run_load_rows
                   : name == "large" ? dynakv::bench::run_large_rows
                                     : nullptr;
  if (run == nullptr) fail_with_usage("no benchmark '" + name + "'");
  dynakv::bench::leave_nothing_when_interrupted();
  run(parse(argc, argv));
  return 0;
}
