// What a node reports of its strong databases and its busiest keys.
#pragma once

#include <cstdint>
#include <tuple>
#include <vector>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// One owner's replica of a single-partition bucket.
struct DatabaseReplica {
  Bytes bucket;
  /// Of its head.
  std::uint64_t stamp = 0;
  std::uint64_t key_count = 0;
  /// It knows of no later proposer than itself.
  bool is_proposer = false;
  /// It has missed writes, or reaches no majority.
  bool is_lagging = false;

  /// The owner with the highest is the proposer.
  auto rank() const { return std::tuple(!is_lagging, is_proposer, stamp); }
};

struct HotKey {
  Bytes bucket;
  /// Of an item, its partition key. A long one is cut.
  Bytes key;
  /// Estimated.
  std::uint64_t requests_per_minute = 0;
};

struct NodeActivity {
  std::vector<DatabaseReplica> databases;
  /// The busiest first.
  std::vector<HotKey> hot_keys;
};

}  // namespace dynakv
