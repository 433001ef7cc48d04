// The coordinator of gets (Dynamo §4.5, §5, DESIGN §6): asks all N owners, joins their answers,
// replies after R, and then repairs owners that answered with less.
//
// It takes each get through its stages, keeps its deadline, and replies: the requests to owners and
// fallbacks (ReadFanOut), the count and join of their answers (ReadPhase), and the repair
// (ReadRepairer). A plain quorum read is handle_request(), and then advance() after each answer.
// Messages per get at N=3: 2 requests and 2 replies of about 60 bytes, plus one full object for
// each owner that differs.
//
// Invariant 1: each request gets exactly one reply, at its deadline at the latest.
// Invariant 2: an error of an owner is never taken for "not found" (I20), nor is the "not found" of
// fallbacks alone (B34).
#pragma once

#include <memory>
#include <utility>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/operations/operation_runner.h"
#include "dynakv/protocol/requests/reads/pending_read.h"
#include "dynakv/protocol/requests/reads/read_fan_out.h"
#include "dynakv/protocol/requests/reads/read_repair.h"
#include "dynakv/protocol/requests/request_table.h"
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
    LongLinks& links;
  };
  explicit GetCoordinator(const Needs& needs)
      : identity_(needs.identity),
        peers_(needs.peers),
        fence_(needs.fence),
        options_(needs.options),
        operations_(needs.operations),
        fan_out_shared_{needs.identity, needs.peers, needs.objects, needs.hints, needs.links},
        repair_shared_{needs.identity, needs.objects, needs.fence, needs.links} {}

  MachineInputs inputs() const override;
  /// REQUIRES: the request is valid, and this node is an owner of the key, or the quorum is sloppy
  /// and no owner can be reached.
  void handle_request(Now now, RoutedRequest&& request, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  MachineLoad in_flight() const override { return gets_.load(); }
  void add_keys_in_flight(KeySet& keys) const override;
  bool report_waits(Instant now, NodeHealth& health) const override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, ReplicaGetReply&& reply, Outbox& out);
  /// An owner holds what it was sent in repair.
  void handle_message(Now now, const Origin& from, const ReplicaPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

 private:
  struct Get : TrackedRequest {
    Get(Now now, const Origin& from, RequestId id, GetRequest&& request, Route&& route,
        int required, GetCoordinator& owner)
        : TrackedRequest(from, now.steady + request.head.time_left),
          read(id, std::move(request), std::move(route), required),
          fan_out(owner.fan_out_shared_),
          repairs(owner.repair_shared_),
          settle_at(now.steady + owner.options_.hint_timeout) {}

    PendingRead read;
    ReadFanOut fan_out;
    ReadRepairer repairs;
    /// Late owners are waited for until then, even past the request's deadline.
    Instant settle_at;
    /// The reply, while it waits for a blocking repair.
    std::unique_ptr<GetReply> held_reply;
  };
  using Gets = RequestTable<Get>;

  /// Takes the get as far as its answers allow.
  void advance(Now now, Gets::iterator at, Outbox& out);
  void await_quorum(Now now, Gets::iterator at, Outbox& out);
  /// The state of a read that has asked fallbacks, and may succeed with one owner.
  static QuorumState state_with_one_owner(Get& get);
  void await_blocking_repair(Now now, Gets::iterator at, Outbox& out);
  /// After the reply, their answers still show which owners to repair.
  void await_late_owners(Now now, Gets::iterator at, Outbox& out);
  /// Stops waiting for answers, and sends the final repair.
  void settle(Now now, Gets::iterator at, Outbox& out);

  GetReply make_reply(Now now, const PendingRead& read) const;
  void reply(Now now, Get& get, GetReply&& result, Outbox& out);
  void fail_get(Now now, Gets::iterator at, bool timed_out, Outbox& out);
  /// Under a new layout, for a get that has no reply yet.
  void begin_again(Now now, Gets::iterator at, const ClusterView& view, Outbox& out);
  /// Replies at once to a read at R=1 that this node's replica is enough for, and that would repair
  /// no owner. Returns false for any other read.
  bool answer_alone(Now now, const RoutedRequest& routed, Outbox& out);

  Identity& identity_;
  const Reachability& peers_;
  ReapFence& fence_;
  const CoordinatorOptions& options_;
  OperationRunner& operations_;
  const ReadFanOut::Shared fan_out_shared_;
  ReadRepairer::Shared repair_shared_;
  RequestIds ids_{Waiter::get_coordinator};
  Gets gets_{TimerKind::get_deadline};
};

}  // namespace dynakv
