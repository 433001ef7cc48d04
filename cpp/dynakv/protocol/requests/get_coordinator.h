// The coordinator of gets (Dynamo §4.5, §5, DESIGN §6): asks all N owners, joins their answers,
// replies after R, and then repairs owners that answered with less.
//
// Its own copy is the full object, the others send digests. For an owner that is down or silent a
// sloppy read asks a fallback for its hints.
// Messages per get at N=3: 2 requests and 2 replies of about 60 bytes, plus one full object for
// each owner that differs.
//
// Invariant 1: each request gets exactly one reply, at its deadline at the latest.
// Invariant 2: an error of an owner is never taken for "not found" (I20), nor is the "not found" of
// a fallback (B34). Invariant 3: with blocking repair, at least N-R+1 owners hold what the reply
// shows, durably, before it is sent: later quorum reads do not go back in time (I11). While the
// slot moves, N-R+1 of each group of owners do, as with writes: nodes one layout apart read
// different ones. Invariant 4: owners that agree are sent nothing (I19).
#pragma once

#include <memory>
#include <utility>

#include "dynakv/base/id_map.h"
#include "dynakv/base/short_list.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/deadlines.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/get_reply.h"
#include "dynakv/protocol/messages/get_request.h"
#include "dynakv/protocol/operations/operation_runner.h"
#include "dynakv/protocol/requests/read_phase.h"
#include "dynakv/protocol/requests/read_repair.h"
#include "dynakv/protocol/routing/reachability.h"
#include "dynakv/protocol/routing/route.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class GetCoordinator final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const Reachability& peers;
    ObjectTable& objects;
    HintTable& hints;
    ReapFence& fence;
    const CoordinatorOptions& options;
    OperationRunner& operations;
  };
  explicit GetCoordinator(const Needs& needs)
      : identity_(needs.identity),
        peers_(needs.peers),
        objects_(needs.objects),
        hints_(needs.hints),
        fence_(needs.fence),
        options_(needs.options),
        operations_(needs.operations) {}

  MachineInputs inputs() const override;
  /// REQUIRES: the request is valid, and this node is an owner of the key, or the quorum is sloppy
  /// and no owner can be reached.
  void handle_request(Now now, RoutedRequest&& request, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  MachineLoad in_flight() const override { return {in_flight_.size() - replied_count_, bytes_}; }
  void add_keys_in_flight(KeySet& keys) const override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, ReplicaGetReply&& reply, Outbox& out);
  /// An owner holds what it was sent in repair.
  void handle_message(Now now, const Origin& from, const ReplicaPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

 private:
  enum class Stage : std::uint8_t {
    /// Fewer than R answered.
    reading,
    /// R answered; the reply waits until enough owners hold what it shows.
    repairing,
    /// Replied; late answers still show which owners to repair.
    replied,
  };
  struct Flight {
    Flight(const Origin& from, GetRequest&& asked, Route&& way, int required)
        : client(from),
          request(std::move(asked)),
          route(std::move(way)),
          phase(route.bucket.kind, required, route.owners) {}

    Origin client;
    GetRequest request;
    Route route;
    Instant deadline;
    /// Late owners are waited for until then, even past the request's deadline.
    Instant settle_at;
    Instant wake_at;
    QuorumSize r = QuorumSize::bucket_default();
    ReadRepair repair = ReadRepair::background;
    Stage stage = Stage::reading;
    ReadPhase phase;
    /// Owners that are asked only when those that were asked do not do.
    ShortList<NodeId> spared;
    /// How many of the route's fallbacks have been tried.
    std::size_t fallbacks_used = 0;
    /// While repairing: the reply that waits.
    std::unique_ptr<GetReply> reply;
    ReadRepairTracker repairs;
    /// Replied, and nothing is left to do but to wait for the acknowledgements of repairs.
    bool is_settled = false;
    Explainer explain;
    /// Its part of in_flight().bytes.
    std::size_t bytes = 0;

    bool is_asked(const NodeId& node) const {
      return phase.is_asked(node) || (repair == ReadRepair::blocking && route.is_holder(node));
    }
    KeyRef key_ref() const { return route.key_in(request.head.bucket, request.head.key); }
    /// What messages about the key begin with.
    Envelope envelope() const { return route.envelope(key_ref()); }
  };
  using Flights = IdMap<RequestId, Flight>;

  /// Replies at once to a read at R=1 that this node's copy is enough for, and that would repair
  /// nobody. False: it is not such a one.
  bool answer_alone(Now now, const RoutedRequest& routed, Outbox& out);
  /// This node's copy, if it is in memory, counts, and can be shown as it is; else null.
  RecentObject* plain_copy(const KeyRef& key, const Route& route);
  bool read_local(Now now, Flight& flight);
  /// Where nothing is repaired, more answers than R are of no use: chooses whom not to ask yet.
  void spare_owners(Now now, Flight& flight) const;
  void ask_spared(Now now, Flights::iterator flight, Outbox& out);
  void ask(Now now, Flights::iterator flight, bool local_ok, Outbox& out);
  /// Asks the owners that are not read whether they have what this read will show.
  void ask_others(Flights::iterator flight, Outbox& out);
  void ask_fallback(Now now, RequestId id, Flight& flight, Outbox& out);
  void advance(Now now, Flights::iterator flight, Outbox& out);
  void begin_repairing(Now now, Flights::iterator flight, Outbox& out);
  void continue_repairing(Now now, Flights::iterator flight, Outbox& out);
  /// Sends the join to every owner that answered with less.
  void repair(Now now, Flights::iterator flight, Outbox& out);
  /// Notes which owners are known to need that when the reply leaves.
  void note_planned_repair(Now now, Flight& flight);
  struct Repair {
    std::vector<NodeId> owners;
    const Bytes& object;
  };
  void send_repair(Now now, Flights::iterator flight, Repair repair, Outbox& out);
  /// For an owner whose reap epoch is newer than the repair's.
  void repair_again(Flights::iterator flight, const NodeId& owner, std::uint64_t epoch,
                    Outbox& out);
  /// The owner takes the repair, or never will. Forgets the read when it waited for that alone.
  void end_repair(Flights::iterator flight, const NodeId& owner);
  /// Asks those once more that may have refused the request for its old layout.
  void ask_late_owners(Flights::iterator flight, Outbox& out);
  GetReply make_reply(Now now, const Flight& flight) const;
  void reply(Now now, Flight& flight, Outbox& out);
  void fail_flight(Now now, Flights::iterator flight, bool timed_out, Outbox& out);
  /// After the reply: settles the read when no owner is waited for.
  void forget_if_done(Now now, Flights::iterator flight, Outbox& out);
  /// Repairs, and forgets the read when that is done.
  void settle(Now now, Flights::iterator flight, Outbox& out);
  void forget(Flights::iterator flight);
  void set_bytes(Flight& flight, std::size_t bytes) {
    bytes_ += bytes - std::exchange(flight.bytes, bytes);
  }
  void forget_oldest_replied(Now now, Outbox& out);

  Identity& identity_;
  const Reachability& peers_;
  ObjectTable& objects_;
  HintTable& hints_;
  ReapFence& fence_;
  const CoordinatorOptions& options_;
  OperationRunner& operations_;
  RequestIds ids_{Waiter::get_coordinator};
  Flights in_flight_;
  Deadlines deadlines_{TimerKind::get_deadline};
  std::size_t replied_count_ = 0;
  std::size_t bytes_ = 0;
  /// Owners that were sent what they lacked.
  std::uint64_t repaired_count_ = 0;
};

}  // namespace dynakv
