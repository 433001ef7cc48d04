// For the slots that the reaper has scanned, the objects that it must look at again, and when.
// They are kept only in memory. Times are Unix milliseconds; a tombstone is due at zero.
//
// Invariant: a complete list has every object of its slot that is due before its *horizon*. An
// eviction lowers the horizon, and once that has passed the slot is scanned again. Tombstones are
// evicted first and leave the horizon, because they accumulate while they cannot be reaped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/types.h"

namespace dynakv {

class ReapCandidates {
 public:
  explicit ReapCandidates(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// A scan of the slot begins, or has noted all its objects.
  void begin(Slot slot);
  void complete(Slot slot, std::int64_t horizon);
  void discard(Slot slot);

  /// These do nothing if the slot has no list.
  void note(Slot slot, BytesView store_key, std::int64_t due);
  void erase(Slot slot, BytesView store_key);

  /// Whether the slot's list has all objects that are due at this time, except tombstones.
  bool covers(Slot slot, std::int64_t time) const;
  /// These REQUIRE a list.
  std::vector<Bytes> due_at(Slot slot, std::int64_t time) const;
  bool lacks_tombstones(Slot slot) const { return lists_.at(slot).lacks_tombstones; }
  /// Some object is due at some time, whether it is listed or not.
  bool has_any(Slot slot) const;
  /// No object of the slot is due earlier.
  std::int64_t first_due(Slot slot) const;

 private:
  struct List {
    std::map<Bytes, std::int64_t, std::less<>> by_key;
    std::set<std::pair<std::int64_t, BytesView>> by_time;
    std::int64_t horizon = INT64_MAX;
    bool is_complete = false;
    bool has_unlisted = false;
    bool lacks_tombstones = false;
  };

  void erase(List& list, BytesView store_key);
  void evict(List& list);
  void lower_horizon(List& list, std::int64_t horizon);

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::map<Slot, List> lists_;
  /// About the longest list, which evictions shorten.
  List* longest_ = nullptr;
};

}  // namespace dynakv
