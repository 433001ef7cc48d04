// Decides about the slots that this node has copied without entries (docs/internals/feeds.md).
//
// If all other owners have the same objects in such a slot, their journals have led readers to
// them. Otherwise a write may exist only here and at an owner that is leaving, so every key of the
// slot gets an entry.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/repair/handover_messages.h"
#include "dynakv/protocol/requests/feed_journals.h"
#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

class FeedLister final : public Machine {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    const MerkleTrees& trees;
    Store& store;
    ObjectTable& objects;
    FeedJournals& journals;
  };
  explicit FeedLister(const Needs& needs) : needs_(needs) {}

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::feed_listing}, .waiter = Waiter::feed_lister};
  }
  /// Call at the end of each step's input while there are journals.
  void arm(Now now, Outbox& out);
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

 private:
  /// The work on one bucket's slots that were complete at one time.
  struct Pass {
    Bytes bucket;
    std::uint64_t journal = 0;
    SlotSet slots;
    int tries = 0;
    /// For each slot of the present try, the owners that have yet to agree.
    std::map<std::uint16_t, std::size_t> awaited;
    std::map<RequestId, std::vector<SlotCopies>> asked;
    /// Where the listing of the first slot continues; empty at its beginning.
    Bytes place;
    bool is_in_items = false;
  };

  std::optional<Pass> next_pass() const;
  void compare(Pass& pass, Outbox& out);
  /// Gives some keys of the first slots their entries.
  void list(Pass& pass, FeedJournals::Feed& feed);
  /// Returns the work that it has done. `pass.place` is empty if the keyspace has ended.
  std::size_t list_keyspace(Pass& pass, FeedJournal& journal, Slot slot, std::size_t count_max);

  Needs needs_;
  RequestIds ids_{Waiter::feed_lister};
  std::optional<Pass> pass_;
  bool is_armed_ = false;
  std::uint64_t listed_count_ = 0;
};

}  // namespace dynakv
