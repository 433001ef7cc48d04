// On a node that is not a member, passes the requests that only members can coordinate to a member,
// and the replies back: scans, range reads and layout changes. Forwarder does the same for keys.
//
// Invariant 1: each request gets exactly one reply, at its deadline at the latest. Invariant 2: a
// request from another node is not relayed, so none is relayed twice.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/deadlines.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class MemberRelay final : public Machine {
 public:
  static constexpr std::size_t kRequestCountMax = 4096;
  static constexpr Duration kTimeoutMax = seconds(60);

  MemberRelay(const Identity& identity, const ClusterView& view, const Membership& membership)
      : identity_(identity), view_(view), membership_(membership) {}

  bool takes(const NodeId& from, const Body& request) const;
  /// REQUIRES: takes().
  void relay(Now now, const Origin& from, Body request, Outbox& out);
  /// The layout in the reply to a layout change, once. The client's next request needs it here.
  std::optional<Bytes> take_layout_heard() { return std::exchange(layout_heard_, std::nullopt); }

  MachineInputs inputs() const override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  MachineLoad in_flight() const override { return {pending_.size()}; }
  void add_to(Counters& counters) const override { counters["forwarded"] += relayed_count_; }

 private:
  struct Pending {
    Origin client;
    NodeId member;
    Instant deadline;
    bool is_change = false;
  };
  using Requests = std::map<RequestId, Pending>;

  /// Nil if none is reachable.
  NodeId choose_member();
  void finish(Requests::iterator request, Body reply, Outbox& out);
  void fail_request(Requests::iterator request, const char* reason, Outbox& out);

  const Identity& identity_;
  const ClusterView& view_;
  const Membership& membership_;
  RequestIds ids_{Waiter::member_relay};
  Requests pending_;
  Deadlines deadlines_{TimerKind::relay_deadline};
  std::optional<Bytes> layout_heard_;
  std::uint64_t relayed_count_ = 0;
};

}  // namespace dynakv
