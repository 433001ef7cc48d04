#include "dynakv/adapters/rocksdb/rocksdb_setup.h"

#include <rocksdb/convenience.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <atomic>
#include <cstdarg>

#include "dynakv/adapters/rocksdb/memtable/rocksdb_memtable.h"
#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_large_records.h"
#include "dynakv/adapters/rocksdb/rocksdb_compat.h"

namespace dynakv {
namespace {

constexpr std::uint64_t kReserveBytesMax = std::uint64_t{1} << 30;
constexpr std::uint64_t kReserveShare = 20;  // 5 %
/// Memtables and tables are at most these parts of the file system, but no smaller than the third.
constexpr std::uint64_t kMemtablesPerDisk = 128;
constexpr std::uint64_t kTablesPerDisk = 512;
constexpr std::uint64_t kFittedBytesMin = 1 << 20;
/// The base level grows with the compactions' debt, and the reserve with the base level.
constexpr std::uint64_t kDebtsPerDisk = 4;
/// A table overlaps ten of the next level, on average. RocksDB's default is 25.
constexpr std::uint64_t kTablesPerCompaction = 12;
constexpr std::uint64_t kBaseLevelTablesMax = 8;
constexpr std::size_t kMemtableBytesMin = 64 << 10;
/// Tables reach the disk in pieces of this size, so that syncs of the log come in between: with 1
/// MiB at a time, one sync in a hundred took 2.5 ms instead of 0.7.
constexpr std::size_t kTableWriteBytes = 128 << 10;
/// Compactions read so much at a time. That saves an eighth of their processor time; 2 MiB saved
/// no more.
constexpr std::size_t kTableReadBytes = 128 << 10;
/// A new key asks up to a dozen filters under load. Each sends 0.2 % of them to the disk in vain;
/// with the usual 10 bits, 1 %.
constexpr int kFilterBitsPerKey = 14;
/// A hash leads to so many keys of a block, which a lookup then reads one after the other. The
/// usual 16 would save little room: keys here have only their first bytes in common.
constexpr int kRestartInterval = 4;
/// Half of RocksDB's default: each merge of level 0 writes all of this level anew.
constexpr std::uint64_t kBaseLevelBytes = 128u << 20;
/// The newest SST format that RocksDB 7.8 reads. With the default, which rises with RocksDB's
/// version, a directory would not open in a build that has an older RocksDB.
constexpr std::uint32_t kTableFormatVersion = 5;

std::atomic<unsigned> open_database_count = 0;

/// RocksDB's own information log is discarded: its writer ends the process in an assertion when it
/// is used after the disk was full (7.8.3 as Debian builds it). Errors reach RocksDbHealth.
class SilentLogger final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

/// On all levels: the youngest are written most often, and syncs of the log wait for that.
rocksdb::CompressionType compression() {
  const std::vector<rocksdb::CompressionType> known = rocksdb::GetSupportedCompressions();
  const bool has_lz4 =
      std::find(known.begin(), known.end(), rocksdb::kLZ4Compression) != known.end();
  return has_lz4 ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
}

rocksdb::ColumnFamilyOptions family_options(const RocksDbOptions& store, std::size_t memtable_bytes,
                                            const std::shared_ptr<rocksdb::Cache>& block_cache) {
  rocksdb::BlockBasedTableOptions table;
  table.format_version = kTableFormatVersion;
  table.block_cache = block_cache;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  table.whole_key_filtering = true;
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  table.block_restart_interval = kRestartInterval;
  rocksdb::ColumnFamilyOptions options;
  isolate_large_records(table, options);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.write_buffer_size = std::max(memtable_bytes, kMemtableBytesMin);
  // With more than three, RocksDB slows writes down before it stops them for a flush.
  options.max_write_buffer_number = 4;
  if (store.has_slot_memtable) {
    options.memtable_factory = new_slot_memtable_factory(options.write_buffer_size);
  }
  // Absent keys, the common case of a first put, cost 0.6 instead of 5.9 µs (PERFORMANCE §1).
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = 0.015;  // some 25 bits for an object of 100 bytes
  // As a list: without one, 7.8.3 moves young tables down one by one instead of merging them.
  options.compression_per_level = {compression()};
  options.soft_pending_compaction_bytes_limit = store.compaction_debt_bytes;
  options.target_file_size_base = store.table_bytes;
  options.max_compaction_bytes = compaction_bytes_of(store);
  options.max_bytes_for_level_base =
      std::min(kBaseLevelBytes, kBaseLevelTablesMax * store.table_bytes);
  options.level_compaction_dynamic_level_bytes = true;
  return options;
}

}  // namespace

rocksdb::DBOptions database_options(const RocksDbOptions& options) {
  rocksdb::DBOptions db;
  if (options.env != nullptr) db.env = options.env;
  db.paranoid_checks = true;
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  db.best_efforts_recovery = false;
  // 7.8.3 with SyncWAL() raises false alarms at the next open (rocksdb#10892): the mark instead.
  db.track_and_verify_wals_in_manifest = false;
  // No retry of failed background work; "no space" is taken back by RocksDbHealth alone.
  db.max_bgerror_resume_count = 0;
  db.max_background_jobs = 2;
  // A cache-only read of a table that is not open reports an empty value (RocksDbStore::is_slow).
  db.max_open_files = -1;
  // More than one needs threads in the middle of opening, and the process ends if it gets none.
  db.max_file_opening_threads = 1;
  // Spaces that are rarely written must not hold back old logs: bounds log and restart.
  db.max_total_wal_size = std::max(options.memtable_bytes, kMemtableBytesMin) * 4;
  // It would allocate a memtable's size for each WAL file, and ignore a failure (RocksDbLogSpace).
  db.allow_fallocate = false;
  db.bytes_per_sync = kTableWriteBytes;
  db.writable_file_max_buffer_size = kTableWriteBytes;
  db.compaction_readahead_size = kTableReadBytes;
  // One writer: nothing is gained by filling a memtable concurrently.
  db.allow_concurrent_memtable_write = false;
  db.enable_write_thread_adaptive_yield = false;
  db.avoid_flush_during_shutdown = true;
  db.info_log = std::make_shared<SilentLogger>();
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  return db;
}

RocksDbThreads::RocksDbThreads(unsigned cores) {
  const auto count = static_cast<int>(std::min(++open_database_count, std::max(1u, cores / 2)));
  try {
    for (const auto kind : {rocksdb::Env::Priority::LOW, rocksdb::Env::Priority::HIGH}) {
      rocksdb::Env::Default()->IncBackgroundThreadsIfNeeded(count, kind);
    }
  } catch (...) {
    --open_database_count;
    throw;
  }
}

RocksDbThreads::~RocksDbThreads() { --open_database_count; }

std::vector<rocksdb::ColumnFamilyDescriptor> column_families(
    const RocksDbOptions& options, const std::shared_ptr<rocksdb::Cache>& block_cache) {
  const std::size_t bytes = options.memtable_bytes;
  return {{"objects", family_options(options, bytes, block_cache)},
          {"hints", family_options(options, bytes / 4, block_cache)},
          {"node_state", family_options(options, bytes / 16, block_cache)},
          {rocksdb::kDefaultColumnFamilyName, family_options(options, 0, block_cache)}};
}

std::shared_ptr<rocksdb::Cache> new_block_cache(std::size_t bytes) {
  // One shard: an object larger than a shard is read twice, because what fetch() has brought is not
  // kept, and joins may make it larger than any value (B42). This cache needs no locks.
  constexpr int kShardBits = 0;
  const std::size_t block_bytes = rocksdb::BlockBasedTableOptions().block_size;
  if (bytes < block_bytes) return rocksdb::NewLRUCache(bytes, kShardBits);  // the other throws at 0
  return rocksdb::HyperClockCacheOptions(bytes, block_bytes, kShardBits).MakeSharedCache();
}

rocksdb::ReadOptions read_options() {
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  return options;
}

rocksdb::ReadOptions scan_options() {
  rocksdb::ReadOptions options = read_options();
  // In 7.8.3 an iterator that also looks for deleted ranges loses the error of a table's first
  // block when it comes from the table before it, and passes over the rest of the level
  // (rocksdb#11782). Nothing here deletes ranges.
  options.ignore_range_deletions = true;
  options.fill_cache = false;  // a scan must not push out what gets need
  return options;
}

std::uint64_t compaction_bytes_of(const RocksDbOptions& options) {
  return kTablesPerCompaction * options.table_bytes;
}

void fit_to_disk(RocksDbOptions& options, RocksDbPlatform& platform) {
  const auto disk = platform.disk_of(options.directory);
  const std::uint64_t size = disk ? disk->total_bytes : 0;
  if (!options.reserve_bytes) {
    options.reserve_bytes = std::min(kReserveBytesMax, size / kReserveShare);
  }
  if (size == 0) return;
  const auto part = [size](std::uint64_t count) { return std::max(size / count, kFittedBytesMin); };
  options.memtable_bytes = std::min<std::uint64_t>(options.memtable_bytes, part(kMemtablesPerDisk));
  options.table_bytes = std::min(options.table_bytes, part(kTablesPerDisk));
  options.compaction_debt_bytes = std::min(options.compaction_debt_bytes, part(kDebtsPerDisk));
}

}  // namespace dynakv
