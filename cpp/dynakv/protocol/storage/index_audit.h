// Compares the entries in a store with its objects, in one pass and in constant memory.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "dynakv/protocol/storage/index_table.h"

namespace dynakv {

class IndexAudit {
 public:
  struct Finding {
    Bytes bucket;
    Bytes index;
    /// The entries that the objects of built slots should have, and those that are stored there.
    std::uint64_t expected = 0;
    std::uint64_t stored = 0;
  };

  /// Leaves out the slots that are not built. Errors: corruption, for a malformed record.
  Status add_index(JsonParser parse, BytesView bucket, const BucketIndex& index, BytesView record);
  bool empty() const { return tallies_.empty(); }
  /// Takes any record of the space of objects, except those that a clear has hidden.
  /// Errors: corruption.
  Status add_record(BytesView key, BytesView value);
  /// The indexes whose entries differ from what the objects say.
  std::vector<Finding> findings() const;

 private:
  struct Tally {
    Finding finding;
    IndexExtractor extractor;
    SlotSet unbuilt;
    /// Each entry changes it once when it is expected, and back when it is stored.
    Hash128 difference;
  };

  std::map<std::uint64_t, Tally> tallies_;
};

}  // namespace dynakv
