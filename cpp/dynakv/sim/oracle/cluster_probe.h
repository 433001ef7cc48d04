// The oracle's read-only view of a simulated cluster: placement, quorum sizes, clocks and the
// contents of every disk. It sends no message, so it never changes the run.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <vector>

#include "dynakv/sim/cluster/simulation.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv::checks {

/// A client operation as it was started.
struct Started {
  PlannedOperation planned;
  SimKey key;
  Bytes value;
  FlowId flow{};
  Instant at;
  /// The request overrides the read repair of its bucket.
  bool repairs_in_background = false;
};

/// A set of datacenter numbers.
using Datacenters = std::set<int>;

/// The earliest and the latest time that any node may have used.
struct WallRange {
  WallTime earliest;
  WallTime latest;
};

class ClusterProbe {
 public:
  /// Both arguments must outlive the probe.
  ClusterProbe(const Simulation& simulation, const Plan& plan)
      : simulation_(simulation), plan_(plan) {}

  const Simulation& simulation() const { return simulation_; }
  const Plan& plan() const { return plan_; }
  /// The cluster's time, by which values expire. It excludes clocks that the others outvote (I41).
  WallRange walls_at(Instant at) const { return range_at(at, is_majority_right()); }
  /// The nodes' own clocks, however wrong.
  WallRange own_walls_at(Instant at) const { return range_at(at, false); }

  // Placement.
  /// The latest layout that changed the owners of a slot.
  const Layout& placed() const { return simulation_.placements().back().layout; }
  const BucketProperties& bucket_of(const SimKey& key) const;
  /// Whether the key is in an `lww` bucket.
  bool is_register(const SimKey& key) const {
    return bucket_of(key).kind == ObjectKind::last_write_wins;
  }
  /// Whether the bucket's N, R or W has changed or is changing.
  bool was_resized(const Bytes& bucket) const;
  /// Null if no node has had a layout with these owners.
  std::shared_ptr<const Ring> known_ring_of(const Layout& layout) const;
  std::vector<NodeId> owners_of(const SimKey& key) const;
  bool owns_now(const NodeId& node, const SimKey& key) const;
  /// The owner's node number if it is running and not recovering, otherwise -1.
  int whole_owner(const NodeId& owner) const;

  // Request parameters, with defaults resolved.
  Duration timeout_of(const Started& started) const;
  QuorumSize size_of(const Started& started) const;
  /// 0 for a per-datacenter quorum.
  int quorum_of(const Started& started) const;
  /// The datacenters in which `nodes` are a majority of the owners. Empty unless the request has a
  /// per-datacenter quorum.
  Datacenters datacenters_of(const Started& started, std::span<const NodeId> nodes) const;

  // Disks.
  MemoryStore disk_of(int node) const;
  /// The node's replica: an absent object if it has none, nullopt if it is corrupt.
  std::optional<Object> copy_of(int node, const SimKey& key) const;
  /// The node's hint for `owner`, or an absent object.
  Object hint_of(int node, const NodeId& owner, const SimKey& key) const;
  /// The join of every readable replica and hint of the key.
  Object joined(const SimKey& key) const;
  /// The object that every owner holds; nullopt if they differ or one is unreadable.
  std::optional<Object> common_copy(const SimKey& key) const;
  /// Whether the readable replicas on running, recovered owners are equal, apart from what no read
  /// repairs in a run without anti-entropy: values that have expired by `wall`, and the markers
  /// in a cluster of two releases.
  bool do_owners_agree(const SimKey& key, std::optional<WallTime> wall = std::nullopt) const;
  /// The contexts of the key's reaped tombstones as stored on disk, also before a wipe or restore.
  /// A sole owner sends no message about them, and any node may crash before it does.
  Context forgotten_on_disks(const SimKey& key) const;
  /// Whether there is corruption that the cluster cannot repair: in the files of a real store, or
  /// in an object when the plan exceeds its loss budget.
  bool has_lasting_damage() const;
  /// Whether the node found corruption in the key's slot. A node that does not own the slot never
  /// repairs it, and cannot scan past it.
  bool is_behind_damage(int node, const SimKey& key) const;
  /// Whether a running, recovered owner other than `node` holds the key.
  bool has_other_copy(const SimKey& key, int node) const;
  /// Whether an owner's copy is corrupt, and no other owner has the key to replace it with.
  bool is_only_copy_corrupt(const SimKey& key) const;

 private:
  /// At least half of the members of every layout so far have never had their clock set wrong.
  bool is_majority_right() const;
  /// How much of a wrong clock's offset may reach the time that its node uses.
  std::int64_t error_left_by(const PlannedFault& offset) const;
  WallRange range_at(Instant at, bool excludes_outvoted) const;

  /// Null if the node has no such record.
  const Bytes* record_of(int node, Space space, const Bytes& key) const;

  const Simulation& simulation_;
  const Plan& plan_;
};

}  // namespace dynakv::checks
