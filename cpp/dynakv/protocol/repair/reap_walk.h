// One pass of the reaper over one slot. It reads the candidates that are due; if the slot has no
// list of them, it scans the slot and makes one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/tombstone_slots.h"

namespace dynakv {

/// The delay before the next pass, for each object that it would examine again. It follows the work
/// and not its duration: rounds may wait for slow disks, or for a process that hung.
inline constexpr Duration kReapDelayPerObject = microseconds(40);

class ReapWalk {
 public:
  struct Dependencies {
    Store& store;
    ObjectTable& objects;
    TombstoneSlots& slots;
    const ReapOptions& options;
  };
  /// Receives objects that need reaping, now or later.
  using Visitor = std::function<void(const KeyRef& key, const Object& object, BytesView encoded)>;

  /// `can_reap`: otherwise no scan looks for tombstones.
  ReapWalk(const Dependencies& dependencies, Slot slot, WallTime wall, bool can_reap);
  ReapWalk(const ReapWalk&) = delete;
  ReapWalk& operator=(const ReapWalk&) = delete;
  ~ReapWalk();

  /// Examines some objects, and returns the work in small objects. At its end, it forgets the slot
  /// if nothing there needs reaping.
  std::size_t advance(WallTime wall, const Visitor& visit);
  bool is_over() const { return is_over_; }
  /// The store key at which a scan goes on.
  const Bytes& cursor() const { return cursor_; }
  /// At the end: how many objects the next pass will probably examine.
  std::int64_t recurring_count() const { return examined_count_; }

 private:
  bool needs_scan_at(std::int64_t time) const;
  Result<ScanResult> read_page();
  void finish(WallTime wall);

  Dependencies uses_;
  ReapCandidates& candidates_ = uses_.slots.candidates();
  Slot slot_;
  bool can_reap_;
  bool is_scan_;
  Bytes cursor_;
  /// Read from the back, so that expiries come before tombstones.
  std::vector<Bytes> due_;
  std::int64_t examined_count_ = 0;
  /// Tombstones of registers, which stay.
  std::int64_t permanent_count_ = 0;
  bool is_over_ = false;
};

}  // namespace dynakv
