// Gossip: how nodes learn of each other's state and layout, and which of them are silent.
//
// Each round a node counts its own heartbeat and sends a digest to a few random connected peers,
// and to those that it is about to suspect or that owe an answer. A digest is answered with what
// its sender lacks and what is wanted of it, and that by the last message of the exchange
// (scuttlebutt). Whoever hears of a newer layout of its cluster asks for it. What was heard, and
// from whom, feeds the failure detector, whose verdicts go into the ClusterView.
//
// The membership is stored with the node's state, a record for each member, and only when more than
// a heartbeat changed: an idle cluster writes nothing.
//
// Invariant 1: nobody but the node itself says anything new of the node: a state of its own that is
// newer than it remembers means that it was rolled back (B6). Invariant 2: there is no gossip
// before the first layout, so that two clusters with a common contact never mix. Invariant 3: each
// message is a bounded number of bytes for each member, and each exchange ends with its third
// message. Invariant 4: only an answer that this node asked for changes anything. Invariant 5: a
// node that is no member speaks for itself alone, and gives no layout to who has one: anybody may
// come as such a node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/domain/membership/failure_detector.h"
#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/config/node_core_options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/awaited_answers.h"
#include "dynakv/protocol/machine/leftovers.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/admin/peer_state.h"
#include "dynakv/protocol/messages/admin/peer_status.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

struct GossipCounters {
  std::uint64_t rounds = 0;
  std::uint64_t suspicions = 0;
  std::uint64_t messages_refused = 0;
  /// Another layout of the same version was heard of.
  std::uint64_t layout_conflicts = 0;
};

class Gossip final : public Machine {
 public:
  /// Of `options`, name, address, contact points and protocol.
  struct Needs {
    const NodeCoreOptions& options;
    Identity& identity;
    Store& store;
    ClusterView& view;
    Membership& membership;
    const Leftovers& leftovers;
  };
  Gossip(const Needs& needs, Random random);

  /// Every message counts, before its handler.
  void note_heard(Now now, const NodeId& from) {
    detector_.heard(from, now.steady);
    if (view_.is_suspect(from)) view_.set_suspect(from, false);
  }

  MachineInputs inputs() const override;
  /// Takes up the membership of earlier starts.
  Status start(Now now, Outbox& out) override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  /// Tells some peers at once: most layouts reach everybody in a few steps and no waiting.
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, const GossipDigest& digest, Outbox& out);
  void handle_message(Now now, const Origin& from, GossipDelta delta, Outbox& out);

  void handle_message(Now now, const Origin& from, LayoutReply reply, Outbox& out);

  /// digest_of() the next layout that this node has agreed to; zero: none.
  void note_agreed(const Hash128& layout) {
    if (std::exchange(agreed_, layout) == layout) return;
    // An answer under way that says "the one that you agreed to" means the earlier one.
    layouts_awaited_ = {};
    layout_asked_at_ = kNeverAsked;
  }
  /// The node is said to have a later one.
  void ask_for_layout(Now now, const NodeId& from, Outbox& out);
  /// The node has refused a request as stale_layout. It is asked only to overtake a distant node's
  /// answer: the refusal may concern an earlier layout, and a needless question delays the next.
  void note_other_layout(Now now, const NodeId& from, Outbox& out);
  /// What a node that was asked for its layout answered; once. No bytes: it is the one that this
  /// node has agreed to.
  std::optional<LayoutReply> take_layout_heard() {
    return std::exchange(layout_heard_, std::nullopt);
  }
  /// The highest incarnation of this very node that others know and it does not; once.
  std::optional<std::uint64_t> take_lost_incarnation();
  /// Another directory goes on under this node's id, in a later life (Rejoin).
  bool was_taken_over() const;
  /// This node has left, and `peer` has the layout without it.
  bool knows_it_left(const NodeId& peer) const;

  /// Changes when the result of NodeCore::peers() may have.
  std::uint64_t peers_revision() const { return peers_revision_; }
  PeerStatus status_of(const NodeId& id, Instant now) const;
  /// Of every other member that is in the layout or was heard of, in the order of their ids.
  std::vector<PeerStatus> statuses(Instant now) const;
  /// The states of members that are not believed alive, and of those in `also`: a look at a few
  /// instead of all.
  std::map<NodeId, PeerState> states_of_doubted(Instant now, const std::set<NodeId>& also) const;

 private:
  static constexpr Instant kNeverAsked = Instant{} - seconds(3600);

  GossipHead head(Now now) const;
  Status load();
  void follow_layout(Now now);
  void handle_round(Now now, Outbox& out);
  void beat();
  /// An answer that is overdue because this node itself did not run is no silence.
  void excuse_lateness(Instant now, Instant expected);
  void review(Now now, Outbox& out);
  std::vector<NodeId> choose_peers();
  void send_digest(Now now, std::vector<NodeId> peers, Outbox& out);
  /// Members know everybody; other nodes are heard about themselves only.
  bool speaks_for_others(const NodeId& node) const;
  /// False when the message is not of this cluster.
  bool follow_head(Now now, const NodeId& from, const GossipHead& head, Outbox& out);
  void merge(Now now, MembershipDelta delta);
  /// These ids have left for good.
  void remove(Now now, const std::vector<NodeId>& ids);
  /// Bounds the records of removed nodes.
  void forget_left();
  void watch(const NodeId& id, Instant now);
  /// The version that this life of the node has reached.
  MemberVersion own_version() const;

  const NodeCoreOptions& options_;
  Identity& identity_;
  Store& store_;
  ClusterView& view_;
  Membership& membership_;
  const Leftovers& leftovers_;
  Random random_;
  RequestIds ids_{Waiter::gossip};
  /// Apart, or a node that is asked for gossip could answer with a layout.
  AwaitedAnswers deltas_awaited_;
  AwaitedAnswers layouts_awaited_;
  FailureDetector detector_;
  /// What this node says of itself.
  MemberState self_;
  std::optional<std::uint64_t> lost_incarnation_;
  std::optional<std::uint64_t> taken_over_;
  std::optional<LayoutReply> layout_heard_;
  Hash128 agreed_;
  std::vector<NodeId> owing_;
  Instant round_at_;
  Instant suspicion_at_ = Instant::far_future();
  /// Since the last new layout.
  Instant layout_asked_at_ = kNeverAsked;
  bool has_asked_distant_ = false;
  std::uint64_t peers_revision_ = 1;
  /// Of the connected nodes that were not members when they connected.
  std::map<NodeId, DiskSize> disks_;
  GossipCounters counters_;
};

}  // namespace dynakv
