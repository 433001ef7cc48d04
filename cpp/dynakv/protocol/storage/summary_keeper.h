// Decides when a node saves its Merkle trees and its census (SlotJournal).
//
// A small store is read again at each start, which takes seconds and costs its writes nothing.
// Saving begins when the store outgrows that, and then never ends.
#pragma once

#include <cstdint>
#include <limits>

#include "dynakv/protocol/storage/bucket_census.h"
#include "dynakv/protocol/storage/merkle_trees.h"

namespace dynakv {

class SummaryKeeper {
 public:
  SummaryKeeper(MerkleTrees& trees, BucketCensus& census, const ProtocolOptions& options)
      : trees_(trees), census_(census), options_(options) {}

  /// Before any object changes. Errors: storage.
  Status load(std::uint64_t previous_run, std::uint64_t run) {
    if (!options_.summaries.is_on) return {};
    Status loaded = census_.load(previous_run, run);
    return loaded && options_.anti_entropy.is_on ? trees_.load(previous_run, run) : loaded;
  }

  /// Call at least once per second or so.
  void advance(Now now) {
    if (now.steady < next_at_) return;
    next_at_ = now.steady + kInterval;
    save(kStepBytes);
  }
  void stop() { save(std::numeric_limits<std::size_t>::max()); }

  void end_step() {
    trees_.journal().end_step();
    census_.journal().end_step();
  }

 private:
  static constexpr Duration kInterval = milliseconds(500);
  static constexpr std::size_t kStepBytes = 1u << 20;

  void save(std::size_t bytes) {
    const BucketCounts& total = census_.total();
    const bool is_large = total.keys + total.tombstones >= options_.summaries.object_count_min ||
                          total.bytes >= options_.summaries.object_bytes_min;
    for (SlotJournal* journal : {&trees_.journal(), &census_.journal()}) {
      if (is_large) journal->enable();
      journal->save_offered(bytes);
    }
  }

  MerkleTrees& trees_;
  BucketCensus& census_;
  const ProtocolOptions& options_;
  Instant next_at_;
};

}  // namespace dynakv
