// The tries of a client's operations: where each one goes, and what its outcome means for the next.
#include <algorithm>
#include <utility>

#include "dynakv/domain/object_kinds.h"
#include "dynakv/protocol/canary.h"
#include "dynakv/protocol/client_session_parts.h"
#include "dynakv/protocol/request_error.h"
#include "dynakv/protocol/request_parameters.h"
#include "dynakv/protocol/sometimes.h"

namespace dynakv {
namespace {

/// No answer comes sooner. Who allows less time gets the same error each time, and not now and then
/// an answer.
constexpr Duration kTimeoutMin = microseconds(1);

ErrorReply behind_its_flow() {
  sometimes(Sometimes::read_went_stale);
  return refused(ErrorCode::stale,
                 "the owners that answered are behind what this session has seen; try again when "
                 "more of them are up");
}

/// A refusal of the last try says nothing of an earlier one whose connection was lost (I13).
void admit_doubt(const ClientFlight& flight, ErrorReply& error) {
  if (!flight.maybe_applied || error.in_doubt) return;
  const std::string reason(error_name(error.error.code));
  error.error = {ErrorCode::quorum_timeout,
                 "an earlier try lost its connection, so the write may have been applied; the last "
                 "try was refused (" +
                     reason + ")"};
  error.in_doubt = true;
}

}  // namespace

KeyRef key_of(const ClientFlight& flight) {
  if (const auto* get = std::get_if<GetOperation>(&flight.what)) {
    return {get->bucket, get->key, flight.hashes};
  }
  const auto& write = std::get<WriteOperation>(flight.what);
  return {write.bucket, write.key, flight.hashes};
}

Status ClientSession::Parts::check_new(const ClientFlight& flight, Duration timeout) const {
  if (timeout < kTimeoutMin) {
    return fail(ErrorCode::timeout,
                "no node answers within a microsecond, so nothing was sent; give it more time");
  }
  if (std::holds_alternative<GetOperation>(flight.what) ||
      std::holds_alternative<WriteOperation>(flight.what)) {
    const KeyRef key = key_of(flight);
    if (Status valid = validate_key(key.bucket, key.key); !valid) return valid;
  }
  if (flights.size() <= options.in_flight_max) return {};
  return fail(
      ErrorCode::overloaded,
      "the client has too many operations in flight; wait for some, or raise max_in_flight");
}

void ClientSession::Parts::begin(Now now, ClientFlight& flight, Outbox& out) {
  const Duration own =
      std::visit([](const auto& what) { return what.options.timeout; }, flight.what);
  const Duration timeout = own > Duration{} ? own : options.timeout;
  if (const Status good = check_new(flight, timeout); !good) {
    return finish(flight, refused(good.error()), out);
  }
  flight.deadline = now.steady + timeout;
  deadlines.add(flight.deadline, as_request(flight.operation), out);
  budget.note_request();
  crowd.note(flights.size());
  arm_silence_timer(now, out);
  attempt(now, flight, out);
}

Body ClientSession::Parts::request_for(const ClientFlight& flight, Duration time_left) {
  RequestHead head;
  head.layout = view.version();
  head.time_left = time_left;
  const auto describe = [&head](const Bytes& bucket, const Bytes& key,
                                const OperationOptions& operation) {
    head.bucket.assign(bucket);
    head.key.assign(key);
    head.mode = operation.mode;
    head.explain = operation.explain;
  };
  if (const auto* get = std::get_if<GetOperation>(&flight.what)) {
    describe(get->bucket, get->key, get->options);
    return GetRequest{std::move(head), flight.ask_all ? QuorumSize::all() : get->options.quorum,
                      get->options.read_repair, flight.deferred_write != nullptr};
  }
  if (const auto* write = std::get_if<WriteOperation>(&flight.what)) {
    describe(write->bucket, write->key, write->options);
    // What these do depends on the state that the coordinator finds, or on its clock.
    const bool needs_deadline =
        write->precondition != Precondition::none ||
        (write->kind != WriteKind::merge &&
         !traits_of(view.layout().properties_of(write->bucket).kind).writes_by_context);
    const ClockReading deadline =
        needs_deadline ? clocks.deadline_at(flight.target, flight.deadline) : ClockReading{};
    return WriteRequest{std::move(head),       write->kind,         write->precondition,
                        write->options.quorum, write->context,      write->context_scope,
                        write->value,          write->content_type, write->ttl,
                        flight.write_id,       needs_deadline,      deadline,
                        write->expires_at_ms};
  }
  if (const auto* scan = std::get_if<ScanOperation>(&flight.what)) {
    return ScanRequest{scan->question, time_left};
  }
  const auto& status = std::get<StatusOperation>(flight.what);
  if (status.range) return *status.range;
  if (status.backup) return *status.backup;
  if (status.next_layout) return LayoutChange{*status.next_layout, time_left};
  return StatusRequest{status.bucket, status.key};
}

// A request can also end before its deadline: it is cancelled, or its connection breaks and a
// second try succeeds. No deadline stops the first try then, but its context cannot cover a later
// write.
void ClientSession::Parts::defer_overwrite(ClientFlight& flight) const {
  auto* write = std::get_if<WriteOperation>(&flight.what);
  if (write == nullptr || write->precondition != Precondition::overwrite || !view.has_layout()) {
    return;
  }
  const bool has_contexts =
      traits_of(view.layout().properties_of(write->bucket).kind).writes_by_context;
  if (!has_contexts || flight.maybe_applied || canary(Canary::late_write_is_applied)) return;
  // Only owners can say what is not there (B34). The write repairs them.
  GetOperation get{write->bucket,
                   write->key,
                   {.mode = QuorumMode::strict,
                    .read_repair = ReadRepair::off,
                    .explain = write->options.explain}};
  flight.deferred_write = std::make_unique<WriteOperation>(std::move(*write));
  flight.what = std::move(get);
}

void ClientSession::Parts::resume_overwrite(Now now, ClientFlight& flight, const GetReply& reply,
                                            Outbox& out) {
  flight.target = {};
  const auto read = SeenVersion::of_object(reply.object);
  if (!read) return finish(flight, refused(read.error()), out);
  const std::unique_ptr<WriteOperation> write = std::move(flight.deferred_write);
  write->precondition = Precondition::none;
  write->context.join(read->context);
  write->context_scope = flight.scope;
  flight.what = std::move(*write);
  flight.request = {};
  flight.attempts = 0;
  flight.last_error.reset();
  attempt(now, flight, out);
}

void ClientSession::Parts::handle_expired(Now now, ClientFlight& flight, const ClockReading& clock,
                                          Outbox& out) {
  clocks.note(std::exchange(flight.target, NodeId{}), clock, now.steady);
  // It costs no try: the reading may have been missing or old.
  --flight.attempts;
  if (now.steady < flight.deadline) return attempt(now, flight, out);
  flight.last_error = std::make_unique<ErrorReply>(
      refused(ErrorCode::timeout, "the write reached the node after its deadline"));
  finish_at_deadline(flight, out);
}

void ClientSession::Parts::wait_and_retry(Now now, ClientFlight& flight, Duration pause,
                                          Outbox& out) {
  flight.target = {};
  flight.retry_at = now.steady + pause;
  retries.add(*flight.retry_at, as_request(flight.operation), out);
}

void ClientSession::Parts::retry_under_layout(Now now, Outbox& out) {
  for (auto& [operation, flight] : flights) {
    if (!std::exchange(flight.waits_for_layout, false) || !flight.retry_at) continue;
    retries.remove(*flight.retry_at, as_request(operation));
    const bool is_news = flight.layout < view.version();
    wait_and_retry(now, flight, is_news ? Duration{} : options.retry_pause, out);
  }
}

ClientFlight* ClientSession::Parts::take_asker(Now now, const Origin& answer) {
  const auto at = requests.find(answer.request);
  sometimes(Sometimes::reply_after_deadline, at == requests.end());
  if (at == requests.end()) return nullptr;
  ClientFlight& flight = flights.at(at->second);
  if (flight.target != answer.node) return nullptr;
  requests.erase(at);
  sometimes(Sometimes::reply_at_deadlines_edge,
            flight.deadline < now.steady + options.timeout / 10);
  return &flight;
}

void ClientSession::Parts::finish(ClientFlight& flight, Reply::Outcome&& outcome, Outbox& out) {
  if (!flight.target.is_nil()) requests.erase(flight.request);
  if (open_read_of(flight) != nullptr) owner_reads.erase(flight.request);
  deadlines.remove(flight.deadline, as_request(flight.operation));
  if (flight.retry_at) retries.remove(*flight.retry_at, as_request(flight.operation));
  out.reply(flight.operation, std::move(outcome));
  flights.erase(flight.operation);
}

void ClientSession::Parts::finish_at_deadline(ClientFlight& flight, Outbox& out) {
  const bool is_write = std::holds_alternative<WriteOperation>(flight.what);
  const OwnerRead* read = open_read_of(flight);
  const bool is_out = !flight.target.is_nil() || read != nullptr;
  sometimes(Sometimes::client_timed_out, is_out);
  ErrorReply error;
  if (!is_out && flight.last_error) {
    error = *flight.last_error;
    admit_doubt(flight, error);
  } else if (!is_out && flight.attempts == 0 && flight.waits_in_line) {
    error = refused(ErrorCode::timeout,
                    "the client's earlier operations took all the time, and this one was never "
                    "sent; give it a longer timeout, or ask for less at once");
  } else if (!is_out && flight.attempts == 0) {
    error = refused(ErrorCode::no_nodes_available,
                    "no node could be reached before the deadline; nothing was applied");
  } else {
    error = refused(ErrorCode::timeout, "no reply before the deadline");
  }
  error.in_doubt = is_write && (error.in_doubt || is_out || flight.maybe_applied);
  if (error.in_doubt && error.error.code == ErrorCode::timeout) {
    error.error.message += "; the write may have been applied";
  }
  error.node_errors.insert(error.node_errors.end(), flight.node_errors.begin(),
                           flight.node_errors.end());
  if (!flight.target.is_nil()) error.node_errors.push_back({flight.target, ErrorCode::timeout});
  if (read != nullptr) {
    for (const NodeId& node : read->awaited)
      error.node_errors.push_back({node, ErrorCode::timeout});
  }
  finish(flight, std::move(error), out);
}

void ClientSession::Parts::handle_failure(Now now, ClientFlight& flight, ErrorReply error,
                                          Outbox& out) {
  const NodeId target = std::exchange(flight.target, NodeId{});
  const ErrorCode code = error.error.code;
  flight.waits_for_layout = code == ErrorCode::stale_layout;
  if (flight.waits_for_layout) {
    // One of the two is behind: the answer shows which, also to operations that come later.
    ask_for_layout_of(target, out);
    // It costs no try, however often: nothing is wrong at the node, and it has done no work.
    --flight.attempts;
  }
  if (flight.ask_all &&
      (code == ErrorCode::quorum_unavailable || code == ErrorCode::quorum_timeout)) {
    return finish(flight, behind_its_flow(), out);
  }
  // In the midst of an upgrade, another node may know the request.
  const bool is_temporary = error_is_retryable(code) || code == ErrorCode::version_mismatch;
  const bool may_repeat = !error.in_doubt && is_temporary && code != ErrorCode::timeout;
  if (may_repeat && (flight.waits_for_layout || may_try_again(flight))) {
    sometimes(Sometimes::client_retried_refusal);
    flight.node_errors.push_back({target, code});
    flight.last_error = std::make_unique<ErrorReply>(std::move(error));
    flight.failed_targets.push_back(target);
    // It goes on when the node has shown its layout, or has been silent.
    if (flight.waits_for_layout) return wait_and_retry(now, flight, options.silent_after, out);
    const std::int64_t factor = std::int64_t{1} << std::min(flight.attempts - 1, 6);
    return wait_and_retry(now, flight, options.retry_pause * factor, out);
  }
  admit_doubt(flight, error);
  error.node_errors.insert(error.node_errors.begin(), flight.node_errors.begin(),
                           flight.node_errors.end());
  finish(flight, std::move(error), out);
}

void ClientSession::Parts::handle_lost_target(Now now, ClientFlight& flight, Outbox& out) {
  requests.erase(flight.request);
  const NodeId target = std::exchange(flight.target, NodeId{});
  flight.failed_targets.push_back(target);
  flight.node_errors.push_back({target, ErrorCode::no_nodes_available});
  const auto* write = std::get_if<WriteOperation>(&flight.what);
  sometimes(Sometimes::connection_lost_under_read, write == nullptr);
  sometimes(Sometimes::connection_lost_under_write, write != nullptr);
  if (write != nullptr) flight.maybe_applied = true;
  // A condition that the first try may itself have changed must not be asked again.
  const bool is_conditional = write != nullptr && (write->precondition == Precondition::if_absent ||
                                                   write->precondition == Precondition::if_context);
  sometimes(Sometimes::conditional_not_retried, is_conditional);
  if (!is_conditional && may_try_again(flight)) {
    return wait_and_retry(now, flight, Duration{}, out);
  }
  ErrorReply error =
      refused(write != nullptr ? ErrorCode::quorum_timeout : ErrorCode::no_nodes_available,
              "the connection was lost before the reply");
  error.in_doubt = write != nullptr;
  error.node_errors = flight.node_errors;
  finish(flight, std::move(error), out);
}

/// A register's context is only its last writer's dot, which a later context need not descend.
bool ClientSession::Parts::remembers(const ClientFlight& flight, FlowId flow) const {
  const BytesView bucket = key_of(flight).bucket;
  return flow != FlowId{} && traits_of(view.layout().properties_of(bucket).kind).has_sessions;
}

void ClientSession::Parts::handle_get_reply(Now now, ClientFlight& flight, GetReply&& reply,
                                            Outbox& out) {
  if (flight.deferred_write) return resume_overwrite(now, flight, reply, out);
  const GetOperation& get = std::get<GetOperation>(flight.what);
  const FlowId flow = get.options.flow;
  if (!remembers(flight, flow)) return finish(flight, std::move(reply), out);
  auto read = SeenVersion::of_object(reply.object);
  if (!read) return finish(flight, refused(read.error()), out);
  const SeenVersion* seen = memory.find(flow, flight.scope);
  const ReadOrder order = seen == nullptr || canary(Canary::session_goes_back)
                              ? ReadOrder::current
                              : order_of(*read, *seen, reply.forgotten);
  // When only owners count, acknowledged writes are nowhere else: what all owners lack is gone.
  // When fallbacks count, it may be on its way home.
  const bool is_all_there_is = reply.all_answered && get.options.mode != QuorumMode::sloppy &&
                               view.layout().properties_of(get.bucket).mode == QuorumMode::strict;
  const bool goes_back = order != ReadOrder::current;
  if (goes_back && order_of(*read, flight.seen_before, reply.forgotten) == ReadOrder::current) {
    // Another operation of the flow has overtaken it. No owner is to blame, so it costs no try.
    sometimes(Sometimes::read_was_overtaken);
    flight.seen_before = *seen;
    flight.attempts = std::max(flight.attempts - 1, 0);
    flight.target = {};
    return attempt(now, flight, out);
  }
  if (order == ReadOrder::misses_removal && reply.all_answered && !is_all_there_is) {
    // Only hints hold the removal, or the value has expired by another node's clock. The session
    // knows the right answer, which is not that of the owners.
    Bytes corrected = without_removed(reply.object, *seen, reply.forgotten);
    reply.is_strict = reply.is_strict && corrected == reply.object;
    reply.object = std::move(corrected);
    read = SeenVersion::of_object(reply.object);
  } else if (goes_back && !is_all_there_is) {
    if (!flight.ask_all && may_try_again(flight)) {
      flight.ask_all = true;
      sometimes(Sometimes::read_asked_all);
      return wait_and_retry(now, flight, Duration{}, out);
    }
    return finish(flight, behind_its_flow(), out);
  }
  if (!get.options.is_provisional) {
    if (seen == nullptr || *seen != *read) memory.set(flow, flight.scope, std::move(*read));
  } else if (seen != nullptr && (goes_back || !read->context.descends(seen->context))) {
    // remember() only adds, and what this read lacks is gone.
    memory.set(flow, flight.scope, {});
  }
  finish(flight, std::move(reply), out);
}

void ClientSession::Parts::handle_write_reply(ClientFlight& flight, WriteReply&& reply,
                                              Outbox& out) {
  const auto& write = std::get<WriteOperation>(flight.what);
  const FlowId flow = write.options.flow;
  if (remembers(flight, flow)) {
    const SeenVersion* seen = memory.find(flow, flight.scope);
    // The write has replaced everything else that its reply covers.
    SeenVersion known{reply.context, {}};
    if (reply.dot.counter != 0) known.live.push_back(reply.dot);
    const bool has_seen_more = seen != nullptr && seen->context != write.context;
    sometimes(Sometimes::flow_wrote_concurrently, has_seen_more);
    // What else the flow has seen in the meantime stays seen.
    if (has_seen_more) known.join(*seen);
    memory.set(flow, flight.scope, std::move(known));
  }
  finish(flight, std::move(reply), out);
}

}  // namespace dynakv
