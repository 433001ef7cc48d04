#include "dynakv/adapters/rocksdb/space/rocksdb_upkeep.h"

#include <algorithm>
#include <utility>

#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr Duration kUpkeepInterval = milliseconds(250);
/// RocksDB stores a sequence number and a type with each record.
constexpr std::uint64_t kRecordTrailerBytes = 8;
/// The store is settled once less than kUnsettlingBytes have changed per tick for this long.
constexpr Duration kSettledAfter = seconds(2);
constexpr std::uint64_t kUnsettlingBytes = std::uint64_t{32} << 10;
constexpr Duration kFailedPassInterval = seconds(10);
constexpr Duration kCorruptPassInterval = seconds(600);
/// Level 0 and the base level hold about this number of memtables under load.
constexpr std::uint64_t kUpperLevelMemtables = 16;
constexpr Duration kSharedCountInterval = seconds(2);
/// A settled store flushes a WAL of this size, if that is also this part of its tables.
constexpr std::uint64_t kFlushedLogBytesMin = std::uint64_t{2} << 20;
constexpr std::uint64_t kFlushedLogShare = 40;
/// Each read looks at every table of level 0.
constexpr std::size_t kLevel0CountMax = 256;

std::uint64_t int_property(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const char* name) {
  std::uint64_t value = 0;
  return db.GetIntProperty(family, name, &value) ? value : 0;
}

/// An upper bound, because it includes their indexes.
std::uint64_t memtable_bytes(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  const bool is_empty = int_property(db, family, "rocksdb.num-entries-active-mem-table") == 0 &&
                        int_property(db, family, "rocksdb.num-entries-imm-mem-tables") == 0;
  return is_empty ? 0 : int_property(db, family, "rocksdb.cur-size-all-mem-tables");
}

}  // namespace

std::uint64_t RocksDbUpkeep::Family::live_bytes_on_disk() const {
  const std::uint64_t live = garbage.live_bytes().value_or(uncompressed_bytes);
  // A few small tables consist mostly of their indexes and properties.
  if (table_bytes >= uncompressed_bytes) return live + (table_bytes - uncompressed_bytes);
  const double ratio = static_cast<double>(table_bytes) / static_cast<double>(uncompressed_bytes);
  return static_cast<std::uint64_t>(static_cast<double>(live) * ratio);
}

std::uint64_t RocksDbUpkeep::Family::growth_by_pass(std::uint64_t shared_bytes) const {
  const std::uint64_t stored = table_bytes + unflushed_bytes;
  return shared_bytes - std::min(shared_bytes, stored - std::min(stored, live_bytes_on_disk()));
}

RocksDbUpkeep::RocksDbUpkeep(const Needs& needs)
    : needs_(needs),
      reclaimer_(needs.platform, needs.db, needs.families),
      scrubber_(needs.platform, needs.db, needs.env, needs.health.corrupt_tables()) {
  for (std::size_t i = 0; i < families_.size(); ++i) families_[i].handle = needs.families[i];
  changed_at_ = needs.platform.now();
  tick();
  task_ = needs.platform.start("dynakv upkeep", kUpkeepInterval, [this](BackgroundTask&) {
    tick();
    return kUpkeepInterval;
  });
}

void RocksDbUpkeep::note_written(const PendingChanges& changes) {
  for (const Space space : {Space::objects, Space::hints}) {
    for (const PendingChange& change : changes.all(space)) {
      // The live bytes leave out the entries of indexes too.
      if (space == Space::objects && change.key.starts_with(kEntryPrefix)) continue;
      written_bytes_[static_cast<std::size_t>(space)] +=
          change.key.size() + change.value.size() + kRecordTrailerBytes;
      if (change.value.size() > largest_value_bytes_) largest_value_bytes_ = change.value.size();
    }
  }
  written_total_.store(written_bytes_[0] + written_bytes_[1], std::memory_order_relaxed);
}

void RocksDbUpkeep::note_live_bytes(const LiveBytes& live) {
  const auto note = [this](Space space, const LiveBytes::Records& records) {
    const auto index = static_cast<std::size_t>(space);
    samples_[index] = {records.bytes + records.count * kRecordTrailerBytes, written_bytes_[index]};
  };
  const std::lock_guard lock(mutex_);
  note(Space::objects, live.objects);
  note(Space::hints, live.hints);
}

void RocksDbUpkeep::note_corruption(const std::string& message) {
  RocksDbCorruptTables& corrupt = needs_.health.corrupt_tables();
  if (const std::string name = table_named_in(message); !name.empty()) {
    corrupt.add(name);
  } else if (corrupt.names().empty()) {
    scrubber_.hurry();
  }
}

void RocksDbUpkeep::request_pass() {
  ++request_count_;
  task_->wake();
}

std::uint64_t RocksDbUpkeep::slack_bytes() const {
  // A large value crosses the reserve in the WAL, in a table, and in a compaction.
  return std::max<std::uint64_t>(2 * needs_.options.memtable_bytes, 3 * largest_value_bytes_);
}

std::uint64_t RocksDbUpkeep::table_bytes() const {
  std::uint64_t bytes = 0;
  for (const Family& family : families_) bytes += family.table_bytes;
  return bytes;
}

void RocksDbUpkeep::tick() {
  const Instant now = needs_.platform.now();
  if (const Status whole = needs_.vital_files.check(); !whole) {
    needs_.health.note_failure(whole.error());
  }
  needs_.health.try_to_resume(needs_.db, now);
  if (needs_.health.failure()) return;
  const std::uint64_t written_bytes = needs_.space.written_bytes();
  if (const auto outcome = reclaimer_.take_outcome()) end_pass(now, *outcome);
  // Memtables first: a flush in between then counts twice, which loses no garbage.
  log_bytes_ = needs_.vital_files.log_bytes();
  for (Family& family : families_) {
    family.unflushed_bytes = std::min(memtable_bytes(needs_.db, family.handle), log_bytes_);
    const std::uint64_t version =
        int_property(needs_.db, family.handle, "rocksdb.current-super-version-number");
    if (std::exchange(family.version, version) != version) survey_tables(family);
  }
  RocksDbCorruptTables& corrupt = needs_.health.corrupt_tables();
  if (!corrupt.names().empty()) corrupt.keep_only(live_tables_of(needs_.db));
  follow_garbage(now);
  follow_space(now, written_bytes);
  follow_compactions(now);
  if (!reclaimer_.is_busy()) {
    begin_pass_if_due(now);
  } else if (needs_.space.is_full() && !does_pass_fit()) {
    reclaimer_.cancel();  // a snapshot was taken meanwhile
  }
  publish();
}

void RocksDbUpkeep::survey_tables(Family& family) const {
  rocksdb::ColumnFamilyMetaData tables;
  needs_.db.GetColumnFamilyMetaData(family.handle, &tables);
  const std::uint64_t base = int_property(needs_.db, family.handle, "rocksdb.base-level");
  std::uint64_t upper_bytes = 0;
  std::uint64_t running_bytes = 0;
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    if (std::cmp_less_equal(level.level, base)) upper_bytes += level.size;
    for (const auto& table : level.files) running_bytes += table.being_compacted ? table.size : 0;
  }
  // A manual compaction takes tables until it has passed the limit, and the last of them may
  // overlap as much again.
  const std::uint64_t lower_bytes =
      2 * (compaction_bytes_of(needs_.options) + needs_.options.table_bytes) +
      2 * std::max<std::uint64_t>(needs_.options.table_bytes, largest_value_bytes_);
  family.table_bytes = tables.size;
  family.level0_count = tables.levels.front().files.size();
  family.compaction_bytes =
      std::max({upper_bytes, running_bytes, std::min<std::uint64_t>(lower_bytes, tables.size)});
  rocksdb::TablePropertiesCollection properties;
  if (!needs_.db.GetPropertiesOfAllTables(family.handle, &properties).ok()) return;
  family.uncompressed_bytes = 0;
  for (const auto& [path, table] : properties) {
    family.uncompressed_bytes += table->raw_key_size + table->raw_value_size;
  }
}

void RocksDbUpkeep::follow_garbage(Instant now) {
  std::unique_lock lock(mutex_);
  const Samples samples = std::exchange(samples_, {});
  lock.unlock();
  const std::uint64_t written = written_total_;
  std::uint64_t changed_bytes = written - std::exchange(written_at_last_tick_, written);
  for (std::size_t i = 0; i < families_.size(); ++i) {
    Family& family = families_[i];
    changed_bytes +=
        family.garbage.note(samples[i], family.uncompressed_bytes + family.unflushed_bytes);
  }
  if (changed_bytes >= kUnsettlingBytes) changed_at_ = now;
  is_settled_ = now - changed_at_ >= kSettledAfter;
}

void RocksDbUpkeep::follow_space(Instant now, std::uint64_t written_bytes) {
  SpaceDemand demand{.margin_bytes = needs_.options.margin_bytes, .slack_bytes = slack_bytes()};
  for (const Family& family : families_) {
    demand.unflushed_bytes += family.unflushed_bytes;
    demand.compaction_bytes =
        std::max(demand.compaction_bytes, family.compaction_bytes + family.unflushed_bytes);
  }
  demand.unflushed_bytes = std::min(demand.unflushed_bytes, log_bytes_);

  const std::uint64_t wanted = ballast_bytes_for(demand, table_bytes());
  const auto note_demand = [&](std::uint64_t ballast_bytes) {
    demand.missing_ballast_bytes = wanted - std::min(wanted, ballast_bytes);
    needs_.space.note_demand(demand, written_bytes);
  };
  const std::uint64_t before = needs_.ballast.bytes();
  note_demand(before);
  needs_.ballast.follow({now, wanted, is_settled_, needs_.health.writes_stopped()});
  if (const std::uint64_t after = needs_.ballast.bytes(); after != before) note_demand(after);
}

void RocksDbUpkeep::follow_compactions(Instant now) {
  for (Family& family : families_) {
    const CompactionObstacle noted = needs_.health.take_obstacle(family.handle->GetID());
    family.compactions.follow(needs_.db, *family.handle,
                              {now, noted, needs_.space.is_full(), family.level0_count,
                               needs_.options.compaction_debt_bytes});
    const std::vector<std::string> corrupt = needs_.health.corrupt_tables().names();
    if (family.compactions.obstacle() == CompactionObstacle::corruption && !corrupt.empty() &&
        family.level0_count >= kLevel0CountMax) {
      needs_.health.note_failure(
          {ErrorCode::corruption, "the corrupt file " + needs_.options.directory + "/" +
                                      corrupt.front() + " prevents compactions, and " +
                                      std::to_string(family.level0_count) + " tables wait for one" +
                                      kRejoinRemedy});
    }
  }
}

void RocksDbUpkeep::end_pass(Instant now, const rocksdb::Status& outcome) {
  for (Family& family : families_) {
    if (std::exchange(family.is_in_pass, false) && outcome.ok()) family.garbage.note_pass_ended();
  }
  if (std::exchange(requests_ended_, requests_begun_) != requests_begun_) {
    request_error_ = outcome.ok() ? std::nullopt : std::optional(error_of(outcome, "").code);
  }
  if (outcome.ok()) return;
  next_pass_at_ = outcome.IsCorruption() ? now + kCorruptPassInterval : now + kFailedPassInterval;
}

void RocksDbUpkeep::begin_pass_if_due(Instant now) {
  const std::uint64_t request_count = request_count_;
  const bool is_requested = request_count != requests_ended_;
  if (!is_requested && now < next_pass_at_) return;
  requests_begun_ = request_count;
  // A failed flush would stop all writes.
  if (!needs_.space.can_flush() || needs_.health.writes_stopped() ||
      (is_requested && !does_pass_fit())) {
    return end_pass(now, rocksdb::Status::NoSpace());
  }
  const SpaceBudget budget = needs_.space.budget();
  const RocksDbGarbage::Circumstances circumstances{
      .is_settled = is_settled_,
      .is_short_of_space = budget.is_nearly_full(),
      .usual_bytes = kUpperLevelMemtables * needs_.options.memtable_bytes,
      .urgent_bytes = budget.is_running_out() ? slack_bytes() / 4 : 0};
  RocksDbReclaimer::Families compacted;
  for (Family& family : families_) {
    family.is_in_pass = is_requested || is_worth_a_pass(now, family, circumstances);
    if (!family.is_in_pass) continue;
    family.garbage.note_pass_begun();
    compacted.push_back(family.handle);
  }
  const bool is_log_large =
      log_bytes_ >= kFlushedLogBytesMin &&
      (needs_.space.is_full() || (is_settled_ && log_bytes_ >= table_bytes() / kFlushedLogShare));
  if (!compacted.empty()) ++pass_count_;
  if (!compacted.empty() || is_log_large) reclaimer_.begin(std::move(compacted));
}

bool RocksDbUpkeep::is_worth_a_pass(Instant now, Family& family,
                                    RocksDbGarbage::Circumstances circumstances) {
  if (now < family.next_count_at || !family.garbage.is_worth_a_pass(circumstances)) return false;
  const std::uint64_t shared = count_shared_bytes(family);
  if (shared == 0) return true;
  family.next_count_at = now + kSharedCountInterval;
  const double share =
      static_cast<double>(shared) / static_cast<double>(std::max(shared, family.table_bytes));
  circumstances.shared_bytes =
      static_cast<std::uint64_t>(share * static_cast<double>(family.uncompressed_bytes));
  return family.garbage.is_worth_a_pass(circumstances);
}

bool RocksDbUpkeep::does_pass_fit() const {
  std::uint64_t growth = 0;
  for (const Family& family : families_)
    growth += family.growth_by_pass(count_shared_bytes(family));
  // The small tables of a family without garbage must not block a pass on a full disk.
  return growth <= needs_.space.budget().headroom_bytes() + needs_.options.margin_bytes;
}

std::uint64_t RocksDbUpkeep::count_shared_bytes(const Family& family) const {
  rocksdb::ColumnFamilyMetaData tables;
  needs_.db.GetColumnFamilyMetaData(family.handle, &tables);
  std::uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    for (const auto& table : level.files) {
      const auto file = needs_.platform.file_at(table.directory + "/" + table.relative_filename);
      if (file && file->link_count > 1) bytes += table.size;
    }
  }
  return bytes;
}

void RocksDbUpkeep::publish() {
  std::uint64_t used = log_bytes_;
  std::uint64_t live = 0;
  for (const Family& family : families_) {
    used += family.table_bytes;
    live += family.live_bytes_on_disk();
  }
  live = std::min(live, used);
  const bool is_in_pass = std::ranges::any_of(families_, &Family::is_in_pass);
  const auto has_failed = [this](ErrorCode code) { return request_error_ == code; };
  std::map<std::string, std::uint64_t> gauges{
      {"store_live_bytes", live},
      {"store_reclaimable_bytes", used - live},
      {"store_reclaims", pass_count_},
      {"store_reclaiming", is_in_pass},
      {"store_reclaim_percent", is_in_pass ? reclaimer_.percent_done() : 0},
      {"store_reclaim_requests_ended", requests_ended_},
      {"store_reclaim_failed", request_error_.has_value()},
      {"store_reclaim_lacked_space", has_failed(ErrorCode::disk_full)},
      {"store_scrubbed_bytes", scrubber_.verified_bytes()}};
  const std::lock_guard lock(mutex_);
  gauges_ = std::move(gauges);
}

std::map<std::string, std::uint64_t> RocksDbUpkeep::gauges() const {
  std::unique_lock lock(mutex_);
  std::map<std::string, std::uint64_t> gauges = gauges_;
  lock.unlock();
  gauges["store_reclaim_requests"] = request_count_;
  return gauges;
}

}  // namespace dynakv
