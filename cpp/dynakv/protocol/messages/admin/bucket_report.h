// What a node reports of its buckets in a StatusReply.
//
// Each slot is counted by one node: its first owner that the request does not skip. The sum of all
// reports therefore counts each key once, also while nodes are down or slots move.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/domain/bucket/bucket_counts.h"

namespace dynakv {

struct BucketReport {
  /// Every bucket that has objects on this node, with its counts in the slots that the node counts.
  std::vector<CountedBucket> buckets;
  /// Element i: how many of those slots have this node as owner i, from 0. They are counted for
  /// buckets with N > i.
  std::vector<std::uint16_t> slots_by_position;
  /// Slots that it should count but cannot: they are incomplete, or not counted yet.
  std::uint16_t slots_missing = 0;
  /// If one bucket was requested: the slots that still hold records from before its last clear, and
  /// those in which corruption has prevented the erasure.
  std::uint16_t slots_to_erase = 0;
  std::uint16_t slots_unerasable = 0;
};

}  // namespace dynakv
