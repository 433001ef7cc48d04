#include "dynakv/protocol/strong/catch_up/slot_copier.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/catch_up/partition_copier.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {
namespace {

constexpr TimerId kSlotTimer{TimerKind::slot_copier, 0};
constexpr Duration kSlotTimerInterval = milliseconds(100);
/// After each bucket has had a cycle.
constexpr Duration kCycleInterval = milliseconds(500);
constexpr std::size_t kSlotsPerRequest = 2048;
constexpr std::size_t kRequestCountMax = 4;
constexpr Duration kFirstRequestTimeout = seconds(1);
constexpr Duration kRequestTimeoutMax = seconds(32);

}  // namespace

void SlotCopier::flush(Now now, Outbox& out) {
  if (shared_.voter.backlogs().empty() || std::exchange(is_armed_, true)) return;
  out.set_timer(kSlotTimer, now.steady + kSlotTimerInterval);
}

void SlotCopier::handle_timer(Now now, TimerId, Outbox& out) {
  is_armed_ = false;
  if (cycle_.revision != shared_.voter.revision()) cycle_.sources.clear();
  if (cycle_.sources.empty()) return begin_cycle(now, out);
  for (auto& [node, source] : cycle_.sources) {
    const bool is_overdue =
        source.asked.any() &&
        source.timeout.has_expired(now.steady, source.asked_at, shared_.view, node);
    if (!shared_.view.is_usable(node) || (is_overdue && source.timeout.is_longest())) {
      source.asked.reset();
      source.left.reset();
    } else if (is_overdue) {
      source.timeout.extend();
      ask(now, node, source, false, out);
    }
  }
  fill(now, out);
}

void SlotCopier::begin_cycle(Now now, Outbox& out) {
  const auto& backlogs = shared_.voter.backlogs();
  if (backlogs.empty() || !shared_.voter.may_vote()) return;
  auto next = backlogs.upper_bound(cycle_.bucket);
  if (next == backlogs.end()) {
    if (now.steady < next_cycle_at_) return;
    next_cycle_at_ = now.steady + kCycleInterval;
    next = backlogs.begin();
  }
  const auto& [bucket, backlog] = *next;
  const ClusterView& view = shared_.view;
  const BucketProperties& properties = view.layout().properties_of(bucket);
  if (cycle_.revision != shared_.voter.revision()) {
    fences_.clear();
    copied_.clear();
    blocked_.clear();
  }
  cycle_ = {bucket, shared_.voter.revision(),
            shared_.voter.loss_accepted_at(bucket) > to_number(backlog.since)};
  const SlotSet slots = backlog.to_copy & ~shared_.identity.incomplete().slots();
  const SlotSet& copied = copied_[bucket];
  for (std::uint32_t number = next_slot(slots, 0); number < kSlotCount;
       number = next_slot(slots, number + 1)) {
    const auto slot = static_cast<Slot>(number);
    if (copied[number]) continue;
    for (const std::uint16_t owner : view.ring().owners(slot, properties.n)) {
      const NodeId& node = view.ring().node(owner);
      if (node != shared_.identity.id() && view.is_usable(node))
        cycle_.sources[node].left.set(number);
    }
    // A vote that was lost here may still be counted by a proposer of this layout.
    const Stamp promised = shared_.promises.of(slot).ballot;
    fences_.try_emplace(slot, promised > start_of(view.version()) ? promised + kBallotStep : 0);
  }
  finish(slots, out);
  fill(now, out);
}

void SlotCopier::fill(Now now, Outbox& out) {
  const auto backlog = shared_.voter.backlogs().find(cycle_.bucket);
  if (backlog == shared_.voter.backlogs().end()) return cycle_.sources.clear();
  std::size_t count = 0;
  for (const auto& [node, source] : cycle_.sources) count += source.asked.any() ? 1 : 0;
  for (auto& [node, source] : cycle_.sources) {
    source.left &= backlog->second.to_copy & ~copied_[cycle_.bucket];
    if (count == kRequestCountMax || source.asked.any() || source.left.none()) continue;
    source.asked = first_slots(source.left, 0, kSlotsPerRequest);
    source.left &= ~source.asked;
    source.incomplete.reset();
    source.from.clear();
    source.open_mark.reset();
    source.timeout = {kFirstRequestTimeout, kRequestTimeoutMax};
    ask(now, node, source, false, out);
    ++count;
  }
  if (count == 0) cycle_.sources.clear();
}

void SlotCopier::ask(Now now, const NodeId& node, Source& source, bool follows_epoch, Outbox& out) {
  const std::uint32_t first = slot_of_place(source.from);
  SlotPageRequest request{.layout = shared_.view.stamp(),
                          .bucket = cycle_.bucket,
                          .slots = ranges_of(source.asked, first),
                          .from = source.from,
                          .accepts_loss = cycle_.accepts_loss,
                          .follows_epoch = follows_epoch};
  const SharedObjects in_common(shared_.view, shared_.identity.id(), node);
  for (std::uint32_t number = next_slot(source.asked, first); number < kSlotCount;
       number = next_slot(source.asked, number + 1)) {
    const auto slot = static_cast<Slot>(number);
    if (const auto digest = trees_.sure_digest_of(slot, in_common)) {
      request.known.push_back({to_number(slot), *digest});
    }
    const Stamp fence = source.from.empty() ? fences_.at(slot) : 0;
    if (fence != 0 && !canary(StrongCanary::copy_ends_no_ballots)) {
      request.fences.push_back({to_number(slot), fence});
    }
  }
  source.id = ids_.next(shared_.identity.progress());
  source.asked_at = now.steady;
  out.send(node, source.id, std::move(request));
}

void SlotCopier::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  const auto at = cycle_.sources.find(from);
  if (at == cycle_.sources.end() || at->second.id != message.id || at->second.asked.none() ||
      cycle_.revision != shared_.voter.revision()) {
    return;
  }
  Source& source = at->second;
  const auto* page = get_if<StrongPage>(&message.body);
  const PageMerge merged = page != nullptr ? merge_page(shared_, *page) : PageMerge::failed;
  if (cycle_.revision != shared_.voter.revision()) return;
  if (merged == PageMerge::fenced) return ask(now, from, source, true, out);
  if (merged == PageMerge::merged) {
    source.incomplete |= set_of(page->incomplete).value_or(source.asked);
    take_marks(*page, source);
    source.from = next_start(*page, source);
    if (cycle_.revision != shared_.voter.revision()) return;
    if (!source.from.empty()) return ask(now, from, source, false, out);
    source.merged |= source.asked;
    source.complete |= source.asked & ~source.incomplete;
    finish(source.asked, out);
  }
  source.asked.reset();
  fill(now, out);
}

void SlotCopier::take_marks(const StrongPage& page, Source& source) {
  const auto prove = [&](const AppliedMark& mark) {
    const auto head = parse_object_key(mark.head);
    // The pages of a slot that became incomplete at the source are left out.
    const bool is_sent = head && (cycle_.accepts_loss || !source.incomplete[to_number(head->slot)]);
    if (is_sent) shared_.partitions.prove({head->bucket, head->key}, mark.applied);
  };
  std::optional<AppliedMark> earlier = std::exchange(source.open_mark, std::nullopt);
  for (AppliedMark mark : page.marks) {
    if (earlier && earlier->head == mark.head) {
      mark.applied = std::min(mark.applied, std::exchange(earlier, std::nullopt)->applied);
    }
    if (page.next.starts_with(mark.head)) {
      source.open_mark = std::move(mark);
    } else {
      prove(mark);
    }
  }
  // Its last record was the last of the previous page.
  if (earlier) prove(*earlier);
}

Bytes SlotCopier::next_start(const StrongPage& page, Source& source) {
  if (!source.open_mark || cycle_.accepts_loss) return page.next;
  const auto [head_key, applied] = *source.open_mark;
  const auto parts = parse_object_key(head_key);
  if (!parts || applied == 0 || !source.from.starts_with(head_key)) return page.next;
  const KeyRef head(parts->bucket, parts->key);
  // No other source may know yet that these effects are decided.
  if (!shared_.partitions.learn(head, applied)) return page.next;
  if (!canary(StrongCanary::skipped_items_are_not_owed) &&
      !shared_.owed_effects.add(head, applied)) {
    return page.next;
  }
  sometimes(StrongSometimes::slot_copy_skipped_items);
  source.open_mark.reset();
  return end_of_prefix(head_key);
}

void SlotCopier::finish(const SlotSet& slots, Outbox& out) {
  SlotSet& copied = copied_[cycle_.bucket];
  SlotSet& blocked = blocked_[cycle_.bucket];
  for (std::uint32_t number = next_slot(slots, 0); number < kSlotCount;
       number = next_slot(slots, number + 1)) {
    const auto slot = static_cast<Slot>(number);
    const Progress progress = copied[number] ? Progress::copied : progress_of(slot);
    if (progress != Progress::pending) blocked.set(number, progress == Progress::blocked);
    if (progress != Progress::copied) continue;
    copied.set(number);
    if (!shared_.owed_effects.are_held(cycle_.bucket, slot)) continue;
    shared_.voter.note_copied(cycle_.bucket, slot);
    sync_votes(out);
  }
}

SlotCopier::Progress SlotCopier::progress_of(Slot slot) const {
  const Voters voters(shared_.view, cycle_.bucket, slot);
  int complete = 0;
  bool has_merged_all = true;
  bool is_pending = false;
  for (const Voters::Voter& voter : voters.all()) {
    if (!voter.is_owner) continue;
    if (voter.node == shared_.identity.id()) {
      complete += shared_.voter.is_complete(cycle_.bucket, slot) ? 1 : 0;
      continue;
    }
    const auto source = cycle_.sources.find(voter.node);
    const bool is_asked = source != cycle_.sources.end();
    has_merged_all = has_merged_all && is_asked && source->second.merged[to_number(slot)];
    is_pending = is_pending || (is_asked && !source->second.merged[to_number(slot)]);
    complete += is_asked && source->second.complete[to_number(slot)] ? 1 : 0;
  }
  const int required = canary(StrongCanary::copy_needs_one_source) ? 1 : voters.blocking_count();
  if (complete >= required || (cycle_.accepts_loss && has_merged_all)) return Progress::copied;
  return is_pending ? Progress::pending : Progress::blocked;
}

void SlotCopier::add_to(Counters& counters) const {
  std::uint64_t& count = counters["strong_slots_blocked"];
  if (cycle_.revision != shared_.voter.revision()) return;
  for (const auto& [bucket, slots] : blocked_) count += slots.count();
}

}  // namespace dynakv::strong
