// Three real nodes on RocksDB, and how their figures are printed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "dynakv/node/client/client.h"
#include "dynakv/node/server/node.h"
#include "bench/measure.h"
#include "bench/temp_directory.h"

namespace dynakv::bench {

/// How long anything may take.
inline constexpr Duration kPatience = seconds(600);

template <typename T>
T good(Result<T> result, const char* what) {
  require(result.has_value(), what);
  return std::move(*result);
}

/// A value that compresses to about half, as those of RocksDB's db_bench do. One letter repeated
/// would leave the disk nothing to do.
Bytes value_of(std::uint64_t number, std::size_t bytes);

/// Ends the benchmark when this does not come true.
void wait_until(const char* what, const std::function<bool()>& condition);

void tell(const char* what, double value, const char* unit);
/// Prints what tell_rounds() will show.
void tell_round_count(int rounds);
/// Prints the median of the rounds and their range, with so many digits after the point.
void tell_rounds(const char* what, const std::vector<double>& values, int digits);
/// Round by round.
std::vector<double> ratios_of(std::vector<double> values, const std::vector<double>& others);

/// A client that puts and gets, or only gets, one operation at a time, as long as this lives. An
/// operation that fails ends the benchmark.
class Foreground {
 public:
  explicit Foreground(std::vector<std::string> contact_points);

  /// Ends it. The 99th percentile of its latencies, milliseconds.
  double p99();

 private:
  void run(const std::stop_token& stop);

  std::unique_ptr<Client> client_;
  std::vector<float> latencies_;
  std::jthread thread_;
};

class Replicas {
 public:
  static constexpr int kCount = 3;

  /// They form a cluster, and are stopped.
  Replicas() {
    start();
    stop();
  }

  /// Starts all, as one cluster.
  void start();
  void stop();
  enum class End : std::uint8_t { stop, kill };
  /// Ends a node, starts it again, and returns the seconds until it serves.
  double restart(std::size_t node, End end = End::stop);

  std::vector<std::string> addresses() const;
  /// Where each node has its store.
  std::vector<std::string> stores() const;
  std::uint64_t sum_of(const std::string& counter) const;
  double seconds_until_equal() const;

 private:
  std::unique_ptr<Node> start(int node, const std::string& address) const;
  std::string directory_of(int node) const;
  /// Every pair was found equal within that time.
  bool were_equal_within(double last_seconds) const;

  TempDirectory directory_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

}  // namespace dynakv::bench
