// What a node reports of its databases, journals, indexes and busiest keys, users and buckets.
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

/// One node's journal of a feed.
struct JournalState {
  Bytes bucket;
  /// Its entries lie between these offsets.
  std::uint64_t floor = 0;
  std::uint64_t end = 0;
  /// When the oldest was written; 0 if there is none.
  std::int64_t oldest_ms = 0;
};

/// One node's part of an index.
struct IndexState {
  Bytes bucket;
  Bytes name;
  std::uint16_t slots_unbuilt = 0;
  bool is_corrupt = false;
};

struct HotKey {
  Bytes bucket;
  /// Of an item, its partition key. A long one is cut.
  Bytes key;
  /// Estimated requests, or bytes.
  std::uint64_t per_minute = 0;
};

/// The requests of a user or for a bucket.
struct Traffic {
  /// Empty for all those that the node does not count singly.
  Bytes name;
  std::uint64_t requests = 0;
  std::uint64_t bytes_received = 0;
  std::uint64_t bytes_sent = 0;
};

struct NodeActivity {
  std::vector<DatabaseReplica> databases;
  /// The busiest first.
  std::vector<HotKey> hot_keys;
  /// The same by bytes.
  std::vector<HotKey> large_keys;
  /// For each minute.
  std::vector<Traffic> users;
  std::vector<Traffic> buckets;
  std::vector<JournalState> journals;
  std::vector<IndexState> indexes;
};

}  // namespace dynakv
