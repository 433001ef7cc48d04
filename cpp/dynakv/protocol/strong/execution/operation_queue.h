// The requests for one strong partition at its proposer: those that are queued, those whose replies
// wait for a round, and those that wait for the partition's lock or for keys.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <utility>
#include <vector>

#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/routing/forward_target.h"
#include "dynakv/protocol/strong/chores.h"
#include "dynakv/protocol/strong/execution/executor.h"
#include "dynakv/protocol/strong/execution/key_waiters.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {

struct Operation {
  /// Nil for a chore, which has no request and no reply.
  Origin origin;
  Body request;
  /// Location::name.
  Bytes name;
  /// Until then, it waits for its reply.
  Instant deadline;
  /// It must not be executed later (PeerClocks). This can be much earlier than its sender's
  /// deadline.
  Instant start_by = Instant::far_future();
  /// Until then, it waits for the lock or its keys.
  Instant wait_until;
  Explainer explainer;
  Body reply;
  /// It was part of an accept.
  bool may_be_applied = false;
  bool is_waiter = false;
  bool has_waited = false;
  bool is_cancelled = false;
  /// While it waits for keys.
  KeyWaiters::Entry awaited;
  /// Of the request and of the reply.
  std::size_t bytes = 0;
  std::size_t reply_bytes = 0;

  bool is_chore() const { return origin.node.is_nil(); }
};

/// How long the request may wait at its proposer.
Duration wait_time_of(const Body& request);

struct Delegated {
  Origin origin;
  Body request;
  ForwardTarget to;
};

/// What the queues of all partitions share.
struct Replies {
  Chores& chores;
  MachineLoad load;
  /// Of the replies that wait for a round.
  std::size_t held_bytes = 0;
  /// Requests that may wait. They are not in `load`, where they would look like
  /// overload.
  std::size_t waiter_count = 0;
  std::vector<Delegated> delegated;
};

class OperationQueue {
 public:
  explicit OperationQueue(Replies& replies) : replies_(replies) {}

  bool has_queued() const {
    return !queued_.empty() || (!blocked_.empty() && key_waiters_.has_written_keys());
  }
  bool empty() const {
    return queued_.empty() && executed_.empty() && waiting_.empty() && blocked_.empty();
  }
  /// Some executed operation is a client's.
  bool awaits_reply() const;

  /// The caller fills in the rest of the operation.
  Operation& add(const Origin& origin, Body&& request, Bytes name);

  /// Executes queued operations, until the draft is large enough for one proposal. While it is
  /// suspended, only add() and cancel_waits() may change the queue.
  void execute(Executor& executor, Draft& draft, const StrongOptions& options);
  /// The deadline of the operation that execute() has begun last.
  Instant running_until() const { return running_until_; }
  /// The executed operations are being proposed.
  void note_proposed();
  /// Sends their replies. `voters` has granted the round, which `self` led.
  void reply(Now now, const Voters& voters, const NodeId& self, Outbox& out);
  /// Puts them back at the front of the queue.
  void requeue();

  /// Ends all operations with this error.
  void refuse_all(const ErrorReply& error, Outbox& out);
  /// Ends the operations whose deadline has passed, and queues those whose wait is over.
  void follow_time(Now now, Outbox& out);
  /// Ends the waits of the chosen operations, which then run no more.
  void cancel_waits(const std::function<bool(const Operation&)>& is_chosen);
  /// Passes the queued requests on, except those that were delegated to this node. A relayed one
  /// can come back as forwarded, so those are not relayed.
  void delegate(Now now, const ForwardTarget& to, Outbox& out);

 private:
  using List = std::list<Operation>;

  /// Moves the waiter that a write has woken to the front of the queue, if there is one.
  void wake_for_keys(Draft& draft);
  /// Returns the list that it belongs to now.
  List& run(Operation& operation, Executor& executor, Draft& draft);
  void unblock(List::iterator operation, List::iterator place);
  std::size_t& count_of(const Operation& operation);
  void set_reply_bytes(Operation& operation, std::size_t bytes);
  List::iterator remove(List& list, List::iterator operation);
  List::iterator refuse(List& list, List::iterator operation, ErrorReply error, Outbox& out);

  Replies& replies_;
  List queued_;
  List executed_;
  /// For the lock; the longest waiting first.
  List waiting_;
  /// For keys.
  List blocked_;
  KeyWaiters key_waiters_;
  /// When the lock expires, as of the last execution.
  Instant lock_free_at_;
  Instant running_until_;
};

}  // namespace dynakv::strong
