// The client's side of the protocol: routes each operation to an owner, repeats what is safe to
// repeat, enforces deadlines, and remembers for each flow which contexts it has seen (DESIGN §10).
//
// A flow is one thread or task, or an explicit session. What a flow saw of a key goes with its next
// put or delete of that key, so that a read-then-write is causal and flows that share a client
// never overwrite each other's unread work.
//
// Invariant 1: each operation ends in exactly one Reply, at its deadline at the latest.
// Invariant 2: a write is tried again only when no try of it can have been applied, or as a further
// attempt of its write ID (I13, I45). Invariant 3: a read within a flow never goes back behind what
// the flow saw (I12): it asks all owners, and fails as `stale` when that does not help either.
// Invariant 4: a delayed write cannot remove a later one (I28). For siblings it names what it
// removes by a context; other writes that depend on the stored state carry a deadline in their
// receiver's clock.
//
// This class schedules attempts. RetryPolicy, LayoutTracker, ReplicaSelector, ClientPacer,
// NodeHealth, AttemptDeadlines, OverdueAttempts, DirectReads, SessionGuarantees and StrongRequests
// make the other decisions.
//
// Threads: one strand. The driver's contract is NodeCore's, without a store.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "dynakv/base/id_map.h"
#include "dynakv/base/random.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/client/attempt_deadlines.h"
#include "dynakv/protocol/client/client_operations.h"
#include "dynakv/protocol/client/client_pacer.h"
#include "dynakv/protocol/client/direct_reads.h"
#include "dynakv/protocol/client/layout_tracker.h"
#include "dynakv/protocol/client/overdue_attempts.h"
#include "dynakv/protocol/client/pending_operation.h"
#include "dynakv/protocol/client/replica_selector.h"
#include "dynakv/protocol/client/reported_time.h"
#include "dynakv/protocol/client/retry_policy.h"
#include "dynakv/protocol/client/session_guarantees.h"
#include "dynakv/protocol/client/strong_requests.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/machine/deadlines.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/membership/handshake.h"

namespace dynakv {

class ClientSession final : public Greeter {
 public:
  ClientSession(ClientOptions options, Random random, RingSource ring_source = nullptr);
  ~ClientSession() override;
  ClientSession(const ClientSession&) = delete;
  ClientSession& operator=(const ClientSession&) = delete;

  const NodeId& id() const;

  // How it introduces itself, and what it talks to: nodes of the cluster that it knows.
  NodeId own_id() const override { return id(); }
  Hello hello_for(const NodeId& peer) const override;
  Status check_hello(const Hello& hello) const override;
  bool may_stay(const Hello&) const override { return true; }
  bool believes(const NodeId&) const override { return false; }
  Refusal refusal_for(const Hello&, const Error& error) const override { return {error, {}}; }

  /// Begins to ask whoever is connected for the layout, until somebody has one.
  void open(Now now, Outbox& out);
  /// Gives or renews the layout, as a node's reply does. Operations that waited for one go on.
  void set_layout(Now now, Layout layout, Outbox& out);
  /// Null before the session has learned one.
  const Layout* layout() const;
  /// None of the nodes that it knows is connected: the contact points are to be dialled, again too.
  bool is_cut_off() const;
  /// Whether a new operation for this node would wait in the queue behind large values.
  bool is_congested(const NodeId& node) const {
    return pacer_.is_busy(node) && !pacer_.has_room(node);
  }
  /// Null unless the request is the present attempt of an operation.
  const OperationId* operation_of(RequestId request) const { return requests_.get(request); }
  /// Changes whenever the layout does, its members' addresses included.
  std::uint64_t layout_revision() const;
  /// For a WatchTable that shares the session's connections.
  LayoutTracker& layouts() { return layouts_; }
  ReportedTime& cluster_time() { return time_; }

  /// These will be started next; the processor fetches what their flows have seen meanwhile.
  /// Nothing changes.
  void expect(std::span<const AnyOperation* const> operations) const;
  void start(Now now, OperationId id, AnyOperation&& operation, Outbox& out);
  /// Ends the operation without a Reply. True when it is a write that may still be applied.
  bool cancel(OperationId id);
  /// Ends the wait of an operation for a lock or for keys, at whichever proposer it is or will be.
  /// Its Reply says whether it has taken something before. Does nothing for other operations.
  void withdraw(Now now, OperationId id, Outbox& out);
  /// Ends the operations on a strong bucket as their deadlines would, so that none is retried.
  void give_up(BytesView bucket, Outbox& out);
  /// Forgets what a flow saw.
  void forget_flow(FlowId flow);
  /// Forgets what the flow of a finished get saw of its key, because the result is discarded.
  void discard(const GetOperation& get);
  /// Adds results of provisional gets to what the flow has seen. REQUIRES: they are of siblings.
  void remember(FlowId flow, std::span<const SeenKey> keys);
  /// Ends every operation with `closed`.
  void close(Now now, Outbox& out);
  /// Ends every operation with this error.
  void fail_all(const Error& cause, Outbox& out);

  void handle_peer_up(Now now, const Hello& hello, Outbox& out);
  /// That node runs in this process.
  void set_local(const NodeId& node) { attempts_.set_local(node); }
  void handle_peer_down(Now now, const NodeId& node, Outbox& out);
  /// As expect() above, for messages that will be handled next.
  void expect(std::span<const Message> messages) const;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out);
  void handle_timer(Now now, TimerId timer, Outbox& out);

  /// If set, it is told of each failed attempt that another one will follow.
  std::function<void(const NodeError&)> on_retry;

 private:
  Status check_new(const PendingOperation& pending, Duration timeout) const;
  /// Makes the first attempt of a new operation, or fails it.
  void begin(Now now, PendingOperation& pending, Outbox& out);
  /// Sends the operation, or makes it wait for a node or its turn. REQUIRES: it waits for nothing.
  void attempt(Now now, PendingOperation& pending, Outbox& out);
  void move_deadline(PendingOperation& pending, Instant deadline, Outbox& out);
  /// Sends the write that has waited for this read.
  void resume_write(Now now, PendingOperation& pending, const ReadThenWrite::Found& found,
                    Outbox& out);
  /// The same after an optional read has failed.
  void skip_read(Now now, PendingOperation& pending, Outbox& out);
  /// Afterwards the operation waits for nothing.
  void stop_waiting(PendingOperation& pending);
  /// Begins the next attempt.
  void send_request(Now now, PendingOperation& pending, const NodeId& target, Outbox& out);
  /// Completes the new attempt of a write. The one before it was sent under `last_layout`.
  void prepare_write(Now now, PendingOperation& pending, LayoutVersion last_layout, Outbox& out);
  /// Sends operations that were queued for the node, as far as its window allows.
  void send_waiting(Now now, const NodeId& node, Outbox& out);
  /// Chooses a node again for operations that were taken from a queue.
  void place_again(Now now, const std::vector<OperationId>& line, Outbox& out);
  void wait_and_retry(Now now, PendingOperation& pending, Duration pause, Outbox& out);
  /// Retries operations that waited for a node's layout. Those that were already sent under the
  /// newest layout back off first, so that the node can catch up.
  void retry_under_layout(Now now, Outbox& out);
  void fall_back_to_coordinator(Now now, PendingOperation& pending, Outbox& out);

  void arm_health_timer(Now now, Outbox& out);
  /// Probes the nodes at which attempts wait, and moves overdue attempts to other nodes.
  void check_health(Now now, Outbox& out);
  /// The operations that wait for an answer, in order. Under overload far more are queued.
  std::vector<OperationId> operations_out() const;

  template <typename Answer>
  void expect_answers(std::span<const Answer> answers) const;
  /// The operation that waits for this answer, or null. It accepts no further answer.
  PendingOperation* take_asker(Now now, const Origin& answer);
  void handle_answer(Now now, const NodeId& from, Message&& message, Outbox& out);
  /// Handles one reply of a MultiGetReply.
  void handle_single_reply(Now now, const NodeId& from, SingleGetReply&& single, Outbox& out);
  void handle_direct_answer(Now now, const NodeId& from, Message&& message, Outbox& out);
  void handle_get_reply(Now now, PendingOperation& pending, GetReply&& reply, Outbox& out);
  void handle_write_reply(Now now, PendingOperation& pending, WriteReply&& reply, Outbox& out);
  /// The node has not applied a write, and has answered with its clock.
  void handle_expired(Now now, PendingOperation& pending, const ClockReading& clock, Outbox& out);
  void handle_failure(Now now, PendingOperation& pending, ErrorReply error, Outbox& out);
  /// A message that answers no attempt.
  void handle_notice(Now now, const NodeId& from, const Body& body);
  void follow(Now now, PendingOperation& pending, RetryPolicy::Verdict verdict, Outbox& out);
  void finish(PendingOperation& pending, Reply::Outcome&& outcome, Outbox& out);
  void finish_at_deadline(PendingOperation& pending, Outbox& out);

  ClientOptions options_;
  Random random_;
  NodeId id_;
  LayoutTracker layouts_;
  ReportedTime time_;
  const ClusterView& view_ = layouts_.view();
  SessionGuarantees sessions_{view_, options_.session_context_count_max};
  NodeHealth health_{view_, options_.silent_after};
  ClientPacer pacer_{options_.window_bytes};
  RetryPolicy retry_policy_{options_, view_};
  AttemptDeadlines attempts_{options_.silent_after};
  StrongRequests strong_{random_.stream("tickets").next()};
  ReplicaSelector selector_{layouts_, health_, pacer_};
  OverdueAttempts overdue_{view_, health_, pacer_, selector_, retry_policy_, options_.silent_after};
  ClientRequestIds request_ids_;
  DirectReads direct_reads_{{view_, selector_, pacer_, request_ids_}};
  IdMap<OperationId, PendingOperation> operations_;
  /// Requests to coordinators that are in flight.
  IdMap<RequestId, OperationId> requests_;
  Deadlines deadlines_;
  Deadlines retries_;
  Instant health_timer_at_ = Instant::far_future();
};

}  // namespace dynakv
