#include "dynakv/adapters/rocksdb_scan.h"

#include "dynakv/adapters/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb_status.h"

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

Status RocksDbCursor::scan(RecordScan wanted, RocksDbPending::Range changes, Records& found) {
  seek(wanted.first, wanted.last);
  ScanLimit& limit = wanted.limit;
  auto change = changes.begin();
  while (!limit.is_reached() && (stored_->Valid() || change != changes.end())) {
    // An iterator that met an error is not valid, which must not read as the end of the data.
    if (!stored_->Valid() && !stored_->status().ok()) break;
    if (change != changes.end() &&
        (!stored_->Valid() || change->first <= view_of(stored_->key()))) {
      if (stored_->Valid() && change->first == view_of(stored_->key())) stored_->Next();
      if (change->second) limit.take(found.emplace_back(change->first, *change->second));
      ++change;
    } else {
      limit.take(found.emplace_back(stored_->key().ToString(), stored_->value().ToString()));
      if (!limit.is_reached()) stored_->Next();
    }
  }
  if (stored_->status().ok()) return {};
  return fail(error_of(stored_->status(), "cannot scan from " + printable(wanted.first)));
}

}  // namespace dynakv
