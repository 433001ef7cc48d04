// Suspends a column family's automatic compactions after one has failed for lack of space or on a
// corrupt table.
//
// RocksDB would repeat that compaction every second, and block writers once level 0 has grown. That
// would block the node's event loop, so its limits on the backlog are lifted too, until compactions
// have caught up. A store that opens with such a backlog has its limits raised by that much.
//
// Threads: one.
#pragma once

#include <rocksdb/db.h>

#include "dynakv/adapters/rocksdb/rocksdb_health.h"

namespace dynakv {

class RocksDbCompactionSwitch {
 public:
  using Obstacle = CompactionObstacle;

  struct State {
    Instant now;
    /// Why a compaction has failed since the last call.
    Obstacle noted = Obstacle::none;
    bool is_disk_full = false;
    std::size_t level0_count = 0;
    /// RocksDbOptions::compaction_debt_bytes.
    std::uint64_t debt_bytes_max = 0;
  };

  void follow(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family, const State& state);
  /// Why compactions are suspended.
  Obstacle obstacle() const { return obstacle_; }

 private:
  Obstacle obstacle_ = Obstacle::none;
  bool has_begun_ = false;
  /// The number of tables that level 0 may have beyond RocksDB's limits.
  int extra_tables_ = 0;
  Instant suspended_at_;
};

}  // namespace dynakv
