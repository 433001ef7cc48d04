// The highest ballot that this node has promised, for each slot.
//
// One promise for all partitions of a slot keeps reads of absent keys from leaving state, and a
// fresh key from costing a sync. Promises of earlier layouts are simply lower.
//
//   record := ballot:u64 run:u64
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/strong/stamp.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv::strong {

struct Promise {
  Stamp ballot = 0;
  /// The process that it was given to (Progress::run). Two proposers may choose the same ballot,
  /// but only one of them can obtain it from a majority. Zero: no process.
  std::uint64_t run = 0;
};

class Promises {
 public:
  explicit Promises(Store& store) : store_(store) {}

  /// Errors: corruption, storage.
  Status load();

  Promise of(Slot slot) const { return promises_.empty() ? Promise{} : promises_[to_number(slot)]; }
  /// Stores the promise if its ballot is higher, and returns whether it was. The caller must have
  /// the step synced.
  bool raise(Slot slot, const Promise& promise);

 private:
  Store& store_;
  /// By slot; empty until the first promise.
  std::vector<Promise> promises_;
};

}  // namespace dynakv::strong
