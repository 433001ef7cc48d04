// Lets gentle compactions (rocksdb_pace.h) yield their core after each block that they make.
//
// Why: a compaction runs for about a millisecond at a time, and a request that finds all cores busy
// waits for that at each of its threads. A lower priority would do the same, but a thread cannot
// get its priority back without privileges. And one that is starved may hold a lock.
#pragma once

#include <rocksdb/table_properties.h>

#include <functional>
#include <memory>

#include "dynakv/base/time.h"

namespace dynakv {

/// Yields, but for no more than half of the time. Else a program that keeps its core for
/// milliseconds would leave a compaction one block for each of those.
///
/// Threads: one.
class Yielder {
 public:
  Yielder(std::function<Instant()> clock, std::function<void()> yield);

  void yield_if_due();

 private:
  const std::function<Instant()> clock_;
  const std::function<void()> yield_;
  Instant last_;
  /// By how much the time between yields exceeds the time in them.
  Duration credit_;
};

/// For ColumnFamilyOptions::table_properties_collector_factories: RocksDB tells those of each
/// block. It adds no property. `yield` and `is_gentle` are called on RocksDB's threads.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> new_yielding_collectors(
    std::function<bool()> is_gentle, std::function<void()> yield);

}  // namespace dynakv
