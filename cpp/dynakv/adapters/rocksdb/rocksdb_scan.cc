#include "dynakv/adapters/rocksdb/rocksdb_scan.h"

#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {

void RocksDbCursor::seek(BytesView first, BytesView last) {
  const bool is_usable = stored_ && stored_->status().ok() && end_.empty() == last.empty();
  end_ = slice_of(last);
  if (!is_usable) {
    rocksdb::ReadOptions options = scan_options();
    if (!last.empty()) options.iterate_upper_bound = &end_;
    options.readahead_size = bytes_at_a_time_;
    stored_.reset(db_.NewIterator(options, &family_));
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

}  // namespace dynakv
