// What a step has changed, as one batch of RocksDB's, which is one record of its log.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <vector>

#include "dynakv/protocol/storage/pending_changes.h"

namespace dynakv {

inline rocksdb::Slice slice_of(BytesView bytes) { return {bytes.data(), bytes.size()}; }
inline BytesView view_of(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

class RocksDbBatch {
 public:
  /// All changes, for `families` in the order of their spaces; they have about so many
  /// bytes. Valid until the next call.
  rocksdb::WriteBatch& make(const PendingChanges& pending, std::size_t bytes,
                            const std::vector<rocksdb::ColumnFamilyHandle*>& families);
  /// Gives its memory back if it held large values.
  void shrink();

 private:
  rocksdb::WriteBatch batch_;
};

}  // namespace dynakv
