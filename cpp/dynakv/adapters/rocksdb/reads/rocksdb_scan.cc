#include "dynakv/adapters/rocksdb/reads/rocksdb_scan.h"

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <algorithm>

#include "dynakv/adapters/rocksdb/reads/rocksdb_large_records.h"
#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {
namespace {

/// Stepping over this many deletion markers costs more than a seek.
constexpr std::uint64_t kMarkersWorthARange = 32;

/// Counts the deletion markers that this thread's iterators pass while it exists.
class MarkerCount {
 public:
  MarkerCount() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount); }
  ~MarkerCount() { rocksdb::SetPerfLevel(level_); }
  MarkerCount(const MarkerCount&) = delete;
  MarkerCount& operator=(const MarkerCount&) = delete;

  bool is_many() const { return total() - before_ >= kMarkersWorthARange; }

 private:
  static std::uint64_t total() {
    return rocksdb::get_perf_context()->internal_delete_skipped_count;
  }

  const rocksdb::PerfLevel level_ = rocksdb::GetPerfLevel();
  const std::uint64_t before_ = total();
};

}  // namespace

rocksdb::ReadOptions RocksDbCursor::options() {
  rocksdb::ReadOptions chosen = scan_options();
  chosen.readahead_size = bytes_at_a_time_;
  chosen.fill_cache = cache_ == CacheUse::fill;
  if (cache_ == CacheUse::only) chosen.read_tier = rocksdb::kBlockCacheTier;
  set_table_filter(chosen, table_filter_);
  return chosen;
}

bool RocksDbCursor::reads_table(const rocksdb::TableProperties& table) {
  const bool is_skipped = lies_in_gap(table, wanted_);
  has_skipped_table_ = has_skipped_table_ || is_skipped;
  return !is_skipped;
}

void RocksDbCursor::seek(BytesView first, BytesView last) {
  wanted_ = {first, last};
  if (std::exchange(has_skipped_table_, false)) stored_.reset();
  const bool is_usable = stored_ && stored_->status().ok() && end_.empty() == last.empty();
  end_ = slice_of(last);
  if (!is_usable) {
    rocksdb::ReadOptions bounded = options();
    if (!last.empty()) bounded.iterate_upper_bound = &end_;
    stored_.reset(db_.NewIterator(bounded, &family_));
  }
  if (empty_ranges_ == nullptr || last.empty()) return stored_->Seek(slice_of(first));
  move_up(first, last, false);
}

void RocksDbCursor::next(BytesView last) {
  if (empty_ranges_ == nullptr || last.empty()) return stored_->Next();
  move_up(Bytes(view_of(stored_->key())) + '\0', last, true);
}

void RocksDbCursor::move_up(BytesView key, BytesView last, bool is_adjacent) {
  const std::optional<Bytes> end = empty_ranges_->end_of_range_at(key);
  const MarkerCount markers;
  if (is_adjacent && !end) {
    stored_->Next();
  } else {
    stored_->Seek(slice_of(end ? std::min<BytesView>(*end, last) : key));
  }
  if (!learns_ || !markers.is_many() || !stored_->status().ok()) return;
  empty_ranges_->add(key, stored_->Valid() ? view_of(stored_->key()) : last);
}

void RocksDbCursor::move_down(rocksdb::Iterator& stored, BytesView key, BytesView first,
                              bool is_adjacent) {
  if (empty_ranges_ == nullptr) return is_adjacent ? stored.Prev() : stored.SeekToLast();
  const Bytes from(key);  // `key` may point into the iterator
  const std::optional<Bytes> start = empty_ranges_->start_of_range_before(from);
  const MarkerCount markers;
  if (start && first < from) {
    stored.SeekForPrev(slice_of(std::max<BytesView>(*start, first)));
  } else if (is_adjacent) {
    stored.Prev();
  } else {
    stored.SeekToLast();
  }
  if (!learns_ || !markers.is_many() || !stored.status().ok()) return;
  empty_ranges_->add(stored.Valid() ? Bytes(view_of(stored.key())) + '\0' : Bytes(first), from);
}

Status RocksDbCursor::scan(RecordScan wanted, ChangeRange changes, ScanResult& found) {
  seek(wanted.first, wanted.last);
  while (!found.has_more() && (stored_->Valid() || !changes.empty())) {
    // An iterator that met an error is not valid, which must not read as the end of the data.
    if (!stored_->Valid() && !stored_->status().ok()) break;
    if (!changes.empty() && (!stored_->Valid() || changes.front().key <= view_of(stored_->key()))) {
      const PendingChange& change = changes.front();
      if (stored_->Valid() && change.key == view_of(stored_->key())) next(wanted.last);
      if (!change.is_erased) found.add(change.key, change.value);
      changes.pop_front();
    } else {
      found.add(stored_->key().ToString(), stored_->value().ToString());
      if (!found.has_more()) next(wanted.last);
    }
  }
  if (stored_->status().ok()) return {};
  return fail(error_of(stored_->status(), "cannot scan from " + printable(wanted.first)));
}

Status RocksDbCursor::scan_backward(RecordScan wanted, ChangeRange changes, ScanResult& found) {
  wanted_ = wanted;
  const rocksdb::Slice first = slice_of(wanted.first);
  const rocksdb::Slice last = slice_of(wanted.last);
  rocksdb::ReadOptions bounded = options();
  bounded.iterate_lower_bound = &first;
  bounded.iterate_upper_bound = &last;
  const std::unique_ptr<rocksdb::Iterator> stored(db_.NewIterator(bounded, &family_));
  move_down(*stored, wanted.last, wanted.first, false);
  const auto previous = [&] { move_down(*stored, view_of(stored->key()), wanted.first, true); };
  while (!found.has_more() && stored->status().ok() && (stored->Valid() || !changes.empty())) {
    if (!changes.empty() && (!stored->Valid() || changes.back().key >= view_of(stored->key()))) {
      const PendingChange& change = changes.back();
      if (stored->Valid() && change.key == view_of(stored->key())) previous();
      if (!change.is_erased) found.add(change.key, change.value);
      changes.pop_back();
    } else {
      found.add(stored->key().ToString(), stored->value().ToString());
      if (!found.has_more()) previous();
    }
  }
  if (stored->status().ok()) return {};
  return fail(error_of(stored->status(), "cannot scan back from " + printable(wanted.last)));
}

}  // namespace dynakv
