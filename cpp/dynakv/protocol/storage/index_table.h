// This node's indexes, and their entries for its own objects (docs/internals/indexes.md).
//
// Invariant: in each slot that is built, every object has its entries, because they change in the
// step in which it does. Only the entries of an object that was unreadable can be left over.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/storage/bucket_census.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// The record of an index: its unbuilt slots. Errors: corruption.
Result<SlotSet> decode_index_record(BytesView record);

class IndexTable {
 public:
  struct Index {
    Bytes bucket;
    IndexDefinition definition;
    SlotSet unbuilt;
    /// In this run, a query has met an entry that cannot be read.
    bool is_corrupt = false;
  };
  using Indexes = std::map<std::uint64_t, Index>;

  IndexTable(Store& store, JsonParser parse) : store_(store), parse_(parse) {}

  /// Errors: corruption, storage.
  Status load();
  /// A new index is unbuilt in the slots in which its bucket may have objects.
  void follow(const Layout& layout, const BucketCensus& census);

  bool covers(BytesView keyspace) const { return !buckets_.empty() && buckets_.contains(keyspace); }
  /// The key's object changes with this step. REQUIRES: covers() its bucket.
  void change(const KeyRef& key, BytesView before, BytesView after);

  /// Stores one index's entries of an object, and returns their number. Errors: corruption.
  Result<std::size_t> build(std::uint64_t id, BytesView key, BytesView object);
  void note_built(std::uint64_t id, const SlotSet& slots);
  void note_corrupt(std::uint64_t id) { indexes_.at(id).is_corrupt = true; }
  /// The last entries of a dropped index are erased with this step.
  void note_erased(std::uint64_t id);

  const Indexes& indexes() const { return indexes_; }
  /// Those that have left the layout, and may still have entries.
  const std::set<std::uint64_t>& dropped() const { return dropped_; }

 private:
  struct Bucket {
    IndexExtractor extractor;
    std::vector<std::uint64_t> ids;
  };

  void save(std::uint64_t id);

  Store& store_;
  JsonParser parse_;
  Indexes indexes_;
  std::map<Bytes, Bucket, std::less<>> buckets_;
  /// The unbuilt slots of the records that were loaded, until there is a layout to match them with.
  std::map<std::uint64_t, SlotSet> loaded_;
  std::set<std::uint64_t> dropped_;
};

}  // namespace dynakv
