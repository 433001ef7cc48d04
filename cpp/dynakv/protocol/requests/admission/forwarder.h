// Passes a request for a key that this node does not own on to an owner, once, and passes the reply
// back (DESIGN §6). The owner coordinates; this node adds nothing. A node that is not a member
// likewise *relays* what only members can coordinate: scans, range reads and layout changes.
// Any node relays a request for another member's journal.
//
// Invariant 1: each request gets exactly one reply, at its deadline at the latest. Invariant 2: a
// request that was forwarded is never forwarded again (B10), unless its first owner delegates it,
// nor sent to a second owner after the first may have applied it (B11).
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/requests/request_table.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/forward_target.h"
#include "dynakv/protocol/routing/peer_clocks.h"

namespace dynakv {

class Forwarder final : public Machine {
 public:
  /// For relayed requests, which Admission has not seen.
  static constexpr std::size_t kRelayedCountMax = 4096;
  static constexpr Duration kRelayedTimeoutMax = seconds(60);

  Forwarder(const Identity& identity, const ClusterView& view, const Membership& membership,
            NodeHealth& health)
      : identity_(identity), peers_(view), membership_(membership), health_(health) {}

  MachineInputs inputs() const override;
  void handle_request(Now now, RoutedRequest&& request, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  MachineLoad in_flight() const override { return {in_flight_.size() - waiter_count_}; }
  bool report_waits(Instant now, NodeHealth& health) const override;
  void add_to(Counters& counters) const override { counters["forwarded"] += relayed_count_; }

  /// A request from another node is not relayed, so none is relayed twice.
  bool relays(const NodeId& from, const Body& request) const;
  /// REQUIRES: relays().
  void relay(Now now, const Origin& client, Body request, Outbox& out);
  /// The layout in the reply to a layout change, once. The client's next request needs it here.
  std::optional<Bytes> take_layout_heard() { return std::exchange(layout_heard_, std::nullopt); }

  /// A nil client gets no reply.
  void forward(Now now, const Origin& client, Body&& request, const ForwardTarget& to,
               bool is_strong, Outbox& out);
  bool has_delegated() const { return !delegates_.empty(); }
  /// The owner that has delegated writes of the key pending; nil if there are none.
  NodeId delegate_of(std::uint64_t key) const;
  /// Fails the requests that wait for a stalled or suspect owner, if their clients can retry them.
  void give_up_stalled(Instant now, Outbox& out);
  /// The client is gone, so its requests that wait for locks must not get them.
  void withdraw_waits_of(const NodeId& client, Outbox& out);

  /// Replies of the owner. REQUIRES: the request is in flight there.
  void handle_message(Now now, const Origin& from, GetReply reply, Outbox& out);
  void handle_message(Now now, const Origin& from, WriteReply reply, Outbox& out);
  void handle_message(Now now, const Origin& from, ErrorReply reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ClockReading& reading, Outbox& out);

 private:
  struct Flight : TrackedRequest {
    Flight(const Origin& from, Instant until) : TrackedRequest(from, until), client(from.node) {}

    NodeId client;
    NodeId owner;
    bool is_write = false;
    bool is_strong = false;
    bool is_relayed = false;
    /// It may wait at the proposer, so it says nothing about the load.
    bool is_waiter = false;
    Slot slot{};
    Instant sent_at;
    /// From then on, the client may try another node.
    Instant movable_at;
    std::uint64_t delegated_key = 0;
  };
  using Flights = RequestTable<Flight>;
  struct Delegate {
    NodeId node;
    std::size_t write_count = 0;
  };

  /// The owner, or in a sloppy quorum the fallback, to send to; nil when none can be reached.
  NodeId choose_owner(const Route& route) const;
  /// Nil if none can be reached.
  NodeId choose_member() const;
  Flights::iterator begin(Now now, const Origin& client, const NodeId& to, Duration time_left,
                          Outbox& out);
  void pass_back(const Origin& from, Body reply, Outbox& out);
  void fail_flight(Flights::iterator flight, const char* reason, Outbox& out);
  /// Returns whether the reply was sent.
  bool finish(Flights::iterator flight, Body reply, Outbox& out);

  const Identity& identity_;
  const ClusterView& peers_;
  const Membership& membership_;
  NodeHealth& health_;
  RequestIds ids_{Waiter::forwarder};
  Flights in_flight_{TimerKind::forward_deadline};
  std::size_t waiter_count_ = 0;
  /// For each pending request that waits for a lock, the request that ends that wait.
  std::map<RequestId, WriteRequest> withdrawals_;
  /// By ForwardTarget::delegated_key.
  std::map<std::uint64_t, Delegate> delegates_;
  PeerClocks clocks_;
  std::optional<Bytes> layout_heard_;
  std::uint64_t relayed_count_ = 0;
};

}  // namespace dynakv
