// The store of a real node: RocksDB, one column family for each space.
//
// A step becomes one record of RocksDB's log, written without a sync: it survives the end of the
// process. sync() makes everything written so far durable and runs beside further steps. The
// durability of an acknowledgement is the driver's choice, not made here.
//
// Log recovery is point-in-time: an open after a loss of power keeps a prefix of history and cuts
// the torn tail. The modes that tolerate only a torn last record refuse a tail whose blocks reached
// the disk out of order, which is normal after a loss of power; and given several logs they go on
// behind the tear, which leaves a hole. What point-in-time alone would hide, damage in the middle,
// is found by a mark beside the database (rocksdb_mark.h): a log that ends before what was synced,
// or before what was written since the machine started, is corruption. Neither best-efforts
// recovery nor skipping of corrupt records is ever used, nor is a repair tool (INVARIANTS §1.6).
//
// Invariant 1: a failed write or sync is final: condition() is `failed`, every later write_step and
// sync fails, nothing is retried (I21).
// Invariant 2: a wrong checksum is an error of that read, never "not found" (I20).
// Invariant 3: `disk_full` from write_step leaves the batch pending, so the same step may be
// written again once condition() is healthy; reads go on.
//
// Threads: one strand, except sync(), finish_reads(), fetch() and save_copy().
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/protocol/storage/store.h"

namespace rocksdb {
class Env;
}

namespace dynakv {

class RocksDbPlatform;

struct RocksDbOptions {
  /// Created when missing (its parents are not).
  std::string directory;

  /// What changes with each start of the operating system (StartEvidence::boot_id). Empty: not
  /// known; then only what was synced is required of the log at an open.
  Bytes boot_id;

  /// Bytes of data and index blocks kept in memory.
  std::size_t block_cache_bytes = std::size_t{64} << 20;

  /// Bytes of a memtable of objects; up to four exist. The log, and so a restart, grows with them.
  /// Large objects fill only half of it. Hints get a quarter, node state a sixteenth.
  std::size_t memtable_bytes = std::size_t{64} << 20;

  /// Bytes of a table. These two and `memtable_bytes` are lowered on a small disk (fit_to_disk()).
  std::uint64_t table_bytes = std::uint64_t{64} << 20;
  /// Writes are slowed down while compactions have more than this to do.
  std::uint64_t compaction_debt_bytes = std::uint64_t{64} << 30;

  /// False: RocksDB's skip list instead of rocksdb_memtable.h. The files are the same.
  bool has_slot_memtable = true;

  /// Bytes a second that compactions write while the node is busy, because syncs of the log wait
  /// for them (RocksDbPace); 0: as fast as they can.
  std::int64_t compaction_rate_max = 0;

  /// So many zeros at a time are written ahead of the log (RocksDbLogEnv).
  std::size_t log_zero_bytes = std::size_t{256} << 10;

  /// Free bytes below which the disk counts as full (I22). Nothing: the smaller of 1 GiB and 5 % of
  /// the file system. The upkeep raises it to what flushes and compactions need.
  std::optional<std::uint64_t> reserve_bytes;
  /// See SpaceDemand. The WAL and the ballast are also allocated in steps of this size.
  std::uint64_t margin_bytes = std::uint64_t{2} << 20;

  /// Where files are; nullptr is the operating system. Must outlive the store. Needs RandomRWFile.
  rocksdb::Env* env = nullptr;
  /// Likewise for time, threads and disk space.
  RocksDbPlatform* platform = nullptr;
};

class RocksDbStore final : public DurableStore {
 public:
  /// Opens the store in `options.directory`, and formats an empty directory.
  /// Errors: invalid_argument (in use by another process, or by this one), corruption (do not use
  /// the directory again, the message says what to do), disk_full, storage.
  static Result<std::unique_ptr<RocksDbStore>> open(RocksDbOptions options);

  /// Ends background work and closes the files. The pending batch is lost.
  ~RocksDbStore() override;

  Result<std::optional<Bytes>> get(Space space, BytesView key) override;
  void put(Space space, BytesView key, BytesView value) override;
  void erase(Space space, BytesView key) override;
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override;
  Result<ScanResult> scan_backward(BytesView first, BytesView last, ScanLimit limit) override;

  bool read_ahead(ReadAhead wish) override;
  bool has_reads() const override;
  /// May be called from another thread.
  void finish_reads() override;
  bool is_on_disk() const override { return true; }
  /// False also for an object in the page cache, within the limits of PageCacheReader.
  bool is_slow(BytesView object_key) override;
  /// Asks the disk for all of them before it waits for any. May be called from other threads.
  std::size_t fetch(std::span<const Bytes> object_keys) override;

  /// `disk_full` ends by itself when space returns. It asks the file system only now and then.
  StoreCondition condition() const override;
  SpareSpace spare_space() const override;

  bool has_pending() const override;
  /// May wait while RocksDB slows writers down because compaction is behind.
  Status write_step() override;
  /// May be called from another thread. Errors: storage, which is final.
  Status sync() override;
  /// Shares the files that RocksDB never changes, where both are on one file system.
  Status save_copy(const std::string& directory) override;
  std::uint64_t object_bytes() const override;
  /// See RocksDbOptions::compaction_rate_max.
  void note_busy(Instant now, bool is_busy) override;

  void note_live_bytes(const LiveBytes& live) override;
  void reclaim_space() override;
  std::vector<std::string> corrupt_files() const override;

  std::map<std::string, std::uint64_t> gauges() const override;

  /// Writes the memtables to table files now, so that reads come from disk; for tests and tools.
  Status flush();
  /// The same without waiting for it.
  Status begin_flush();

 private:
  struct Parts;
  explicit RocksDbStore(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace dynakv
