// Ends the replay of RocksDB's logs at the first step that is missing.
//
// Why: RocksDB passes over zeros in a log, and goes from the end of one log to the next. So where
// whole records are lost and later ones are there, it notices nothing, and the store would have a
// step without those before it (B6). A log that is written over zeros ends in that way whenever a
// loss of power takes its last pages. The mark (rocksdb_mark.h) then decides, as for any torn log,
// whether what is cut off had been promised.
#pragma once

#include <rocksdb/wal_filter.h>
#include <rocksdb/write_batch.h>

#include <cstdint>
#include <optional>

#include "dynakv/base/byte_io.h"

namespace dynakv {

/// For one open of one database.
class RocksDbLogGaps final : public rocksdb::WalFilter {
 public:
  const char* Name() const override { return "RocksDbLogGaps"; }

  WalProcessingOption LogRecord(const rocksdb::WriteBatch& batch, rocksdb::WriteBatch*,
                                bool*) const override {
    // RocksDB begins a log with an empty batch, whose number may be behind that of its tables.
    if (batch.Count() == 0) return WalProcessingOption::kContinueProcessing;
    // A batch begins with the number of its first change (db/write_batch.cc).
    const auto first = ByteReader(batch.Data()).fixed<std::uint64_t>();
    if (next_ && first > *next_) return WalProcessingOption::kCorruptedRecord;
    next_ = first + batch.Count();
    return WalProcessingOption::kContinueProcessing;
  }

 private:
  /// The number of the change that must come next.
  mutable std::optional<std::uint64_t> next_;
};

}  // namespace dynakv
