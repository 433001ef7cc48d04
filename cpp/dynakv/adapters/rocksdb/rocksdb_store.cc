#include "dynakv/adapters/rocksdb/rocksdb_store.h"

#include <rocksdb/db.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/utilities/checkpoint.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <utility>

#include <rocksdb/utilities/table_properties_collectors.h>
#include "dynakv/adapters/rocksdb/memtable/rocksdb_memtable.h"
#include "dynakv/adapters/rocksdb/platform/rocksdb_private_env.h"
#include "dynakv/adapters/rocksdb/platform/system_platform.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_page_cache.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_read_ahead.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_scan.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_table_env.h"
#include "dynakv/adapters/rocksdb/rocksdb_batch.h"
#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_health.h"
#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_pace.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_space_env.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_upkeep.h"
#include "dynakv/adapters/rocksdb/wal/rocksdb_log_env.h"
#include "dynakv/adapters/rocksdb/wal/rocksdb_log_gaps.h"
#include "dynakv/adapters/rocksdb/wal/rocksdb_manifest.h"
#include "dynakv/adapters/rocksdb/wal/rocksdb_mark.h"

namespace dynakv {
namespace {

/// RocksDB counts every comparison of keys in a thread-local record of its library, a function call
/// each: in a profile of puts about 5 % of a node's CPU time, for figures that nobody reads.
void stop_counting_on_this_thread() {
  thread_local bool done = false;
  if (done) return;
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  done = true;
}

/// Between the sizes that were measured: 100 bytes, and 4,000.
constexpr std::size_t kSmallObjectBytes = 512;
/// A file with a run of this many deletions is compacted, since scans step over each of them.
constexpr std::size_t kDeletionRun = 16384;

}  // namespace

struct RocksDbStore::Parts {
  explicit Parts(RocksDbOptions options_in) : options(std::move(options_in)) {}
  ~Parts();

  rocksdb::Env& env() { return options.env == nullptr ? *rocksdb::Env::Default() : *options.env; }
  rocksdb::ColumnFamilyHandle& family(Space space) {
    return *families[static_cast<std::size_t>(space)];
  }
  Status open_database();
  Status flush(bool waits);
  /// Begins a flush after half a memtable of large objects. With whole ones, compactions are
  /// longer, and slow a node down more after an overload.
  void flush_large_early(std::span<const PendingChange> written);
  /// Deep in the reserve, begins a flush after half a margin of writes. Deletes would otherwise
  /// fill the WAL until its flush no longer fits, and nothing but that flush could free the WAL.
  void flush_early_if_full(std::size_t written_bytes);
  /// Returns the object's size; 0 where none was read.
  std::size_t fetch(BytesView object_key);
  /// After each change of the set of tables, on RocksDB's threads.
  void note_tables();
  /// Passes on the error of a read, and tells the upkeep of corruption.
  tl::unexpected<Error> read_failed(Error error);

  RocksDbOptions options;
  RocksDbPlatform& platform = *options.platform;
  RocksDbTableEnv table_env{env()};
  RocksDbLogEnv log_env{table_env, options.log_zero_bytes};
  /// Creates files.
  RocksDbPrivateEnv private_env{log_env, platform};
  RocksDbSpace disk_space{platform, options};
  RocksDbBallast ballast{platform, disk_space, options.directory};
  RocksDbLogSpace log_space{platform, disk_space, ballast, options};
  RocksDbSpaceEnv space_env{private_env, platform, disk_space, ballast};
  std::shared_ptr<RocksDbHealth> health = std::make_shared<RocksDbHealth>(disk_space);
  std::optional<RocksDbVitalFiles> vital_files;
  RocksDbThreads threads;
  RocksDbLogGaps log_gaps;
  std::unique_ptr<RocksDbMark> mark;
  std::shared_ptr<rocksdb::Cache> block_cache;
  /// Null when nothing bounds compactions.
  std::shared_ptr<RocksDbPace> pace;
  /// False while the mark must stay as it was found.
  std::atomic<bool> is_open{false};
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  /// RocksDB's threads still finish tables when the families are given back.
  std::mutex closing;
  /// What is above serves its threads until it is gone.
  std::unique_ptr<rocksdb::DB> db;
  std::optional<RocksDbUpkeep> upkeep;
  RocksDbEmptyRanges empty_ranges;
  std::unique_ptr<RocksDbReadAhead> ahead;
  /// What the last is_slow() found in memory. The get() that follows needs no second lookup.
  struct Probed {
    Bytes key;
    std::optional<Bytes> object;
  };
  std::optional<Probed> probed;
  PageCacheReader page_cache;
  std::atomic<std::uint64_t> fetched_count{0};
  PendingChanges pending;
  /// Of the pending batch, where it changes each key once.
  std::size_t pending_bytes = 0;
  RocksDbBatch batch;
  /// Written since the last early flush.
  std::size_t large_object_bytes = 0;
  /// Written since flush_early_if_full() has last looked at the disk.
  std::size_t unchecked_bytes = 0;
};

RocksDbStore::Parts::~Parts() {
  if (pace) pace->release();  // RocksDB closes when its threads have written their tables
  upkeep.reset();
  {
    const std::lock_guard lock(closing);
    for (rocksdb::ColumnFamilyHandle* handle : std::exchange(families, {})) {
      db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
    }
  }
}

void RocksDbStore::Parts::note_tables() {
  if (health->failure()) return;  // a sync of the manifest may have failed
  const Result<ManifestExtent> extent = sync_manifest(env(), options.directory);
  const Status noted = extent ? mark->note_manifest(*extent) : Status(fail(extent.error()));
  if (!noted) health->note_failure(noted.error());
  const std::lock_guard lock(closing);
  if (families.empty()) return;
  std::string young;
  if (pace && db->GetProperty(&family(Space::objects), "rocksdb.num-files-at-level0", &young)) {
    pace->note_young_tables(std::stoi(young));
  }
}

Status RocksDbStore::Parts::open_database() {
  if (Status checked = check_manifest(env(), options.directory, mark->manifest()); !checked) {
    return checked;
  }
  rocksdb::DBOptions setup = database_options(options);
  setup.env = &vital_files.emplace(
      space_env, RocksDbVitalFiles::Dependencies{options.directory, platform, *health, log_space});
  setup.listeners.push_back(space_env.listener());
  setup.wal_filter = &log_gaps;
  block_cache = new_block_cache(options.block_cache_bytes);
  std::vector<rocksdb::ColumnFamilyDescriptor> spaces = column_families(options, block_cache);
  for (const Space space : {Space::objects, Space::hints}) {
    spaces[static_cast<std::size_t>(space)].options.table_properties_collector_factories.push_back(
        rocksdb::NewCompactOnDeletionCollectorFactory(2 * kDeletionRun, kDeletionRun));
  }
  if (options.compaction_rate_max > 0) {
    pace = std::make_shared<RocksDbPace>(options.compaction_rate_max);
    setup.rate_limiter = pace;
  }
  setup.create_if_missing = !mark->is_formatted();
  setup.create_missing_column_families = !mark->is_formatted();
  setup.listeners.push_back(health);
  setup.listeners.push_back(std::make_shared<RocksDbTableListener>([this] {
    if (is_open) note_tables();
  }));
  const auto open = [&] {
    return rocksdb::DB::Open(setup, options.directory, spaces, &families, RocksDbOutPtr(db));
  };
  rocksdb::Status status = open();
  if (is_passing_open_error(status)) status = open();
  if (const auto failure = health->failure()) return fail(*failure);
  if (!status.ok()) return fail(open_error(status, options.directory));
  const std::uint64_t sequence = db->GetLatestSequenceNumber();
  if (sequence < mark->sequence_min()) {
    return fail(ErrorCode::corruption, options.directory + ": the WAL ends at sequence number " +
                                           std::to_string(sequence) + ", but sequence number " +
                                           std::to_string(mark->sequence_min()) + " was written" +
                                           kRejoinRemedy);
  }
  const Result<ManifestExtent> extent = sync_manifest(env(), options.directory);
  if (!extent) return fail(extent.error());
  if (Status begun = mark->begin(sequence, *extent); !begun) return begun;
  ahead = std::make_unique<RocksDbReadAhead>(*db, family(Space::objects), empty_ranges);
  is_open = true;
  upkeep.emplace(RocksDbUpkeep::Needs{options, platform, *db, families, table_env, *health,
                                      disk_space, ballast, *vital_files});
  return {};
}

tl::unexpected<Error> RocksDbStore::Parts::read_failed(Error error) {
  if (error.code == ErrorCode::corruption) upkeep->note_corruption(error.message);
  return fail(std::move(error));
}

RocksDbStore::RocksDbStore(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

RocksDbStore::~RocksDbStore() = default;

Result<std::unique_ptr<RocksDbStore>> RocksDbStore::open(RocksDbOptions options) {
  // Never destroyed, because a store may still be open when the process exits.
  static auto* const system_platform = new SystemPlatform();
  if (options.platform == nullptr) options.platform = system_platform;
  const std::string directory = options.directory;
  rocksdb::Env* env = options.env != nullptr ? options.env : rocksdb::Env::Default();
  const rocksdb::Status created = env->CreateDirIfMissing(directory);
  if (!created.ok()) return fail(error_of(created, "cannot create " + directory));
  fit_to_disk(options, *options.platform);
  auto parts = std::make_unique<Parts>(std::move(options));
  auto mark = RocksDbMark::open(parts->private_env, directory, parts->options.boot_id);
  if (!mark) return fail(mark.error());
  parts->mark = std::move(*mark);
  if (Status opened = parts->open_database(); !opened) return fail(opened.error());
  return std::unique_ptr<RocksDbStore>(new RocksDbStore(std::move(parts)));
}

Result<std::optional<Bytes>> RocksDbStore::get(Space space, BytesView key) {
  if (const PendingChange* change = parts_->pending.find(space, key)) return change->record();
  if (auto& probed = parts_->probed; space == Space::objects && probed && probed->key == key) {
    return std::exchange(probed, std::nullopt)->object;
  }
  stop_counting_on_this_thread();
  Bytes value;
  const rocksdb::Status status =
      parts_->db->Get(read_options(), &parts_->family(space), slice_of(key), &value);
  if (status.ok()) return std::optional<Bytes>(std::move(value));
  if (status.IsNotFound()) return std::optional<Bytes>();
  return parts_->read_failed(error_of(status, "cannot read " + printable(key)));
}

void RocksDbStore::put(Space space, BytesView key, BytesView value) {
  if (space == Space::objects) parts_->ahead->note_change(key);
  parts_->pending.put(space, key, value);
  parts_->pending_bytes += key.size() + value.size();
}

void RocksDbStore::erase(Space space, BytesView key) {
  if (space == Space::objects) parts_->ahead->note_change(key);
  parts_->pending.erase(space, key);
}

Result<ScanResult> RocksDbStore::scan(Space space, BytesView first, BytesView last,
                                      ScanLimit limit) {
  ScanResult found(limit);
  std::optional<Bytes> next(first);
  if (space == Space::objects && !last.empty()) {
    next = parts_->ahead->take(first, last, found);
  }
  if (!next) return found;
  // A seek reads a block of each level, and the next page of the range needs the same ones.
  RocksDbCursor cursor(*parts_->db, parts_->family(space), 0, CacheUse::fill);
  if (space == Space::objects) cursor.use_empty_ranges(parts_->empty_ranges, true);
  const Status scanned =
      cursor.scan({*next, last}, parts_->pending.range(space, *next, last), found);
  if (!scanned) return parts_->read_failed(scanned.error());
  return found;
}

Result<ScanResult> RocksDbStore::scan_backward(BytesView first, BytesView last, ScanLimit limit) {
  ScanResult found(limit);
  RocksDbCursor cursor(*parts_->db, parts_->family(Space::objects), 0, CacheUse::fill);
  cursor.use_empty_ranges(parts_->empty_ranges, true);
  const Status scanned = cursor.scan_backward(
      {first, last}, parts_->pending.range(Space::objects, first, last), found);
  if (!scanned) return parts_->read_failed(scanned.error());
  return found;
}

bool RocksDbStore::read_ahead(ReadAhead wish) {
  return parts_->ahead->add(std::move(wish), parts_->pending);
}

void RocksDbStore::note_live_bytes(const LiveBytes& live) { parts_->upkeep->note_live_bytes(live); }

void RocksDbStore::reclaim_space() { parts_->upkeep->request_pass(); }

std::vector<std::string> RocksDbStore::corrupt_files() const {
  return parts_->health->corrupt_tables().names();
}

bool RocksDbStore::has_reads() const { return parts_->ahead->has_waiting(); }

void RocksDbStore::finish_reads() { parts_->ahead->read_waiting(); }

bool RocksDbStore::is_slow(BytesView object_key) {
  if (parts_->pending.find(Space::objects, object_key) != nullptr) return false;
  stop_counting_on_this_thread();
  if (parts_->probed && parts_->probed->key == object_key) return false;
  rocksdb::ReadOptions in_memory = read_options();
  if (!parts_->page_cache.is_ready()) in_memory.read_tier = rocksdb::kBlockCacheTier;
  const PageCacheReader::Scope scope(parts_->page_cache);
  Bytes value;
  const rocksdb::Status status =
      parts_->db->Get(in_memory, &parts_->family(Space::objects), slice_of(object_key), &value);
  if (status.ok()) parts_->probed = {Bytes(object_key), std::move(value)};
  if (status.IsNotFound()) parts_->probed = {Bytes(object_key), std::nullopt};
  if (status.IsIncomplete()) parts_->page_cache.note_skipped();
  return !status.ok() && !status.IsNotFound();
}

std::size_t RocksDbStore::fetch(std::span<const Bytes> object_keys) {
  if (object_keys.empty()) return 0;
  parts_->fetched_count += object_keys.size();
  stop_counting_on_this_thread();
  // The first one is waited for in any case, so it is looked up only once.
  std::vector<BytesView> awaited{object_keys.front()};
  std::size_t bytes = 0;
  for (const Bytes& key : object_keys.subspan(1)) {
    ReadsWithoutWaiting reads;
    bytes += parts_->fetch(key);
    if (reads.has_put_off_any()) awaited.push_back(key);
  }
  for (const BytesView key : awaited) bytes += parts_->fetch(key);
  return bytes;
}

std::size_t RocksDbStore::Parts::fetch(BytesView object_key) {
  rocksdb::PinnableSlice value;
  // The block stays in RocksDB's cache. An error is met again by the get() that follows.
  db->Get(read_options(), &family(Space::objects), slice_of(object_key), &value)
      .PermitUncheckedError();
  return value.size();
}

StoreCondition RocksDbStore::condition() const {
  return parts_->health->condition(parts_->pending_bytes);
}

SpareSpace RocksDbStore::spare_space() const {
  return parts_->disk_space.budget().spare_space(parts_->pending_bytes);
}

bool RocksDbStore::has_pending() const { return !parts_->pending.is_empty(); }

Status RocksDbStore::write_step() {
  // Also when nothing is written: whoever wanted an answer has had it by now, and it may be large.
  parts_->probed.reset();
  parts_->page_cache.begin_step();
  RocksDbHealth& health = *parts_->health;
  if (const auto failure = health.failure()) return fail(*failure);
  if (!has_pending()) return {};
  if (health.writes_stopped()) {
    return fail(ErrorCode::disk_full, "the disk is full; the write batch remains pending");
  }
  stop_counting_on_this_thread();
  rocksdb::WriteBatch& batch =
      parts_->batch.make(parts_->pending, parts_->pending_bytes, parts_->families);
  if (!parts_->log_space.allocate(batch.GetDataSize())) {
    parts_->disk_space.measure();
    return fail(ErrorCode::disk_full, "the disk is full; the write batch remains pending");
  }
  const std::span<const PendingChange> objects = parts_->pending.all(Space::objects);
  std::vector<BytesView> keys(objects.size());
  std::ranges::transform(objects, keys.begin(), &PendingChange::key);
  const AnnouncedKeys announced(keys);
  const rocksdb::Status status = parts_->db->Write(rocksdb::WriteOptions(), &batch);
  if (status.ok()) parts_->empty_ranges.note_written(objects);
  if (const auto failure = health.failure()) return fail(*failure);  // the listener came first
  if (is_no_space(status)) {
    health.note_refusal();
    return fail(error_of(status, "the write batch remains pending"));
  }
  if (!status.ok()) return fail(health.note_failure(error_of(status, "cannot write a batch")));
  if (Status noted = parts_->mark->note_written(parts_->db->GetLatestSequenceNumber()); !noted) {
    return fail(health.note_failure(noted.error()));
  }
  health.note_step(batch.GetDataSize());
  if (parts_->pace) parts_->pace->note_written(batch.GetDataSize());
  parts_->flush_large_early(objects);
  parts_->flush_early_if_full(batch.GetDataSize());
  parts_->upkeep->note_written(parts_->pending);
  parts_->pending.clear();
  parts_->pending_bytes = 0;
  parts_->batch.shrink();
  return {};
}

void RocksDbStore::Parts::flush_large_early(std::span<const PendingChange> written) {
  for (const PendingChange& change : written) {
    if (change.value.size() > kSmallObjectBytes) large_object_bytes += change.value.size();
  }
  if (large_object_bytes < options.memtable_bytes / 2) return;
  large_object_bytes = 0;
  rocksdb::FlushOptions how;
  how.wait = false;
  how.allow_write_stall = true;
  // The step is written. A failure that matters reaches `health`, as that of any other flush does.
  db->Flush(how, &family(Space::objects)).PermitUncheckedError();
}

void RocksDbStore::Parts::flush_early_if_full(std::size_t written_bytes) {
  unchecked_bytes += written_bytes;
  if (unchecked_bytes < options.margin_bytes / 2) return;
  unchecked_bytes = 0;
  if (disk_space.budget().is_running_out() && disk_space.can_flush()) (void)flush(false);
}

Status RocksDbStore::sync() {
  RocksDbHealth& health = *parts_->health;
  if (const auto failure = health.failure()) return fail(*failure);
  // Everything up to here is in a log: RocksDB publishes a number after it wrote the record.
  const std::uint64_t sequence = parts_->db->GetLatestSequenceNumber();
  // Covers every log that is not yet durable, also those closed by a change of memtable, and the
  // directory of a new one; does not hold up Write() (DBImpl::SyncWAL in 7.8.3).
  rocksdb::Status status = parts_->db->SyncWAL();
  if (status.IsNotSupported()) {  // files of an in-memory disk; the documented other way
    rocksdb::WriteOptions synced;
    synced.sync = true;
    rocksdb::WriteBatch nothing;
    status = parts_->db->Write(synced, &nothing);
  }
  if (!status.ok()) return fail(health.note_failure(error_of(status, "cannot sync")));
  if (Status noted = parts_->mark->note_synced(sequence); !noted) {
    return fail(health.note_failure(noted.error()));
  }
  // A failure in the meantime covers this sync too: the caller must not acknowledge.
  if (const auto failure = health.failure()) return fail(*failure);
  return {};
}

std::uint64_t RocksDbStore::object_bytes() const {
  std::uint64_t sum = 0;
  for (const char* part : {"rocksdb.estimate-live-data-size", "rocksdb.cur-size-all-mem-tables"}) {
    std::uint64_t bytes = 0;
    if (parts_->db->GetIntProperty(&parts_->family(Space::objects), part, &bytes)) sum += bytes;
  }
  return sum;
}

void RocksDbStore::note_busy(Instant now, bool is_busy) {
  if (parts_->pace)
    parts_->pace->note_busy(now, is_busy && !parts_->disk_space.budget().is_nearly_full());
}

std::map<std::string, std::uint64_t> RocksDbStore::gauges() const {
  parts_->health->measure_space();  // so that condition() is current on an idle node
  static constexpr std::array<std::pair<const char*, const char*>, 5> kProperties{{
      {"store_memtable_bytes", "rocksdb.cur-size-all-mem-tables"},
      {"store_table_reader_bytes", "rocksdb.estimate-table-readers-mem"},
      {"store_records_estimate", "rocksdb.estimate-num-keys"},
      {"store_compaction_debt_bytes", "rocksdb.estimate-pending-compaction-bytes"},
      {"store_background_errors", "rocksdb.background-errors"},
  }};
  std::map<std::string, std::uint64_t> found;
  for (const auto& [name, property] : kProperties) {
    std::uint64_t value = 0;
    if (parts_->db->GetAggregatedIntProperty(property, &value)) found[name] = value;
  }
  found["store_block_cache_bytes"] = parts_->block_cache->GetUsage();
  found["store_page_cache_reads"] = parts_->page_cache.read_count();
  found["store_fetches"] = parts_->fetched_count;
  found["disk_reserve_bytes"] = parts_->disk_space.budget().reserve_bytes();
  for (const auto& [name, value] : parts_->upkeep->gauges()) found[name] = value;
  return found;
}

Status RocksDbStore::save_copy(const std::string& directory) {
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(parts_->db.get(), &made);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  std::uint64_t sequence = 0;
  if (status.ok()) status = checkpoint->CreateCheckpoint(directory, 0, &sequence);
  if (!status.ok()) return fail(error_of(status, "cannot copy the store to " + directory));
  return RocksDbMark::create_for_checkpoint(parts_->private_env, directory, sequence);
}

Status RocksDbStore::flush() { return parts_->flush(true); }

Status RocksDbStore::begin_flush() { return parts_->flush(false); }

Status RocksDbStore::Parts::flush(bool waits) {
  if (const auto failure = health->failure()) return fail(*failure);
  rocksdb::FlushOptions how;
  how.wait = waits;
  how.allow_write_stall = !waits;
  const rocksdb::Status status = db->Flush(how, {families.begin(), families.end()});
  if (!status.ok()) return fail(error_of(status, "cannot flush"));
  return {};
}

}  // namespace dynakv
