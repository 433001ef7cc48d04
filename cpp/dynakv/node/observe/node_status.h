// A snapshot of one node's state, for Node::status(), the HTTP pages and the metrics.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "dynakv/base/types.h"
#include "dynakv/domain/bucket/bucket_counts.h"
#include "dynakv/protocol/messages/admin/node_activity.h"
#include "dynakv/protocol/messages/admin/peer_status.h"

namespace dynakv {

/// Bounds the `bucket` label of the metrics to twice this number of values.
inline constexpr std::size_t kTopBucketCount = 25;

/// Of the counters that name the store's corrupt files.
inline constexpr std::string_view kCorruptFilePrefix = "node.corrupt_file.";

struct NodeStatus {
  NodeId id;
  std::string name;
  std::string address;
  LayoutVersion layout{};
  std::uint64_t incarnation = 0;
  /// Has a layout and may coordinate writes.
  bool ready = false;
  /// Its copies do not count in R until it has recovered what it lost.
  bool recovering = false;
  /// The opposite of NodeCore::has_caught_up().
  bool catching_up = false;
  /// It reaches too few members to serve any bucket.
  bool is_cut_off = false;
  /// By its own diagnosis.
  Symptom symptom = Symptom::none;
  /// False once the node was stopped or has failed.
  bool running = false;
  /// The other members, and other nodes that were heard of, in the order of their ids.
  std::vector<PeerStatus> peers;
  /// How many slots each member owns, in buckets without properties of their own.
  std::map<NodeId, std::uint32_t> slots;
  /// The core's counters and the driver's ("node." in front), in the order of their names.
  std::map<std::string, std::uint64_t> counters;
  /// NodeCore::top_buckets() of kTopBucketCount.
  std::vector<CountedBucket> buckets;
  /// TrafficTable::totals().
  std::vector<Traffic> user_traffic;
  std::vector<Traffic> bucket_traffic;
};

}  // namespace dynakv
