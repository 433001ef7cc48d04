#include "dynakv/adapters/rocksdb/reads/rocksdb_read_ahead.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

/// Some slots. Syncs of the log wait for many small reads: with blocks of 4 KiB, the 99th
/// percentile of puts was half as long again while old copies were erased.
constexpr std::size_t kBytesAtATime = 128u << 10;

/// Runs the scans of an interactive read for their effect on the block cache, or to learn whether
/// they would wait for the disk. It keeps no records.
class CachingScanner final : public Scanner {
 public:
  CachingScanner(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& objects, CacheUse use,
                 RocksDbEmptyRanges& empty_ranges)
      : cursor_(db, objects, 0, use) {
    // Only a scan that does not wait for the disk runs on the strand that writes.
    cursor_.use_empty_ranges(empty_ranges, use == CacheUse::only);
  }

  /// Returns whether every scan succeeded.
  bool run(const ReadAhead& reads) {
    reads.rehearse(*this);
    return condition_ == StoreCondition::healthy;
  }

  Result<ScanResult> scan(Space, BytesView first, BytesView last, ScanLimit limit) override {
    ScanResult found(limit);
    const Status scanned = cursor_.scan({first, last}, {}, found);
    return outcome(scanned, std::move(found));
  }
  Result<ScanResult> scan_backward(BytesView first, BytesView last, ScanLimit limit) override {
    ScanResult found(limit);
    const Status scanned = cursor_.scan_backward({first, last}, {}, found);
    return outcome(scanned, std::move(found));
  }
  StoreCondition condition() const override { return condition_; }

 private:
  Result<ScanResult> outcome(const Status& scanned, ScanResult found) {
    if (scanned) return found;
    condition_ = StoreCondition::failed;
    return fail(scanned.error());
  }

  RocksDbCursor cursor_;
  StoreCondition condition_ = StoreCondition::healthy;
};

}  // namespace

/// Answers the scans of a wish, and keeps what they find as the pieces of its job.
class RocksDbReadAhead::Rehearsal final : public Scanner {
 public:
  Rehearsal(RocksDbReadAhead& ahead, Job& job)
      : job_(job), cursor_(ahead.db_, ahead.objects_, job.wish.is_sequential ? kBytesAtATime : 0) {}

  void run() { job_.wish.rehearse(*this); }

  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    DYNAKV_CHECK(space == Space::objects && !last.empty());
    ScanResult found(limit);
    if (first >= last || limit.is_reached()) return found;
    if (const Status scanned = cursor_.scan({first, last}, {}, found); !scanned) {
      // Nobody need search for the damage here: the real scan meets it, and knows what to do.
      condition_ = StoreCondition::failed;
      return fail(scanned.error());
    }
    keep(first, found.has_more() ? found.next() : Bytes(last), found.records);
    return found;
  }
  StoreCondition condition() const override { return condition_; }

 private:
  /// What is not kept has at least come into the operating system's cache.
  void keep(BytesView first, Bytes end, const Records& records) {
    Pieces& pieces = job_.pieces;
    if (job_.bytes >= kBytesMax || (!pieces.empty() && first < pieces.rbegin()->second.end)) return;
    job_.bytes += first.size() + end.size();
    for (const auto& [key, value] : records) job_.bytes += key.size() + value.size();
    pieces.emplace_hint(pieces.end(), first, Piece{std::move(end), records});
  }

  Job& job_;
  RocksDbCursor cursor_;
  StoreCondition condition_ = StoreCondition::healthy;
};

bool RocksDbReadAhead::add(ReadAhead wish, const PendingChanges& pending) {
  collect();
  if (jobs_.size() >= kJobsMax) return false;
  if (wish.is_interactive && CachingScanner(db_, objects_, CacheUse::only, empty_ranges_).run(wish))
    return false;
  auto job = std::make_unique<Job>(Job{.wish = std::move(wish)});
  for (const PendingChange& change : pending.all(Space::objects))
    job->changed.push_back(change.key);
  const std::lock_guard lock(mutex_);
  waiting_.push_back(job.get());
  jobs_.push_back(std::move(job));
  return true;
}

bool RocksDbReadAhead::has_waiting() {
  if (jobs_.empty()) return false;
  const std::lock_guard lock(mutex_);
  return !waiting_.empty();
}

void RocksDbReadAhead::read_waiting() {
  std::unique_lock lock(mutex_);
  while (!waiting_.empty()) {
    Job& job = *waiting_.front();
    waiting_.erase(waiting_.begin());
    lock.unlock();
    if (job.wish.is_interactive) {
      CachingScanner(db_, objects_, CacheUse::fill, empty_ranges_).run(job.wish);
    } else {
      Rehearsal(*this, job).run();
    }
    lock.lock();
    job.has_ended = true;
  }
}

void RocksDbReadAhead::collect() {
  if (jobs_.empty()) return;
  std::vector<std::unique_ptr<Job>> ended;
  {
    const std::lock_guard lock(mutex_);
    if (std::none_of(jobs_.begin(), jobs_.end(), [](const auto& job) { return job->has_ended; })) {
      return;
    }
    const auto at = std::stable_partition(jobs_.begin(), jobs_.end(),
                                          [](const auto& job) { return !job->has_ended; });
    ended.assign(std::make_move_iterator(at), std::make_move_iterator(jobs_.end()));
    jobs_.erase(at, jobs_.end());
  }
  for (const auto& job : ended) {
    for (const Bytes& key : job->changed) cut(job->pieces, key);
    // What nobody has asked for makes way.
    if (bytes_ + job->bytes > kBytesMax) {
      pieces_.clear();
      bytes_ = 0;
    }
    bytes_ += job->bytes;
    for (auto& [first, piece] : job->pieces) keep(first, std::move(piece));
  }
}

void RocksDbReadAhead::keep(Bytes first, Piece piece) {
  auto at = pieces_.upper_bound(first);
  if (at != pieces_.begin() && std::prev(at)->second.end > first) --at;
  while (at != pieces_.end() && at->first < piece.end) at = pieces_.erase(at);
  pieces_.emplace(std::move(first), std::move(piece));
}

void RocksDbReadAhead::cut(BytesView key) {
  // A job that has ended would go on to gather changes until somebody scans.
  collect();
  for (const auto& job : jobs_) job->changed.emplace_back(key);
  cut(pieces_, key);
}

void RocksDbReadAhead::cut(Pieces& pieces, BytesView key) {
  auto at = pieces.upper_bound(key);
  if (at == pieces.begin()) return;
  --at;
  Piece& piece = at->second;
  if (key >= piece.end) return;
  if (key == at->first) {
    pieces.erase(at);
    return;
  }
  while (!piece.records.empty() && piece.records.back().first >= key) piece.records.pop_back();
  piece.end = Bytes(key);
}

std::optional<Bytes> RocksDbReadAhead::take(BytesView first, BytesView last, ScanResult& found) {
  collect();
  Bytes next(first);
  while (!pieces_.empty() && next < last && !found.has_more()) {
    const auto at = pieces_.upper_bound(next);
    if (at == pieces_.begin() || next >= std::prev(at)->second.end) return next;
    auto taken = pieces_.extract(std::prev(at));
    Piece& piece = taken.mapped();
    auto record = std::find_if(piece.records.begin(), piece.records.end(),
                               [&](const auto& each) { return each.first >= next; });
    while (record != piece.records.end() && record->first < last && !found.has_more()) {
      found.add(std::move(record->first), std::move(record->second));
      ++record;
    }
    next = found.has_more() ? found.next() : Bytes(std::min<BytesView>(piece.end, last));
    if (next >= piece.end) continue;
    piece.records.erase(piece.records.begin(), record);
    taken.key() = next;
    pieces_.insert(std::move(taken));
  }
  if (next >= last || found.has_more()) return std::nullopt;
  return next;
}

}  // namespace dynakv
