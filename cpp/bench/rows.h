// The benchmarks that run nodes in this process.
#pragma once

#include <cstdint>

namespace dynakv::bench {

struct BenchOptions {
  bool quick = false;
  int rounds = 5;

  /// A tenth with --quick.
  std::uint64_t count(std::uint64_t full) const { return quick ? full / 10 : full; }
};

/// Thirty million small keys.
void run_load_rows(const BenchOptions& options);

/// Values of 10 KB to 1 MiB.
void run_large_rows(const BenchOptions& options);

}  // namespace dynakv::bench
