#include "dynakv/protocol/strong/execution/operation_queue.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv::strong {
namespace {

/// Of the entries of KeyWaiters, beside the key itself.
constexpr std::size_t kAwaitedKeyBytes = 256;

std::size_t reply_bytes(const Body& reply) {
  if (const auto* got = get_if<GetReply>(&reply)) return got->object.size();
  if (const auto* wrote = get_if<WriteReply>(&reply)) return wrote->result.size();
  return get_as<ErrorReply>(reply).object.size();
}

}  // namespace

Duration wait_time_of(const Body& request) {
  const auto* write = get_if<WriteRequest>(&request);
  return write != nullptr ? dynakv::wait_time_of(*write) : Duration{};
}

bool OperationQueue::awaits_reply() const {
  return !std::ranges::all_of(executed_, &Operation::is_chore);
}

Operation& OperationQueue::add(const Origin& origin, Body&& request, Bytes name) {
  Operation& operation = queued_.emplace_back();
  operation.origin = origin;
  operation.request = std::move(request);
  operation.name = std::move(name);
  operation.is_waiter = wait_time_of(operation.request) > Duration{};
  ++count_of(operation);
  const auto* write = get_if<WriteRequest>(&operation.request);
  operation.bytes = write != nullptr ? write->value.size() : 0;
  replies_.load.bytes += operation.bytes;
  return operation;
}

std::size_t& OperationQueue::count_of(const Operation& operation) {
  if (operation.is_chore()) return replies_.chores.running_count;
  return operation.is_waiter ? replies_.waiter_count : replies_.load.requests;
}

OperationQueue::List::iterator OperationQueue::remove(List& list, List::iterator operation) {
  key_waiters_.remove(operation->awaited);
  DYNAKV_CHECK(count_of(*operation) > 0 &&
               replies_.load.bytes >= operation->bytes + operation->reply_bytes);
  --count_of(*operation);
  set_reply_bytes(*operation, 0);
  replies_.load.bytes -= operation->bytes;
  return list.erase(operation);
}

void OperationQueue::execute(Executor& executor, Draft& draft, const StrongOptions& options) {
  DYNAKV_CHECK(executed_.empty());
  const Now now = draft.now();
  draft.observe_keys([this](BytesView key) { return key_waiters_.note_written(key); });
  std::size_t read_bytes = 0;
  // The first one runs however much work the head alone was.
  for (std::size_t count = 0; count < options.batch_size_max; ++count) {
    if (count > 0 && (draft.was_suspended() || draft.work() >= options.batch_work ||
                      draft.written_bytes() + read_bytes >= options.batch_bytes)) {
      sometimes(StrongSometimes::proposal_was_full, !queued_.empty());
      break;
    }
    wake_for_keys(draft);
    const bool wakes = !waiting_.empty() && draft.head().lock.token == 0;
    List& source = wakes ? waiting_ : queued_;
    if (source.empty()) break;
    const auto operation = source.begin();
    running_until_ = operation->deadline;
    List& target = run(*operation, executor, draft);
    read_bytes += operation->reply_bytes;
    target.splice(target.end(), source, operation);
    if (&target != &blocked_) continue;
    if (!std::exchange(operation->has_waited, true)) {
      const std::size_t bytes =
          operation->bytes + kAwaitedKeyBytes * executor.awaited_keys().size();
      operation->bytes += bytes;
      replies_.load.bytes += bytes;
    }
    operation->awaited = key_waiters_.add(std::move(executor.awaited_keys()),
                                          get_as<WriteRequest>(operation->request).wait, operation);
  }
  const std::int64_t left_ms = draft.lock_time_left_ms();
  lock_free_at_ = now.steady + milliseconds(std::min(left_ms, kWaitSlice.milliseconds()));
}

void OperationQueue::wake_for_keys(Draft& draft) {
  const auto exists = [&draft](BytesView key) {
    draft.begin_operation();
    return draft.get(Bytes(1, kKeyTag).append(key)).exists();
  };
  if (const auto woken = key_waiters_.next(exists)) unblock(*woken, queued_.begin());
}

void OperationQueue::unblock(List::iterator operation, List::iterator place) {
  key_waiters_.remove(operation->awaited);
  queued_.splice(place, blocked_, operation);
}

OperationQueue::List& OperationQueue::run(Operation& operation, Executor& executor, Draft& draft) {
  const Instant now = draft.now().steady;
  if (now >= operation.start_by && now < operation.deadline && !operation.may_be_applied) {
    // Its sender may still have time, and then sends it again with a later deadline.
    operation.reply = ClockReading::of(draft.now());
    return executed_;
  }
  if (now >= std::min(operation.start_by, operation.deadline)) {
    operation.reply = refused(ErrorCode::timeout, "the deadline passed while it was queued");
    get_as<ErrorReply>(operation.reply).in_doubt = operation.may_be_applied;
    return executed_;
  }
  if (operation.is_chore()) {
    draft.begin_operation();
    if (!operation.name.empty() || !draft.partition().has_items()) draft.get(operation.name);
    draft.tidy();
    return executed_;
  }
  if (operation.is_cancelled && get_as<WriteRequest>(operation.request).kind == WriteKind::lock) {
    // It leaves no receipt, because its client may still retry it through another node.
    operation.reply = refused(ErrorCode::not_ready, "the waiter's connection was lost");
    get_as<ErrorReply>(operation.reply).in_doubt = operation.may_be_applied;
    return executed_;
  }
  auto reply = executor.execute(operation.request, {operation.name, now < operation.wait_until,
                                                    operation.has_waited, operation.is_cancelled});
  if (!reply) return executor.awaited_keys().empty() ? waiting_ : blocked_;
  operation.reply = std::move(*reply);
  set_reply_bytes(operation, reply_bytes(operation.reply));
  return executed_;
}

void OperationQueue::cancel_waits(const std::function<bool(const Operation&)>& is_chosen) {
  for (auto at = blocked_.begin(); at != blocked_.end();) {
    const auto waiter = at++;
    if (is_chosen(*waiter)) unblock(waiter, queued_.end());
  }
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const auto waiter = at++;
    if (is_chosen(*waiter)) queued_.splice(queued_.end(), waiting_, waiter);
  }
  // An executed one runs again if its round is abandoned.
  for (List* list : {&queued_, &executed_}) {
    for (Operation& operation : *list) {
      if (operation.is_waiter && is_chosen(operation)) operation.is_cancelled = true;
    }
  }
}

void OperationQueue::note_proposed() {
  for (Operation& operation : executed_) {
    const auto* write = get_if<WriteRequest>(&operation.request);
    if (write != nullptr && !write->is_read_only &&
        holds_alternative<WriteReply>(operation.reply)) {
      operation.may_be_applied = true;
    }
  }
}

void OperationQueue::reply(Now now, const Voters& voters, const NodeId& self, Outbox& out) {
  ShortList<NodeId> granted;
  for (const Voters::Voter& voter : voters.all()) {
    if (voter.has_granted) granted.push_back(voter.node);
  }
  for (auto at = executed_.begin(); at != executed_.end(); at = remove(executed_, at)) {
    if (at->is_chore()) continue;
    if (auto* got = get_if<GetReply>(&at->reply)) {
      got->answered = granted;
      got->time_ms = now.wall.milliseconds;
    } else if (auto* wrote = get_if<WriteReply>(&at->reply)) {
      wrote->acked = granted;
      wrote->time_ms = now.wall.milliseconds;
    } else if (auto* error = get_if<ErrorReply>(&at->reply)) {
      error->time_ms = now.wall.milliseconds;
    }
    if (at->explainer.is_on() && !holds_alternative<ClockReading>(at->reply)) {
      const bool is_get = holds_alternative<GetReply>(at->reply);
      for (const NodeId& node : granted) {
        at->explainer.note(now.steady, is_get ? ExplainKind::answered : ExplainKind::acked, node);
      }
      at->explainer.note(now.steady, ExplainKind::quorum_met, self);
      at->explainer.note(now.steady, ExplainKind::replied, self);
      *explain_record_of(at->reply) = at->explainer.record();
    }
    out.answer(at->origin, std::move(at->reply));
    // It is decided, whatever becomes of this step.
    out.allow_early();
  }
}

void OperationQueue::requeue() {
  for (Operation& operation : executed_) {
    operation.reply = {};
    set_reply_bytes(operation, 0);
  }
  queued_.splice(queued_.begin(), executed_);
}

void OperationQueue::set_reply_bytes(Operation& operation, std::size_t bytes) {
  const std::size_t before = std::exchange(operation.reply_bytes, bytes);
  replies_.held_bytes = replies_.held_bytes - before + bytes;
  replies_.load.bytes = replies_.load.bytes - before + bytes;
}

OperationQueue::List::iterator OperationQueue::refuse(List& list, List::iterator operation,
                                                      ErrorReply error, Outbox& out) {
  if (operation->is_chore()) return remove(list, operation);
  error.in_doubt = operation->may_be_applied;
  if (error.in_doubt) error.error.message += "; the write may have been applied";
  out.answer(operation->origin, std::move(error));
  return remove(list, operation);
}

void OperationQueue::refuse_all(const ErrorReply& error, Outbox& out) {
  for (List* list : {&executed_, &waiting_, &blocked_, &queued_}) {
    while (!list->empty()) refuse(*list, list->begin(), error, out);
  }
}

void OperationQueue::follow_time(Now now, Outbox& out) {
  for (List* list : {&executed_, &waiting_, &blocked_, &queued_}) {
    for (auto at = list->begin(); at != list->end();) {
      at = now.steady < at->deadline
               ? std::next(at)
               : refuse(*list, at,
                        refused(ErrorCode::quorum_timeout,
                                "no majority of the partition's owners answered in time"),
                        out);
    }
  }
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const auto waiter = at++;
    const bool may_be_free = waiter == waiting_.begin() && now.steady >= lock_free_at_;
    if (may_be_free) lock_free_at_ = Instant::far_future();
    if (may_be_free || now.steady >= waiter->wait_until)
      queued_.splice(queued_.end(), waiting_, waiter);
  }
  for (auto at = blocked_.begin(); at != blocked_.end();) {
    const auto waiter = at++;
    if (now.steady >= waiter->wait_until) unblock(waiter, queued_.end());
  }
}

void OperationQueue::delegate(Now now, const ForwardTarget& to, Outbox& out) {
  for (auto at = queued_.begin(); at != queued_.end();) {
    // Its client must know that the next attempt is a retry.
    if (at->is_chore() || at->may_be_applied) {
      at = refuse(queued_, at, refused(ErrorCode::not_ready, "the partition's proposer changed"),
                  out);
    } else if (RequestHead& head = *data_head_of(at->request);
               head.is_delegated || (to.is_relay && head.forwarded)) {
      ++at;
    } else {
      sometimes(StrongSometimes::request_was_delegated);
      head.is_delegated = true;
      head.time_left = at->deadline - now.steady;
      replies_.delegated.push_back({at->origin, std::move(at->request), to});
      at = remove(queued_, at);
    }
  }
}

}  // namespace dynakv::strong
