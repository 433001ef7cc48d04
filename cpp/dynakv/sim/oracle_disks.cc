// What an Oracle finds on the disks.
#include <algorithm>

#include "dynakv/domain/object_format.h"
#include "dynakv/protocol/hint_table.h"
#include "dynakv/protocol/reap_fence.h"
#include "dynakv/protocol/store_keys.h"
#include "dynakv/sim/oracle.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {
namespace {

/// Longer than any request's time and any pause of a plan together.
constexpr Duration kSettledAfter = seconds(30);
/// More than a plan can damage, and far fewer than a node doubts that has lost its past.
constexpr std::size_t kDamagedSlotsMax = 1000;

}  // namespace

MemoryStore Oracle::disk_of(int node) const {
  const SimDisk& disk = simulation_.node(node).disk();
  return plan_.simulation.sync_before_effects ? disk.durable() : disk.written();
}

const Bytes* Oracle::record_of(int node, Space space, const Bytes& key) const {
  const SimDisk& disk = simulation_.node(node).disk();
  if (plan_.simulation.sync_before_effects) return disk.durable_record(space, key);
  const auto& records = disk.written().written(space);
  const auto at = records.find(key);
  return at != records.end() ? &at->second : nullptr;
}

std::optional<Object> Oracle::copy_of(int node, const SimKey& key) const {
  const Bytes store_key = object_key({key.bucket, key.name});
  if (simulation_.node(node).disk().is_damaged(store_key)) return std::nullopt;
  const Bytes* record = record_of(node, Space::objects, store_key);
  if (record == nullptr) return Object(bucket_of(key).kind);
  auto object = decode_object(*record);
  return object ? std::optional(std::move(*object)) : std::nullopt;
}

Object Oracle::hint_of(int node, const NodeId& owner, const SimKey& key) const {
  const Bytes store_key = hint_key(owner, object_key({key.bucket, key.name}));
  const Bytes* record = record_of(node, Space::hints, store_key);
  const Object nothing(bucket_of(key).kind);
  if (record == nullptr) return nothing;
  const auto encoded = object_of_hint(*record);
  if (!encoded || encoded->empty()) return nothing;
  auto object = decode_object(*encoded);
  return object ? std::move(*object) : nothing;
}

bool Oracle::has_seen(const SimKey& key, const Object& object, const Context& events) const {
  Context known = histories_.at(key).forgotten;
  known.join(object.context());
  if (known.descends(events)) return true;
  known.join(forgotten_on_disks(key));
  return known.descends(events);
}

Context Oracle::forgotten_on_disks(const SimKey& key) const {
  const Bytes cell = forgotten_key({key.bucket, key.name});
  Context forgotten;
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const Bytes* record = record_of(node, Space::node_state, cell);
    if (record == nullptr) continue;
    ByteReader in(*record);
    forgotten.join(decode_context(in));
  }
  return forgotten;
}

std::vector<NodeId> Oracle::owners_of(const SimKey& key) const {
  return simulation_.ring().preference_list(slot_of(token_of_key(key.name)), bucket_of(key).n);
}

Object Oracle::joined(const SimKey& key) const {
  Object joined(bucket_of(key).kind);
  for (int node = 0; node < simulation_.node_count(); ++node) {
    if (const auto copy = copy_of(node, key)) joined.join(*copy);
    // Also those for nodes that do not own the key any more.
    for (const Member& member : simulation_.layout().members) {
      joined.join(hint_of(node, member.id, key));
    }
  }
  return joined;
}

std::optional<Object> Oracle::common_copy(const SimKey& key) const {
  std::optional<Object> common;
  for (const NodeId& owner : owners_of(key)) {
    const int node = simulation_.host_of(owner);
    auto copy = node < 0 ? std::nullopt : copy_of(node, key);
    if (!copy || (common && *copy != *common)) return std::nullopt;
    common = std::move(copy);
  }
  return common;
}

void Oracle::check_disks() {
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const std::string& broken = simulation_.node(node).disk().broken_promise();
    if (!broken.empty()) report("I24", "the store of node " + std::to_string(node) + " " + broken);
  }
  for (const auto& [key, history] : histories_) {
    for (int node = 0; node < simulation_.node_count(); ++node) check_copy(node, key);
  }
}

void Oracle::check_copy(int node, const SimKey& key) {
  const auto copy = copy_of(node, key);
  if (!copy) return;
  const std::string where = "the copy on node " + std::to_string(node);
  check_object_order(key, *copy, where);
  check_holes(key, *copy, where);
}

// I5: what an object's context covers, the object holds or has seen superseded.
void Oracle::check_holes(const SimKey& key, const Object& object, const std::string& where) {
  const History& history = histories_[key];
  const auto& siblings = object.siblings();
  for (const auto& [dot, event] : history.events) {
    if (!event.superseders.empty() || !object.context().covers(dot)) continue;
    const bool held = std::any_of(siblings.begin(), siblings.end(),
                                  [&, d = dot](const Sibling& s) { return s.dot == d; });
    if (!held && !may_be_gone(history, event)) {
      report("I5", where + " covers " + event.value + " of " + key.text() + " (" + to_string(dot) +
                       ") without holding it");
    }
  }
}

void Oracle::process_ended(int node, ProcessEnd how) {
  note_recognised();
  if (how == ProcessEnd::killed) kills_[node].push_back(simulation_.now());
}

bool Oracle::hints_suffice() const {
  const HintOptions usual;
  const HintOptions& hints = plan_.simulation.protocol.hints;
  return lossy_nodes_.empty() && !plan_.has(FaultKind::disk_full) &&
         !plan_.has(FaultKind::no_room) && hints.bytes_max >= usual.bytes_max &&
         hints.age_max >= usual.age_max;
}

bool Oracle::was_killed_after(const Acked& acked) const {
  // The coordinator stays with a write until its deadline, and for as long as it was paused.
  const Instant settled = acked.at + kSettledAfter;
  return std::any_of(acked.coordinators.begin(), acked.coordinators.end(), [&](int node) {
    const auto kills = kills_.find(node);
    return kills != kills_.end() &&
           std::any_of(kills->second.begin(), kills->second.end(),
                       [&](Instant kill) { return kill >= acked.begun && kill < settled; });
  });
}

int Oracle::whole_owner(const NodeId& owner) const {
  const int node = simulation_.host_of(owner);
  // A node that an empty disk made a stranger is no owner any more.
  const bool is_there =
      node >= 0 && simulation_.node(node).is_running() && simulation_.node(node).id() == owner;
  return is_there && !simulation_.node(node).core().is_recovering() ? node : -1;
}

void Oracle::check_settled() {
  is_healed_ = true;
  read_last_.clear();  // from here on, the last reads count
  if (plan_.simulation.protocol.anti_entropy.is_on) {
    // Of a slot with a damaged object, nobody can tell what differs.
    if (has_lasting_damage()) return;
    for (const auto& [key, history] : histories_) check_owners_agree(key, "before any read");
    return;
  }
  // A copy that is handed over goes to W owners, and the comparison brings it to the others.
  if (!hints_suffice() || simulation_.placements().size() > 1) return;
  for (const auto& [key, history] : histories_) {
    for (const NodeId& owner : owners_of(key)) {
      const int node = whole_owner(owner);
      const auto copy = node < 0 ? std::nullopt : copy_of(node, key);
      if (!copy) continue;
      for (const Acked& acked : history.acked) {
        if (has_reached(key, *copy, acked.reached) || was_killed_after(acked)) continue;
        report("I7", "node " + std::to_string(node) + " was never given " +
                         to_string(acked.reached.dot) + " of " + key.text());
        break;
      }
    }
  }
}

bool Oracle::do_owners_agree(const SimKey& key) const {
  std::optional<Object> first;
  for (const NodeId& owner : owners_of(key)) {
    const int node = simulation_.host_of(owner);
    // A node that an empty disk made a stranger is no owner any more.
    const bool is_there =
        node >= 0 && simulation_.node(node).is_running() && simulation_.node(node).id() == owner;
    // Nor can a node change what it cannot read.
    if (!is_there || simulation_.node(node).disk().has_damaged_files()) continue;
    // It gets the rest some time (I15), which may take long on slow links.
    if (simulation_.node(node).core().is_recovering()) continue;
    auto copy = copy_of(node, key);
    if (!copy) continue;  // damaged, and nobody has noticed
    if (!first) {
      first = std::move(copy);
    } else if (*copy != *first) {
      return false;
    }
  }
  return true;
}

bool Oracle::do_all_owners_agree() const {
  return std::all_of(histories_.begin(), histories_.end(),
                     [this](const auto& history) { return do_owners_agree(history.first); });
}

void Oracle::check_owners_agree(const SimKey& key, const std::string& when) {
  if (!do_owners_agree(key)) report("I7", "the owners of " + key.text() + " differ " + when);
}

// I7, I14: who does not own a key any more has given its copy away.
void Oracle::check_no_leftovers() {
  // Coming owners may need a copy that cannot be read, until its node begins anew.
  if (simulation_.placements().size() == 1 || plan_.exceeds_loss_budget || has_lasting_damage()) {
    return;
  }
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const SimNode& at = simulation_.node(node);
    if (!at.is_running() || !at.has_layout() || at.disk().has_damaged_files()) continue;
    if (at.core().layout()->move.stage != MoveStage::settled) {
      report("liveness", at.name() + " still sees slots on the move");
    }
    for (const auto& [key, history] : histories_) {
      const std::vector<NodeId> owners = owners_of(key);
      if (std::find(owners.begin(), owners.end(), at.id()) != owners.end()) continue;
      const auto copy = copy_of(node, key);
      if (copy && !copy->is_absent() && !is_behind_damage(node, key)) {
        report("I7", at.name() + " still keeps a copy of " + key.text() + ", which others own");
      }
    }
  }
}

void Oracle::check_convergence() {
  check_no_leftovers();
  for (const auto& [key, history] : histories_) {
    // Else too few of its owners are left.
    if (read_last_.contains(key)) check_owners_agree(key, "after it was read");
  }
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const SimNode& at = simulation_.node(node);
    // A hint stays when the object for which it stands can be read nowhere any more.
    const bool may_keep_hints = plan_.exceeds_loss_budget && at.disk().has_damage();
    if (!at.is_running() || may_keep_hints) continue;
    const MemoryStore disk = disk_of(node);
    for (const auto& [key, record] : disk.written(Space::hints)) {
      const auto parts = parse_hint_key(key);
      // If another owner had the object, check_damage_healed() would ask for it to be mended.
      const bool is_lost =
          parts && at.disk().known_damage().contains(object_key(KeyRef(parts->bucket, parts->key)));
      const int owner = parts && !is_lost ? simulation_.host_of(parts->owner) : -1;
      if (owner >= 0 && simulation_.node(owner).is_running() &&
          simulation_.node(owner).id() == parts->owner) {
        report("I7", "node " + std::to_string(node) + " still keeps a hint for " +
                         simulation_.node(owner).name());
      }
    }
  }
}

bool Oracle::is_behind_damage(int node, const SimKey& key) const {
  const std::set<Bytes>& damage = simulation_.node(node).disk().known_damage();
  return std::any_of(damage.begin(), damage.end(), [&](const Bytes& damaged) {
    return slot_of_place(damaged) == to_number(slot_of(token_of_key(key.name)));
  });
}

void Oracle::check_reaped() {
  // Owners that stay different, or damaged, or recover for ever, need their tombstones.
  const bool has_proof = plan_.simulation.protocol.anti_entropy.is_on && !has_lasting_damage() &&
                         !plan_.exceeds_loss_budget;
  for (const auto& [key, history] : histories_) {
    if (!has_proof || is_register(key)) continue;
    const std::vector<NodeId> owners = owners_of(key);
    // It must go on to hide the older copy that a former owner may keep.
    bool is_needed = false;
    for (int node = 0; node < simulation_.node_count(); ++node) {
      const NodeId& id = simulation_.node(node).id();
      const bool is_owner = std::find(owners.begin(), owners.end(), id) != owners.end();
      is_needed = is_needed || (!is_owner && is_behind_damage(node, key));
    }
    if (is_needed) continue;
    for (const NodeId& owner : owners) {
      const int node = whole_owner(owner);
      const auto copy = node < 0 ? std::nullopt : copy_of(node, key);
      if (!copy || copy->is_absent() || copy->live_count() > 0) continue;
      report("I2", "node " + std::to_string(node) + " still keeps the tombstone of " + key.text());
    }
  }
}

void Oracle::node_lost_data(int node, FaultKind how) {
  lossy_nodes_.insert(node);
  // A damaged copy answers with an error: it costs answers, not what they say (I20).
  if (how == FaultKind::damage) return;
  // When the disk forgets what a failed sync left behind, no node is told.
  const bool is_told = how != FaultKind::sync_failure;
  losses_[node] = {simulation_.node(node).run(), is_told, std::nullopt};
}

void Oracle::note_recognised() {
  for (auto& [node, loss] : losses_) {
    const SimNode& where = simulation_.node(node);
    if (loss.recognised_at || !loss.can_be_recognised || !where.is_running()) continue;
    // Damage makes a node recover some slots, and says nothing of what the disk has forgotten.
    const Counters counters = where.core().counters();
    const bool knows = counters.at("rollbacks_found") != 0 || counters.at("rejoins") != 0 ||
                       counters.at("slots_to_copy") > kDamagedSlotsMax;
    if (knows && where.run() > loss.run) loss.recognised_at = simulation_.now();
  }
}

bool Oracle::counted_a_forgetful_copy(const Started& started, const GetReply& reply,
                                      bool also_recovered) const {
  return std::any_of(reply.answered.begin(), reply.answered.end(), [&](const NodeId& owner) {
    const auto loss = losses_.find(simulation_.host_of(owner));
    if (loss == losses_.end()) return false;
    const auto& recognised_at = loss->second.recognised_at;
    return also_recovered || !recognised_at || started.at < *recognised_at;
  });
}

bool Oracle::has_lasting_damage() const {
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const SimDisk& disk = simulation_.node(node).disk();
    if (disk.has_damaged_files()) return true;
    if (plan_.exceeds_loss_budget && disk.has_known_damage()) return true;
  }
  return false;
}

bool Oracle::has_other_copy(const SimKey& key, int node) const {
  const std::vector<NodeId> owners = owners_of(key);
  return std::any_of(owners.begin(), owners.end(), [&](const NodeId& owner) {
    const int other = whole_owner(owner);
    const auto copy = other < 0 || other == node ? std::nullopt : copy_of(other, key);
    return copy && !copy->is_absent();
  });
}

// I20: what a node finds to be damaged, it fetches from the other owners, if they have it.
void Oracle::check_damage_healed() {
  if (plan_.exceeds_loss_budget || has_lasting_damage()) return;
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const SimNode& at = simulation_.node(node);
    if (!at.is_running()) continue;
    for (const Bytes& damaged : at.disk().known_damage()) {
      const auto parts = parse_object_key(damaged);
      const SimKey key{Bytes(parts->key), Bytes(parts->bucket)};
      // What it does not own any more, nobody reads there.
      if (!owns_now(at.id(), key)) continue;
      if (has_other_copy(key, node)) report("I20", at.name() + " still cannot read " + key.text());
    }
  }
}

// I15: long after the last fault, nodes that forgot have recovered, and wiped nodes are back. Both
// need other nodes that did not lose everything too: a majority to give a name back, and copies to
// pull from.
void Oracle::check_recovered() {
  if (plan_.exceeds_loss_budget) return;
  for (int i = 0; i < simulation_.node_count(); ++i) {
    const SimNode& node = simulation_.node(i);
    if (!node.is_running()) {
      // A store whose own records are damaged does not open.
      if (!node.disk().has_damaged_files()) report("I15", node.name() + " does not run");
      continue;
    }
    if (!node.has_layout()) report("I15", node.name() + " has not come back into the cluster");
    // Damage in files is met again and again, and each time the slot is fetched anew.
    const bool may_recover = node.disk().has_damaged_files() ||
                             (simulation_.placements().size() > 1 && has_lasting_damage());
    if (node.core().is_recovering() && !may_recover) {
      report("I15", node.name() + " has not recovered");
    }
  }
}

void Oracle::check_end() {
  check_recovered();
  check_damage_healed();
  if (!pending_.empty()) {
    report("liveness", std::to_string(pending_.size()) + " operations never ended");
  }
  check_disks();
  for (const auto& [key, history] : histories_) {
    if (!history.acked.empty()) check_key_at_end(key);
  }
  note_points_at_end();
}

void Oracle::note_points_at_end() const {
  for (const auto& [name, bucket] : placed().buckets) {
    const int before = simulation_.layout().properties_of(name).n;
    const bool has_keys = std::ranges::any_of(histories_, [&wanted = name](const auto& key) {
      return key.first.bucket == wanted && !key.second.acked.empty();
    });
    sometimes(SimSometimes::bucket_got_more_copies, has_keys && bucket.n > before);
    sometimes(SimSometimes::bucket_got_fewer_copies, has_keys && bucket.n < before);
  }
  for (const auto& [value, write] : writes_) {
    sometimes(SimSometimes::write_has_two_dots, write.dots.size() > 1);
    sometimes(SimSometimes::unknown_put_invisible,
              write.outcome == Outcome::in_doubt && !is_remove(write.kind) && write.dots.empty());
  }
}

// I1 and I2: what was acknowledged is there until a writer who had seen it superseded it.
void Oracle::check_key_at_end(const SimKey& key) {
  const Object object = joined(key);
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const auto copy = copy_of(node, key);
    sometimes(SimSometimes::copies_differ_at_end, copy && !copy->is_absent() && *copy != object);
  }
  check_not_back(key, object, simulation_.now(), "the disks");
  const History& history = histories_.at(key);
  for (const Acked& acked : history.acked) {
    if (plan_.exceeds_loss_budget) {
      sometimes(SimSometimes::acked_write_lost, !has_reached(key, object, acked.reached));
      continue;
    }
    const auto& siblings = object.siblings();
    if (const Sibling* back = acked.reached.find_gone(object)) {
      report("I2", back->payload.value + " of " + key.text() + " is back after its delete");
      continue;
    }
    const Dot& dot = acked.reached.dot;
    if (!has_reached(key, object, acked.reached)) {
      report("I1", "the copies of " + key.text() + " together have forgotten " + to_string(dot));
      continue;
    }
    if (is_register(key) || dot.counter == 0) continue;
    const bool held = std::ranges::find(siblings, dot, &Sibling::dot) != siblings.end();
    const Event& event = history.events.at(dot);
    if (!held && !may_be_gone(history, event)) {
      report("I1", "the acknowledged " + event.value + " of " + key.text() + " is lost");
    }
  }
}

}  // namespace dynakv
