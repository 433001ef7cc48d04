#include "dynakv/adapters/rocksdb_lookups.h"

#include <algorithm>
#include <utility>

#include "dynakv/adapters/rocksdb_batch.h"
#include "dynakv/adapters/rocksdb_memtable.h"
#include "dynakv/adapters/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb_table_env.h"

namespace dynakv {
namespace {

/// After so many bytes of objects, the other keys wait until they are asked for.
constexpr std::size_t kLookupBytesMax = 256u << 10;
/// So many lookups of one kind make up for any past of the other.
constexpr int kDiskLeadMax = 8;

}  // namespace

void RocksDbLookups::expect(std::span<const Bytes> keys) {
  forget();
  // To hear that an object is on the disk costs half as much as its read. Where most are there, the
  // runner of steps asks only for a few.
  if (disk_lead_ > 0) return;
  // Each key once: before 9.0, MultiGet() may answer wrongly for one that it is given twice.
  std::vector<BytesView> sorted(keys.begin(), keys.end());
  std::ranges::sort(sorted, BytesLess());
  sorted.erase(std::unique(sorted.begin(), sorted.end()), sorted.end());
  std::vector<rocksdb::Slice> others;
  others.reserve(sorted.size());
  for (const BytesView key : sorted) {
    Record object = fetched_.take(key);
    if (!object) others.push_back(slice_of(key));
    together_.push_back({key, object ? State::known : State::open, std::move(object)});
  }
  const AnnouncedKeys announced(sorted);
  if (!others.empty()) look_up(others);
}

void RocksDbLookups::look_up(std::span<const rocksdb::Slice> keys) {
  std::vector<rocksdb::PinnableSlice> values(keys.size());
  std::vector<rocksdb::Status> results(keys.size());
  rocksdb::ReadOptions options = read_options();
  options.value_size_soft_limit = kLookupBytesMax;
  {
    // Not kBlockCacheTier: with it, MultiGet() of 7.8.3 reads the disk all the same, or says that
    // an object is empty.
    ReadsWithoutWaiting reads(ReadsWithoutWaiting::Reach::process);
    db_.MultiGet(options, &objects_, keys.size(), keys.data(), values.data(), results.data(),
                 /*sorted_input=*/true);
  }
  std::size_t next = 0;
  for (Answer& answer : together_) {
    if (answer.state != State::open) continue;
    const rocksdb::Status& result = results[next];
    rocksdb::PinnableSlice& value = values[next++];
    // Whoever asks meets the error, if it is one.
    if (!result.ok() && !result.IsNotFound() && !result.IsTryAgain()) continue;
    answer.state = result.IsTryAgain() ? State::on_disk : State::known;
    if (result.ok()) {
      answer.record = value.IsPinned() ? value.ToString() : std::move(*value.GetSelf());
    }
    note_whether_on_disk(answer.state == State::on_disk);
  }
}

void RocksDbLookups::note_whether_on_disk(bool is_on_disk) {
  disk_lead_ = std::clamp(disk_lead_ + (is_on_disk ? 1 : -1), -kDiskLeadMax, kDiskLeadMax);
}

RocksDbLookups::Answer* RocksDbLookups::find(BytesView key) {
  const auto is_it = [&](const Answer& each) {
    return each.state != State::open && BytesView(each.key) == key;
  };
  if (is_it(alone_)) return &alone_;
  const auto at = std::ranges::lower_bound(together_, key, BytesLess(),
                                           [](const Answer& each) { return BytesView(each.key); });
  return at != together_.end() && is_it(*at) ? &*at : nullptr;
}

bool RocksDbLookups::is_slow(BytesView key) {
  if (Answer* answer = find(key)) {
    if (answer->state == State::known) return false;
    answer->state = State::open;  // it may have been fetched when the next one asks
    return true;
  }
  if (auto object = fetched_.take(key)) {
    alone_ = {key, State::known, std::move(object)};
    return false;
  }
  rocksdb::ReadOptions options = read_options();
  options.read_tier = rocksdb::kBlockCacheTier;
  Bytes value;
  const rocksdb::Status status = db_.Get(options, &objects_, slice_of(key), &value);
  if (status.ok()) alone_ = {key, State::known, std::move(value)};
  if (status.IsNotFound()) alone_ = {key, State::known, {}};
  note_whether_on_disk(status.IsIncomplete());
  return status.IsIncomplete();
}

std::optional<RocksDbLookups::Record> RocksDbLookups::take(BytesView key) {
  Answer* answer = find(key);
  if (answer != nullptr && std::exchange(answer->state, State::open) == State::known) {
    return std::optional<Record>(std::in_place, std::move(answer->record));
  }
  if (auto object = fetched_.take(key)) return std::optional<Record>(std::move(object));
  return std::nullopt;
}

void RocksDbLookups::forget() {
  together_.clear();
  alone_ = {};
}

}  // namespace dynakv
