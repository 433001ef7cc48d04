// Keeps the ClusterClock current, so that one wrong clock expires nothing early (I41).
//
// The keeper polls the members' clocks when this node starts without an agreed time, when its own
// clock jumps, and when gossip suggests that the majority has another time. A question is a
// GossipDigest without a cluster, which every release answers with its own clock and nothing else.
// A member that has an agreed time also reports it, as a ClockReading, to a node that is far off.
//
// After a start or a jump the node cannot tell which of its clocks is right, so requests wait for
// the poll. The agreed time is stored, and is valid for as long as the steady clock is: until the
// machine reboots.
//
// Each poll discards the earlier answers: two clocks that were wrong one after the other must not
// form a majority. A node without an agreed time adopts that of any member, which settles the tie
// between two clocks when a third member is down.
//
// Invariant 1: a request waits at most for the length of one poll.
// Invariant 2: while clocks run steadily and agree, the keeper sends and stores nothing.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/early_messages.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/routing/cluster_clock.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/member_clocks.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class ClockKeeper final : public Machine {
 public:
  /// A clock that moves by more than this is checked, before it can leave the tolerance.
  static constexpr std::int64_t kJumpMs = kClockToleranceMs / 2;
  static constexpr Duration kPollTime = seconds(1);
  /// Without an agreed time, the alternative to waiting is an unchecked clock.
  static constexpr Duration kFirstPollTime = seconds(2);

  ClockKeeper(const Identity& identity, const ClusterView& view, Store& store)
      : identity_(identity), view_(view), store_(store) {}

  /// Precedes start(). Continues the stored time if it is of this boot of this machine.
  void load(const StartEvidence& evidence);

  /// Every input begins with this. Returns `now` with the cluster's time.
  Now read(Now now, Outbox& out) {
    if (has_jumped(now)) [[unlikely]]
      handle_jump(now, out);
    if (is_own_clock_right_) [[likely]]
      return {now.steady, now.own_wall()};
    now = clock_.correct(now);
    correction_ms_ = now.correction_ms;
    return now;
  }
  [[gnu::always_inline]] bool has_jumped(const Now& now) const {
    return std::abs(own_clock_offset(now) - polled_offset_) > kJumpMs;
  }

  /// The usual case, in which a message needs neither read() nor holds().
  [[gnu::always_inline]] bool is_steady(const Now& now) const {
    return is_own_clock_right_ && !is_in_doubt() && !has_jumped(now);
  }

  /// While true, every message goes through holds().
  [[gnu::always_inline]] bool is_in_doubt() const {
    return !is_confirmed_ || is_holding_ || !held_.empty();
  }
  /// Returns whether the message must wait for a poll; it has then been taken.
  bool holds(Now now, const NodeId& from, Message& message, Outbox& out);
  bool has_released() const { return !is_holding_ && !held_.empty(); }
  std::vector<EarlyMessages::Entry> take_released() { return held_.take(); }
  void drop_requests_of(const NodeId& sender) { held_.drop_from(sender); }
  /// Sees every message that is addressed to Gossip, before Gossip does.
  void note_gossip(Now now, const NodeId& from, const Message& message, Outbox& out);

  const ClusterClock& clock() const { return clock_; }
  const MemberClocks& members() const { return members_; }
  bool is_holding() const { return is_holding_; }
  /// The first agreed time is being asked for. Nothing may be expired meanwhile.
  bool awaits_first_time() const { return is_holding_ && !clock_.agreed_offset(); }
  /// By how much this node's clock is ahead of the cluster's time; zero if it agrees, or if there
  /// is none.
  std::int64_t error_ms() const {
    return is_own_clock_right_ || !clock_.agreed_offset() ? 0 : -correction_ms_;
  }
  /// The clocks that answered the last poll did not agree. With an agreed time, they were a
  /// majority.
  bool is_disputed() const { return is_disputed_; }

  MachineInputs inputs() const override;
  Status start(Now now, Outbox& out) override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  bool is_settled() const override { return held_.empty(); }
  void add_to(Counters& counters) const override;

 private:
  enum class Requests : std::uint8_t { wait, proceed };

  void handle_jump(Now now, Outbox& out);
  void begin_poll(Now now, Requests requests, Outbox& out);
  /// Asks the connected members that have not answered, and sets the timer to ask them again.
  void ask_missing(Now now, Outbox& out);
  void ask(Now now, const std::vector<NodeId>& members, Outbox& out);
  std::optional<ClockAnswer> answer_to(RequestId question, Now now, WallTime wall) const;
  /// Ends the poll if it has a result, or if no further answer is expected.
  void review(Now now, Outbox& out);
  void end_poll(Now now, Outbox& out);
  void follow_agreed_time(Now now);
  /// Whether gossip shows a majority whose time this node has not confirmed.
  bool should_poll(Now now, WallTime heard) const;
  bool is_member() const { return view_.has_member(identity_.id()); }
  /// The shards of a machine share one clock, so they have one vote, under the first one's ID.
  void find_machines();
  NodeId machine_of(const NodeId& node) const;
  /// Its machine has answered, or is this node's.
  bool has_voted(const NodeId& member) const;
  void save();

  const Identity& identity_;
  const ClusterView& view_;
  Store& store_;
  ClusterClock clock_;
  MemberClocks members_;
  /// For each member but the first on its machine: that first one.
  std::map<NodeId, NodeId> first_shards_;
  std::size_t machine_count_ = 0;

  /// The offset of this node's clock at its start or its last jump.
  std::int64_t polled_offset_ = 0;
  std::int64_t correction_ms_ = 0;
  /// Until its next jump, this node's clock stays within the tolerance.
  bool is_own_clock_right_ = false;
  /// A majority has agreed since this node's clock last jumped.
  bool is_confirmed_ = false;
  bool is_disputed_ = false;

  RequestIds ids_{Waiter::clock_keeper};
  /// When the latest questions were sent.
  std::map<RequestId, Instant> questions_;
  /// Set while members are being asked. Later answers still count, until a majority agrees.
  std::optional<Instant> poll_ends_at_;
  Instant quiet_until_;
  bool takes_answers_ = false;
  bool is_holding_ = false;
  EarlyMessages held_;
  /// Members for which requests have already waited. One that never answers delays them only once.
  std::set<NodeId> awaited_;

  /// Identifies the steady clock; empty if nothing does.
  Bytes boot_;
  std::optional<std::int64_t> stored_offset_;
};

}  // namespace dynakv
