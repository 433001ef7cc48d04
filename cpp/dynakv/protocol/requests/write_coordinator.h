// The coordinator of puts and deletes (Dynamo §4.5, §4.6, DESIGN §4 and §6).
//
// It joins the write into its own copy (LocalWrite), sends the finished object (never "please
// coordinate", B10) to the other owners, and replies after W durable acknowledgements of distinct
// nodes. For an owner that is down, or silent past the hint timeout, the next fallback keeps a
// hint; when there is none left, the coordinator does. It stays with a write until each owner has
// it or some node keeps it for them, and before its process ends properly (B45). An owner that is
// only behind, because it still acknowledges earlier writes, gets the time it needs once the client
// has its reply. When no owner can be reached at all, a fallback coordinates, and its own copy is a
// hint. A write with a precondition, or to a `crdt` bucket, first reads a quorum. Messages per put
// at N=3: 2 objects and 2 replies of 40 bytes.
//
// Invariant 1: each request gets exactly one reply, at its deadline at the latest. Invariant 2: a
// write is applied at most once (B10, B11). Invariant 3: an error says "not applied" only when
// nothing was stored or sent (I13, B35). Invariant 4: the reply's context holds only what the
// request had seen, and its own dot (DESIGN §4).
#pragma once

#include <memory>
#include <span>
#include <utility>

#include "dynakv/base/flat_map.h"
#include "dynakv/base/id_map.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/identity/progress_notifier.h"
#include "dynakv/protocol/machine/deadlines.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/write_reply.h"
#include "dynakv/protocol/messages/write_request.h"
#include "dynakv/protocol/requests/local_write.h"
#include "dynakv/protocol/requests/read_phase.h"
#include "dynakv/protocol/requests/write_event.h"
#include "dynakv/protocol/routing/reachability.h"
#include "dynakv/protocol/routing/replication.h"
#include "dynakv/protocol/routing/route.h"
#include "dynakv/protocol/storage/actor_table.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class WriteCoordinator final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const Reachability& peers;
    ObjectTable& objects;
    ActorTable& actors;
    HintTable& hints;
    ReapFence& fence;
    const CoordinatorOptions& options;
  };
  explicit WriteCoordinator(const Needs& needs)
      : identity_(needs.identity),
        peers_(needs.peers),
        objects_(needs.objects),
        actors_(needs.actors),
        fence_(needs.fence),
        options_(needs.options),
        local_needs_{needs.identity, needs.objects, needs.actors, needs.hints, needs.options} {}

  MachineInputs inputs() const override;
  /// REQUIRES: the request is valid, and this node is an owner of the key, or the quorum is sloppy
  /// and no owner can be reached.
  void handle_request(Now now, RoutedRequest&& request, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void stop(Now now, Outbox& out) override;
  MachineLoad in_flight() const override { return {in_flight_.size() - replied_count_, bytes_}; }
  bool is_settled() const override { return in_flight_.empty(); }
  void add_keys_in_flight(KeySet& keys) const override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, ReplicaGetReply&& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaMultiPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

 private:
  struct Flight {
    Flight(const Origin& from, WriteRequest&& asked, Route&& way, LocalWrite&& write)
        : client(from), request(std::move(asked)), route(std::move(way)), local(std::move(write)) {}

    Origin client;
    WriteRequest request;
    Route route;
    Instant deadline;
    /// When the flight is looked after next: at the hint timeout, at the deadline, and then as long
    /// as an owner is behind.
    Instant wake_at;
    QuorumSize w = QuorumSize::bucket_default();
    LocalWrite local;
    bool is_replied = false;
    /// See TypedRead.
    bool reads_best_effort = false;
    /// A typed operation was applied after fewer than R owners had answered.
    bool has_read_too_few = false;
    /// While the precondition's quorum read goes on; nothing is stored yet.
    std::unique_ptr<ReadPhase> reading;
    Replication copies;
    /// How many of the route's fallbacks have been tried.
    std::size_t fallbacks_used = 0;
    std::vector<NodeError> node_errors;
    /// Owners that were sent the write by way of another one.
    std::vector<NodeId> relayed;
    WriteReply reply;
    Explainer explain;
    /// Its part of in_flight().bytes.
    std::size_t bytes = 0;

    KeyRef key_ref() const { return route.key_in(request.head.bucket, request.head.key); }
    /// What messages about the key begin with.
    Envelope envelope() const { return route.envelope(key_ref()); }
    ObjectKind kind() const { return route.bucket.kind; }
    Result<Bytes> current_object() const { return local.current_object(key_ref(), route); }
  };
  using Flights = IdMap<RequestId, Flight>;

  void begin_reading(Now now, Flights::iterator flight, QuorumSize r, Outbox& out);
  /// Goes from reading to storing when the read is decided; ends the flight when it cannot.
  void continue_after_read(Now now, Flights::iterator flight, Outbox& out);
  /// The end of a read that has enough answers, or all that it will get.
  void store_after_read(Now now, Flights::iterator flight, Outbox& out);
  /// Joins the write into this node's copy and sends it on.
  void store(Now now, Flights::iterator flight, const Context& seen, Outbox& out);
  /// The write is in this node's copy, or in its hint: sends it to the owners, and waits for them.
  void send_copies(Now now, Flights::iterator flight, Bytes&& object, Outbox& out);
  /// Sends it to these owners: to those in another datacenter by way of one of them.
  void send_to(std::span<const NodeId> owners, Flights::iterator flight, Bytes&& object,
               Outbox& out);
  /// A relay may have kept the write to itself: who waits for it behind one gets it from here.
  void send_past_relays(Flights::iterator flight, Outbox& out);
  /// False, and nothing is sent, when this node has the write no more.
  bool send_copies_again(Now now, Flights::iterator flight, const ClusterView& view, Outbox& out);
  /// Finds a node to keep a hint for each owner that failed or is silent.
  void stand_in(Now now, Flights::iterator flight, Outbox& out);
  bool send_hint(Now now, Flights::iterator flight, const NodeId& owner, Outbox& out);
  NodeId next_fallback(Flight& flight) const;
  /// Sends the write once more to a node that took it for older than the key's reaped tombstone.
  /// False when that node is not waited for.
  bool send_again(Flights::iterator flight, const NodeId& to, std::uint64_t reap_epoch,
                  Outbox& out);
  /// This node keeps the hint itself.
  void keep_hint(Now now, Flight& flight, const NodeId& owner);
  void advance(Now now, Flights::iterator flight, Outbox& out);
  /// Replies; the flight goes on until its copies are settled.
  void reply(Now now, Flight& flight, ErrorReply&& error, Outbox& out);
  void reply_success(Now now, Flight& flight, Outbox& out);
  /// Returns the decision record for the reply.
  ExplainRecord note_replied(Now now, Flight& flight);
  void reply_failure(Now now, Flight& flight, bool timed_out, Outbox& out);
  /// Its time is over: it gets its reply, and what it still owes is left to hints.
  void end(Now now, Flights::iterator flight, Outbox& out);
  /// Keeps hints for all owners that do not have the write yet, and forgets it.
  void settle_here(Now now, Flights::iterator flight);
  void settle_oldest_replied(Now now);
  /// At the flight's wake_at: finds stand-ins for silent owners, or ends it.
  void look_after(Now now, Flights::iterator flight, Outbox& out);
  /// Whether the owner still acknowledges earlier writes, and will come to this one.
  bool is_behind(Now now, const NodeId& owner, RequestId id) const;
  void forget(Flights::iterator flight);
  void set_bytes(Flight& flight, std::size_t bytes) {
    bytes_ += bytes - std::exchange(flight.bytes, bytes);
  }

  Identity& identity_;
  const Reachability& peers_;
  ObjectTable& objects_;
  ActorTable& actors_;
  ReapFence& fence_;
  const CoordinatorOptions& options_;
  const LocalWrite::Needs local_needs_;
  RequestIds ids_{Waiter::write_coordinator};
  Flights in_flight_;
  Deadlines deadlines_{TimerKind::write_deadline};
  ProgressNotifier notifier_;
  /// The last write that each owner acknowledged, and when.
  struct Acknowledged {
    RequestId id{};
    Instant at;
  };
  FlatMap<NodeId, Acknowledged> acknowledged_;
  std::size_t replied_count_ = 0;
  std::size_t bytes_ = 0;
  /// Owners for which a write was left to a hint.
  std::uint64_t hinted_count_ = 0;
};

}  // namespace dynakv
