// The port to local storage: an ordered map of bytes in three spaces, changed in steps.
//
// Machines see only Store: they read and add changes to the step's pending batch, which their own
// reads see at once (two puts of one key in one step must not hide each other). The driver sees
// DurableStore: it ends the step with write_step(), and sync() says when everything written is
// durable. Effects are released only after that (DESIGN §3), so what an acknowledgement means and
// what a crash can lose are decided in one place.
//
// Invariant 1: a step's changes become visible after a crash all together or not at all.
// Invariant 2: after a failed write_step or sync, every later one fails too (I21): pages may be
// marked clean although they are lost, so nothing is retried.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"

namespace dynakv {

enum class Space : std::uint8_t { objects = 0, hints = 1, node_state = 2 };
inline constexpr std::array kSpaces = {Space::objects, Space::hints, Space::node_state};

/// How much a scan returns; it counts down with each record that is taken.
class ScanLimit {
 public:
  using Record = std::pair<Bytes, Bytes>;

  /// The record that reaches `bytes` is the last one: one that is larger comes alone.
  constexpr ScanLimit(std::size_t count,
                      std::size_t bytes = std::numeric_limits<std::size_t>::max())
      : count_(count), bytes_(bytes) {}

  bool is_reached() const { return count_ == 0 || bytes_ == 0; }
  void take(const Record& record) {
    --count_;
    take_bytes_of(record);
  }
  void take_bytes_of(const Record& record) {
    bytes_ -= std::min(bytes_, record.first.size() + record.second.size());
  }
  ScanLimit at_most(std::size_t count) const { return {std::min(count, count_), bytes_}; }

 private:
  std::size_t count_;
  std::size_t bytes_;
};

/// The records that one scan has found. Only has_more() tells whether the range is exhausted: it is
/// settled as the store adds them, so a caller may change or remove records afterwards.
class ScanResult {
 public:
  using Record = ScanLimit::Record;

  explicit ScanResult(ScanLimit limit) : left_(limit) {}

  /// REQUIRES: !has_more().
  template <typename Key, typename Value>
  void add(Key&& key, Value&& value) {
    left_.take(records.emplace_back(std::forward<Key>(key), std::forward<Value>(value)));
  }
  /// What remains of the limit.
  ScanLimit left() const { return left_; }

  /// The scan ended before its range did, so further records may follow the last one.
  bool has_more() const { return left_.is_reached(); }
  /// Where an ascending scan continues. REQUIRES: has_more(), and a limit above zero.
  Bytes next() const { return records.back().first + '\0'; }

  auto begin() { return records.begin(); }
  auto end() { return records.end(); }
  auto begin() const { return records.begin(); }
  auto end() const { return records.end(); }
  bool empty() const { return records.empty(); }
  std::size_t size() const { return records.size(); }
  const Record& front() const { return records.front(); }
  const Record& back() const { return records.back(); }

  std::vector<Record> records;

 private:
  ScanLimit left_;
};

/// A full disk takes no new data (protocol/storage/space_rule.h). Reads and deletes continue.
enum class StoreCondition : std::uint8_t { healthy, disk_full, failed };

/// The largest writes that fit on the disk. A full one takes them only if they add no data.
struct SpareSpace {
  /// It leaves the space for the next flush and compaction.
  std::uint64_t bytes = UINT64_MAX;
  /// It leaves only that for the flush.
  std::uint64_t last_resort_bytes = UINT64_MAX;
  /// The free space beyond the reserve, in percent of the reserve, and at most 100.
  std::uint32_t headroom_percent = 100;
};

/// As much of a store as it takes to walk over its records.
class Scanner {
 public:
  virtual ~Scanner() = default;

  /// The records of [first, last) in the order of their keys up to the limit, the pending batch in
  /// view. An empty `last` means "to the end". A scan of objects or hints may end after fewer
  /// records, but at least one; the simulator's disks do. Errors: corruption, storage.
  virtual Result<ScanResult> scan(Space space, BytesView first, BytesView last,
                                  ScanLimit limit) = 0;
  /// As scan(), for objects in descending order. REQUIRES: first < last.
  virtual Result<ScanResult> scan_backward(BytesView /*first*/, BytesView /*last*/,
                                           ScanLimit /*limit*/) {
    return fail(ErrorCode::internal, "this store cannot scan backward");
  }

  virtual StoreCondition condition() const = 0;
};

/// Scans of objects that will soon come.
struct ReadAhead {
  /// Makes them once in advance, for each may depend on what the last one found. It runs on another
  /// thread, so it owns all that it uses. REQUIRES: each scan has a `last`.
  std::function<void(Scanner&)> rehearse;
  /// Whether they go over whole slots, so that it pays to read much at a time.
  bool is_sequential = false;
  /// A client waits for the scans and may repeat them: the store caches what they read, and
  /// declines to read ahead if all of it is cached already.
  bool is_interactive = false;
};

class Store : public Scanner {
 public:
  /// The value under `key`, with the pending batch in view; nothing when there is none.
  /// Errors: corruption (never "not found", I20), storage.
  virtual Result<std::optional<Bytes>> get(Space space, BytesView key) = 0;

  virtual void put(Space space, BytesView key, BytesView value) = 0;
  virtual void erase(Space space, BytesView key) = 0;

  /// Lets the driver have this read beside the thread that uses the store. Scans answer the same as
  /// without it. False: to wait for it would save nothing.
  virtual bool read_ahead(ReadAhead wish) {
    (void)wish;
    return false;
  }

  /// The pending batch is deducted.
  virtual SpareSpace spare_space() const { return {}; }

  /// Whether get() of this object would wait for the disk.
  virtual bool is_slow(BytesView object_key) {
    (void)object_key;
    return false;
  }
};

/// What a store holds if it has no garbage.
struct LiveBytes {
  struct Records {
    std::uint64_t count = 0;
    /// Of their keys and values.
    std::uint64_t bytes = 0;
  };
  Records objects;
  Records hints;
};

class DurableStore : public Store {
 public:
  virtual bool has_pending() const = 0;

  /// Hands the pending batch to the operating system as one atomic change: it survives the end of
  /// the process, not yet a loss of power. Errors: disk_full, storage.
  virtual Status write_step() = 0;

  /// Makes everything that earlier write_step calls wrote durable. May be called from another
  /// thread while the store is used. Errors: storage.
  virtual Status sync() = 0;

  /// Whether read_ahead() was asked for something that is not read yet.
  virtual bool has_reads() const { return false; }
  /// Reads it. May be called from another thread while the store is used.
  virtual void finish_reads() {}

  /// Whether is_slow() may ever say so.
  virtual bool is_on_disk() const { return false; }
  /// Soon after that, get() of these objects seldom waits for the disk. Returns how many bytes they
  /// have. May be called from other threads while the store is used.
  virtual std::size_t fetch(std::span<const Bytes> object_keys) {
    (void)object_keys;
    return 0;
  }

  /// Makes a copy of everything that was written before, in a directory that does not exist yet.
  /// May be called from another thread while the store is used. REQUIRES: is_on_disk(). Errors:
  /// storage, disk_full; what was begun is gone then, and the store goes on.
  virtual Status save_copy(const std::string& directory) {
    (void)directory;
    return fail(ErrorCode::internal, "this store is not on disk");
  }

  /// How many bytes the objects take, about; 0 where nobody knows.
  virtual std::uint64_t object_bytes() const { return 0; }

  /// Lets the store free the space of replaced and erased records when that pays. REQUIRES: no
  /// batch is pending.
  virtual void note_live_bytes(const LiveBytes& /*live*/) {}
  /// Has all such space freed, in the background; gauges() reports the progress.
  virtual void reclaim_space() {}

  /// The names of the store's files that are known to be corrupt.
  virtual std::vector<std::string> corrupt_files() const { return {}; }

  /// What the store says of itself, by name; cheap to ask.
  virtual std::map<std::string, std::uint64_t> gauges() const { return {}; }

  /// Whether clients use the node now: what the store does in the background may make way for them.
  virtual void note_busy(Instant /*now*/, bool /*is_busy*/) {}
};

/// The end of every message about a directory that must not be used again.
inline constexpr char kRejoinRemedy[] =
    "; move the directory away and let the node rejoin empty to recover its data from its peers; "
    "do not run a repair tool: deleted data could reappear";

}  // namespace dynakv
