// The records of a single-partition bucket, as one operation reads and changes them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "dynakv/base/time.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/operations/fiber.h"

namespace dynakv::strong {

/// One operation examines or writes at most this many records, tombstones included.
inline constexpr std::size_t kOperationRecordsMax = std::size_t{1} << 20;
/// Of all that it reads and writes, each time that it does.
inline constexpr std::size_t kOperationWorkBytesMax = std::size_t{256} << 20;
inline constexpr std::size_t kRecordOverheadBytes = 64;
/// The records that it leaves changed. Each takes every owner about 10 microseconds, while the
/// partition waits.
inline constexpr std::size_t kOperationChangesMax = 131'072;
/// Of those records, with their overhead.
inline constexpr std::size_t kOperationEffectBytesMax = std::size_t{32} << 20;

/// The names of records in [first, last); an empty `last` means the end of the partition.
struct NameRange {
  Bytes first;
  Bytes last;
  bool is_reversed = false;

  bool empty() const { return !last.empty() && first >= last; }
  /// The bounds at which a scan begins and ends.
  Bytes& start() { return is_reversed ? last : first; }
  Bytes& end() { return is_reversed ? first : last; }
  /// The bound that follows this name in the direction of a scan.
  Bytes after(BytesView name) const { return is_reversed ? Bytes(name) : Bytes(name) + '\0'; }
};

/// What remains of one page.
class PageBudget {
 public:
  explicit PageBudget(const RecordOptions& options)
      : count_(options.page_record_count), bytes_(options.page_bytes) {}

  /// Counts a record, and returns whether another may follow.
  bool take(std::size_t bytes) {
    count_ -= std::min<std::size_t>(count_, 1);
    bytes_ -= std::min(bytes_, bytes);
    return has_room();
  }
  bool has_room() const { return count_ > 0 && bytes_ > 0; }

 private:
  std::size_t count_;
  std::size_t bytes_;
};

class Records {
 public:
  /// Returns false to end the scan after this value. It must not write.
  using Visitor = std::function<bool(BytesView name, const Value& value)>;

  Records() = default;
  Records(const Records&) = delete;
  Records& operator=(const Records&) = delete;
  virtual ~Records() = default;

  virtual const RecordOptions& options() const = 0;
  virtual WallTime wall() const = 0;
  /// Valid until the next write.
  virtual const Value& get(BytesView name) = 0;
  /// Entries without data delete the value. A container that it replaces becomes garbage.
  virtual void put(BytesView name, Object entries) = 0;
  /// Deletes a key whose container has moved to another one.
  virtual void disown(BytesView name) = 0;
  /// Visits live values until `record_count` records, tombstones included, were examined, or many
  /// have expired. Returns the bound at which to continue, or nothing if the range is exhausted.
  virtual Bytes scan(NameRange range, std::size_t record_count, const Visitor& visit) = 0;
  /// Moves the start of the range past up to `count` live records, mostly without reading them, and
  /// returns their number. REQUIRES: the range lies within the elements of one container.
  virtual std::size_t skip(NameRange& range, std::size_t count) = 0;

  virtual std::uint64_t key_count() const = 0;
  /// Deletes all keys at once.
  virtual void flush_keys() = 0;
  /// See ContainerHeader::id.
  virtual Bytes new_container_id() = 0;

  /// Identifies the operation's writes so far.
  virtual std::size_t savepoint() const = 0;
  /// Undoes the later ones.
  virtual void roll_back(std::size_t savepoint) = 0;

  /// The operation has written a key for which another one waits.
  virtual bool has_woken_waiter() const = 0;

  /// Counts work on this many bytes that the other calls do not show.
  virtual void note_work(std::size_t bytes) = 0;
  /// The operation has exceeded one of the limits above. What it has read since may be incomplete,
  /// so it must fail.
  virtual bool is_exhausted() = 0;

  /// If so, is_exhausted(), put() and the scans suspend the operation after each slice of work.
  /// Other partitions run meanwhile, so it must hold no view of state that it shares with them.
  virtual bool can_suspend() const { return false; }
  /// Ends the slice at once, if it can.
  virtual void suspend() {}
  /// Unless null, the operation also counts as exhausted while this clock is.
  virtual void set_clock(ScriptClock* /*clock*/) {}
};

/// Scans the whole range, unless the visitor ends it or the records are exhausted.
void scan_all(Records& records, NameRange range, const Records::Visitor& visit);

}  // namespace dynakv::strong
