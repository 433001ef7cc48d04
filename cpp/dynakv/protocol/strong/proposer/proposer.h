// Orders the operations on strong partitions (docs/internals/strong-buckets.md).
//
// A partition goes through rounds, one at a time. An *open* obtains the slot's ballot and the
// highest head from a quorum. Then the queued operations are executed together on the local
// replica, and their replies wait for one more round: an *accept* of the new head, or a *confirm*
// of the ballot if nothing changed.
//
// An idle partition has no state here, once its last decision is announced.
// It is open if its stored head has the present ballot.
//
// The next head announces a decision. The proposer sends `decided` only if none follows within 10
// to 30 ms, if the effects are large, under a new layout, or if it is stopping.
//
// Invariant 1: a head of the present ballot is decided unless its accept is in progress. So giving
// up an accept gives up the ballot. Invariant 2: each request gets one reply, or is delegated.
// Invariant 3: an error says `in_doubt` if the request was part of any accept.
// Invariant 4: a head is stored here before another owner is asked to accept it. The others could
// otherwise decide it, and the next operation would run on the head before it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/protocol/strong/catch_up/partition_copier.h"
#include "dynakv/protocol/strong/chores.h"
#include "dynakv/protocol/strong/execution/execution.h"
#include "dynakv/protocol/strong/execution/operation_queue.h"
#include "dynakv/protocol/strong/execution/snapshots.h"
#include "dynakv/protocol/strong/proposer/ask_queue.h"
#include "dynakv/protocol/strong/proposer/ballots.h"
#include "dynakv/protocol/strong/proposer/delegation.h"
#include "dynakv/protocol/strong/proposer/slice_scheduler.h"
#include "dynakv/protocol/strong/proposer/succession.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {

class Proposer final : public Machine {
 public:
  struct Dependencies {
    const Shared& shared;
    const PartitionCopier& copier;
    Chores& chores;
    OperationRunner& runner;
    const NodeHealth& health;
  };
  Proposer(const Dependencies& dependencies, Random random);

  /// Begins the rounds that the step's input allows, and sends their asks. Ends each step.
  void flush(Now now, Outbox& out);
  /// The timer that runs the next slice of a long program, if there is one.
  std::optional<TimerId> slice_timer() const;
  /// Requests that another owner should propose.
  std::vector<Delegated> take_delegated() { return std::exchange(replies_.delegated, {}); }
  /// The requests of this client or node that wait for a lock or for keys take nothing any more.
  void cancel_waits_of(const NodeId& origin);
  /// It ends its requests, and then hands over (Succession).
  void begin_stop();

  MachineInputs inputs() const override;
  void handle_request(Now now, RoutedRequest&& request, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void stop(Now now, Outbox& out) override;
  MachineLoad in_flight() const override { return replies_.load; }
  bool is_settled() const override {
    return in_flight().requests == 0 && !succession_.is_pending();
  }
  void add_keys_in_flight(KeySet& keys) const override;
  void add_to(Counters& counters) const override;

 private:
  struct Round {
    RequestId id{};
    AskKind kind = AskKind::open;
    Stamp ballot = 0;
    /// The stamp of the own head, and for an accept the ID of its effects.
    Stamp proposed = 0;
    Stamp effects_id = 0;
    /// See StrongAsk.
    bool only_removes = false;
    Voters::Subset asked = Voters::kAll;
    Instant sent_at;
    Instant resend_at;
    Duration resend_after;
  };
  struct Unproposed {
    Round accept;
    Bytes record;
    /// The owners that have not answered that they lack the space.
    Voters::Subset may_store = Voters::kAll;
  };
  struct Active {
    Active(PartitionName partition, Replies& replies)
        : name(std::move(partition)), operations(replies) {}

    Delegation::Partition described() const { return {name, head, voters}; }

    PartitionName name;
    KeyRef head = name.head();
    Voters voters;
    OperationQueue operations;
    /// Between the slices of a long program.
    std::unique_ptr<Execution> execution;
    std::optional<Round> round;
    /// The ballot under which an open has ended.
    Stamp opened = 0;
    /// The last head that an accept has decided.
    Stamp decided = 0;
    /// While `round` probes for it (vote_space.h).
    std::unique_ptr<Unproposed> unproposed;
    /// A probe has failed, so the next execution refuses large writes.
    bool lacks_space = false;
    /// Effects that the other owners do not know to be decided.
    Stamp unannounced = 0;
    Instant announce_at;
    /// It backs off after losing a ballot.
    Instant not_before;
    int lost_count = 0;
    bool is_ready = false;
    /// The last execution has left some, so a chore follows if nothing else does.
    bool has_garbage = false;
  };

  /// Adds chores for the locks whose timers have ended.
  void end_due_locks(Instant now);
  Active& activate(PartitionName name);
  void mark_ready(Active& partition);
  /// Begins the next round if there is reason to. Returns the work done, in records.
  std::size_t advance(Now now, Active& partition, Outbox& out);
  /// False if the operations were refused or delegated, or must wait.
  bool may_propose(Now now, Active& partition, Outbox& out);
  std::size_t execute(Now now, Active& partition, HeadRecord current, Ballots::Held& held,
                      Outbox& out);
  /// Runs a slice of the partition's suspended execution.
  void resume(Now now, Active& partition, Outbox& out);
  /// Runs a slice of the partition's execution, and after the last one begins its round.
  std::size_t run_slice(Now now, Active& partition, Outbox& out);
  /// Its operations return to the queue.
  void discard_execution(Active& partition);
  Ballots::Held* take_ballot(const Active& partition);
  /// Asks the owners whether they would store the head, before it is proposed.
  void probe(Now now, Active& partition, const Round& accept, Bytes record, Outbox& out);
  /// An owner has answered a probe that it would not.
  void note_lack_of_space(Active& partition, const NodeId& owner);
  /// Whether a draft from an earlier step may still be continued or proposed.
  bool is_still_valid(const Active& partition, Stamp ballot);
  /// Begins an accept, if this node has the disk space for its own vote.
  void propose(Now now, Active& partition, const Round& round, Bytes record, Outbox& out);
  /// Delegates the operations if it can, and refuses the rest.
  void give_way(Now now, Active& partition, const Error& error, Outbox& out);
  void begin_round(Now now, Active& partition, Round round, Bytes record, Outbox& out);
  static StrongAsk ask_of(const Active& partition, Bytes record);
  /// Asks the owners that have not granted the round.
  void send_ask(Now now, Active& partition, StrongAsk ask, Outbox& out);
  /// The owners without those behind a congested link, unless the quorum needs them.
  Voters::Subset uncongested(Instant now, const Voters& voters);
  /// Asks only the owners that formed the last quorum, and the others if those are late.
  void confirm(Now now, Active& partition, Stamp ballot, Outbox& out);
  /// The accept is still on its way to owners that would complete the quorum.
  bool is_in_transit(Instant now, const Active& partition) const;
  void resend(Now now, Active& partition, Outbox& out);
  /// The answer has a head from before the tombstone of one of its records was reaped.
  bool is_outdated(const StrongAnswer& answer, std::uint64_t reap_epoch) const;
  void handle_answer(Now now, const NodeId& from, const StrongAnswer& answer, Outbox& out);
  void finish_round(Now now, Active& partition, Outbox& out);
  /// Its operations return to the queue.
  void abandon_round(Active& partition, Stamp rival);
  void back_off(Now now, Active& partition);
  void announce(const PartitionName& name, Stamp decided);
  void refuse_unavailable(Active& partition, Outbox& out);
  void follow_losses();
  void tick(Now now, Outbox& out);
  void refuse_everything(const Error& error, Outbox& out);
  const NodeId& self() const { return shared_.identity.id(); }

  const Shared& shared_;
  Delegation delegation_;
  Succession succession_{shared_, delegation_};
  Chores& chores_;
  OperationRunner& runner_;
  Random random_;
  Ballots ballots_{shared_.promises};
  AskQueue asks_{shared_};
  Snapshots snapshots_{shared_.options.snapshot_bytes_max};
  LockTimers lock_timers_;
  Replies replies_{chores_};
  RequestIds ids_{Waiter::proposer};
  std::map<PartitionName, Active> active_;
  std::map<RequestId, Active*> rounds_;
  std::deque<Active*> ready_;
  SliceScheduler slices_;
  std::unique_ptr<Fiber> spare_fiber_;
  /// VoterState::revision() under which the ballots were taken.
  std::uint64_t revision_ = 0;
  Instant tick_at_ = Instant::far_future();
  Instant ticked_at_;
  std::uint64_t proposal_count_ = 0;
  std::uint64_t confirm_count_ = 0;
  std::uint64_t open_count_ = 0;
  std::uint64_t lost_ballot_count_ = 0;
};

}  // namespace dynakv::strong
