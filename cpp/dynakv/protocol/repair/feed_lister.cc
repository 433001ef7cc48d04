#include "dynakv/protocol/repair/feed_lister.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/feed_canary.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr TimerId kListTimer{TimerKind::feed_listing};
/// Writes that are in flight make equal slots differ for a moment.
constexpr int kComparisonsMax = 3;
constexpr Duration kComparisonInterval = seconds(1);
constexpr Duration kListInterval = milliseconds(2);
constexpr std::size_t kListedPerStep = 256;
constexpr std::size_t kListedBytesPerScan = std::size_t{1} << 20U;

}  // namespace

void FeedLister::arm(Now now, Outbox& out) {
  if (is_armed_ || !needs_.identity.has_feed_backlog()) return;
  is_armed_ = true;
  out.set_timer(kListTimer, now.steady + kListInterval);
}

void FeedLister::handle_new_layout(Now, const LayoutNews&, Outbox&) { pass_.reset(); }

std::optional<FeedLister::Pass> FeedLister::next_pass() const {
  for (const auto& [bucket, feed] : needs_.journals.feeds()) {
    const SlotSet slots = feed.backlog() & ~needs_.identity.incomplete().lacking();
    if (slots.none()) continue;
    return Pass{bucket, feed.journal.origin().id, slots,
                feed.journal.must_list() ? kComparisonsMax : 0};
  }
  return std::nullopt;
}

void FeedLister::handle_timer(Now now, TimerId, Outbox& out) {
  FeedJournals::Feed* feed = pass_ ? needs_.journals.find(pass_->bucket) : nullptr;
  if (feed == nullptr || feed->journal.origin().id != pass_->journal || pass_->slots.none() ||
      (pass_->slots & needs_.identity.incomplete().lacking()).any()) {
    pass_ = next_pass();
    feed = pass_ ? needs_.journals.find(pass_->bucket) : nullptr;
  }
  Duration pause = kComparisonInterval;
  if (feed != nullptr && pass_->tries < kComparisonsMax) {
    compare(*pass_, out);
  } else if (feed != nullptr) {
    list(*pass_, *feed);
    pause = kListInterval;
  }
  is_armed_ = needs_.identity.has_feed_backlog();
  if (is_armed_) out.set_timer(kListTimer, now.steady + pause);
}

void FeedLister::compare(Pass& pass, Outbox& out) {
  const ClusterView& view = needs_.view;
  const int n = view.layout().properties_of(pass.bucket).n;
  ++pass.tries;
  pass.awaited.clear();
  pass.asked.clear();
  const SlotSet sure = pass.slots & needs_.trees.sure_slots();
  std::map<NodeId, std::vector<SlotCopies>> questions;
  for (std::uint32_t at = next_slot(sure, 0); at < kSlotCount; at = next_slot(sure, at + 1)) {
    const auto slot = static_cast<Slot>(at);
    const SlotCopies copies{static_cast<std::uint16_t>(at), static_cast<std::uint8_t>(n),
                            needs_.trees.sure_digests_of(slot)[n]};
    std::vector<NodeId> owners = view.owners(slot, n);
    for (const NodeId& other : view.other_owners(slot, n)) {
      if (std::ranges::count(owners, other) == 0) owners.push_back(other);
    }
    std::erase(owners, needs_.identity.id());
    for (const NodeId& owner : owners) questions[owner].push_back(copies);
    const bool needs_all = !canary(FeedCanary::majority_vouches);
    pass.awaited[copies.slot] =
        needs_all ? owners.size() : std::min<std::size_t>(owners.size(), n / 2 + 1);
  }
  for (auto& [owner, copies] : questions) {
    const RequestId id = ids_.next(needs_.identity.progress());
    out.send(owner, id, HandoverRequest{view.stamp(), copies, {}, pass.bucket});
    pass.asked[id] = std::move(copies);
  }
}

void FeedLister::handle_message(Now, const NodeId&, Message&& message, Outbox&) {
  const auto* reply = get_if<HandoverReply>(&message.body);
  if (!pass_ || reply == nullptr) return;
  const auto asked = pass_->asked.extract(message.id);
  FeedJournals::Feed* feed = needs_.journals.find(pass_->bucket);
  if (!asked || feed == nullptr || feed->journal.origin().id != pass_->journal) return;
  SlotSet held;
  for (const std::uint16_t index : reply->held) {
    if (index < asked.mapped().size()) held.set(asked.mapped()[index].slot);
  }
  SlotSet agreed;
  for (std::uint32_t at = next_slot(held, 0); at < kSlotCount; at = next_slot(held, at + 1)) {
    agreed[at] = --pass_->awaited[static_cast<std::uint16_t>(at)] == 0;
  }
  // A slot that has become incomplete again is taking in objects without entries.
  agreed &= pass_->slots & ~needs_.identity.incomplete().lacking();
  pass_->slots &= ~agreed;
  needs_.journals.note_listed(*feed, agreed);
}

void FeedLister::list(Pass& pass, FeedJournals::Feed& feed) {
  pass.asked.clear();
  SlotSet listed;
  for (std::size_t work = 0; work < kListedPerStep && pass.slots.any();) {
    const std::uint32_t at = next_slot(pass.slots, 0);
    work += 1 + list_keyspace(pass, feed.journal, static_cast<Slot>(at), kListedPerStep - work);
    if (!pass.place.empty() || needs_.identity.incomplete().contains(static_cast<Slot>(at))) break;
    if (std::exchange(pass.is_in_items, !pass.is_in_items)) {
      pass.slots.reset(at);
      listed.set(at);
    }
  }
  needs_.journals.note_listed(feed, listed);
}

std::size_t FeedLister::list_keyspace(Pass& pass, FeedJournal& journal, Slot slot,
                                      std::size_t count_max) {
  const Bytes keyspace = pass.is_in_items ? item_keyspace_of(pass.bucket) : pass.bucket;
  const Bytes first = pass.place.empty() ? prefix_of_bucket(keyspace, slot) : pass.place;
  const auto records = needs_.store.scan(Space::objects, first, end_of_bucket(keyspace, slot),
                                         {count_max, kListedBytesPerScan});
  if (!records) {
    needs_.objects.note_damage(slot);
    pass.place.clear();
    return count_max;
  }
  for (const auto& [store_key, object] : *records) {
    const auto parts = parse_object_key(store_key);
    if (!parts || canary(FeedCanary::copies_are_not_listed)) continue;
    journal.append({pass.is_in_items, object.size() >> 10U, feed_digest(digest_of_object(object)),
                    parts->key});
  }
  listed_count_ += records->size();
  pass.place = records->has_more() ? records->next() : Bytes();
  return records->size();
}

void FeedLister::add_to(Counters& counters) const { counters["feed_keys_listed"] += listed_count_; }

}  // namespace dynakv
