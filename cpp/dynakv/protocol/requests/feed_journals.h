// The journals of all feeds on this node, and which changes they record (docs/internals/feeds.md).
//
// Invariant: a change has no entry only in an unlisted slot, and a slot stops being unlisted only
// when all its owners have the same objects there, or all its keys have entries (FeedLister).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "dynakv/base/random.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/config/feed_canary.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/change_journals.h"
#include "dynakv/protocol/storage/feed_journal.h"

namespace dynakv {

class FeedJournals final : public ChangeJournals {
 public:
  struct Feed {
    FeedJournal journal;
    /// The slots in which this node is read, and those in which it is only written to.
    SlotSet read;
    SlotSet other;

    /// The unlisted slots in which the node is read.
    SlotSet backlog() const {
      return canary(FeedCanary::coming_owner_lists_early) ? journal.unlisted()
                                                          : journal.unlisted() & read;
    }
  };
  using Feeds = std::map<Bytes, Feed, std::less<>>;

  FeedJournals(Store& store, Identity& identity, const ClusterView& view, Random random)
      : store_(store), identity_(identity), view_(view), random_(random) {}

  /// Call when the stored layout has been adopted. With `is_restored`, the directory is a snapshot.
  void load(bool is_restored);
  /// Call in the step that adopts a layout.
  void follow_layout();
  /// The node has lost acknowledged data, and so perhaps entries.
  void replace_all();

  bool empty() const { return feeds_.empty(); }
  Feeds& feeds() { return feeds_; }
  const Feeds& feeds() const { return feeds_; }
  Feed* find(BytesView bucket);

  void note_saved(const KeyRef& key, BytesView encoded, const Hash128& digest) override;
  void note_changed(const KeyRef& key) override;
  bool vouches_for(BytesView bucket, Slot slot) const override;
  /// Every key of the slot has an entry now, or needs none.
  void note_listed(Feed& feed, const SlotSet& slots);

  /// There may be records of no journal.
  bool take_garbage() { return std::exchange(has_garbage_, false); }
  void note_time(WallTime wall) { wall_ = wall; }
  void end_step() {
    for (auto& [bucket, feed] : feeds_) feed.journal.end_step(wall_);
  }

 private:
  /// Null if changes of the key get no entries now.
  FeedJournal* journal_for(const KeyRef& key);
  Feed make_feed(FeedJournal journal, const BucketProperties& bucket) const;
  Feed begin_feed(BytesView bucket, bool replaces);
  void update_backlog();

  Store& store_;
  Identity& identity_;
  const ClusterView& view_;
  Random random_;
  Feeds feeds_;
  /// The move under the layout before; nothing until the node has had a layout.
  std::optional<std::pair<MoveStage, LayoutVersion>> followed_move_;
  WallTime wall_;
  bool has_garbage_ = false;
};

}  // namespace dynakv
