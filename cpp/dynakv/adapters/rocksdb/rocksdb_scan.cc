#include "dynakv/adapters/rocksdb/rocksdb_scan.h"

#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {

rocksdb::ReadOptions RocksDbCursor::options() const {
  rocksdb::ReadOptions chosen = scan_options();
  chosen.readahead_size = bytes_at_a_time_;
  chosen.fill_cache = cache_ == CacheUse::fill;
  if (cache_ == CacheUse::only) chosen.read_tier = rocksdb::kBlockCacheTier;
  return chosen;
}

void RocksDbCursor::seek(BytesView first, BytesView last) {
  const bool is_usable = stored_ && stored_->status().ok() && end_.empty() == last.empty();
  end_ = slice_of(last);
  if (!is_usable) {
    rocksdb::ReadOptions bounded = options();
    if (!last.empty()) bounded.iterate_upper_bound = &end_;
    stored_.reset(db_.NewIterator(bounded, &family_));
  }
  stored_->Seek(slice_of(first));
}

Status RocksDbCursor::scan(RecordScan wanted, ChangeRange changes, Records& found) {
  seek(wanted.first, wanted.last);
  ScanLimit& limit = wanted.limit;
  while (!limit.is_reached() && (stored_->Valid() || !changes.empty())) {
    // An iterator that met an error is not valid, which must not read as the end of the data.
    if (!stored_->Valid() && !stored_->status().ok()) break;
    if (!changes.empty() && (!stored_->Valid() || changes.front().key <= view_of(stored_->key()))) {
      const PendingChange& change = changes.front();
      if (stored_->Valid() && change.key == view_of(stored_->key())) stored_->Next();
      if (!change.is_erased) limit.take(found.emplace_back(change.key, change.value));
      changes.pop_front();
    } else {
      limit.take(found.emplace_back(stored_->key().ToString(), stored_->value().ToString()));
      if (!limit.is_reached()) stored_->Next();
    }
  }
  if (stored_->status().ok()) return {};
  return fail(error_of(stored_->status(), "cannot scan from " + printable(wanted.first)));
}

Status RocksDbCursor::scan_backward(RecordScan wanted, ChangeRange changes, Records& found) {
  const rocksdb::Slice first = slice_of(wanted.first);
  const rocksdb::Slice last = slice_of(wanted.last);
  rocksdb::ReadOptions bounded = options();
  bounded.iterate_lower_bound = &first;
  bounded.iterate_upper_bound = &last;
  const std::unique_ptr<rocksdb::Iterator> stored(db_.NewIterator(bounded, &family_));
  stored->SeekToLast();
  ScanLimit& limit = wanted.limit;
  while (!limit.is_reached() && stored->status().ok() && (stored->Valid() || !changes.empty())) {
    if (!changes.empty() && (!stored->Valid() || changes.back().key >= view_of(stored->key()))) {
      const PendingChange& change = changes.back();
      if (stored->Valid() && change.key == view_of(stored->key())) stored->Prev();
      if (!change.is_erased) limit.take(found.emplace_back(change.key, change.value));
      changes.pop_back();
    } else {
      limit.take(found.emplace_back(stored->key().ToString(), stored->value().ToString()));
      if (!limit.is_reached()) stored->Prev();
    }
  }
  if (stored->status().ok()) return {};
  return fail(error_of(stored->status(), "cannot scan back from " + printable(wanted.last)));
}

}  // namespace dynakv
