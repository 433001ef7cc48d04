#include "dynakv/protocol/requests/feed_journals.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/strong/head.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

FeedJournals::Feed* FeedJournals::find(BytesView bucket) {
  const auto at = feeds_.find(bucket);
  return at != feeds_.end() ? &at->second : nullptr;
}

FeedJournals::Feed FeedJournals::make_feed(FeedJournal journal,
                                           const BucketProperties& bucket) const {
  Feed feed{std::move(journal), {}, {}};
  const Ring& ring = view_.ring();
  const auto self = ring.index_of(identity_.id());
  for (std::size_t i = 0; self && i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    feed.read[i] = std::ranges::count(ring.owners(slot, bucket.n), *self) != 0;
    feed.other[i] = !feed.read[i] && std::ranges::count(ring.others(slot, bucket.n), *self) != 0;
  }
  return feed;
}

FeedJournals::Feed FeedJournals::begin_feed(BytesView bucket, bool replaces) {
  const BucketProperties& properties = view_.layout().properties_of(bucket);
  const std::uint64_t id = hash64_of_pair(random_.next(), identity_.progress().run) | 1U;
  Feed feed = make_feed({store_, bucket, {properties.feed_since, id, replaces}}, properties);
  // A strong bucket copies slots by rules of its own, and all that it stores gets an entry.
  if (replaces && !properties.is_strong()) feed.journal.set_unlisted(feed.read | feed.other, false);
  has_garbage_ = true;
  return feed;
}

void FeedJournals::load(bool is_restored) {
  if (!view_.has_layout()) return;
  const Layout& layout = view_.layout();
  followed_move_ = {layout.move.stage, layout.move.begun_from};
  for (const auto& [name, bucket] : layout.buckets) {
    if (!bucket.has_feed()) continue;
    auto stored = FeedJournal::load(store_, name).value_or(std::nullopt);
    if (!stored || stored->origin().since != bucket.feed_since || is_restored ||
        identity_.has_lost_past()) {
      feeds_.emplace(name, begin_feed(name, true));
      continue;
    }
    if (canary(FeedCanary::marks_are_volatile)) {
      stored->set_unlisted(stored->unlisted() & identity_.incomplete().lacking(), false);
    }
    feeds_.emplace(name, make_feed(std::move(*stored), bucket));
  }
  // The previous release, or a crash, may have left records behind.
  const auto records =
      store_.scan(Space::node_state, kFeedRecordPrefix, end_of_prefix(kFeedRecordPrefix), 1);
  has_garbage_ = records && !records->empty();
  update_backlog();
}

void FeedJournals::follow_layout() {
  const Layout& layout = view_.layout();
  const auto move_before =
      std::exchange(followed_move_, std::pair(layout.move.stage, layout.move.begun_from));
  const bool is_settled = layout.move.stage == MoveStage::settled;
  const bool has_move_ended = move_before && move_before->first != MoveStage::settled &&
                              (is_settled || move_before->second != layout.move.begun_from);
  Feeds earlier = std::exchange(feeds_, {});
  for (const auto& [name, bucket] : layout.buckets) {
    if (!bucket.has_feed()) continue;
    auto old = earlier.extract(name);
    const bool goes_on = old && (old.mapped().journal.origin().since == bucket.feed_since ||
                                 canary(FeedCanary::cursor_outlives_clear));
    // A directory that has taken over an identity lacks that member's journals.
    Feed feed = goes_on ? make_feed(std::move(old.mapped().journal), bucket)
                        : begin_feed(name, !move_before && identity_.has_lost_past());
    if ((goes_on || !move_before) && !bucket.is_strong()) {
      const SlotSet owned = feed.read | feed.other;
      const SlotSet gained = goes_on ? owned & ~(old.mapped().read | old.mapped().other) : owned;
      const SlotSet kept = feed.journal.unlisted() & owned;
      // A node that has missed a whole move cannot tell whom it has copied from.
      const bool has_missed_move =
          is_settled && goes_on && gained.any() &&
          to_number(layout.move.begun_from) + 1 != to_number(layout.version);
      const bool must_list =
          feed.journal.must_list() || has_missed_move ||
          (has_move_ended && kept.any() && !canary(FeedCanary::settling_lists_nothing));
      feed.journal.set_unlisted(kept | (gained & identity_.incomplete().lacking()), must_list);
    }
    feeds_.emplace(name, std::move(feed));
  }
  for (auto& [name, feed] : earlier) feed.journal.erase();
  has_garbage_ = has_garbage_ || !earlier.empty();
  update_backlog();
}

void FeedJournals::replace_all() {
  for (auto& [name, feed] : feeds_) feed = begin_feed(name, true);
  update_backlog();
}

void FeedJournals::update_backlog() {
  identity_.set_feed_backlog(
      std::ranges::any_of(feeds_, [](const auto& each) { return each.second.backlog().any(); }));
}

FeedJournal* FeedJournals::journal_for(const KeyRef& key) {
  Feed* feed = find(bucket_of_keyspace(key.bucket));
  if (feed == nullptr) return nullptr;
  const std::size_t slot = to_number(key.slot());
  const bool is_incomplete = identity_.incomplete().contains(key.slot());
  if (is_incomplete && canary(FeedCanary::any_recovery_is_silent)) return nullptr;
  if (!feed->journal.unlisted()[slot]) return &feed->journal;
  const bool is_coming = feed->other[slot] && view_.layout().move.stage == MoveStage::moving;
  return is_incomplete || is_coming ? nullptr : &feed->journal;
}

void FeedJournals::note_saved(const KeyRef& key, BytesView encoded, const Hash128& digest) {
  FeedJournal* journal = journal_for(key);
  if (journal == nullptr) return;
  if (!is_collection_head(key.bucket, key.key)) {
    return journal->append({is_item_keyspace(key.bucket), encoded.size() >> 10U,
                            feed_digest(digest != Hash128{} ? digest : digest_of_object(encoded)),
                            key.key});
  }
  if (canary(FeedCanary::heads_name_no_items)) return;
  // An acknowledged item may exist only in the head.
  const std::vector<Bytes> names = strong::effect_names(encoded);
  for (const Bytes& name : names) {
    journal->append({true, encoded.size() / names.size() >> 10U, 0, Bytes(key.key) + name});
  }
}

void FeedJournals::note_changed(const KeyRef& key) {
  FeedJournal* journal = journal_for(key);
  if (journal != nullptr && !is_collection_head(key.bucket, key.key)) {
    journal->append({is_item_keyspace(key.bucket), 0, 0, key.key});
  }
}

void FeedJournals::note_listed(Feed& feed, const SlotSet& slots) {
  feed.journal.set_unlisted(feed.journal.unlisted() & ~slots, feed.journal.must_list());
  update_backlog();
}

bool FeedJournals::vouches_for(BytesView bucket, Slot slot) const {
  const auto at = feeds_.find(bucket);
  if (at == feeds_.end()) return false;
  if (!at->second.journal.unlisted()[to_number(slot)] ||
      canary(FeedCanary::unlisted_owner_vouches)) {
    return true;
  }
  // The owners that gain a slot in one move cannot wait for each other.
  const Ring& ring = view_.ring();
  const auto former = ring.others(slot, view_.layout().properties_of(bucket).n);
  return view_.layout().move.stage == MoveStage::switched &&
         std::ranges::count(former, ring.index_of(identity_.id())) == 0;
}

}  // namespace dynakv
