// How RocksDB is set up: every option that differs from its default, with the reason.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <thread>
#include <vector>

#include "dynakv/adapters/rocksdb/rocksdb_store.h"

namespace dynakv {

rocksdb::DBOptions database_options(const RocksDbOptions& options);

/// One open database's share of the threads that flush and compact for all of the process. There is
/// one of each kind for each database, up to one for two cores. They stay when it is closed.
class RocksDbThreads {
 public:
  /// RocksDB would start them deep inside a write, and end the process when it gets none. Here the
  /// caller is told: throws std::system_error.
  explicit RocksDbThreads(unsigned cores = std::thread::hardware_concurrency());
  RocksDbThreads(const RocksDbThreads&) = delete;
  ~RocksDbThreads();
};

/// The column families in the order of Space, and last RocksDB's own `default`, which stays empty.
std::vector<rocksdb::ColumnFamilyDescriptor> column_families(
    const RocksDbOptions& options, const std::shared_ptr<rocksdb::Cache>& block_cache);

std::shared_ptr<rocksdb::Cache> new_block_cache(std::size_t bytes);

/// For each read: the checksum of every block is compared (I20).
rocksdb::ReadOptions read_options();

/// For each scan: what read_options() has, and an error in any table ends the scan (B43).
rocksdb::ReadOptions scan_options();

/// The inputs of one compaction below level 0, about.
std::uint64_t compaction_bytes_of(const RocksDbOptions& options);

/// Sets the default of `reserve_bytes` for the directory's file system (0 when unknown). On a small
/// one, it makes memtables and tables smaller, so that compactions need only a small share of it.
void fit_to_disk(RocksDbOptions& options, RocksDbPlatform& platform);

}  // namespace dynakv
