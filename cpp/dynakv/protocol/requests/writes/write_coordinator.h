// The coordinator of puts and deletes (Dynamo §4.5, §4.6, DESIGN §4 and §6).
//
// It takes each write through its stages, keeps its deadline, and replies: the plan (WritePlanner),
// a quorum read if it needs one (PriorRead), the join into this node's copy (LocalWrite), and the
// other copies (WriteCopies). The reply follows W durable acknowledgements of distinct nodes, and
// the ConditionVote of a conditional write.
//
// It stays with a write until each owner has it or some node keeps it for them, and before its
// process ends properly (B45). An owner that is only behind gets the time it needs once the client
// has its reply. When no owner can be reached at all, a fallback coordinates, and its own copy is a
// hint. Messages per put at N=3: 2 objects and 2 replies of 40 bytes.
//
// Invariant 1: each request gets exactly one reply, at its deadline at the latest. Invariant 2: a
// write is applied at most once (B10, B11). Invariant 3: an error says "not applied" only when
// nothing was stored or sent (I13, B35). Invariant 4: the reply's context covers no live value
// that the request had not seen, except its own (DESIGN §4).
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/requests/request_table.h"
#include "dynakv/protocol/requests/writes/owner_progress.h"
#include "dynakv/protocol/requests/writes/pending_write.h"
#include "dynakv/protocol/requests/writes/prior_read.h"
#include "dynakv/protocol/requests/writes/write_copies.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class WriteCoordinator final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& peers;
    const NodeHealth& health;
    ObjectTable& objects;
    ActorTable& actors;
    HintTable& hints;
    ReapFence& fence;
    const CoordinatorOptions& options;
    const OperationRunner& operations;
    SendWindows& windows;
  };
  explicit WriteCoordinator(const Needs& needs)
      : identity_(needs.identity),
        peers_(needs.peers),
        health_(needs.health),
        objects_(needs.objects),
        fence_(needs.fence),
        options_(needs.options),
        attempts_(needs.objects.recent_writes(), needs.fence),
        local_needs_{needs.identity, needs.peers,   needs.objects,    needs.actors,
                     needs.hints,    needs.options, needs.operations, attempts_},
        shared_{needs.identity, needs.peers,   needs.actors,
                needs.fence,    needs.options, needs.windows},
        owners_(needs.options.hint_timeout) {}

  MachineInputs inputs() const override;
  /// REQUIRES: the request is valid, and this node is an owner of the key, or the quorum is sloppy
  /// and no owner can be reached.
  void handle_request(Now now, RoutedRequest&& request, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void stop(Now now, Outbox& out) override;
  MachineLoad in_flight() const override { return in_flight_.load(); }
  bool is_settled() const override { return in_flight_.empty(); }
  void add_keys_in_flight(KeySet& keys) const override;
  bool report_waits(Instant now, NodeHealth& health) const override;
  void add_to(Counters& counters) const override;
  /// Whether a recent write of the key is still reading, or awaits the owner's acknowledgement.
  bool has_write_unknown_to(const NodeId& owner, const KeyRef& key) const;

  void handle_message(Now now, const Origin& from, ReplicaGetReply&& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaMultiPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

 private:
  static constexpr Duration kDistantDeadline = seconds(1);

  struct Flight : TrackedRequest {
    Flight(Now now, const Origin& from, RequestId id, WriteRequest&& request, Route&& route,
           LocalWrite&& local, WriteCopies::Shared& shared)
        : TrackedRequest(from, now.steady + request.head.time_left),
          write(id, std::move(request), std::move(route), std::move(local)),
          copies(shared) {}

    PendingWrite write;
    QuorumSize w = QuorumSize::bucket_default();
    /// The step that stored this node's replica.
    std::uint64_t stored_step = 0;
    /// It was applied after fewer than R owners had answered.
    bool has_read_too_few = false;
    /// Its read has a quorum, and waits a moment for the other owners.
    bool is_completing_read = false;
    /// Null once the write is stored.
    std::unique_ptr<PriorRead> reading;
    WriteCopies copies;
    WriteReply reply;
  };
  using Flights = RequestTable<Flight>;

  /// Goes from reading to storing when the read is decided; ends the flight when it cannot.
  void continue_after_read(Now now, Flights::iterator flight, Outbox& out);
  /// Waits a moment for the remaining owners, so that the write may erase what has expired.
  void complete_read(Now now, Flights::iterator flight, Outbox& out);
  /// Sets the time at which look_after() runs next to the hint timeout.
  void wake_for_hints(Now now, Flights::iterator flight, Outbox& out) {
    in_flight_.wake(flight, std::min(flight->second.deadline(), now.steady + options_.hint_timeout),
                    out);
  }
  /// The end of a read that has enough answers, or all that it will get.
  void store_after_read(Now now, Flights::iterator flight, Outbox& out);
  /// Joins the write into this node's copy and sends it on.
  void store(Now now, Flights::iterator flight, Outbox& out);
  /// Under a new layout, for a write that has stored nothing.
  void begin_again(Now now, Flights::iterator flight, const ClusterView& view, Outbox& out);
  /// For one that has. False, and nothing is sent, when this node has the write no more.
  bool send_copies_again(Now now, Flights::iterator flight, const ClusterView& view, Outbox& out);
  void advance(Now now, Flights::iterator flight, Outbox& out);
  /// Replies; the flight goes on until its copies are settled.
  void reply(Now now, Flight& flight, ErrorReply&& error, Outbox& out);
  void reply_success(Now now, Flight& flight, Outbox& out);
  /// Returns the decision record for the reply.
  ExplainRecord note_replied(Now now, Flight& flight);
  /// Its time is over: it gets its reply, and what it still owes is left to hints.
  void end(Now now, Flights::iterator flight, Outbox& out);
  /// Keeps hints for all owners that do not have the write yet, and forgets it.
  void settle_here(Now now, Flights::iterator flight);
  /// Finds fallbacks for unresponsive owners, or ends the write. Runs at the hint timeout, at the
  /// deadline, and then as long as an owner is behind.
  void look_after(Now now, Flights::iterator flight, Outbox& out);
  /// The same while its read lasts.
  void look_after_read(Now now, Flights::iterator flight, Outbox& out);
  /// The write is still on its way to the node, so another copy would only delay it.
  bool is_in_transit(Instant now, const Flight& flight, const NodeId& node) const;
  /// Sends a WriteNotice, if the client may still move the write.
  void announce_dot(const Flight& flight, Outbox& out) const;
  /// Tells the client that nothing was applied, so that it may send the write again.
  void hand_back(Now now, Flights::iterator flight, Outbox& out);

  Identity& identity_;
  const ClusterView& peers_;
  const NodeHealth& health_;
  ObjectTable& objects_;
  ReapFence& fence_;
  const CoordinatorOptions& options_;
  EarlierAttempts attempts_;
  const LocalWrite::Needs local_needs_;
  WriteCopies::Shared shared_;
  OwnerProgress owners_;
  RequestIds ids_{Waiter::write_coordinator};
  Flights in_flight_{TimerKind::write_deadline};
};

}  // namespace dynakv
