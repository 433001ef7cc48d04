// Looks after a store's disk, several times a second: it updates the reserve and the ballast,
// reclaims the space of garbage, keeps the store running when compactions cannot, resumes it when
// space returns, and fails it when its files are gone.
//
// Threads: note_written() and note_live_bytes() belong to the store's; the rest to any.
#pragma once

#include <rocksdb/db.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/adapters/rocksdb/reads/rocksdb_scrubber.h"
#include "dynakv/adapters/rocksdb/rocksdb_health.h"
#include "dynakv/adapters/rocksdb/rocksdb_store.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_compaction_switch.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_garbage.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_reclaimer.h"
#include "dynakv/adapters/rocksdb/wal/rocksdb_vital_files.h"
#include "dynakv/protocol/storage/pending_changes.h"

namespace dynakv {

class RocksDbUpkeep {
 public:
  /// The referents outlive the upkeep.
  struct Needs {
    const RocksDbOptions& options;
    RocksDbPlatform& platform;
    rocksdb::DB& db;
    /// In the order of Space.
    const std::vector<rocksdb::ColumnFamilyHandle*>& families;
    /// Reads tables.
    rocksdb::Env& env;
    RocksDbHealth& health;
    RocksDbSpace& space;
    RocksDbBallast& ballast;
    const RocksDbVitalFiles& vital_files;
  };
  /// Throws std::system_error if no thread can be started.
  explicit RocksDbUpkeep(const Needs& needs);

  void note_written(const PendingChanges& changes);
  void note_live_bytes(const LiveBytes& live);
  /// A read has failed with this message of corruption.
  void note_corruption(const std::string& message);
  /// See DurableStore::reclaim_space().
  void request_pass();

  std::map<std::string, std::uint64_t> gauges() const;

 private:
  using Samples = std::array<std::optional<RocksDbGarbage::Sample>, kSpaces.size()>;

  struct Family {
    rocksdb::ColumnFamilyHandle* handle = nullptr;
    /// Changes with the set of tables.
    std::uint64_t version = 0;
    std::uint64_t table_bytes = 0;
    std::uint64_t uncompressed_bytes = 0;
    std::uint64_t unflushed_bytes = 0;
    /// The inputs of the largest compaction that may be running or come next.
    std::uint64_t compaction_bytes = 0;
    std::size_t level0_count = 0;
    RocksDbGarbage garbage;
    RocksDbCompactionSwitch compactions;
    bool is_in_pass = false;
    /// When to count again what snapshots share, after that has ruled out a pass.
    Instant next_count_at;

    std::uint64_t live_bytes_on_disk() const;
    /// By how much a pass would make the disk fuller, if snapshots share this much.
    std::uint64_t growth_by_pass(std::uint64_t shared_bytes) const;
  };

  std::uint64_t slack_bytes() const;
  std::uint64_t table_bytes() const;
  void tick();
  void survey_tables(Family& family) const;
  void follow_garbage(Instant now);
  /// `written_bytes`: RocksDbSpace::written_bytes() before the memtables were read.
  void follow_space(Instant now, std::uint64_t written_bytes);
  void follow_compactions(Instant now);
  void end_pass(Instant now, const rocksdb::Status& outcome);
  void begin_pass_if_due(Instant now);
  bool is_worth_a_pass(Instant now, Family& family, RocksDbGarbage::Circumstances circumstances);
  /// Whether a pass over all families leaves the reserve free, in spite of snapshots.
  bool does_pass_fit() const;
  /// The bytes of the family's tables that have further links.
  std::uint64_t count_shared_bytes(const Family& family) const;
  void publish();

  const Needs needs_;
  std::array<Family, kSpaces.size()> families_;
  std::uint64_t log_bytes_ = 0;
  std::uint64_t written_at_last_tick_ = 0;
  bool is_settled_ = false;
  Instant changed_at_;
  Instant next_pass_at_;
  /// Requests are numbered: the last one that the present pass serves, and the last one served.
  std::uint64_t requests_begun_ = 0;
  std::uint64_t requests_ended_ = 0;
  std::uint64_t pass_count_ = 0;
  /// Of the last pass that served a request.
  std::optional<ErrorCode> request_error_;

  std::array<std::uint64_t, kSpaces.size()> written_bytes_{};
  std::atomic<std::uint64_t> written_total_{0};
  std::atomic<std::uint64_t> largest_value_bytes_{0};
  std::atomic<std::uint64_t> request_count_{0};
  mutable std::mutex mutex_;
  Samples samples_;
  std::map<std::string, std::uint64_t> gauges_;

  RocksDbReclaimer reclaimer_;
  RocksDbScrubber scrubber_;
  /// Last: it uses the others.
  std::unique_ptr<BackgroundTask> task_;
};

}  // namespace dynakv
