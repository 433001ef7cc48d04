#include "dynakv/protocol/repair/recovery.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {
namespace {

constexpr TimerId kRecoveryTimer{TimerKind::recovery, 0};
/// A shorter round trip may be the source's own work, which further requests would only increase.
constexpr Duration kLongRoundTrip = milliseconds(20);
constexpr std::size_t kRecoveryLanesMax = 32;
constexpr std::size_t kRecoveryWindowMax = 8u << 20;
/// Between two steps that merge records of one page.
constexpr Duration kMergePause = milliseconds(1);
/// Timers of a source: more than a page has records.
constexpr int kTimerBits = 32;

}  // namespace

MachineInputs Recovery::inputs() const {
  return {.timers = {TimerKind::recovery}, .waiter = Waiter::recovery};
}

Status Recovery::start(Now now, Outbox& out) {
  begin(now, out);
  return {};
}

void Recovery::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void Recovery::add_to(Counters& counters) const {
  counters["recovered_records"] += recovered_count_;
  counters["recoveries"] += completed_count_;
  counters["slots_to_copy"] += identity_.incomplete().slots().count();
}

void Recovery::begin(Now now, Outbox& out) {
  if (!identity_.is_amnesic() || !view_.has_layout()) return;
  begun_at_ = nearby_progress_at_ = now.steady;
  identity_.incomplete().note_progress(now.steady);
  find_sources();
  arm(now, out);
  // Slots that the node does not own, or owns alone.
  finish(now, identity_.incomplete().slots(), out);
  fill(now, out);
}

void Recovery::find_sources() {
  sources_.clear();
  const Ring& ring = view_.ring();
  const int n = view_.layout().copies_max();
  std::vector<SlotSet> owned(ring.member_count());
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (const auto member : ring.owners(static_cast<Slot>(slot), n)) owned[member].set(slot);
    for (const auto member : ring.others(static_cast<Slot>(slot), n)) owned[member].set(slot);
  }
  for (const NodeId& id : ring.sharing_with(identity_.id(), n)) {
    Source& source = sources_[id];
    source.timers = std::uint64_t{sources_.size()} << kTimerBits;
    source.not_before = rest_until_;
    source.timeout = {options_.page_timeout, options_.patience_max};
    source.is_nearby = !view_.is_distant(id);
    source.owned = owned[*ring.index_of(id)];
  }
}

SlotSet Recovery::unreadable_slots() const {
  const SlotSet slots = identity_.incomplete().lacking();
  if (!view_.has_layout()) return slots;
  SlotSet unreadable;
  const auto self = view_.ring().index_of(identity_.id());
  if (!self) return unreadable;
  const auto n = static_cast<std::size_t>(view_.layout().copies_max());
  for (std::uint32_t slot = next_slot(slots, 0); slot < kSlotCount;
       slot = next_slot(slots, slot + 1)) {
    const auto walk = view_.ring().walk(static_cast<Slot>(slot));
    const auto owners = walk.first(std::min(n, walk.size()));
    unreadable.set(slot, std::find(owners.begin(), owners.end(), *self) != owners.end());
  }
  return unreadable;
}

void Recovery::forget_lost() {
  const SlotSet lost = identity_.incomplete().take_lost();
  for (auto& [id, source] : sources_) {
    for (Lane& lane : source.lanes) {
      lane.question.lost |= lost;
      lane.is_part_merged = false;
    }
    for (Arrived& arrived : source.arrived) arrived.question.lost |= lost;
    source.merged &= ~lost;
    source.whole &= ~lost;
  }
}

void Recovery::arm(Now now, Outbox& out) {
  out.set_timer(kRecoveryTimer, now.steady + options_.retry_pause);
}

SlotSet Recovery::wanted_of(const Source& source) const {
  const SlotSet incomplete = identity_.incomplete().slots() & source.owned;
  const SlotSet unmerged = incomplete & ~source.merged;
  return unmerged.any() || source.is_spoilt ? unmerged : incomplete & ~source.whole;
}

SlotSet Recovery::finished_nearby(Now now) const {
  SlotSet finished = ~SlotSet();
  // Nearby owners that make no progress hold up nothing.
  if (now.steady - nearby_progress_at_ >= options_.page_timeout * 2) return finished;
  const bool may_connect = now.steady - begun_at_ < options_.page_timeout;
  for (const auto& [id, source] : sources_) {
    if (source.is_nearby && (may_connect || view_.is_usable(id))) {
      finished &= source.merged | ~source.owned;
    }
  }
  return finished;
}

SlotSet Recovery::turn_of(Now now, const NodeId& id, const SlotSet& wanted) const {
  SlotSet sent;
  SlotSet under_way;
  for (const auto& [other, its] : sources_) {
    for (const Lane& lane : its.lanes) {
      // An unresponsive source does not block the others indefinitely.
      const bool is_slow = now.steady - lane.question.first_at >= options_.patience_max;
      if (lane.is_asked() && (!is_slow || other == id)) under_way |= lane.question.slots;
    }
    if (other == id) continue;
    sent |= its.merged;
    for (const Arrived& arrived : its.arrived) under_way |= arrived.question.slots;
  }
  SlotSet free = wanted & ~under_way;
  if (view_.is_distant(id)) free &= finished_nearby(now);
  const SlotSet unsent = free & ~sent;
  if (unsent.none()) return first_slots(free, 0, kSlotsAskedMax);
  return first_slots(free & sent & trees_.sure_slots(), 0, kSlotsAskedMax) |
         first_slots(unsent, 0, sources_.at(id).slots_per_page);
}

std::vector<std::map<NodeId, Recovery::Source>::iterator> Recovery::waiting_sources(Now now) {
  std::vector<std::map<NodeId, Source>::iterator> waiting;
  for (auto at = sources_.begin(); at != sources_.end(); ++at) {
    const Source& source = at->second;
    const bool may_be_asked = source.has_room() && now.steady >= source.not_before;
    if (may_be_asked && view_.is_usable(at->first)) waiting.push_back(at);
  }
  std::stable_sort(waiting.begin(), waiting.end(), [](const auto& a, const auto& b) {
    return a->second.asked_at < b->second.asked_at;
  });
  return waiting;
}

void Recovery::skip_large_partition(const ObjectCursor& from, ObjectCursor& next) const {
  if (next.slot >= kSlotCount || next.bucket != from.bucket || !is_item_keyspace(next.bucket) ||
      voter_.is_complete(next.bucket, static_cast<Slot>(next.slot))) {
    return;
  }
  Bytes last = strong::locate_record(next.bucket, next.key).partition.key;
  if (!from.key.starts_with(last)) return;
  last.resize(kStoredKeyBytesMax, '\xff');
  next.key = std::move(last);
}

void Recovery::fill(Now now, Outbox& out) {
  if (now.steady < pacer_.next_page_at()) {
    return out.set_timer(kRecoveryTimer,
                         std::min(pacer_.next_page_at(), now.steady + options_.retry_pause));
  }
  const auto is_under_way = [&](const Source& source) {
    // One that is late holds up no other.
    return std::ranges::any_of(source.lanes, [&](const Lane& lane) {
      return lane.is_asked() && now.steady - lane.question.first_at < options_.page_timeout;
    });
  };
  // Sources over long links are counted apart, since they mostly wait for the link.
  std::size_t short_count = 0;
  std::size_t long_count = 0;
  for (const auto& [id, source] : sources_) {
    if (is_under_way(source)) ++(source.is_over_long_link() ? long_count : short_count);
  }
  for (const auto at : waiting_sources(now)) {
    auto& [id, source] = *at;
    const bool is_long = source.is_over_long_link();
    // Owners that all make a page at the same time hold up every quorum.
    const std::size_t count_max =
        foreground_.is_busy(now.steady) && !is_long ? 1 : options_.source_count;
    std::size_t& count = is_long ? long_count : short_count;
    const bool is_counted = is_under_way(source);
    if (!is_counted && count >= count_max) continue;
    while (source.has_room() && ask_next(now, id, source, out)) source.asked_at = now.steady;
    if (!is_counted && is_under_way(source)) ++count;
  }
}

bool Recovery::ask_next(Now now, const NodeId& id, Source& source, Outbox& out) {
  const SlotSet wanted = wanted_of(source) & ~source.tried;
  if (wanted.none()) {
    // What is left will be asked for again, after a while.
    source.tried.reset();
    source.not_before = now.steady + options_.retry_pause;
    return false;
  }
  SlotSet slots = turn_of(now, id, wanted);
  Lane& lane = source.idle_lane(wanted);
  ObjectCursor from = lane.from;
  if (!from.key.empty() && wanted[from.slot]) {
    slots.set(from.slot);
  } else {
    from = {.slot = static_cast<std::uint16_t>(next_slot(slots, 0))};
  }
  if (slots.none()) return false;
  sometimes(Sometimes::recovery_used_several_lanes, source.asked_count() > 0);
  lane.question = {.id = ids_.next(identity_.progress()),
                   .from = from,
                   .slots = first_slots(slots, from.slot, kSlotCount),
                   .first_at = now.steady};
  ask(now, id, lane.question, out);
  return true;
}

std::vector<SlotDigest> Recovery::known_of(const NodeId& id, const SlotSet& slots) const {
  const SharedObjects shared(view_, identity_.id(), id);
  std::vector<SlotDigest> known;
  for (std::uint32_t slot = next_slot(slots, 0); slot < kSlotCount;
       slot = next_slot(slots, slot + 1)) {
    const auto digest = trees_.sure_digest_of(static_cast<Slot>(slot), shared);
    if (digest.value_or(0) == 0) continue;
    known.push_back({static_cast<std::uint16_t>(slot), *digest});
  }
  return known;
}

void Recovery::ask(Now now, const NodeId& id, Question& question, Outbox& out) {
  question.at = now.steady;
  RecoveryRequest request{.layout = view_.stamp(), .from = question.from};
  request.only_whole = sources_.at(id).merged[question.from.slot];
  request.known = known_of(id, question.slots);
  // The answer may be to this request, or to an earlier copy of it.
  for (const auto& [slot, digest] : request.known) question.known.set(slot);
  request.slots = ranges_of(question.slots, question.from.slot);
  out.send(id, question.id, std::move(request));
}

void Recovery::handle_peer_up(Now now, const Hello&, Outbox& out) {
  if (!sources_.empty()) fill(now, out);
}

void Recovery::handle_peer_down(Now, const NodeId& peer, Outbox&) {
  const auto at = sources_.find(peer);
  if (at == sources_.end()) return;
  for (Lane& lane : at->second.lanes) lane.question = {};
}

Recovery::Merged Recovery::merge(const RecoveryRecord& record) {
  const ObjectKind kind = view_.layout().properties_of(record.bucket).kind;
  const auto merged = objects_.merge_cold({record.bucket, record.key}, kind, record.object);
  if (merged) {
    ++recovered_count_;
    return Merged::yes;
  }
  if (merged.error().code == ErrorCode::disk_full) return Merged::no_space;
  return merged.error().code == ErrorCode::storage ? Merged::not_now : Merged::never;
}

void Recovery::handle_message(Now now, const Origin& from, RecoveryPage page, Outbox& out) {
  const auto at = sources_.find(from.node);
  Lane* lane = at == sources_.end() ? nullptr : at->second.lane_of(from.request);
  if (lane == nullptr) return;
  Source& source = at->second;
  const Duration delay = now.steady - lane->question.first_at;
  source.timeout.fit_to(delay);
  // A page without objects stands for the digests in its request.
  std::size_t bytes = kSlotsAskedMax * sizeof(SlotDigest);
  for (const RecoveryRecord& record : page.records)
    bytes += record.key.size() + record.object.size();
  source.page_bytes = std::max(bytes, source.page_bytes / 2);
  // The delay of a repeated request says nothing about the link.
  if (lane->question.at == lane->question.first_at) {
    source.window.note_answer(bytes, delay, source.asked_count() * source.page_bytes);
  }
  if (source.is_nearby && !page.next.key.empty()) nearby_progress_at_ = now.steady;
  skip_large_partition(lane->question.from, page.next);
  source.note_end(*lane, page.next);
  for (const RecoveryRecord& record : page.records) pacer_.note_copied(now.steady, record);
  for (const ForgottenCell& record : page.forgotten) fence_.note_forgotten(record);
  source.arrived.push_back({std::exchange(lane->question, {}), std::move(page),
                            static_cast<std::size_t>(lane - source.lanes.data())});
  // The next page comes while this one is merged.
  fill(now, out);
  if (source.arrived.size() == 1) begin_merging(now, source, out);
}

bool Recovery::Source::is_over_long_link() const { return window.round_trip() >= kLongRoundTrip; }

std::size_t Recovery::Source::asked_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(lanes, &Lane::is_asked));
}

bool Recovery::Source::has_room() const {
  const std::size_t bytes = is_over_long_link() ? std::min(window.bytes(), kRecoveryWindowMax) : 0;
  const std::size_t count = std::clamp<std::size_t>(bytes / page_bytes, 1, kRecoveryLanesMax);
  // While one page is merged, the next ones come.
  return asked_count() < count && asked_count() + arrived.size() <= count;
}

Recovery::Lane& Recovery::Source::idle_lane(const SlotSet& wanted) {
  Lane* idle = nullptr;
  for (Lane& lane : lanes) {
    if (lane.is_asked()) continue;
    if (!lane.from.key.empty() && wanted[lane.from.slot]) return lane;
    idle = &lane;
  }
  return idle != nullptr ? *idle : lanes.emplace_back();
}

Recovery::Lane* Recovery::Source::lane_of(RequestId id) {
  const auto at = std::ranges::find_if(
      lanes, [id](const Lane& lane) { return lane.is_asked() && lane.question.id == id; });
  return at == lanes.end() ? nullptr : &*at;
}

void Recovery::Source::note_end(Lane& lane, const ObjectCursor& next) {
  Question& question = lane.question;
  const bool is_in_slot = next.slot < kSlotCount && !next.key.empty();
  lane.from = is_in_slot ? next : ObjectCursor{};
  SlotSet sent = question.slots;
  for (std::uint32_t slot = next.slot; slot < kSlotCount; ++slot) sent.reset(slot);
  tried |= sent;
  const std::size_t sent_count = (sent & ~question.known).count();
  const bool is_cut = sent != question.slots;
  const std::size_t fitting =
      is_cut ? std::max(sent_count, slots_per_page / 2) : slots_per_page * 2;
  slots_per_page = std::clamp<std::size_t>(fitting, 1, kSlotsAskedMax);
  if (is_in_slot) sent.set(next.slot);
  question.slots &= sent;
}

void Recovery::begin_merging(Now now, Source& source, Outbox& out) {
  const std::size_t count = source.arrived.front().page.records.size();
  // All steps are planned now: a timer that one of them set would wait until it is synced.
  for (std::size_t i = 1; i * options_.merge_count < count; ++i) {
    const auto pause = kMergePause * static_cast<std::int64_t>(i);
    out.set_timer({TimerKind::recovery, source.timers + i}, now.steady + pause);
  }
  merge_some(now, source, out);
}

void Recovery::merge_some(Now now, Source& source, Outbox& out) {
  Arrived& arrived = source.arrived.front();
  const std::vector<RecoveryRecord>& records = arrived.page.records;
  const std::size_t end = std::min(records.size(), arrived.merged_count + options_.merge_count);
  while (arrived.merged_count < end) {
    const RecoveryRecord& record = records[arrived.merged_count++];
    const Merged merged = merge(record);
    if (merged == Merged::no_space) {
      arrived.without_space.set(to_number(KeyRef(record.bucket, record.key).slot()));
      pacer_.pause_until(now.steady + options_.retry_pause);
    }
    source.is_spoilt = source.is_spoilt || merged == Merged::never;
    arrived.is_merged = arrived.is_merged && merged != Merged::not_now;
  }
  if (identity_.incomplete().has_lost()) forget_lost();
  if (end < records.size()) return;
  const SlotSet merged_before = source.merged;
  const SlotSet sent = take(arrived, source);
  if (source.merged != merged_before) {
    identity_.incomplete().note_progress(now.steady);
    if (source.is_nearby) nearby_progress_at_ = now.steady;
  }
  source.arrived.pop_front();
  finish(now, sent, out);
  if (sources_.empty()) return;
  fill(now, out);
  if (!source.arrived.empty()) begin_merging(now, source, out);
}

SlotSet Recovery::take(const Arrived& arrived, Source& source) const {
  const auto& question = arrived.question;
  const auto& page = arrived.page;
  Lane& lane = source.lanes[arrived.lane];
  if (question.from.key.empty()) lane.is_part_merged = lane.is_part_whole = true;
  const auto incomplete = set_of(page.incomplete);
  // What the slot has in this page, and had in the pages before.
  const auto is_merged_in = [&](std::uint32_t slot) {
    // What cannot be read here any more was left out as known.
    const bool is_left_out = question.known[slot] && !trees_.is_sure(static_cast<Slot>(slot));
    return arrived.is_merged && !is_left_out && !question.lost[slot] &&
           !arrived.without_space[slot] && (slot != question.from.slot || lane.is_part_merged);
  };
  const auto is_whole_in = [&](std::uint32_t slot) {
    return incomplete && !(*incomplete)[slot] && !source.is_spoilt &&
           (slot != question.from.slot || lane.is_part_whole);
  };
  SlotSet sent;
  const std::uint32_t behind = std::min<std::uint32_t>(page.next.slot, kSlotCount);
  for (std::uint32_t slot = next_slot(question.slots, question.from.slot); slot < behind;
       slot = next_slot(question.slots, slot + 1)) {
    sent.set(slot);
    source.merged.set(slot, is_merged_in(slot));
    source.whole.set(slot, is_merged_in(slot) && is_whole_in(slot));
  }
  const bool is_in_slot = !page.next.key.empty() && behind < kSlotCount;
  lane.is_part_merged = !is_in_slot || is_merged_in(behind);
  lane.is_part_whole = !is_in_slot || is_whole_in(behind);
  return sent;
}

void Recovery::handle_message(Now, const Origin& from, const ReplicaError&, Outbox&) {
  const auto at = sources_.find(from.node);
  if (at == sources_.end()) return;
  if (Lane* lane = at->second.lane_of(from.request)) lane->question = {};
}

void Recovery::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (!identity_.is_amnesic() || !view_.has_layout()) return;
  if (timer != kRecoveryTimer) {
    const auto at = std::find_if(sources_.begin(), sources_.end(), [&](const auto& each) {
      return each.second.timers >> kTimerBits == timer.id >> kTimerBits;
    });
    if (at != sources_.end() && !at->second.arrived.empty()) merge_some(now, at->second, out);
    return;
  }
  arm(now, out);
  bool is_pulling = false;
  for (auto& [id, source] : sources_) {
    const PageTimeout timeout = source.timeout;
    for (Lane& lane : source.lanes) {
      if (!lane.is_asked()) continue;
      is_pulling = true;
      if (!timeout.has_expired(now.steady, lane.question.at, view_, id)) continue;
      source.timeout.fit_to(timeout.length());  // once, however many lanes are late
      // Under the same id, because an answer that is merely slow is just as good.
      ask(now, id, lane.question, out);
    }
  }
  sometimes(Sometimes::recovery_waited_for_peer, !is_pulling);
  fill(now, out);
}

void Recovery::finish(Now now, const SlotSet& slots, Outbox& out) {
  IncompleteSlots& incomplete = identity_.incomplete();
  for (std::uint32_t slot = next_slot(slots, 0); slot < kSlotCount;
       slot = next_slot(slots, slot + 1)) {
    if (!is_complete(static_cast<Slot>(slot))) continue;
    incomplete.remove(static_cast<Slot>(slot));
    objects_.note_recovered(static_cast<Slot>(slot));
    for (auto& [id, source] : sources_) {
      source.merged.reset(slot);
      source.whole.reset(slot);
      for (Lane& lane : source.lanes) lane.question.slots.reset(slot);
      for (Arrived& arrived : source.arrived) arrived.question.slots.reset(slot);
    }
  }
  if (!incomplete.is_empty()) return;
  sources_.clear();
  rest_until_ = now.steady + options_.retry_pause;
  ++completed_count_;
  out.cancel_timer(kRecoveryTimer);
  sometimes(Sometimes::recovery_completed);
}

bool Recovery::is_complete(Slot slot) const {
  const Layout& layout = view_.layout();
  const auto owns = [&](int copies) { return view_.ring().owns(identity_.id(), slot, copies); };
  return std::all_of(layout.buckets.begin(), layout.buckets.end(), [&](const auto& bucket) {
    return !owns(layout.copies_of(bucket.first)) || is_complete(slot, bucket.second);
  });
}

bool Recovery::is_complete(Slot slot, const BucketProperties& properties) const {
  const int n = properties.n;
  const Ring& ring = view_.ring();
  Asked all;
  std::map<std::uint16_t, Asked> by_datacenter;
  for (const std::uint16_t owner : ring.owners(slot, n)) {
    add_owner(slot, ring.node(owner), all);
    if (!ring.has_datacenters()) continue;
    add_owner(slot, ring.node(owner), by_datacenter[ring.datacenter_of(owner)]);
  }
  if (canary(Canary::recovery_from_one_copy)) return all.merged >= std::min(all.others, 1);
  const int w = properties.w.resolve(n).value_or(n);
  const int r = properties.r.resolve(n).value_or(n);
  if (all.merged == all.others) return true;
  // Any request may also ask for a majority in one datacenter.
  return all.whole >= std::max({n - w + 1, r, n / 2 + 1}) &&
         std::all_of(by_datacenter.begin(), by_datacenter.end(), [](const auto& each) {
           const Asked& part = each.second;
           return part.merged == part.others || part.whole >= part.owners / 2 + 1;
         });
}

void Recovery::add_owner(Slot slot, const NodeId& owner, Asked& asked) const {
  ++asked.owners;
  if (owner == identity_.id()) return;
  ++asked.others;
  const auto at = sources_.find(owner);
  if (at == sources_.end() || !at->second.merged[to_number(slot)]) return;
  ++asked.merged;
  asked.whole += at->second.whole[to_number(slot)] ? 1 : 0;
}

}  // namespace dynakv
