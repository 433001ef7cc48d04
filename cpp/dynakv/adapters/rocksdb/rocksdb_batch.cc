#include "dynakv/adapters/rocksdb/rocksdb_batch.h"

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

constexpr std::size_t kKeptBatchBytes = 1 << 20;

}  // namespace

rocksdb::WriteBatch& RocksDbBatch::make(const PendingChanges& pending, std::size_t bytes,
                                        const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  // Growing would copy each large value once more.
  if (bytes > kKeptBatchBytes) batch_ = rocksdb::WriteBatch(bytes + bytes / 16);
  batch_.Clear();
  for (const Space space : kSpaces) {
    rocksdb::ColumnFamilyHandle* family = families[static_cast<std::size_t>(space)];
    for (const auto& [key, value, is_erased, hash] : pending.all(space)) {
      const rocksdb::Status added = is_erased ? batch_.Delete(family, slice_of(key))
                                              : batch_.Put(family, slice_of(key), slice_of(value));
      DYNAKV_CHECK(added.ok());
    }
  }
  return batch_;
}

void RocksDbBatch::shrink() {
  if (batch_.GetDataSize() > kKeptBatchBytes) batch_ = rocksdb::WriteBatch();
}

}  // namespace dynakv
