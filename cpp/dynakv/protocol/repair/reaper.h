// Reaps tombstones: a deleted key leaves nothing behind once nothing can bring it back (I2, DESIGN
// §7). That is proven, never assumed after a time: each member of the cluster must say so.
//
// The first owner of a key, or the second while the first is sick or full, looks for its tombstone
// and leads a round for many keys at a time (ReapRounds):
//
//   ask    have you nothing of these keys but this tombstone, no hint, and no request in flight?
//          Who answers takes part: it raises its reap epoch to the round's number, durably.
//   seal   everybody took part: are you the same process still, that has confirmed?
//   drop   the owners erase the tombstones that have not changed meanwhile
//
// After `ask`, no member holds the value, and older messages that carry it are refused (ReapFence).
// `seal` is there for who was wiped between: it took part, has forgotten it, and might have taken
// such a message in. A member that is away holds up every round, for as long as it is away.
//
// A value whose lifetime has ended goes the same way, once it has ended by the clock of every owner
// (B20): no tombstone is written for it. Where no round can take it, each owner drops the value and
// keeps its dot, once it has expired by the clocks of all connected members: in a register, beside
// a live sibling, while a member is away or full, and when rounds have left it for minutes
// (domain/object/expired_values.h).
//
// A context that has grown long goes the same way: restarts leave actors in it that are gone, and
// sessions events. When every member has exactly that object or nothing, what the context covers
// beyond the siblings is nowhere any more, and the owners forget it (DESIGN §7).
//
// While slots move, and until every member has given away what it does not own any more, nothing is
// reaped: nobody asks such copies and hints.
//
// In a strong bucket only a proposal may expire a value or drop a receipt, so these become chores
// of the proposer. The tombstones that it leaves are reaped here.
//
// Tombstones of registers stay: their order is that of clocks, and a write whose clock is behind
// could lose to a tombstone that one owner still has.
//
// Invariant 1: a tombstone is erased only after every member sealed the round, and only unchanged.
// Invariant 2: while the node has slots with tombstones, a timer is armed; without any, none is,
// and no message is sent (I19). Invariant 3: a backup from before a sealed round is not used unless
// an operator says so: it may hold what was reaped since.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/leftovers.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/membership/clock_keeper.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/repair/expiry_rule.h"
#include "dynakv/protocol/repair/reap_replica.h"
#include "dynakv/protocol/repair/reap_rounds.h"
#include "dynakv/protocol/repair/reap_walk.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/storage/tombstone_slots.h"
#include "dynakv/protocol/strong/chores.h"
#include "dynakv/protocol/strong/replica/partition_store.h"

namespace dynakv {

class Reaper final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& view;
    Store& store;
    ObjectTable& objects;
    HintTable& hints;
    TombstoneSlots& slots;
    ReapFence& fence;
    const Leftovers& leftovers;
    const ClockKeeper& clocks;
    const ExpiryRule& expiry;
    /// See NodeCoreOptions::accept_backup.
    bool accepts_backup = false;
    const ReapOptions& options;
    strong::PartitionStore& partitions;
    strong::Chores& chores;
  };
  explicit Reaper(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        store_(needs.store),
        objects_(needs.objects),
        slots_(needs.slots),
        fence_(needs.fence),
        leftovers_(needs.leftovers),
        clocks_(needs.clocks),
        expiry_(needs.expiry),
        accepts_backup_(needs.accepts_backup),
        options_(needs.options),
        chores_(needs.chores),
        replica_({identity_, view_, store_, objects_, needs.hints, fence_, needs.partitions,
                  chores_, counts_}) {}

  /// Makes sure that tombstones are looked for while there may be any.
  void arm(Now now, Outbox& out) {
    if (!is_armed_ && !slots_.is_empty()) set_timer(now, out);
  }

  /// Somebody's wish to reap, this node's own too.
  struct Question {
    Origin from;
    ReapRequest request;
  };
  /// The next one to be answered. What other machines have in flight must be known for it.
  std::optional<Question> take_question();
  void answer(Now now, const Question& question, const KeySet& in_flight, Outbox& out);

  /// What this node has of the key, and so what would hold its tombstone.
  KeyHolding holding_of(Now now, const KeyRef& key, const KeySet& in_flight) {
    return replica_.holding_of(now, key, in_flight);
  }

  MachineInputs inputs() const override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, ReapRequest request, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReapReply& reply, Outbox& out);

  /// No round could take an expired value, as of the last search.
  bool is_blocked() const { return blocked_since_.has_value(); }

 private:
  void set_timer(Now now, Outbox& out);

  /// This node knows all that it holds, and holds nothing that it does not own. It awaits no
  /// recovery page either, which the fence would not stop, and its disk has space for erasing.
  bool is_in_order() const;
  bool is_first_owner(Slot slot) const { return view_.ring().owns(identity_.id(), slot, 1); }
  /// This node is the second owner, and the first one is sick or full. Each step of a leader waits
  /// for its sync, so one with a slow disk would fall behind. A full one lacks some keys.
  bool is_deputy(Slot slot) const;
  bool leads(Instant now, const KeyRef& key) const;
  Duration pause_among_members() const;
  void arm_in(Now now, Duration pause, Outbox& out);
  /// Walks on over the slots with tombstones, and gathers those that this node leads rounds for.
  /// Does nothing when the pass is over.
  void look(Now now);
  std::optional<Slot> next_to_walk(Now now, std::uint32_t from) const;
  /// Lets the store read what is looked at next.
  void look_ahead(Now now) const;
  bool is_in_pass(Slot slot) const {
    return !looks_at_its_own_ || is_first_owner(slot) || is_deputy(slot) ||
           chores_.is_last_proposer(slot);
  }
  void examine(Now now, const KeyRef& key, const Object& object, BytesView encoded);
  /// See ReapItem::expired_by_ms.
  bool needs_confirmed_stubs(Now now, const Object& object) const;
  bool has_chores_of(Now now, const KeyRef& key) const;
  /// Stores the object without its expired values, unless a round will reap it. True if it has.
  bool drop_expired(Now now, const KeyRef& key, const Object& object);
  bool may_find_more() const { return found_.size() < options_.key_count && !chores_.is_full(); }
  /// Looks on soon; after a look at everything it rests first.
  void go_on(Now now, Outbox& out);
  /// Looks for tombstones, and begins a round when it has enough.
  void search(Now now, Outbox& out);
  bool can_lead() const;
  bool reaches_all_members() const;
  void answer_own(Now now, Outbox& out);
  /// Another member leads a round at the same time: tries again soon.
  void give_way(Now now, Outbox& out);
  void end_round(Now now, bool was_fruitful, Outbox& out);

  Identity& identity_;
  const ClusterView& view_;
  Store& store_;
  ObjectTable& objects_;
  TombstoneSlots& slots_;
  ReapFence& fence_;
  const Leftovers& leftovers_;
  const ClockKeeper& clocks_;
  const ExpiryRule& expiry_;
  const bool accepts_backup_;
  const ReapOptions& options_;
  strong::Chores& chores_;
  ReapCounts counts_;
  ReapReplica replica_;
  /// Chores::proposal_count at the end of the last pass.
  std::uint64_t chore_proposal_count_ = 0;
  std::deque<Question> questions_;
  ReapRounds rounds_{identity_, view_, fence_, options_};
  /// Of rounds that gave way; they come before `found_`.
  std::vector<ReapRounds::Batch> postponed_;
  int collisions_in_a_row_ = 0;
  /// Shortly after the last round of any leader that all members have sealed.
  Instant rounds_work_until_;
  /// Since then, no round could have taken an expired value.
  std::optional<Instant> blocked_since_;
  /// The members that have led rounds in this node's place, and until when it leaves that to them.
  std::map<NodeId, Instant> deputies_;
  /// Another node leads a round until then, or has ended it.
  Instant busy_until_;
  int waits_in_a_row_ = 0;
  /// The search goes on by its timer, or when a round ends.
  bool is_armed_ = false;
  /// The slot at which the pass goes on, and its walk if that has begun.
  std::uint32_t next_slot_ = 0;
  std::optional<ReapWalk> walk_;
  std::vector<ReapItem> found_;
  std::uint64_t pass_tombstones_ = 0;
  bool pass_is_over_ = false;
  /// The pass leaves out slots that others lead. After one that found nothing, the next one looks
  /// everywhere, so that slots without tombstones are forgotten.
  bool looks_at_its_own_ = true;
  /// How often objects were looked at here since the pass began, and ReapCounts::gone() then.
  std::int64_t pass_work_ = 0;
  std::int64_t gone_before_ = 0;
  bool pass_was_fruitful_ = false;
  /// ReapCounts::expired at the end of the last pass. If it has grown, the next pass looks at the
  /// slots of other leaders too, where nobody else drops this node's expired values.
  std::uint64_t expired_before_ = 0;
  Duration pause_;
  /// A pass that begins again because its rounds were refused keeps its start.
  std::optional<Instant> pass_begun_at_;
  /// The duration of the present pass or of the last, whichever is longer.
  Duration pass_time_;
};

}  // namespace dynakv
