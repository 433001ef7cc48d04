// A disk that forgets what a real one forgets.
//
// Steps that were written are in the operating system and survive the end of the process. Steps
// that a sync covered survive a loss of power; of the others only a random prefix does (a log's
// torn tail is dropped on recovery). A failed sync loses its pages although they read well until
// the process ends (I21).
//
// With a SimStore under it the disk is that store's judge: every read must answer as the model
// does, and after a crash the store must come back with a prefix of the steps as below. How many
// steps it came back with is known only when it is open again; until then the model counts the
// synced steps.
//
// Invariant 1: after any crash the store holds a prefix of the steps written, and that prefix holds
// every step that was synced (I24).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/base/random.h"
#include "dynakv/protocol/storage/space_budget.h"
#include "dynakv/protocol/storage/store.h"
#include "dynakv/sim/cluster/sim_store.h"

namespace dynakv {

/// What the model does with a step that finds no room. A real store decides that by itself.
enum class NoRoom : std::uint8_t {
  step_waits,   // RocksDB could not write a table: it stops, and goes on when there is room
  store_fails,  // it could not write its log: the process ends
};

/// Counts the calls that can fail, over several disks, and fails one of them.
struct CallFault {
  std::uint64_t count = 0;
  /// 1 = the first; 0 = none.
  std::uint64_t fails_at = 0;
};

class SimDisk final : public DurableStore {
  /// What the step changed, or what undoes it: exchanging it with the store turns one into the
  /// other.
  using Step = MemoryStore::Batch;

 public:
  /// What is on a disk, for a backup or a copy.
  struct Image {
    MemoryStore durable;
    /// For a real store: what its files may hold too.
    std::deque<Step> unsynced;
    std::shared_ptr<const SimFiles> files;
    /// A failed sync may have lost pages of them.
    bool pages_may_be_lost = false;
  };

  /// `store` may be null; then there is only the model.
  explicit SimDisk(std::unique_ptr<SimStore> store = nullptr) : store_(std::move(store)) {}

  /// A scan of objects or hints ends after this many records, whatever its limit.
  std::size_t scan_count_max = SIZE_MAX;

  bool has_store() const { return store_ != nullptr; }

  /// A process begins to use the disk. Errors: the store refuses its files.
  Status open(const std::string& boot_id);
  /// It ends properly; the pending batch is lost.
  void close();

  Result<std::optional<Bytes>> get(Space space, BytesView key) override;
  void put(Space space, BytesView key, BytesView value) override;
  void erase(Space space, BytesView key) override;
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override;
  Result<ScanResult> scan_backward(BytesView first, BytesView last, ScanLimit limit) override;
  bool read_ahead(ReadAhead wish) override;
  bool has_reads() const override;
  void finish_reads() override;
  bool is_on_disk() const override { return true; }
  bool is_slow(BytesView object_key) override;
  std::size_t fetch(std::span<const Bytes> object_keys) override;
  StoreCondition condition() const override;
  SpareSpace spare_space() const override;

  std::uint64_t object_bytes() const override { return written_.object_bytes(); }

  bool has_pending() const override { return written_.has_pending(); }
  Status write_step() override;
  /// At once; the simulated node uses begin_sync() and finish_sync() to let time pass between.
  Status sync() override;

  /// Call after each step: a real store looks after its disk.
  void advance(Instant now);
  void note_live_bytes(const LiveBytes& live) override;

  /// How many steps were written so far.
  std::uint64_t written_steps() const { return written_steps_; }
  std::uint64_t synced_steps() const { return synced_steps_; }
  /// Makes the first `steps` steps durable. Errors: storage, when the sync was made to fail.
  Status finish_sync(std::uint64_t steps);

  // Faults.
  /// The process ends, if there is one.
  void drop_pending();
  void lose_power(Random& random);
  void wipe();
  void fail_next_sync() { fail_next_sync_ = true; }
  void set_fill(DiskFill fill);
  /// The disk is full while its objects and hints reach this size. Its reserve is never used up.
  void set_capacity(std::optional<std::size_t> bytes);
  /// This many more bytes fit on the disk; nullopt makes room again. A store that found no room
  /// does not open until then.
  void limit_room(std::optional<std::size_t> bytes, NoRoom what = NoRoom::step_waits);
  /// Counts get, scan, write_step and sync from now on, in `calls`, which must outlive the disk.
  void watch_calls(CallFault* calls) { calls_ = calls; }
  /// No fault is armed any more.
  void clear_faults();
  /// Damages a stored object, drawn from `random`: reads of it fail until it is overwritten.
  bool damage_object(Random& random);
  /// The same for a given record. REQUIRES: there is no real store.
  void damage(BytesView key) { damaged_.emplace(key); }
  /// What a backup taken now holds.
  Image image() const;
  /// REQUIRES: no process uses the disk.
  void restore(const Image& image);

  /// What survives a loss of power now.
  MemoryStore durable() const { return image_of_memory().durable; }
  /// The record of that under `key`, null when there is none; valid until the disk is used.
  const Bytes* durable_record(Space space, BytesView key) const;
  const MemoryStore& written() const { return written_; }
  /// The node's own records as they were before each wipe or restore.
  const std::vector<MemoryStore::Records>& lost_node_states() const { return lost_node_states_; }
  bool is_damaged(BytesView key) const { return damaged_.contains(Bytes(key)); }
  bool has_damage() const { return !damaged_.empty(); }
  /// A read or a scan has met damage that is still there, and no crash has undone the step since:
  /// what a node has noted of it is gone then.
  bool has_known_damage() const { return !met_damage_.empty(); }
  /// The keys of the objects concerned, as the store has them.
  std::set<Bytes> known_damage() const;
  /// What is damaged on the files of a real store stays so, also when it is written anew: scans go
  /// over the old blocks.
  bool has_damaged_files() const { return has_damaged_files_; }
  /// The store refused its files at the last open.
  bool was_refused() const { return was_refused_; }
  /// The first promise that the store under the disk has broken; empty when it kept all.
  const std::string& broken_promise() const { return broken_promise_; }
  /// The store key of the first value that a node added while the disk was full; or empty.
  const Bytes& key_beyond_capacity() const { return key_beyond_capacity_; }

 private:
  /// Of the model.
  SpaceBudget budget() const;
  bool is_at_reserve() const { return budget().is_full(); }
  void check_reserve(BytesView key, BytesView object);
  using Scanned = Result<ScanResult>;
  /// The records, or corruption if one of them is damaged.
  Scanned unless_damaged(Scanned records);
  /// Errors: disk_full, when the pending batch must wait; storage, when the store fails over it.
  Status take_room();
  bool call_fails() { return calls_ != nullptr && ++calls_->count == calls_->fails_at; }
  /// An image without the files.
  Image image_of_memory() const;
  /// Undoes all but the first `kept` unsynced steps, so that they could be done again.
  void roll_back(std::size_t kept);
  /// Everything that is written now is durable, and nothing else exists.
  void forget_unsynced();
  void note_broken(std::string what);
  void meet_damage(BytesView key) { met_damage_.emplace(key, written_steps_ + 1); }
  void forget_damage_met_after(std::uint64_t step);
  /// The object is written anew, or gone.
  void mend(BytesView key);
  /// What the opened store holds; objects on damaged files are noted in `unreadable`.
  Result<MemoryStore> read_all(std::set<Bytes>& unreadable);
  /// Finds out how many of the unsynced steps an opened store came back with.
  Status reconcile();
  /// Asks the store which objects it cannot read.
  void find_damaged();

  std::unique_ptr<SimStore> store_;
  /// Of store_, while a process uses it.
  DurableStore* opened_ = nullptr;
  /// The end of the last process may have lost unsynced steps.
  bool tail_may_be_cut_ = false;
  /// A file was cut by the last loss of power.
  bool tail_was_torn_ = false;
  /// Pages that the store knows it had written may be gone.
  bool pages_may_be_lost_ = false;
  bool was_refused_ = false;
  /// For a real store: reads may fail, and so may compactions.
  bool has_damaged_files_ = false;
  std::string broken_promise_;
  MemoryStore written_;
  std::vector<MemoryStore::Records> lost_node_states_;
  /// The first `done_` are in written_ and hold what undoes them; the others are rolled back.
  std::deque<Step> unsynced_;
  std::size_t done_ = 0;
  /// For the model, which has nothing to read: messages wait for it all the same.
  bool has_reads_ = false;
  /// Questions whether an object is slow. The model says so every eighth time.
  std::uint64_t asked_count_ = 0;
  std::uint64_t written_steps_ = 0;
  std::uint64_t synced_steps_ = 0;
  std::set<Bytes> damaged_;
  /// With the step in which it was met.
  std::map<Bytes, std::uint64_t> met_damage_;
  CallFault* calls_ = nullptr;
  bool fail_next_sync_ = false;
  DiskFill fill_ = DiskFill::none;
  std::optional<std::size_t> capacity_;
  Bytes key_beyond_capacity_;
  std::optional<std::size_t> room_;
  NoRoom no_room_ = NoRoom::step_waits;
  /// For the model: a step found no room, and there is still none.
  bool writes_stopped_ = false;
  /// Room was limited while this process used the disk, or is.
  bool room_was_limited_ = false;
  bool has_failed_ = false;
  /// The store failed for want of room, which loses nothing that was written.
  bool has_lost_nothing_ = false;
};

}  // namespace dynakv
