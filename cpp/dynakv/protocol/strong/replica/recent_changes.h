// The names that recent effects have written in large partitions, so that a replica can catch up
// without a scan. They are kept only in memory, and the oldest are evicted first.
//
// A partition is large from 1,024 items. A page of a copy takes its names from here. It still holds
// the present records, and proves the applied stamp.
// - Effects whose base is not `end` start afresh, and eviction raises `floor`.
// - Effects add all their names, also of records that repair has stored first.
// - A page never proves `end`, and is refused if a reap round has overtaken it.
// - The source scans unless `floor` is at most the copier's applied stamp, and `end` at least its
//   own.
//
// Invariant: a partition's generations hold every name of its effects in (floor, end].
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <vector>

#include "dynakv/domain/strong/head.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/replication/strong_messages.h"

namespace dynakv::strong {

class RecentChanges {
 public:
  explicit RecentChanges(const StrongOptions& options) : options_(options) {}

  /// All these effects have been stored.
  void add(const KeyRef& key, const Effects& effects);

  /// Whether it has the names of all effects in (since, applied].
  bool covers(const PartitionName& partition, Stamp since, Stamp applied) const;
  /// In order, the first names from `first` on that these effects may have changed. Valid until the
  /// next call. REQUIRES: covers().
  std::vector<BytesView> names(const PartitionName& partition, EffectsRun effects, BytesView first,
                               std::size_t count_max);
  Stamp end_of(const PartitionName& partition) const {
    const auto at = chains_.find(partition);
    return at != chains_.end() ? at->second.end() : 0;
  }
  /// Some of those that it has names of.
  std::vector<PartitionName> partitions(std::size_t count_max) const;

 private:
  struct Generation {
    const PartitionName* partition = nullptr;
    Stamp end = 0;
    std::vector<Bytes> names;
    std::size_t bytes = 0;
    bool is_sorted = true;

    void sort();
  };
  struct Chain {
    Stamp floor = 0;
    /// The oldest first; never empty.
    std::list<std::list<Generation>::iterator> generations;

    Stamp end() const { return generations.back()->end; }
  };

  void drop_oldest(Chain& chain);

  const StrongOptions& options_;
  std::map<PartitionName, Chain> chains_;
  /// Of all partitions, by their last change.
  std::list<Generation> generations_;
  std::size_t bytes_ = 0;
};

}  // namespace dynakv::strong
