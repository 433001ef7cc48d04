// Estimates which keys get the most requests from this node's clients, or the most bytes.
//
// Each window of time begins by sampling every request, and halves the rate whenever it has taken
// enough samples. These go into a Misra-Gries summary, which keeps every frequent key.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/base/time.h"
#include "dynakv/protocol/messages/admin/node_activity.h"

namespace dynakv {

/// Of one window; a report covers two.
inline constexpr std::size_t kHotKeyCountMax = 128;
inline constexpr std::size_t kHotKeyBytesMax = 256;

class HotKeys {
 public:
  /// At least one in `stride_max` units is sampled.
  explicit HotKeys(Random random, std::int64_t stride_max = 256)
      : random_(random), stride_max_(stride_max) {}

  /// Counts a request of so many units, and returns whether add() must be called with its key.
  bool samples(std::int64_t units = 1) { return (countdown_ -= units) <= 0; }
  void add(Instant now, BytesView keyspace, BytesView key, std::int64_t units = 1);

  /// Of the last five to ten seconds, the busiest first.
  std::vector<HotKey> report(Instant now);

 private:
  /// By bucket and key.
  using Counts = std::map<std::pair<Bytes, Bytes>, std::int64_t>;

  void follow(Instant now);

  Random random_;
  std::int64_t stride_max_;
  std::int64_t countdown_ = 0;
  /// The units that one sample stands for.
  std::int64_t stride_ = 1;
  std::size_t sample_count_ = 0;
  Counts previous_;
  Counts current_;
  Instant previous_begun_at_;
  Instant begun_at_;
};

}  // namespace dynakv
