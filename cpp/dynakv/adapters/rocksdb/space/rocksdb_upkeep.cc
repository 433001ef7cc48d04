#include "dynakv/adapters/rocksdb/space/rocksdb_upkeep.h"

#include <algorithm>
#include <utility>

#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {
namespace {

constexpr std::chrono::milliseconds kUpkeepInterval{250};
/// RocksDB stores a sequence number and a type with each record.
constexpr std::uint64_t kRecordTrailerBytes = 8;
/// The store is settled once less than kUnsettlingBytes have changed per tick for this long.
constexpr std::chrono::seconds kSettledAfter{2};
constexpr std::uint64_t kUnsettlingBytes = std::uint64_t{32} << 10;
constexpr std::chrono::seconds kFailedPassInterval{10};
constexpr std::chrono::minutes kCorruptPassInterval{10};
/// Level 0 and the base level hold about this number of memtables under load.
constexpr std::uint64_t kUpperLevelMemtables = 16;
/// Beyond what a start would flush. The ballast changes in steps of this size.
constexpr std::uint64_t kBallastStepBytes = std::uint64_t{2} << 20;
constexpr std::uint64_t kBallastBytesMin = 2 * kBallastStepBytes;
constexpr std::uint64_t kFillingBytes = std::uint64_t{256} << 10;
/// The ballast also holds a compaction, up to this part of the tables.
constexpr std::uint64_t kBallastShare = 20;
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

RocksDbUpkeep::RocksDbUpkeep(const Needs& needs)
    : needs_(needs),
      reclaimer_(needs.db, needs.families),
      scrubber_(needs.db, needs.env, needs.health.corrupt_tables()) {
  for (std::size_t i = 0; i < families_.size(); ++i) families_[i].handle = needs.families[i];
  changed_at_ = Clock::now();
  tick();
  thread_.emplace("dynakv upkeep", kUpkeepInterval, [this](BackgroundThread&) {
    tick();
    return kUpkeepInterval;
  });
}

void RocksDbUpkeep::note_written(const PendingChanges& changes) {
  for (const Space space : {Space::objects, Space::hints}) {
    for (const PendingChange& change : changes.all(space)) {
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
  thread_->wake();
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
  const Clock::time_point now = Clock::now();
  const std::uint64_t written_bytes = needs_.space.written_bytes();
  if (const auto outcome = reclaimer_.take_outcome()) end_pass(now, *outcome);
  // Memtables first: a flush in between then counts twice, which loses no garbage.
  log_bytes_ = needs_.log_space.log_bytes();
  for (Family& family : families_) {
    family.unflushed_bytes = std::min(memtable_bytes(needs_.db, family.handle), log_bytes_);
    const std::uint64_t version =
        int_property(needs_.db, family.handle, "rocksdb.current-super-version-number");
    if (std::exchange(family.version, version) != version) survey_tables(family);
  }
  RocksDbCorruptTables& corrupt = needs_.health.corrupt_tables();
  if (!corrupt.names().empty()) corrupt.keep_only(live_tables_of(needs_.db));
  follow_garbage(now);
  follow_space(written_bytes);
  follow_compactions(now);
  if (!reclaimer_.is_busy()) begin_pass_if_due(now);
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

void RocksDbUpkeep::follow_garbage(Clock::time_point now) {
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

void RocksDbUpkeep::follow_space(std::uint64_t written_bytes) {
  RocksDbSpace::Demand demand{.written_bytes = written_bytes, .slack_bytes = slack_bytes()};
  for (const Family& family : families_) {
    demand.unflushed_bytes += family.unflushed_bytes;
    demand.compaction_bytes =
        std::max(demand.compaction_bytes, family.compaction_bytes + family.unflushed_bytes);
  }
  demand.unflushed_bytes = std::min(demand.unflushed_bytes, log_bytes_);

  const std::uint64_t work =
      demand.unflushed_bytes + std::min(demand.compaction_bytes, table_bytes() / kBallastShare);
  const std::uint64_t wanted = kBallastBytesMin + work / kBallastStepBytes * kBallastStepBytes;
  RocksDbSpace& space = needs_.space;
  RocksDbLogSpace& log_space = needs_.log_space;
  const std::uint64_t ballast = log_space.ballast_bytes();
  demand.missing_ballast_bytes = wanted - std::min(wanted, ballast);
  space.note_demand(demand);
  const std::uint64_t free = space.free_bytes();
  // A program that is still filling the disk would take the ballast's space too.
  const bool is_filling = std::exchange(last_free_bytes_, free) > free + kFillingBytes;
  if (!space.has_spare_reserve()) {
    if (ballast != 0 && !is_filling) log_space.resize_ballast(0);
  } else if (wanted > ballast ? free >= space.reserve_bytes()
                              : wanted < ballast && (is_settled_ || space.is_full())) {
    log_space.resize_ballast(wanted);
  }
  if (log_space.ballast_bytes() == ballast) return;
  demand.missing_ballast_bytes = wanted - std::min(wanted, log_space.ballast_bytes());
  space.note_demand(demand);
}

void RocksDbUpkeep::follow_compactions(Clock::time_point now) {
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

void RocksDbUpkeep::end_pass(Clock::time_point now, const rocksdb::Status& outcome) {
  for (Family& family : families_) {
    if (std::exchange(family.is_in_pass, false) && outcome.ok()) family.garbage.note_pass_ended();
  }
  if (std::exchange(requests_ended_, requests_begun_) != requests_begun_) {
    request_error_ = outcome.ok() ? std::nullopt : std::optional(error_of(outcome, "").code);
  }
  if (outcome.ok()) return;
  next_pass_at_ = outcome.IsCorruption() ? now + kCorruptPassInterval : now + kFailedPassInterval;
}

void RocksDbUpkeep::begin_pass_if_due(Clock::time_point now) {
  const std::uint64_t request_count = request_count_;
  const bool is_requested = request_count != requests_ended_;
  if (!is_requested && now < next_pass_at_) return;
  requests_begun_ = request_count;
  // A failed flush would stop all writes.
  if (!needs_.space.can_flush()) return end_pass(now, rocksdb::Status::NoSpace());
  const RocksDbGarbage::Circumstances circumstances{
      .is_settled = is_settled_,
      .is_short_of_space = needs_.space.is_nearly_full(),
      .usual_bytes = kUpperLevelMemtables * needs_.options.memtable_bytes,
      .urgent_bytes = needs_.space.is_running_out() ? slack_bytes() / 4 : 0};
  RocksDbReclaimer::Families compacted;
  for (Family& family : families_) {
    family.is_in_pass = is_requested || family.garbage.is_worth_a_pass(circumstances);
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
