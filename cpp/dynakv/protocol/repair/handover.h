// How a node gives away what it does not own any more, after slots have moved
// (docs/internals/layouts.md, rule 10). It goes over all that it holds, once for each layout under
// which slots have other owners:
//
//   a hint for a node that does not own its key any more   becomes this node's own copy
//   a copy of a key that only others own                   is erased when W owners have it
//
//   HandoverRequest   do the owners have all that is here of a slot? Most do: they copied it while
//                     slots moved
//   HandoverRequest   where they do not: which objects of this page do they have?
//   ReplicaGet        of the remaining ones: which owner lacks it?
//   ReplicaPut        to those that do
//
// Invariant 1: a copy is erased only unchanged since it was given, and W owners of each group hold
// it durably then. Invariant 2: with the first copy of a slot goes the slot's actor. Invariant 3:
// while there may be leftovers a timer is armed; otherwise none is, and no message is sent (I19).
#pragma once

#include <map>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/foreground.h"
#include "dynakv/protocol/machine/leftovers.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/repair/held_items.h"
#include "dynakv/protocol/repair/held_objects.h"
#include "dynakv/protocol/repair/held_slots.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/replication.h"
#include "dynakv/protocol/storage/actor_table.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {

class Handover final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& view;
    Store& store;
    const MerkleTrees& trees;
    ObjectTable& objects;
    HintTable& hints;
    ActorTable& actors;
    ReapFence& fence;
    Leftovers& leftovers;
    const Foreground& foreground;
    const HandoverOptions& options;
    const strong::VoterState& voter;
  };
  explicit Handover(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        store_(needs.store),
        trees_(needs.trees),
        objects_(needs.objects),
        hints_(needs.hints),
        actors_(needs.actors),
        fence_(needs.fence),
        leftovers_(needs.leftovers),
        foreground_(needs.foreground),
        options_(needs.options),
        slots_(needs.identity, needs.view, needs.trees, needs.options),
        pages_(needs.identity, needs.view),
        items_({needs.identity, needs.view, needs.voter, needs.options}) {}

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::handover},
            .waiter = Waiter::handover,
            .requests = {kKindOf<HandoverRequest>}};
  }
  Status start(Now now, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

  /// What a former owner asks.
  void handle_message(Now now, const Origin& from, const HandoverRequest& request, Outbox& out);
  /// What this node asked.
  void handle_message(Now now, const Origin& from, const HandoverReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaGetReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);
  void handle_message(Now, const Origin& from, const StrongPage& page, Outbox&) {
    items_.handle_reply(from, page);
  }

 private:
  /// Whether an owner with these copies need not list them in its journal (FeedLister).
  bool vouches_for(BytesView feed, const SlotCopies& copies) const;
  /// A copy on its way to the owners.
  struct Transfer {
    Bytes bucket;
    Bytes key;
    Hash128 object;
    Replication copies;
    Instant sent_at;

    KeyRef key_ref() const { return {bucket, key}; }
  };
  using Transfers = std::map<RequestId, Transfer>;

  /// Begins to look at everything.
  void begin(Now now, Outbox& out);
  void begin_pass(Now now, Duration pause, Outbox& out);
  void arm(Now now, Outbox& out) const;
  bool has_room() const { return transfers_.size() < options_.window; }
  bool is_at_end() const {
    return owners_left_.empty() && slots_.is_done() && !asks_pages_ &&
           slot_of_place(next_) >= kSlotCount;
  }
  /// There is something to do before an answer comes.
  bool may_go_on() const;
  /// Looks at some of the hints for the next owner.
  void take_in_hints(Now now);
  /// Forgets some of the copies in slots that the owners hold.
  void forget_held();
  /// The same in one slot, if nothing has changed there since. Returns how many it looked at, and
  /// clears `next_` when it is through.
  std::size_t forget_some(SlotCopies& copies, std::size_t count_max);
  /// What a scan cannot read is fetched from the other owners, where this node is one.
  void note_damage(const ScannedPage& page);
  /// Goes on to the next copy in a slot that others may own. False when it is not there yet.
  bool find_foreign();
  /// Erases what the owners hold of the last page, and asks for the next one.
  void turn_page(Now now, Outbox& out);
  /// Gives away some of the copies.
  void look(Now now, Outbox& out);
  void give(Now now, const KeyRef& key, BytesView object, Outbox& out);
  void send_copy(const NodeId& to, Transfers::value_type& transfer, Outbox& out);
  /// Ends the transfer if it is decided.
  void advance(Now now, Transfers::iterator at, Outbox& out);
  /// This node has a place among the owners of the slot, for buckets with that N.
  bool owns(std::uint32_t slot, int n) const {
    return view_.ring().owns(identity_.id(), static_cast<Slot>(slot), n);
  }

  Identity& identity_;
  const ClusterView& view_;
  Store& store_;
  const MerkleTrees& trees_;
  ObjectTable& objects_;
  HintTable& hints_;
  ActorTable& actors_;
  ReapFence& fence_;
  Leftovers& leftovers_;
  const Foreground& foreground_;
  const HandoverOptions& options_;
  RequestIds ids_{Waiter::handover};
  Transfers transfers_;
  /// Owners whose hints are still to be looked at.
  std::vector<NodeId> owners_left_;
  /// Then come whole slots, pages, and single copies in the end.
  HeldSlots slots_;
  HeldObjects pages_;
  bool asks_pages_ = false;
  HeldItems items_;
  /// Where the pass goes on: among the hints of the last owner, or among the objects.
  Bytes next_;
  /// The smallest N of any bucket.
  int n_min_ = 0;
  /// It owns nothing, so it keeps nothing for others either.
  bool is_idle_ = false;
  /// Something of this pass has to stay for another one.
  bool is_unfinished_ = false;
  Duration pause_;
  std::uint64_t given_count_ = 0;
};

}  // namespace dynakv
