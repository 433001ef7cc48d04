#include "dynakv/sim/oracle/cluster_probe.h"
#include "dynakv/domain/layout/hosts.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/object/object_kinds.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/cluster/host_clock.h"

namespace dynakv::checks {

bool ClusterProbe::is_majority_right() const {
  std::set<int> wrong;
  for (const PlannedFault& fault : plan_.faults) {
    if (fault.at > simulation_.now()) break;
    if (fault.kind == FaultKind::clock_offset) wrong.insert(fault.a);
  }
  return std::ranges::all_of(simulation_.placements(), [&](const auto& placement) {
    // The shards of a machine have one vote.
    const std::vector<std::uint16_t> machines = hosts_of(placement.layout.members);
    return 2 * wrong.size() <= std::set(machines.begin(), machines.end()).size();
  });
}

std::int64_t ClusterProbe::error_left_by(const PlannedFault& offset) const {
  // A smaller error may agree with clocks that have drifted.
  constexpr std::int64_t kFarOffMs = 10'000;
  // With paused and slow members.
  constexpr std::int64_t kRoundTripMsMax = 60'000;
  const SimNode& node = simulation_.node(offset.a);
  if (std::abs(offset.amount) <= kFarOffMs || node.unchecked_clock_at() >= offset.at) {
    return offset.amount;
  }
  // A time that comes from answers alone is as exact as their round trip.
  if (node.timeless_at() < offset.at) return 0;
  return std::clamp(offset.amount, -kRoundTripMsMax, kRoundTripMsMax);
}

WallRange ClusterProbe::range_at(Instant at, bool excludes_outvoted) const {
  constexpr std::int64_t kRoundingMs = 3;
  std::int64_t behind = 0;
  std::int64_t ahead = 0;
  std::int64_t drifted = 0;
  for (const PlannedFault& fault : plan_.faults) {
    if (fault.at > simulation_.now()) break;
    if (fault.kind == FaultKind::clock_offset) {
      const std::int64_t error = excludes_outvoted ? error_left_by(fault) : fault.amount;
      behind = std::min(behind, error - kRoundingMs);
      ahead = std::max(ahead, error + kRoundingMs);
    } else if (fault.kind == FaultKind::clock_drift) {
      drifted += 1 + std::abs(fault.amount) * fault.lasts.milliseconds() / 1'000'000;
    }
  }
  const std::int64_t right = HostClock().read(at).wall.milliseconds;
  return {{right + behind - drifted}, {right + ahead + drifted}};
}

const BucketProperties& ClusterProbe::bucket_of(const SimKey& key) const {
  return placed().properties_of(key.bucket);
}

bool ClusterProbe::was_resized(const Bytes& bucket) const {
  // Layouts that move no slot are not recorded, so the plan says whether R and W may change.
  if (std::ranges::any_of(plan_.layout_changes, &PlannedChange::is_quorum_step)) return true;
  const int n = simulation_.layout().properties_of(bucket).n;
  const auto& placements = simulation_.placements();
  return std::any_of(placements.begin(), placements.end(), [&](const auto& placement) {
    return placement.layout.properties_of(bucket).n != n || placement.layout.copies_of(bucket) != n;
  });
}

std::shared_ptr<const Ring> ClusterProbe::known_ring_of(const Layout& layout) const {
  for (const auto& [known, ring] : simulation_.placements()) {
    if (has_same_places(layout, known)) return ring;
  }
  return nullptr;
}

std::vector<NodeId> ClusterProbe::owners_of(const SimKey& key) const {
  return simulation_.ring().preference_list(key.slot(), bucket_of(key).n);
}

bool ClusterProbe::owns_now(const NodeId& node, const SimKey& key) const {
  const Slot slot = key.slot();
  return simulation_.ring().owns(node, slot, placed().copies_of(key.bucket));
}

int ClusterProbe::whole_owner(const NodeId& owner) const {
  const int node = simulation_.host_of(owner);
  // A wiped node has a new id and is no longer an owner.
  const bool is_there =
      node >= 0 && simulation_.node(node).is_running() && simulation_.node(node).id() == owner;
  return is_there && !simulation_.node(node).core().is_recovering() ? node : -1;
}

Duration ClusterProbe::timeout_of(const Started& started) const {
  const Duration own = started.planned.timeout;
  return own > Duration{} ? own : plan_.simulation.client.timeout;
}

QuorumSize ClusterProbe::size_of(const Started& started) const {
  const PlannedOperation& planned = started.planned;
  const BucketProperties& bucket = bucket_of(started.key);
  const QuorumSize by_default = planned.kind == PlannedKind::get ? bucket.r : bucket.w;
  return planned.quorum.is_default() ? by_default : planned.quorum;
}

int ClusterProbe::quorum_of(const Started& started) const {
  const QuorumSize size = size_of(started);
  const int n = bucket_of(started.key).n;
  return size.is_by_datacenter() ? 0 : size.resolve(n).value_or(n);
}

Datacenters ClusterProbe::datacenters_of(const Started& started,
                                         std::span<const NodeId> nodes) const {
  const QuorumSize size = size_of(started);
  Datacenters found;
  if (size == QuorumSize::each_majority()) {
    for (int i = 0; i < plan_.datacenter_count; ++i) found.insert(i);
  }
  if (size != QuorumSize::local_majority() || nodes.empty()) return found;
  const auto datacenter_of = [&](const NodeId& node) {
    return simulation_.host_of(node) % plan_.datacenter_count;
  };
  const int here = datacenter_of(nodes.front());
  const auto is_here = [&](const NodeId& node) { return datacenter_of(node) == here; };
  // A coordinator that is not an owner counts owners in all datacenters.
  const std::vector<NodeId> owners = owners_of(started.key);
  const auto needed = std::count_if(owners.begin(), owners.end(), is_here) / 2 + 1;
  if (std::count_if(nodes.begin(), nodes.end(), is_here) >= needed) found.insert(here);
  return found;
}

MemoryStore ClusterProbe::disk_of(int node) const {
  const SimDisk& disk = simulation_.node(node).disk();
  return plan_.simulation.sync_before_effects ? disk.durable() : disk.written();
}

const Bytes* ClusterProbe::record_of(int node, Space space, const Bytes& key) const {
  const SimDisk& disk = simulation_.node(node).disk();
  if (plan_.simulation.sync_before_effects) return disk.durable_record(space, key);
  const auto& records = disk.written().written(space);
  const auto at = records.find(key);
  return at != records.end() ? &at->second : nullptr;
}

std::optional<Object> ClusterProbe::copy_of(int node, const SimKey& key) const {
  const Bytes store_key = object_key({key.bucket, key.name});
  if (simulation_.node(node).disk().is_damaged(store_key)) return std::nullopt;
  const Bytes* record = record_of(node, Space::objects, store_key);
  if (record == nullptr) return Object(bucket_of(key).kind);
  auto object = decode_object(*record);
  return object ? std::optional(std::move(*object)) : std::nullopt;
}

Object ClusterProbe::hint_of(int node, const NodeId& owner, const SimKey& key) const {
  const Bytes store_key = hint_key(owner, object_key({key.bucket, key.name}));
  const Bytes* record = record_of(node, Space::hints, store_key);
  Object nothing(bucket_of(key).kind);
  if (record == nullptr) return nothing;
  const auto encoded = object_of_hint(*record);
  if (!encoded || encoded->empty()) return nothing;
  auto object = decode_object(*encoded);
  if (!object) return nothing;
  return std::move(*object);
}

Object ClusterProbe::joined(const SimKey& key) const {
  Object joined(bucket_of(key).kind);
  for (int node = 0; node < simulation_.node_count(); ++node) {
    if (const auto copy = copy_of(node, key)) joined.join(*copy);
    // Includes hints for nodes that no longer own the key.
    for (const Member& member : simulation_.layout().members) {
      joined.join(hint_of(node, member.id, key));
    }
  }
  return joined;
}

std::optional<Object> ClusterProbe::common_copy(const SimKey& key) const {
  std::optional<Object> common;
  for (const NodeId& owner : owners_of(key)) {
    const int node = simulation_.host_of(owner);
    auto copy = node < 0 ? std::nullopt : copy_of(node, key);
    if (!copy || (common && *copy != *common)) return std::nullopt;
    common = std::move(copy);
  }
  return common;
}

bool ClusterProbe::do_owners_agree(const SimKey& key, std::optional<WallTime> wall) const {
  std::optional<Object> first;
  for (const NodeId& owner : owners_of(key)) {
    const int node = simulation_.host_of(owner);
    // A wiped node has a new id and is no longer an owner.
    const bool is_there =
        node >= 0 && simulation_.node(node).is_running() && simulation_.node(node).id() == owner;
    // A node cannot repair what it cannot read.
    if (!is_there || simulation_.node(node).disk().has_damaged_files()) continue;
    // Reads do not count a slot that holds a corrupt object which no owner can replace.
    if (has_lasting_damage() && is_behind_damage(node, key)) continue;
    // Recovery ends eventually (I15), but may take long on slow links.
    if (simulation_.node(node).core().is_recovering()) continue;
    auto copy = copy_of(node, key);
    if (!copy) continue;  // undetected corruption
    if (!plan().simulation.protocol.anti_entropy.is_on && !traits_of(copy->kind()).has_entries) {
      copy->expire(wall.value_or(WallTime{}));
      // A client that compares the replicas itself gets no marker from the previous release.
      if (!plan().simulation.wire_versions.empty()) {
        copy = decode_object(for_previous_release(encode_object(*copy))).value();
      }
    }
    if (!first) {
      first = std::move(copy);
    } else if (*copy != *first) {
      return false;
    }
  }
  return true;
}

Context ClusterProbe::forgotten_on_disks(const SimKey& key) const {
  const Bytes cell = forgotten_key({key.bucket, key.name});
  Context forgotten;
  const auto add = [&](const Bytes& record) {
    ByteReader in(record);
    forgotten.join(decode_context(in));
  };
  for (int node = 0; node < simulation_.node_count(); ++node) {
    if (const Bytes* record = record_of(node, Space::node_state, cell)) add(*record);
    for (const auto& lost : simulation_.node(node).disk().lost_node_states()) {
      if (const auto at = lost.find(cell); at != lost.end()) add(at->second);
    }
  }
  return forgotten;
}

bool ClusterProbe::has_lasting_damage() const {
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const SimDisk& disk = simulation_.node(node).disk();
    if (disk.has_damaged_files()) return true;
    if (plan_.exceeds_loss_budget && disk.has_known_damage()) return true;
  }
  return false;
}

bool ClusterProbe::is_behind_damage(int node, const SimKey& key) const {
  const std::set<Bytes>& damage = simulation_.node(node).disk().known_damage();
  return std::any_of(damage.begin(), damage.end(), [&](const Bytes& damaged) {
    return slot_of_place(damaged) == to_number(key.slot());
  });
}

bool ClusterProbe::has_other_copy(const SimKey& key, int node) const {
  return std::ranges::any_of(owners_of(key), [&](const NodeId& owner) {
    const int other = whole_owner(owner);
    const auto copy = other < 0 || other == node ? std::nullopt : copy_of(other, key);
    return copy && !copy->is_absent();
  });
}

bool ClusterProbe::is_only_copy_corrupt(const SimKey& key) const {
  return std::ranges::any_of(owners_of(key), [&](const NodeId& owner) {
    const int node = whole_owner(owner);
    return node >= 0 && !copy_of(node, key) && !has_other_copy(key, node);
  });
}

}  // namespace dynakv::checks
