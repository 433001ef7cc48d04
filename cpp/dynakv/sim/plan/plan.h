// What one simulated run does, as data: the cluster, the clients' operations and the faults, all
// drawn from one seed. Data, so that a failing run can be reduced and replayed (sim/run/shrink.h).
//
// Swarm testing: each seed draws its own topology, quorums, modes and subset of faults, so that
// rare combinations are common. Source: INVARIANTS §3.1; Groce et al., Swarm Testing (2012).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/sim/cluster/simulation.h"

namespace dynakv {

enum class PlannedKind : std::uint8_t {
  get,
  put,
  blind_put,
  remove,
  overwrite,
  if_absent,
  if_context,      // with the context of the client's last get
  earlier_put,     // with that of one before the last
  earlier_remove,  // the same
  blind_remove,    // takes what a quorum read finds
};

std::string_view operation_name(PlannedKind kind);
constexpr bool is_remove(PlannedKind kind) {
  return kind == PlannedKind::remove || kind == PlannedKind::earlier_remove ||
         kind == PlannedKind::blind_remove;
}
constexpr bool names_context(PlannedKind kind) {
  return kind == PlannedKind::if_context || kind == PlannedKind::earlier_put ||
         kind == PlannedKind::earlier_remove;
}

struct PlannedOperation {
  Instant at;
  int client = 0;
  PlannedKind kind = PlannedKind::get;
  int key = 0;
  QuorumSize quorum = QuorumSize::bucket_default();
  /// Zero = the client's own.
  Duration timeout;
  /// Of a put. Zero = for ever.
  Duration ttl;
  /// Of a get; see OperationOptions::confirms_absence.
  bool confirms_absence = false;
};

enum class FaultKind : std::uint8_t {
  crash,         // kill -9, started again after `lasts`
  power_loss,    // the same with what was not synced
  clean_stop,    // stopped properly after `amount` ms without new requests, started again after
                 // `lasts`
  pause,         // SIGSTOP for `lasts`
  slow,          // `amount` times slower for `lasts`
  isolate,       // host `a` is cut off for `lasts`
  one_way,       // `a` cannot reach `b` for `lasts`
  split,         // the nodes in the bits of `amount` are cut off from the others for `lasts`
  clog,          // what `a` sends to `b` waits for `lasts`
  reset,         // the connections between `a` and `b` break
  disk_full,     // for `lasts`; `amount` 0: to its reserve, 1: to the space for a compaction, 2: to
                 // that for a flush
  sync_failure,  // the next sync fails: the node ends, started again after `lasts`
  clock_offset,  // the calendar clock of `a` is `amount` ms off from now on
  clone,         // stopped, copied to another place, started there (`amount`: CloneSource)
  bridge,        // the nodes in the bits of `amount` see the others only through `a`
  ring,          // each node sees a majority, and no two the same; of three, `a` and the next part
  flap,          // `a` is cut off and joined again every `amount` ms for `lasts`
  swizzle,       // what the nodes in the bits of `amount` send is held back, from one after the
                 // other, and let go in another order
  clock_drift,   // the clocks of `a` gain `amount` microseconds a second for `lasts`
  no_room,       // after `amount` more bytes the disk is full to the last byte, for `lasts`; with
                 // no real store, an even `b` lets steps wait, and an odd one ends the process
  slow_disk,     // syncs and uncached reads take `amount` ms more for `lasts`
  hung_disk,     // none of them ends for `lasts`
  // The rest lose data for good; most plans have them on few enough nodes to keep their promises.
  restore_backup,  // the disk goes back to what it was `amount` ms before
  damage,          // `amount` stored objects become unreadable
  wipe,            // the disk is emptied; the node comes back under its name after `lasts`
};

/// How a clone's source ends. The copy always holds what a real copy would hold, and no copy runs
/// beside its original, because the identity rules promise nothing for that (INVARIANTS §1).
enum class CloneSource : std::int64_t { stopped_cleanly, killed, disk_image };

std::string_view fault_name(FaultKind kind);
bool loses_data(FaultKind kind);

struct PlannedFault {
  Instant at;
  FaultKind kind = FaultKind::crash;
  int a = 0;
  int b = 0;
  std::int64_t amount = 0;
  Duration lasts;
};

/// A client changes the layout (sim/faults/layout_changer.h).
struct PlannedChange {
  Instant at;
  int client = 0;
  /// So many slots of a hundred get other owners; 0: a bucket gets other properties.
  std::uint32_t moved_percent = 0;
  /// Some bucket with keys gets another N.
  bool is_resize = false;
  /// This host is called dead, if it is away then, and others get its places. -1: none.
  int dead = -1;
  /// Draws who they are.
  std::uint64_t seed = 0;
  /// The default bucket's N, R or W takes one step up or down.
  bool is_quorum_step = false;
};

/// A client lists the bucket of this key.
struct PlannedScan {
  Instant at;
  int client = 0;
  int key = 0;
};

/// A client reads the collection of this key (sim/workloads/range_reader.h).
struct PlannedRange {
  Instant at;
  int client = 0;
  int key = 0;
  /// The read begins at the key instead of at an end of the collection.
  bool starts_at_key = false;
  bool is_reversed = false;
  std::uint32_t page_size = 1;
  QuorumSize quorum = QuorumSize::bucket_default();
};

/// The bucket whose conflict policy changes under writes (sim/faults/kind_changer.h).
inline constexpr BytesView kRetypedBucket = "retyped";
/// The bucket that is cleared and dropped under writes (sim/workloads/bucket_clearer.h).
inline constexpr BytesView kClearedBucket = "cleared";
/// The `crdt` bucket of sim/workloads/typed_workload.h.
inline constexpr BytesView kTypedBucket = "typed";
/// The `crdt` bucket of sim/workloads/frontend_workload.h, which is Redis's first database.
inline constexpr BytesView kFrontendBucket = "db0";
/// The buckets of sim/workloads/strong_workload.h.
inline constexpr BytesView kStrongBucket = "strong";
inline constexpr BytesView kSinglePartitionBucket = "single";
/// The strong Redis database of plans that use only strong buckets.
inline constexpr BytesView kStrongDatabase = "db1";

inline bool is_strong_bucket(BytesView keyspace) {
  const BytesView bucket = bucket_of_keyspace(keyspace);
  return bucket == kStrongBucket || bucket == kSinglePartitionBucket || bucket == kStrongDatabase;
}

class FrontendWorkload;
class Oracle;
struct Plan;
/// The arguments outlive the workload.
using FrontendWorkloadFactory =
    std::function<std::unique_ptr<FrontendWorkload>(const Plan&, Simulation&, Oracle&)>;

/// One failure at one place, for going through all places: the k-th call of a store, or the k-th
/// message. 0 = none.
struct SingleFault {
  std::uint64_t failed_store_call = 0;
  std::uint64_t lost_message = 0;
  std::uint64_t repeated_message = 0;
};

struct Plan {
  std::uint64_t seed = 0;
  SimulationOptions simulation;
  int client_count = 0;
  int key_count = 0;
  /// Nodes and clients are in so many datacenters, and some requests ask for quorums in one or in
  /// each. 0: no request does.
  int datacenter_count = 0;
  /// All keys lie in one slot, and so share an actor at each owner.
  bool keys_share_slot = false;
  /// Faults and operations happen in this time; then everything heals.
  Duration length;
  std::vector<PlannedOperation> operations;
  std::vector<PlannedFault> faults;
  /// By node: see SimDisk::set_capacity(). They hold until the faults heal.
  std::map<int, std::size_t> disk_capacities;
  std::vector<PlannedChange> layout_changes;
  std::vector<PlannedScan> scans;
  /// Unless 0, most keys outside `lww` buckets are items of this many collections per bucket.
  int collection_count = 0;
  std::vector<PlannedRange> ranges;
  /// When kRetypedBucket becomes an `lww` bucket.
  std::optional<Instant> kind_change_at;
  /// When kClearedBucket is cleared or dropped.
  std::vector<Instant> clears;
  /// Operations on counters, sets and maps in kTypedBucket.
  int typed_operation_count = 0;
  /// Operations on strong buckets, some of several requests, and the first N of those buckets.
  int strong_operation_count = 0;
  int strong_copies = 0;
  /// Clients that watch a key each.
  int watcher_count = 0;
  /// The buckets have feeds, and some have consumers (sim/workloads/feed_workload.h).
  bool has_feeds = false;
  /// See sim/workloads/index_workload.h.
  bool has_indexes = false;
  /// No other bucket is used, so the run skips the long waits for their repair.
  bool is_strong_only = false;
  /// Connections of Redis and HTTP clients. They are made only if `frontends` is set.
  int frontend_connection_count = 0;
  FrontendWorkloadFactory frontends;
  SingleFault single_fault;
  /// How often a hostile client comes (sim/faults/hostile_client.h).
  int hostile_connection_count = 0;
  /// Sites that are on (sim/plan/perturbations.h); they change `simulation` when the plan is run.
  std::vector<std::size_t> perturbations;
  /// See sim/plan/plan_thresholds.h.
  bool has_small_thresholds = false;
  /// The end of a partition ends all of them, as recorded seeds had it.
  bool partitions_end_together = false;
  /// A node whose process ended by itself is started again, as its supervisor would.
  bool restarts_failed_nodes = false;
  /// Meant to run with the store of real nodes under its disks, where the program has one to give
  /// (SimulationOptions::store).
  bool wants_real_store = false;
  /// The nodes that lose data may be all the holders of an acknowledged write. sim/oracle/oracle.h
  /// says what is still promised then.
  bool exceeds_loss_budget = false;

  /// Whether some node may lose data that it has acknowledged.
  bool may_lose_data() const;
  bool has_strong_database() const { return is_strong_only && has_frontends(); }
  bool has_frontends() const { return frontends && frontend_connection_count > 0; }
  bool has(FaultKind kind) const {
    return std::any_of(faults.begin(), faults.end(),
                       [kind](const PlannedFault& fault) { return fault.kind == kind; });
  }
};

struct PlanLimits {
  int operation_count = 1500;
  Duration length = seconds(120);
  int client_count = 8;
  int node_count_max = 9;
  int fault_count_mean = 25;
  /// Of the plans with faults: how many lose more than what acknowledged writes survive.
  std::uint32_t excess_loss_percent = 11;
  /// Of the plans with faults: how many have a single kind. 0: as recorded seeds once drew them.
  std::uint32_t single_kind_percent = 11;
  /// Of the plans with faults: how many have disks full to the last byte. 0: as recorded seeds.
  std::uint32_t no_room_percent = 15;
  /// Of the plans with faults: how many have slow and hung disks.
  std::uint32_t sick_disks_percent = 25;
  /// Of the disks that another program fills: how many beyond their spare space.
  std::uint32_t deep_fill_percent = 67;
  /// Of the plans with faults: in how many the disks of all nodes are full at the same time.
  std::uint32_t full_cluster_percent = 5;
  /// Of all plans: in how many the nodes' own writes can fill their disks.
  std::uint32_t small_disks_percent = 12;
  /// Of the wipes and the backups that are put back: how many while another node, which may have
  /// what they lack, is cut off. 0: as recorded seeds.
  std::uint32_t absent_witness_percent = 40;
  /// Of the wipes: how many come again soon after the node is back. 0: as recorded seeds.
  std::uint32_t second_wipe_percent = 30;
  /// Of the times at which a node is silent: in how many another one is stopped properly meanwhile,
  /// as by an impatient operator. 0: as recorded seeds.
  std::uint32_t hasty_stop_percent = 15;
  /// Of all plans: in how many there are hundreds of keys. Then most keys are not written again,
  /// and what one write left undone stays so. 0: as recorded seeds.
  std::uint32_t many_keys_percent = 25;
  /// Plan::partitions_end_together.
  bool partitions_end_together = false;
  /// Of all plans: in how many the clients learn the layout from the nodes. 0: as recorded seeds.
  std::uint32_t untold_clients_percent = 25;
  /// Of all plans: how many have a hostile client. 0: as recorded seeds.
  std::uint32_t hostile_client_percent = 25;
  /// Of all plans: how many have more buckets than the default one. 0: as recorded seeds.
  std::uint32_t more_buckets_percent = 30;
  /// Of all plans: in how many do clients choose the contexts and conditions of some writes. 0: as
  /// recorded seeds.
  std::uint32_t chosen_contexts_percent = 30;
  /// Of all plans: in how many do some values have a lifetime. 0: as recorded seeds.
  std::uint32_t lifetimes_percent = 25;
  /// Of all gets: how many need R owners to report an absence. 0: as recorded seeds.
  std::uint32_t confirming_gets_percent = 30;
  /// Of the clocks that are set wrong: how many by hours. 0: as recorded seeds.
  std::uint32_t hours_off_percent = 30;
  /// Of all plans: in how many do owners not compare what they hold, so that hints and reads must
  /// do without. 100: as recorded seeds.
  std::uint32_t no_anti_entropy_percent = 35;
  /// Of all plans: in how many is the layout changed meanwhile. 0: as recorded seeds.
  std::uint32_t layout_changes_percent = 30;
  /// Of all plans: in how many do slots move to other owners. 0: as recorded seeds.
  std::uint32_t slot_moves_percent = 30;
  /// Of all plans: in how many do buckets with keys get another N. 0: as recorded seeds.
  std::uint32_t resizes_percent = 15;
  /// Of the plans that lose no data: in how many does a sequence of steps change N, R and W.
  std::uint32_t quorum_steps_percent = 15;
  /// Of the wipes: of how many nodes does an operator say then that they are gone for ever. 0: as
  /// recorded seeds.
  std::uint32_t called_dead_percent = 40;
  /// Of all plans: in how many do nodes and clients live in datacenters. 0: as recorded seeds.
  std::uint32_t datacenters_percent = 15;
  /// Of all plans: in how many do clients list keys. 0: as recorded seeds.
  std::uint32_t scans_percent = 25;
  /// Of all plans: how many have collections. 0: as recorded seeds.
  std::uint32_t collections_percent = 15;
  /// Of all plans: in how many do some nodes run the last release. 0: as recorded seeds.
  std::uint32_t mixed_releases_percent = 15;
  /// Of all plans: in how many a bucket changes its conflict policy. 0: as recorded seeds.
  std::uint32_t kind_changes_percent = 15;
  /// Of all plans: in how many a bucket is cleared and dropped. 0: as recorded seeds.
  std::uint32_t clears_percent = 15;
  /// Of all plans: how many use data types. 0: as recorded seeds.
  std::uint32_t typed_percent = 20;
  /// Of all plans: how many have Redis and HTTP clients.
  std::uint32_t frontends_percent = 20;
  /// Of the plans whose connections keep messages in order: how many have watchers.
  std::uint32_t watchers_percent = 0;
  /// Of the plans without nodes of the last release: how many have feeds, and how many indexes.
  std::uint32_t feeds_percent = 0;
  std::uint32_t indexes_percent = 0;
  /// Of all plans: how many use strong buckets.
  std::uint32_t strong_percent = 0;
  bool is_strong_only = false;
  /// Of all plans: how many are perturbed.
  std::uint32_t perturbed_percent = 50;
  /// And how many have small pages, batches and packing thresholds.
  std::uint32_t small_thresholds_percent = 33;
};

/// A key with its bucket. Buckets share the names of keys, and so their slots and actors.
struct SimKey {
  Bytes name;
  Bytes bucket;

  auto operator<=>(const SimKey&) const = default;
  Slot slot() const { return hashes_of(bucket, name).slot(); }
  /// For people: the default bucket goes without saying.
  std::string text() const;
};

/// Nodes and clients go round the datacenters. REQUIRES: there are some.
std::string datacenter_name(const Plan& plan, int index);

/// Keys go round the buckets.
SimKey key_of(const Plan& plan, int key);
const BucketProperties& bucket_of(const Plan& plan, int key);
/// Of a client's request, or of a message that carries an object to a replica; otherwise empty.
BytesView written_bucket_of(const Body& body);

Plan draw_plan(std::uint64_t seed, const PlanLimits& limits);

/// A line for people.
std::string describe(const PlannedFault& fault);
std::string describe_setup(const Plan& plan);

}  // namespace dynakv
