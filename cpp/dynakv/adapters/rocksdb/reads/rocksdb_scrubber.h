// Verifies the checksums of all tables, slowly and repeatedly, to find corruption in data that is
// never read.
//
// Threads: any; the work is done on its own.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_corrupt_tables.h"

namespace dynakv {

/// The file names of the database's tables.
std::set<std::string> live_tables_of(rocksdb::DB& db);

class RocksDbScrubber {
 public:
  /// Tables are read through `env`. REQUIRES: the arguments outlive this object.
  RocksDbScrubber(RocksDbPlatform& platform, rocksdb::DB& db, rocksdb::Env& env,
                  RocksDbCorruptTables& corrupt);

  /// Ends the rest between two cycles.
  void hurry() { task_->wake(); }
  std::uint64_t verified_bytes() const { return verified_bytes_; }

 private:
  Duration run_cycle(BackgroundTask& task);

  RocksDbPlatform& platform_;
  rocksdb::DB& db_;
  rocksdb::Env& env_;
  RocksDbCorruptTables& corrupt_;
  std::atomic<std::uint64_t> verified_bytes_{0};
  /// Last: it uses the others.
  std::unique_ptr<BackgroundTask> task_;
};

}  // namespace dynakv
