#include "dynakv/protocol/repair/anti_entropy.h"

#include <algorithm>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv {
namespace {

constexpr TimerId kAntiEntropyTimer{TimerKind::anti_entropy, 0};
constexpr TimerId kGrowthTimer{TimerKind::anti_entropy, 1};
/// Nothing waits for larger trees: while clients use the node, pauses are so many times as long.
constexpr int kGrowthPauseWhileBusy = 16;
/// Of the objects that one step reads for the trees, so that large ones do not delay requests.
constexpr std::size_t kTreeScanBytes = 1u << 20;
constexpr TokenRange kWholeRing{};
/// The ring is compared by 128 groups of 128 slots.
constexpr int kGroupBits = kSlotBits / 2;
/// A leaf that never stands still is repaired after so many times the usual wait.
constexpr int kPatienceWithChange = 8;
/// Writes in flight make a busy leaf differ at all times. Its next walk waits this long for each
/// object of the last one.
constexpr Duration kWalkDelayPerObject = milliseconds(1);

/// Writes take longer to reach another datacenter, and owners there should repair each other first.
constexpr int kDistantConfirmFactor = 3;

/// The size and digest of a part of a large leaf.
struct PartSize {
  /// A part is only read, not sent, so it may be larger than a page.
  static constexpr std::size_t kPagesPerPart = 4;

  std::size_t count = 0;
  std::size_t bytes = 0;
  std::uint64_t digest = 0;

  void add(const MerkleTrees::Visited& object) {
    ++count;
    bytes += object.object.size();
    digest ^= hash64_of_pair(object.mark.key, object.mark.state);
  }
  bool fills(std::size_t parts, const AntiEntropyOptions& options) const {
    return count >= parts * options.object_count ||
           bytes >= parts * kPagesPerPart * options.page_bytes;
  }
};

/// A range that a node may ask for.
bool is_sound(const RangeParts& parts) {
  const int depth = parts.range.depth();
  return parts.range.number != 0 && parts.bits <= kLeafBitsMax &&
         parts.digests.size() == std::size_t{1} << parts.bits &&
         (depth >= kSlotBits ? depth + parts.bits <= kSlotBits + kLeafBitsMax
                             : depth + parts.bits <= kSlotBits);
}

}  // namespace

MachineInputs AntiEntropy::inputs() const {
  return {.timers = {TimerKind::anti_entropy},
          .waiter = Waiter::anti_entropy,
          .requests = {kKindOf<TreeRequest>, kKindOf<LeafRequest>}};
}

void AntiEntropy::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void AntiEntropy::add_to(Counters& counters) const {
  counters["anti_entropy_comparisons"] += compared_count_;
  counters["anti_entropy_received"] += received_count_;
  counters["anti_entropy_sent"] += sent_count_;
  counters["merkle_trees_corrected"] += wrong_tree_count_;
}

Status AntiEntropy::start(Now now, Outbox& out) {
  begin(now, out);
  return {};
}

bool AntiEntropy::begins_with(const NodeId& other) const {
  const NodeId& self = identity_.id();
  const bool is_odd = (hash64_of_pair(self.low ^ other.low, self.high ^ other.high) & 1) != 0;
  return (self < other) == is_odd;
}

void AntiEntropy::begin(Now now, Outbox& out) {
  if (!view_.has_layout() || !options_.is_on) return;
  visit_.reset();
  neighbours_.clear();
  sharing_ = view_.ring().sharing_with(identity_.id(), view_.layout().copies_max());
  for (const NodeId& other : sharing_) {
    if (begins_with(other)) neighbours_[other];
  }
  if (sharing_.empty()) return;
  trees_.begin_reading();
  out.set_timer(kAntiEntropyTimer, now.steady + options_.scan_pause);
}

std::optional<Duration> AntiEntropy::equal_ago(Now now, const NodeId& other) const {
  const bool shares = std::binary_search(sharing_.begin(), sharing_.end(), other);
  if (options_.is_on && !shares) return Duration{};
  const auto at = equal_at_.find(other);
  return at == equal_at_.end() ? std::nullopt : std::optional(now.steady - at->second);
}

bool AntiEntropy::may_take_part(Now now) const {
  const IncompleteSlots& incomplete = identity_.incomplete();
  const bool is_recovering =
      identity_.is_recovering() && now.steady - incomplete.progress_at() < options_.patience;
  return options_.is_on && trees_.is_complete() && !is_recovering;
}

void AntiEntropy::handle_peer_up(Now now, const Hello& hello, Outbox&) {
  // It was away, so it is visited first.
  const auto at = neighbours_.find(hello.sender);
  if (at == neighbours_.end()) return;
  // Over a long link, hints get a head start.
  at->second.due = view_.is_distant(at->first) ? now.steady + options_.confirm_after : Instant{};
}

void AntiEntropy::handle_peer_down(Now now, const NodeId& peer, Outbox&) {
  if (visit_ && visit_->to == peer) end_visit(now, {});
  // It may have died in the middle of writes, which others have and others lack.
  for (auto& [id, neighbour] : neighbours_) neighbour.due = std::min(neighbour.due, now.steady);
}

void AntiEntropy::grow_trees(Now now, Outbox& out) {
  // Verification sets no timer of its own, so it advances once per comparison interval.
  if (!trees_.can_grow() && !trees_.can_verify()) return;
  if (const auto wrong = trees_.grow_some({options_.scan_count, kTreeScanBytes})) {
    ++wrong_tree_count_;
    objects_.census().recount(*wrong);
  }
  if (!trees_.can_grow()) return;
  const int factor = foreground_.is_busy(now.steady) ? kGrowthPauseWhileBusy : 1;
  out.set_timer(kGrowthTimer, now.steady + options_.scan_pause * factor);
}

void AntiEntropy::handle_timer(Now now, TimerId timer, Outbox& out) {
  grow_trees(now, out);
  if (timer == kGrowthTimer) return;
  if (!trees_.is_complete()) {
    const auto damaged = trees_.read_some({options_.scan_count, kTreeScanBytes});
    if (damaged) objects_.note_damage(*damaged);
  }
  const bool is_reading = !trees_.is_complete();
  out.set_timer(kAntiEntropyTimer,
                now.steady + (is_reading ? options_.scan_pause : options_.interval));
  give_up_silent_visit(now);
  if (!visit_ && may_take_part(now)) visit_next(now, out);
}

void AntiEntropy::give_up_silent_visit(Now now) {
  if (!visit_) return;
  PageTimeout& timeout = neighbours_[visit_->to].timeout;
  if (!timeout.is_extended()) timeout = {options_.patience, options_.patience_max};
  if (!timeout.has_expired(now.steady, visit_->heard_at, view_, visit_->to)) return;
  timeout.extend();
  end_visit(now, {});
}

void AntiEntropy::visit_next(Now now, Outbox& out) {
  auto next = neighbours_.end();
  for (auto at = neighbours_.begin(); at != neighbours_.end(); ++at) {
    if (at->second.due > now.steady || !view_.is_usable(at->first)) continue;
    if (spares_link(now, at->first)) continue;
    if (next == neighbours_.end() || at->second.due < next->second.due) next = at;
  }
  if (next == neighbours_.end()) return;
  ++compared_count_;
  visit_ = Visit{.to = next->first};
  const auto& differences = next->second.differences;
  if (differences.empty()) return compare(now, Stage::groups, {kWholeRing}, out);
  std::vector<TokenRange> leaves;
  for (const auto& [leaf, difference] : differences) leaves.push_back(leaf);
  compare(now, Stage::leaves, leaves, out);
}

void AntiEntropy::end_visit(Now now, Duration pause) {
  if (visit_->has_met_full_disk) pause = std::max(pause, options_.full_disk_interval);
  const auto at = neighbours_.find(visit_->to);
  if (at != neighbours_.end()) at->second.due = now.steady + pause;
  visit_.reset();
}

void AntiEntropy::compare(Now now, Stage stage, const std::vector<TokenRange>& ranges,
                          Outbox& out) {
  const SharedObjects shared = shared_with(visit_->to);
  TreeRequest request{view_.stamp(), {}};
  for (const TokenRange range : ranges) {
    const TokenRange known = trees_.no_finer_than_leaves(range, shared);
    RangeParts parts{known, kGroupBits, {}};
    if (stage == Stage::leaves) {
      const bool is_slot = known.depth() == kSlotBits;
      const int bits = is_slot ? trees_.leaf_bits(slot_of(known.first()), shared) : 0;
      parts.bits = static_cast<std::uint8_t>(bits);
    }
    for (std::uint32_t i = 0; i < std::uint32_t{1} << parts.bits; ++i) {
      parts.digests.push_back(trees_.digest_of(known.part(parts.bits, i), shared).low);
    }
    request.ranges.push_back(std::move(parts));
  }
  visit_->stage = stage;
  visit_->heard_at = now.steady;
  visit_->asked = ids_.next(identity_.progress());
  out.send(visit_->to, visit_->asked, std::move(request));
}

void AntiEntropy::handle_message(Now now, const Origin& from, const TreeRequest& request,
                                 Outbox& out) {
  if (!may_take_part(now)) {
    return out.answer(from,
                      ReplicaError{{ErrorCode::not_ready, "the Merkle trees are not loaded yet"}});
  }
  if (spares_link(now, from.node)) {
    return out.answer(from,
                      ReplicaError{{ErrorCode::not_ready, "repair over this link is paused"}});
  }
  const SharedObjects shared = shared_with(from.node);
  TreeReply reply;
  bool is_whole_ring = false;
  for (const RangeParts& parts : request.ranges) {
    if (!is_sound(parts)) {
      return out.answer(from, ReplicaError{{ErrorCode::protocol, "invalid token range"}});
    }
    is_whole_ring = is_whole_ring || parts.range == kWholeRing;
    add_differing(parts, shared, reply);
  }
  if (is_whole_ring && reply.differing.empty()) equal_at_[from.node] = now.steady;
  out.answer(from, std::move(reply));
}

void AntiEntropy::add_differing(const RangeParts& parts, const SharedObjects& shared,
                                TreeReply& reply) const {
  const TokenRange smallest = parts.range.part(parts.bits, 0);
  const TokenRange known = trees_.no_finer_than_leaves(smallest, shared);
  const int coarser = smallest.depth() - known.depth();
  if (coarser > parts.bits) {
    // A part of one of this node's leaves: only the objects can tell.
    reply.differing.push_back({parts.range, 0});
    return;
  }
  for (std::uint32_t i = 0; i < parts.digests.size() >> coarser; ++i) {
    const TokenRange part = parts.range.part(parts.bits - coarser, i);
    std::uint64_t theirs = 0;
    for (std::uint32_t j = 0; j < std::uint32_t{1} << coarser; ++j) {
      theirs ^= parts.digests[(i << coarser) + j];
    }
    const std::uint64_t mine = trees_.digest_of(part, shared).low;
    if (mine != theirs) reply.differing.push_back({part, mine});
  }
}

AntiEntropy::Visit* AntiEntropy::visit_for(const Origin& from) {
  const bool is_awaited = visit_ && visit_->to == from.node && from.request != RequestId{} &&
                          (visit_->asked == from.request || visit_->pushed.contains(from.request));
  return is_awaited ? &*visit_ : nullptr;
}

void AntiEntropy::handle_message(Now now, const Origin& from, const TreeReply& reply, Outbox& out) {
  Visit* visit = visit_for(from);
  if (visit == nullptr || visit->asked != from.request || visit->stage == Stage::objects) return;
  visit->asked = {};
  if (reply.differing.empty()) {
    // What was written here since it asked has not been compared.
    if (visit->stage == Stage::groups) equal_at_[from.node] = visit->heard_at;
    neighbours_[from.node].differences.clear();
    if (visit->stage == Stage::groups) neighbours_[from.node].walked.clear();
    return end_visit(now, options_.interval);
  }
  if (visit->stage == Stage::leaves) {
    visit->leaves = confirmed(now, reply.differing);
    if (visit->leaves.empty()) return end_visit(now, confirm_time());
    return repair(now, out);
  }
  const Stage next = visit->stage == Stage::groups ? Stage::slots : Stage::leaves;
  const int depth = next == Stage::slots ? kGroupBits : kSlotBits;
  std::vector<TokenRange> ranges;
  for (const RangeDigest& differing : reply.differing) {
    if (differing.range.depth() != depth || ranges.size() == options_.leaf_count_max) continue;
    ranges.push_back(differing.range);
  }
  compare(now, next, ranges, out);
}

Duration AntiEntropy::confirm_time() const {
  return options_.confirm_after * (view_.is_distant(visit_->to) ? kDistantConfirmFactor : 1);
}

Duration AntiEntropy::confirm_time(Slot slot) const {
  if (!view_.is_distant(visit_->to)) return confirm_time();
  // Every pair of owners finds the same difference. The first owners of the two datacenters repair
  // it, and the other pairs only what is left afterwards.
  const NodeId& self = identity_.id();
  const std::vector<NodeId> owners = view_.owners(slot, view_.layout().copies_max());
  const auto is_first = [&](const NodeId& node) {
    const auto first = std::ranges::find_if(owners, [&](const NodeId& owner) {
      return view_.share_datacenter(owner, node) && (owner == self || view_.is_usable(owner));
    });
    return first == owners.end() || *first == node;
  };
  return confirm_time() * (is_first(self) && is_first(visit_->to) ? 1 : kDistantConfirmFactor);
}

std::vector<TokenRange> AntiEntropy::confirmed(Now now, const std::vector<RangeDigest>& differing) {
  const SharedObjects shared = shared_with(visit_->to);
  auto& known = neighbours_[visit_->to].differences;
  const auto before = std::exchange(known, {});
  auto& next_walks = neighbours_[visit_->to].next_walks;
  std::erase_if(next_walks, [now](const auto& each) { return each.second <= now.steady; });
  std::vector<TokenRange> standing;
  for (const auto& [range, theirs] : differing) {
    if (range.depth() < kSlotBits || known.size() + standing.size() >= options_.leaf_count_max) {
      continue;
    }
    const TokenRange leaf = trees_.no_finer_than_leaves(range, shared);
    Difference now_found{trees_.digest_of(leaf, shared).low, theirs, now.steady, now.steady};
    if (const auto earlier = before.find(leaf); earlier != before.end()) {
      const Difference& then = earlier->second;
      now_found.first_seen = then.first_seen;
      if (then.mine == now_found.mine && then.theirs == theirs) now_found.since = then.since;
    }
    const bool stands = now.steady - now_found.since >= confirm_time(slot_of(leaf.first())) ||
                        now.steady - now_found.first_seen >= confirm_time() * kPatienceWithChange;
    if (stands) {
      // Either way it leaves the known differences, so that the other leaves get their turn.
      if (now_found.since < now.steady || !next_walks.contains(leaf)) standing.push_back(leaf);
    } else {
      known[leaf] = now_found;
    }
  }
  return standing;
}

void AntiEntropy::repair(Now now, Outbox& out) {
  Visit& visit = *visit_;
  visit.names.clear();
  visit.pushed_bytes = 0;
  visit.stage = Stage::objects;
  if (!visit.part.first.empty()) return finish_part(now, out);
  if (!std::exchange(visit.is_unfinished, false)) visit.batch.clear();
  LeafRequest request{view_.stamp(), {}, {}, {}};
  for (const TokenRange leaf : visit.batch) add_leaf(now, leaf, request);
  while (!visit.leaves.empty() && request.objects.size() < options_.object_count) {
    visit.batch.push_back(visit.leaves.back());
    visit.leaves.pop_back();
    add_leaf(now, visit.batch.back(), request);
  }
  if (request.ranges.empty()) return walk_large_leaves(now, out);
  ask(now, std::move(request), out);
}

void AntiEntropy::add_leaf(Now now, TokenRange leaf, LeafRequest& request) {
  Visit& visit = *visit_;
  if (visit.large.contains(leaf)) return;
  const std::size_t count_before = request.objects.size();
  // Only items count: other keys are spread over the leaves by their hashes.
  PartSize items;
  const auto add = [&](const MerkleTrees::Visited& object) {
    visit.names.emplace(object.mark, ObjectName{object.bucket, object.key});
    request.objects.push_back(object.mark);
    if (is_item_keyspace(object.bucket)) items.add(object);
    return !items.fills(1, options_);
  };
  const Status read = trees_.visit(leaf, shared_with(visit.to), add);
  if (read && !items.fills(1, options_)) return request.ranges.push_back(leaf);
  // What cannot be read here must not look as if it were absent.
  request.objects.resize(count_before);
  if (!read) return fetch_unreadable(now, slot_of(leaf.first()));
  visit.large.insert(leaf);
}

void AntiEntropy::ask(Now now, LeafRequest request, Outbox& out) {
  visit_->heard_at = now.steady;
  visit_->asked = ids_.next(identity_.progress());
  out.send(visit_->to, visit_->asked, std::move(request));
}

void AntiEntropy::walk_large_leaves(Now now, Outbox& out) {
  if (visit_->large.empty()) return end_visit(now, options_.interval);
  const TokenRange leaf = *visit_->large.begin();
  const Bytes beginning = begin_of_slot(to_number(slot_of(leaf.first())));
  const auto walked = neighbours_[visit_->to].walked.try_emplace(leaf, beginning).first;
  compare_part(now, walked->second, true, out);
}

void AntiEntropy::finish_part(Now now, Outbox& out) {
  Visit& visit = *visit_;
  if (std::exchange(visit.is_unfinished, false)) {
    return compare_part(now, visit.part.first, false, out);
  }
  const TokenRange leaf = *visit.large.begin();
  auto& walked = neighbours_[visit.to].walked;
  if (visit.part.last.empty()) {
    walked.erase(leaf);
    visit.large.erase(leaf);
  } else {
    walked[leaf] = visit.part.last;
  }
  walk_large_leaves(now, out);
}

void AntiEntropy::compare_part(Now now, Bytes first, bool is_summary, Outbox& out) {
  Visit& visit = *visit_;
  const TokenRange leaf = *visit.large.begin();
  const LeafPart rest{.first = std::move(first)};
  LeafRequest request{view_.stamp(), {leaf}, {}, {.first = rest.first, .is_summary = is_summary}};
  PartSize size;
  const auto add = [&](const MerkleTrees::Visited& object) {
    if (size.fills(1, options_)) {
      request.part.last = object.store_key;
      return false;
    }
    size.add(object);
    if (!is_summary) {
      visit.names.emplace(object.mark, ObjectName{object.bucket, object.key});
      request.objects.push_back(object.mark);
    }
    return true;
  };
  if (!trees_.visit(leaf, shared_with(visit.to), add, rest)) {
    fetch_unreadable(now, slot_of(leaf.first()));
    visit.large.erase(leaf);
    return walk_large_leaves(now, out);
  }
  Instant& next_walk = neighbours_[visit.to].next_walks[leaf];
  const bool is_first_part = rest.first == begin_of_slot(to_number(slot_of(leaf.first())));
  if (is_first_part || next_walk < now.steady) next_walk = now.steady;
  next_walk = next_walk + kWalkDelayPerObject * static_cast<std::int64_t>(size.count);
  request.part.digest = size.digest;
  visit.part = request.part;
  ask(now, std::move(request), out);
}

bool AntiEntropy::has_same_part(const LeafRequest& request, const SharedObjects& shared) const {
  // The sender chose the part by what it holds, and this node may hold far more there.
  PartSize size;
  bool is_larger = false;
  const auto add = [&](const MerkleTrees::Visited& object) {
    is_larger = size.fills(2, options_);
    size.add(object);
    return !is_larger;
  };
  if (request.ranges.size() != 1 || request.ranges.front().depth() < kSlotBits) return false;
  const Status read = trees_.visit(request.ranges.front(), shared, add, request.part);
  return read && !is_larger && size.digest == request.part.digest;
}

void AntiEntropy::fetch_unreadable(Now now, Slot slot) {
  Fetch& last = fetches_.try_emplace(slot, Fetch{now.steady, {}}).first->second;
  if (now.steady - last.at < last.pause) return objects_.note_damage(slot);
  // The first pauses are short, since a hint may soon bring the object to another owner.
  last = {now.steady, std::clamp(last.pause * 2, options_.fetch_pause / 8, options_.fetch_pause)};
  objects_.lose(slot);
}

void AntiEntropy::handle_message(Now now, const Origin& from, const LeafRequest& request,
                                 Outbox& out) {
  const SharedObjects shared = shared_with(from.node);
  if (request.part.is_summary) {
    return out.answer(from, LeafPage{.is_cut = !has_same_part(request, shared)});
  }
  std::set<ObjectMark> theirs(request.objects.begin(), request.objects.end());
  LeafPage page;
  page.reap_epoch = fence_.epoch();
  std::size_t bytes = 0;
  for (const TokenRange range : request.ranges) {
    if (range.depth() < kSlotBits) {
      return out.answer(from, ReplicaError{{ErrorCode::protocol, "invalid token range"}});
    }
    if (page.is_cut) break;
    const auto compare_object = [&](const MerkleTrees::Visited& object) {
      if (theirs.erase(object.mark) != 0) return true;
      page.is_cut = bytes >= options_.page_bytes;
      if (page.is_cut) return false;
      bytes += object.key.size() + object.object.size();
      page.records.push_back({Bytes(object.bucket), Bytes(object.key), Bytes(object.object)});
      return true;
    };
    if (trees_.visit(range, shared, compare_object, request.part)) continue;
    page.unreadable.push_back(range);
    fetch_unreadable(now, slot_of(range.first()));
  }
  if (!page.is_cut) page.wanted.assign(theirs.begin(), theirs.end());
  sent_count_ += page.records.size();
  out.answer(from, std::move(page));
}

void AntiEntropy::handle_message(Now now, const Origin& from, const LeafPage& page, Outbox& out) {
  Visit* visit = visit_for(from);
  if (visit == nullptr || visit->asked != from.request || visit->stage != Stage::objects) return;
  visit->asked = {};
  visit->is_unfinished = page.is_cut;
  std::set<ObjectName> received;
  for (const RecoveryRecord& record : page.records) {
    const ObjectKind kind = view_.layout().properties_of(record.bucket).kind;
    const KeyRef key(record.bucket, record.key);
    const bool may_come = fence_.admits(key, record.object, page.reap_epoch);
    if (!may_come || !objects_.merge(key, kind, record.object)) {
      // The local object is still pushed below. A stale peer blocks every reap round of the key,
      // and frequent rounds could otherwise block its repair indefinitely.
      visit->is_refused = true;
      visit->has_met_full_disk = visit->has_met_full_disk || is_full(objects_.store());
      continue;
    }
    received.insert({record.bucket, record.key});
    ++received_count_;
    auto joined = objects_.load_encoded(key);
    const bool is_more = joined && *joined != record.object;
    sometimes(Sometimes::anti_entropy_joined, is_more);
    if (is_more) push({record.bucket, record.key}, std::move(*joined), out);
  }
  for (const ObjectMark& mark : page.wanted) {
    const auto name = visit->names.find(mark);
    if (name == visit->names.end() || received.contains(name->second)) continue;
    const KeyRef key(name->second.first, name->second.second);
    const bool may_be_there =
        std::any_of(page.unreadable.begin(), page.unreadable.end(),
                    [&key](const TokenRange& range) { return range.contains(key.token); });
    if (may_be_there) continue;
    auto object = objects_.load_encoded(key);
    if (object && !object->empty()) push(name->second, std::move(*object), out);
  }
  sometimes(Sometimes::anti_entropy_repaired, !page.records.empty() || !visit->pushed.empty());
  note_pushed(now, out);
}

void AntiEntropy::push(const ObjectName& name, Bytes object, Outbox& out) {
  Visit& visit = *visit_;
  if (visit.pushed_bytes >= options_.page_bytes) {
    visit.is_unfinished = true;
    return;
  }
  visit.pushed_bytes += object.size();
  ++sent_count_;
  const RequestId id = ids_.next(identity_.progress());
  visit.pushed.insert(id);
  out.send(
      visit.to, id,
      ReplicaPut{
          {name.first, name.second, view_.stamp()}, std::move(object), {}, identity_.progress()});
}

void AntiEntropy::note_pushed(Now now, Outbox& out) {
  visit_->heard_at = now.steady;
  if (!visit_->pushed.empty()) return;
  // What was refused once would be refused again: the rest of the leaves goes on without it.
  if (std::exchange(visit_->is_refused, false)) visit_->is_unfinished = false;
  repair(now, out);
}

void AntiEntropy::handle_message(Now now, const Origin& from, const ReplicaPutReply&, Outbox& out) {
  Visit* visit = visit_for(from);
  if (visit != nullptr && visit->pushed.erase(from.request) != 0) note_pushed(now, out);
}

void AntiEntropy::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                 Outbox& out) {
  Visit* visit = visit_for(from);
  if (visit == nullptr) return;
  if (visit->pushed.erase(from.request) == 0) return end_visit(now, options_.confirm_after);
  visit->is_refused = true;
  visit->has_met_full_disk = visit->has_met_full_disk || error.error.code == ErrorCode::disk_full;
  note_pushed(now, out);
}

}  // namespace dynakv
