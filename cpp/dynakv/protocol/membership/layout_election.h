// Chooses the layout that follows the present one: Paxos with one value for each layout, and the
// layout's members as acceptors (docs/internals/layouts.md, rules 1, 3 and 4).
//
// Clients bring their wishes to any member, which proposes them:
//
//   promise   do you agree to no earlier ballot? What have you agreed to already?
//   agree     what a member has agreed to goes before the proposer's own wish
//
// At a majority the layout is chosen. Who adopts it tells others (Gossip), and the next choice is
// among its members.
//
// A node that was wiped, or went back to a backup, may have forgotten what it said. It proposes by
// itself that a later layout names its new life (Member::life), and is sure of its votes again from
// then on. When too few are left that are sure, all members together can choose: what none of them
// knows was never chosen, or is gone for ever.
//
// While slots move, it proposes the next step when that is due (StepPlanner).
//
// A proposer may end before anybody else hears that its layout was chosen. So members that agreed
// to one, and hear no more, propose it again: one after the other, and with more and more patience,
// because a layout may be large and links slow.
//
// That takes long, so a client is told of its layout only when a majority has it.
//
// Invariant 1: a vote is synced before it is told, also where other effects do not wait for syncs.
// Invariant 2: a client is told of the end of its wish, at its deadline at the latest. Invariant 3:
// a timer is armed while the node proposes, is not sure of its votes, sees slots move or a member
// that never comes, or has agreed to a layout and does not know what became of it; otherwise none
// is, and no message is sent (I19).
//
// Members that a client calls dead (dead_members.h) are not waited for: when no majority is left,
// all others together can choose. So nobody is called dead here who still answers this node. Nor is
// a member waited for whose id has left for ever: it never comes (slot_moves.h).
#pragma once

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/membership/member_releases.h"
#include "dynakv/protocol/membership/quorum_guard.h"
#include "dynakv/protocol/membership/step_planner.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class LayoutElection final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& view;
    const Membership& membership;
    Store& store;
    const ElectionOptions& options;
    const MemberReleases& releases;
  };
  explicit LayoutElection(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        membership_(needs.membership),
        store_(needs.store),
        options_(needs.options),
        releases_(needs.releases),
        steps_(needs.identity, needs.view, needs.membership),
        guard_(needs.membership, needs.store) {}

  /// The layout that was chosen, in its byte form; once.
  std::optional<Bytes> take_chosen() { return std::exchange(chosen_, std::nullopt); }
  /// digest_of() the next layout that this node has agreed to; zero: none that it remembers.
  Hash128 agreed() const { return said_.base == view_.digest() ? agreed_ : Hash128{}; }
  /// The same in its byte form. REQUIRES: agreed() is not zero.
  Bytes agreed_layout() const;
  /// Clients that are to be told the node's layout; once.
  std::vector<Origin> take_waiting() { return std::exchange(waiting_, {}); }
  /// Begins to propose when the node has forgotten its votes since, or a member has left for ever.
  void follow(Now now, Outbox& out) {
    if (!spreading_.empty() && has_spread()) end_spreading(out);
    const bool has_news =
        identity_.votes_since() != votes_since_ || membership_.left_count() != left_count_;
    if (has_news) arm(now, out);
  }

  MachineInputs inputs() const override;
  Status start(Now now, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, const LayoutChange& change, Outbox& out);
  void handle_message(Now now, const Origin& from, const LayoutProposal& proposal, Outbox& out);
  void handle_message(Now now, const Origin& from, const LayoutVote& vote, Outbox& out);

 private:
  /// What this node has said about the layout after `base`. Nothing of it counts for another one.
  struct Said {
    Hash128 base;
    Ballot promised;
    Ballot agreed;
    /// encode_next().
    Bytes layout;
  };
  struct Wish {
    /// encode_next().
    Bytes layout;
    Instant deadline;
    /// Nobody: the node wishes to be sure of its votes again.
    std::optional<Origin> client;
    /// Members that the client calls dead.
    std::vector<NodeId> dead;
  };
  /// What it proposes itself.
  struct Proposal {
    Wish wish;
    Ballot ballot;
    /// What this node had agreed to when it began with the ballot: encode_next(), and digest_of().
    Bytes known;
    Hash128 known_digest;
    /// What some member agreed to before, or the wish, once the promises are there: encode_next().
    Bytes layout;
    Ballot agreed;
    bool has_promises = false;
    RequestId asked{};
    std::set<NodeId> answered;
    int sure = 0;
    /// A later ballot was met.
    bool is_refused = false;
    int refusals = 0;
    /// How often silent members were asked again.
    int repeats = 0;
  };

  /// A change that waits for the QuorumGuard.
  struct Deferred {
    Origin client;
    Bytes layout;
    Instant deadline;
  };

  /// False if there is no time to wait, or another change is waiting.
  bool defer(Now now, const Origin& from, const LayoutChange& change, Outbox& out);
  void resume_deferred(Now now, Outbox& out);
  /// Whether gossip shows the present layout at a majority, or at every member that is up.
  bool has_spread() const;
  void end_spreading(Outbox& out);
  Status load();
  void save();
  /// Makes sure that a timer is armed while there is something to propose.
  void arm(Now now, Outbox& out);
  bool is_sure() const;
  /// Whether this node proposes what a client wishes. Errors: as check_next(), also when a node
  /// that has left would come back under its old id (B37).
  Status check_wish(const Layout& next) const;
  /// Its id is gone for ever, also when the layout still names it.
  bool has_left(const NodeId& id) const;
  /// The layout changes further by itself.
  bool is_on_the_way() const;
  /// What the node wishes by itself, if that is to be proposed now.
  std::optional<Layout> own_wish(Instant now) const;
  /// It has agreed to a layout that nobody has told it of since.
  bool has_open_agreement() const { return said_.base == view_.digest() && !said_.layout.empty(); }
  /// When this node is to propose that one again: the others have their turns before and after.
  Instant next_turn() const;
  void propose_agreed(Now now, Outbox& out);
  void propose(Now now, Wish wish, Outbox& out);
  /// Begins with a ballot above all that were heard of.
  void begin_ballot(Now now, bool is_unanimous, Outbox& out);
  void ask(Now now, Outbox& out);
  /// The proposal goes on then, or at its deadline if that is earlier.
  void wake_in(Now now, Duration pause, Outbox& out) const;
  /// How long members may take before they are asked again.
  Duration pause_for_answers();
  /// What it asks the members at present.
  LayoutProposal question() const;
  LayoutVote vote(const LayoutProposal& proposal, Outbox& out);
  void note_vote(Now now, const NodeId& from, const LayoutVote& vote, Outbox& out);
  bool is_enough() const;
  /// Every member has answered, but for those that are called dead or have left.
  bool has_heard_all() const;
  void give_up(Now now, Outbox& out);
  Duration pause_after_refusal() const;

  Identity& identity_;
  const ClusterView& view_;
  const Membership& membership_;
  Store& store_;
  const ElectionOptions& options_;
  const MemberReleases& releases_;
  StepPlanner steps_;
  QuorumGuard guard_;
  std::optional<Deferred> deferred_;
  RequestIds ids_{Waiter::layout_election};
  Said said_;
  Hash128 agreed_;
  /// When it agreed to that, or tried to find out what became of that.
  Instant agreed_at_;
  /// How long it waits then, if it is the first member that is up, and how long it tries.
  Duration agreement_patience_;
  std::optional<Proposal> proposal_;
  /// The greatest ballot heard of for the successor of the present layout.
  Ballot heard_;
  std::uint64_t votes_since_ = 0;
  std::uint64_t left_count_ = 0;
  Duration renewal_pause_;
  std::optional<Bytes> chosen_;
  std::vector<Origin> waiting_;
  /// Clients that are told the layout once it has spread.
  std::vector<Origin> spreading_;
  std::uint64_t proposed_count_ = 0;
  std::uint64_t chosen_count_ = 0;
};

}  // namespace dynakv
