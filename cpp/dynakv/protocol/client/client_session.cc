#include "dynakv/protocol/client/client_session.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/domain/strong/ticket.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/routing/request_parameters.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr std::uint64_t kClientDeadlineTimer = 0;
constexpr std::uint64_t kClientRetryTimer = 1;
constexpr std::uint64_t kClientHealthTimer = 2;
constexpr std::uint64_t kClientLayoutTimer = 3;

/// No answer comes sooner. Who allows less time gets the same error each time, and not now and then
/// an answer.
constexpr Duration kTimeoutMin = microseconds(1);

ErrorReply wrong_kind_of_reply() {
  return refused(ErrorCode::protocol, "the node sent an unexpected reply type");
}

std::optional<std::size_t> data_bytes_in(const Body& reply) {
  if (const auto* got = get_if<GetReply>(&reply)) return got->object.size();
  if (const auto* written = get_if<WriteReply>(&reply)) return written->result.size();
  return std::nullopt;
}

std::int64_t time_in(const Body& reply) {
  if (const auto* written = get_if<WriteReply>(&reply)) return written->time_ms;
  const auto* items = get_if<ItemRangeReply>(&reply);
  return items != nullptr ? items->time_ms : 0;
}

RequestId as_request(OperationId id) { return static_cast<RequestId>(to_number(id)); }
OperationId as_operation(RequestId id) { return static_cast<OperationId>(to_number(id)); }

}  // namespace

ClientSession::ClientSession(ClientOptions options, Random random, RingSource ring_source)
    : options_(std::move(options)),
      random_(random),
      layouts_(options_.prefer, std::move(ring_source),
               {TimerKind::client_deadline, kClientLayoutTimer}),
      deadlines_(TimerKind::client_deadline, kClientDeadlineTimer),
      retries_(TimerKind::client_deadline, kClientRetryTimer) {
  Random ids = random_.stream("client id");
  id_ = {ids.next(), ids.next()};
}

ClientSession::~ClientSession() = default;

const NodeId& ClientSession::id() const { return id_; }

Hello ClientSession::hello_for(const NodeId&) const {
  Hello hello;
  hello.role = Role::client;
  hello.sender = id_;
  if (view_.has_layout()) hello.cluster = view_.layout().cluster;
  return hello;
}

Status ClientSession::check_hello(const Hello& hello) const {
  if (!view_.has_layout() || hello.cluster.is_nil() || hello.cluster == view_.layout().cluster) {
    return {};
  }
  return fail(ErrorCode::auth, "the node belongs to another cluster; check the address");
}

const Layout* ClientSession::layout() const {
  return view_.has_layout() ? &view_.layout() : nullptr;
}

std::uint64_t ClientSession::layout_revision() const { return layouts_.revision(); }

void ClientSession::open(Now now, Outbox& out) { layouts_.poll(now, out); }

bool ClientSession::is_cut_off() const { return layout() == nullptr || view_.up().empty(); }

void ClientSession::set_layout(Now now, Layout layout, Outbox& out) {
  layouts_.adopt(now, std::move(layout), out);
  retry_under_layout(now, out);
}

void ClientSession::expect(std::span<const AnyOperation* const> operations) const {
  sessions_.prefetch(operations);
}

template <typename Answer>
void ClientSession::expect_answers(std::span<const Answer> answers) const {
  sessions_.prefetch(answers, [this](const Answer& answer) -> const PendingOperation* {
    const OperationId* operation = requests_.get(answer.id);
    return operation == nullptr ? nullptr : operations_.get(*operation);
  });
}

void ClientSession::expect(std::span<const Message> messages) const { expect_answers(messages); }

void ClientSession::start(Now now, OperationId id, AnyOperation&& operation, Outbox& out) {
  PendingOperation& pending = operations_.add(id, id, std::move(operation))->second;
  if (const auto* get = std::get_if<GetOperation>(&pending.what)) {
    sessions_.begin_get(*get, pending);
  } else if (auto* write = std::get_if<WriteOperation>(&pending.what)) {
    sessions_.begin_write(*write, pending);
    pending.write_id = write_of(random_.next());
  } else if (const auto* scan = std::get_if<ScanOperation>(&pending.what)) {
    const Bytes& from = scan->question.from;
    if (!from.empty() && !scan->question.is_query())
      pending.hashes.token = range_of(static_cast<Slot>(slot_of_place(from))).first();
  } else if (const auto* read = std::get_if<RangeOperation>(&pending.what)) {
    pending.hashes = hashes_of(read->bucket, read->key);
  }
  begin(now, pending, out);
}

bool ClientSession::cancel(OperationId id) {
  const auto at = operations_.find(id);
  if (at == operations_.end()) return false;
  const bool in_doubt = at->second.is_in_doubt();
  Outbox ignored;
  finish(at->second, StatusReply{}, ignored);
  return in_doubt;
}

void ClientSession::withdraw(Now now, OperationId id, Outbox& out) {
  const auto at = operations_.find(id);
  if (at == operations_.end()) return;
  PendingOperation& pending = at->second;
  if (!StrongRequests::withdraw(pending) || pending.awaited != Awaited::answer) return;
  // As a retry it leaves a receipt, which also stops an attempt that waits at an earlier proposer.
  pending.maybe_applied = pending.changes_data();
  stop_waiting(pending);
  attempt(now, pending, out);
}

void ClientSession::forget_flow(FlowId flow) { sessions_.forget_flow(flow); }

void ClientSession::discard(const GetOperation& get) { sessions_.discard(get); }

void ClientSession::remember(FlowId flow, std::span<const SeenKey> keys) {
  sessions_.remember(flow, keys);
}

void ClientSession::close(Now, Outbox& out) {
  fail_all({ErrorCode::closed, "the client was closed"}, out);
}

void ClientSession::give_up(BytesView bucket, Outbox& out) {
  for (auto at = operations_.begin(); at != operations_.end();) {
    PendingOperation& pending = (at++)->second;
    if (pending.is_strong && pending.has_key() && pending.key().bucket == bucket) {
      finish_at_deadline(pending, out);
    }
  }
}

void ClientSession::fail_all(const Error& cause, Outbox& out) {
  while (!operations_.empty()) {
    PendingOperation& pending = operations_.begin()->second;
    ErrorReply error = refused(cause);
    error.in_doubt = pending.is_in_doubt();
    finish(pending, std::move(error), out);
  }
}

void ClientSession::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  layouts_.handle_peer_up(hello, out);
  attempts_.handle_peer_up(hello);
  health_.note_connected(hello.sender);
  arm_health_timer(now, out);
  // Operations that found nobody to talk to go on at once.
  for (auto& [id, pending] : operations_) {
    if (pending.attempt_count > 0 || !pending.has_retry_time()) continue;
    stop_waiting(pending);
    attempt(now, pending, out);
  }
}

void ClientSession::handle_peer_down(Now now, const NodeId& node, Outbox& out) {
  layouts_.handle_peer_down(now, node, out);
  attempts_.handle_peer_down(node);
  const std::vector<OperationId> line = pacer_.forget(node);
  for (const RequestId request : direct_reads_.requests()) {
    if (!direct_reads_.contains(request)) continue;
    ErrorReply lost = refused(ErrorCode::no_nodes_available, "the connection was lost");
    handle_direct_answer(now, node, {request, std::move(lost)}, out);
  }
  for (auto at = operations_.begin(); at != operations_.end();) {
    PendingOperation& pending = (at++)->second;
    if (pending.awaited != Awaited::answer || pending.attempt.target != node) continue;
    stop_waiting(pending);
    follow(now, pending, retry_policy_.after_lost_connection(now.steady, pending), out);
  }
  place_again(now, line, out);
}

void ClientSession::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  health_.note_reply(now.steady, from);
  if (auto* replies = get_if<MultiGetReply>(&message.body)) {
    expect_answers<SingleGetReply>(replies->replies);
    for (auto& single : replies->replies) handle_single_reply(now, from, std::move(single), out);
    return send_waiting(now, from, out);
  }
  if (const auto* reply = get_if<LayoutReply>(&message.body)) {
    time_.note(now.steady, reply->time_ms);
    if (layouts_.handle_reply(now, from, *reply, out)) retry_under_layout(now, out);
    if (message.id == RequestId{}) return;
  }
  if (message.id == RequestId{} || holds_alternative<HealthReport>(message.body)) {
    handle_notice(now, from, message.body);
    arm_health_timer(now, out);
    if (message.id == RequestId{}) return;
  }
  const auto* error = get_if<ErrorReply>(&message.body);
  if (error != nullptr && error->error.code == ErrorCode::overloaded) {
    pacer_.note_refused(now.steady, from, message.id);
  } else if (error != nullptr) {
    pacer_.note_failed(now.steady, from, message.id);
  } else {
    pacer_.note_answered(now.steady, from, message.id, data_bytes_in(message.body));
  }
  if (direct_reads_.contains(message.id)) {
    handle_direct_answer(now, from, std::move(message), out);
  } else {
    handle_answer(now, from, std::move(message), out);
  }
  send_waiting(now, from, out);
}

void ClientSession::handle_notice(Now now, const NodeId& from, const Body& body) {
  if (const auto* report = get_if<HealthReport>(&body)) {
    health_.note_report(now.steady, from, *report);
    attempts_.note_report(now.steady, from, *report);
    if (operations_.empty() || health_.is_sick(from)) return;
    for (const NodeId& node : report->unresponsive) health_.doubt(now.steady, node);
  } else if (holds_alternative<TransferNotice>(body)) {
    layouts_.note_transfer(now.steady, from);
    health_.note_reply(now.steady, from);
  } else if (const auto* notice = get_if<WriteNotice>(&body)) {
    const OperationId* operation = requests_.get(notice->request);
    if (operation == nullptr) return;
    PendingOperation& pending = operations_.at(*operation);
    pending.attempt.stored = notice->stored;
    // The node applies an attempt only once.
    pending.attempt.deadline = std::min(pending.attempt.deadline, now.steady);
  }
}

void ClientSession::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (timer.id == kClientLayoutTimer) return layouts_.poll(now, out);
  if (timer.id == kClientHealthTimer) return check_health(now, out);
  if (timer.id == kClientRetryTimer) {
    for (const RequestId id : retries_.take_expired(now.steady, out)) {
      const auto at = operations_.find(as_operation(id));
      if (at == operations_.end()) continue;
      DYNAKV_CHECK(at->second.has_retry_time());
      at->second.awaited = Awaited::nothing;
      attempt(now, at->second, out);
    }
    return;
  }
  for (const RequestId id : deadlines_.take_expired(now.steady, out)) {
    const auto at = operations_.find(as_operation(id));
    if (at == operations_.end()) continue;
    PendingOperation& pending = at->second;
    pending.prior_read.is_optional() ? skip_read(now, pending, out)
                                     : finish_at_deadline(pending, out);
  }
}

Status ClientSession::check_new(const PendingOperation& pending, Duration timeout) const {
  if (timeout < kTimeoutMin) {
    return fail(ErrorCode::timeout,
                "the timeout is below one microsecond, so nothing was sent; increase it");
  }
  if (pending.has_key()) {
    const KeyRef key = pending.key();
    const auto* write = std::get_if<WriteOperation>(&pending.what);
    const WriteKind kind = write != nullptr ? write->kind : WriteKind::put;
    if (Status valid = validate_target(kind, key.bucket, key.key); !valid) return valid;
  } else if (const auto* read = std::get_if<RangeOperation>(&pending.what)) {
    if (Status valid = validate_item_range(read->bucket, read->key, read->range); !valid) {
      return valid;
    }
  }
  if (operations_.size() <= options_.in_flight_max) return {};
  return fail(ErrorCode::overloaded,
              "the client has too many operations in flight; wait for some to finish, or raise "
              "max_in_flight");
}

void ClientSession::begin(Now now, PendingOperation& pending, Outbox& out) {
  const Duration own =
      std::visit([](const auto& what) { return what.options.timeout; }, pending.what);
  const Duration timeout = own > Duration{} ? own : options_.timeout;
  if (const Status good = check_new(pending, timeout); !good) {
    return finish(pending, refused(good.error()), out);
  }
  pending.deadline = pending.prior_read.first_deadline(now.steady, timeout);
  deadlines_.add(pending.deadline, as_request(pending.operation), out);
  retry_policy_.note_request();
  selector_.note_started(operations_.size());
  arm_health_timer(now, out);
  attempt(now, pending, out);
}

void ClientSession::attempt(Now now, PendingOperation& pending, Outbox& out) {
  DYNAKV_CHECK(pending.awaited == Awaited::nothing);
  if (auto error = StrongRequests::why_not_retry(view_, pending)) {
    return finish(pending, std::move(*error), out);
  }
  if (const Status fits = pending.check_kind(view_); !fits) {
    return finish(pending, refused(fits.error()), out);
  }
  pending.enforce_context(view_);
  pending.begin_prior_read(view_);
  strong_.prepare(view_, pending);
  if (pending.sequence != 0 && pending.deadline - now.steady > strong::kRetryTimeMax) {
    move_deadline(pending, now.steady + strong::kRetryTimeMax, out);
  }
  if (options_.prefer.empty() && direct_reads_.try_start(now, pending, out)) return;
  const NodeId target = selector_.choose(now, pending);
  sometimes(Sometimes::client_found_nobody, target.is_nil());
  // No node is connected, but one may come back before the deadline.
  if (target.is_nil()) return wait_and_retry(now, pending, options_.retry_pause, out);
  // A question after a node's status is small, and may be about its load. Nor has the pacer a place
  // for scans, which come one after the other.
  const auto* write = std::get_if<WriteOperation>(&pending.what);
  if (!pending.has_key() || pacer_.has_room(target) || StrongRequests::may_wait(pending) ||
      pacer_.lets_pass(target, write != nullptr ? write->value.size() : 0, pending.scope)) {
    return send_request(now, pending, target, out);
  }
  pacer_.line_up(target, {pending.operation, now.steady, pending.deadline, pending.scope});
  pending.awaited = Awaited::turn;
}

void ClientSession::move_deadline(PendingOperation& pending, Instant deadline, Outbox& out) {
  deadlines_.remove(std::exchange(pending.deadline, deadline), as_request(pending.operation));
  deadlines_.add(deadline, as_request(pending.operation), out);
}

void ClientSession::resume_write(Now now, PendingOperation& pending,
                                 const ReadThenWrite::Found& found, Outbox& out) {
  if (const auto deadline = pending.end_prior_read(found)) move_deadline(pending, *deadline, out);
  attempt(now, pending, out);
}

void ClientSession::skip_read(Now now, PendingOperation& pending, Outbox& out) {
  stop_waiting(pending);
  pending.failed_targets.clear();
  resume_write(now, pending, {}, out);
}

void ClientSession::send_request(Now now, PendingOperation& pending, const NodeId& target,
                                 Outbox& out) {
  if (pending.attempt_count > 0) retry_policy_.note_retry();
  ++pending.attempt_count;
  const LayoutVersion last_layout = pending.attempt.layout;
  ClientAttempt& sent = pending.attempt;
  sent = {.request = request_ids_.next(),
          .target = target,
          .layout = view_.version(),
          .sent_at = now.steady,
          .deadline = pending.deadline,
          .may_move = !pending.is_strong && pending.has_key() &&
                      retry_policy_.may_try_again(pending) && view_.layout().members.size() > 1};
  // Another owner may still reach a full quorum.
  sent.accepts_one_owner = pending.may_read_one_owner() && !pending.is_strong &&
                           (!sent.may_move || !selector_.has_other_owner(now.steady, pending));
  sometimes(Sometimes::client_tried_second_owner, !pending.failed_targets.empty());
  requests_.add(sent.request, pending.operation);
  pending.awaited = Awaited::answer;
  const bool is_get = std::holds_alternative<GetOperation>(pending.what);
  if (is_get) {
    pacer_.note_read_sent(target, sent.request, {now.steady, pending.deadline});
  } else if (std::holds_alternative<WriteOperation>(pending.what) &&
             !(pending.is_strong && StrongRequests::may_wait(pending))) {
    prepare_write(now, pending, last_layout, out);
  }
  if (sent.asks_clock) return attempts_.send_probe(now.steady, pending, out);
  if (pending.is_strong && !is_get) {
    return out.send(target, sent.request,
                    strong_.make_request(now.steady, view_, attempts_.clocks(), pending));
  }
  out.send(target, sent.request, pending.make_request(now.steady, view_, attempts_.clocks()));
}

inline void ClientSession::prepare_write(Now now, PendingOperation& pending,
                                         LayoutVersion last_layout, Outbox& out) {
  const auto& write = *std::get_if<WriteOperation>(&pending.what);
  ClientAttempt& sent = pending.attempt;
  if (!pending.maybe_applied) {
    pending.is_numbered = !pending.is_strong && write.kind != WriteKind::merge;
  }
  if (last_layout != LayoutVersion{} &&
      sessions_.is_outdated({pending.hashes.bucket_hash, last_layout})) {
    pending.disown_attempts();
  }
  sent.skips_sick_owners =
      !health_.sick().empty() && !pending.is_strong && selector_.skips_sick_owners(pending);
  if (sent.may_move) {
    attempts_.prepare(now, pending, pacer_.written_bytes(sent.target), out);
  } else if (pending.is_strong) {
    attempts_.prepare_strong(now.steady, pending);
  }
  pacer_.note_write_sent(sent.target, sent.request, {now.steady, pending.deadline},
                         sent.asks_clock ? 0 : write.value.size(),
                         pending.is_interpreted() && write.dependence == Dependence::majority);
}

void ClientSession::send_waiting(Now now, const NodeId& node, Outbox& out) {
  while (const auto next = pacer_.take_next(now.steady, node)) place_again(now, {*next}, out);
}

void ClientSession::place_again(Now now, const std::vector<OperationId>& line, Outbox& out) {
  for (const OperationId operation : line) {
    const auto at = operations_.find(operation);
    if (at == operations_.end() || at->second.awaited != Awaited::turn) continue;
    stop_waiting(at->second);
    attempt(now, at->second, out);
  }
}

void ClientSession::wait_and_retry(Now now, PendingOperation& pending, Duration pause,
                                   Outbox& out) {
  DYNAKV_CHECK(pending.awaited == Awaited::nothing);
  pending.awaited = Awaited::pause;
  pending.retry_at = now.steady + pause;
  retries_.add(pending.retry_at, as_request(pending.operation), out);
}

void ClientSession::retry_under_layout(Now now, Outbox& out) {
  sessions_.follow_clears();
  for (auto& [operation, pending] : operations_) {
    if (pending.attempt.layout != LayoutVersion{}) {
      const ReadOrigin sent{pending.hashes.bucket_hash, pending.attempt.layout};
      if (view_.has_layout() && sessions_.is_outdated(sent)) pending.seen_before = {};
    }
    if (pending.awaited != Awaited::layout) continue;
    stop_waiting(pending);
    const bool is_news = pending.attempt.layout < view_.version();
    wait_and_retry(now, pending, is_news ? Duration{} : options_.retry_pause, out);
  }
}

void ClientSession::fall_back_to_coordinator(Now now, PendingOperation& pending, Outbox& out) {
  sometimes(Sometimes::owners_left_to_coordinator);
  stop_waiting(pending);
  attempt(now, pending, out);
}

void ClientSession::arm_health_timer(Now now, Outbox& out) {
  if (operations_.empty() && !health_.is_active()) return;
  const Duration interval = operations_.empty() ? health_.interval() : NodeHealth::kInterval;
  if (health_timer_at_ <= now.steady + interval) return;
  health_timer_at_ = now.steady + interval;
  out.set_timer({TimerKind::client_deadline, kClientHealthTimer}, health_timer_at_);
}

std::vector<OperationId> ClientSession::operations_out() const {
  std::vector<OperationId> operations;
  for (const auto& [request, operation] : requests_) operations.push_back(operation);
  direct_reads_.add_open_operations(operations);
  std::ranges::sort(operations);
  return operations;
}

void ClientSession::check_health(Now now, Outbox& out) {
  health_timer_at_ = Instant::far_future();
  pacer_.expire(now.steady);
  direct_reads_.expire_answered(now.steady, options_.silent_after);
  const bool has_choice = view_.up().size() > 1;
  if (has_choice) pacer_.report_waits(now.steady, health_);
  health_.advance(now.steady, RequestId{}, out);
  for (const OperationId operation : operations_out()) {
    PendingOperation& pending = operations_.at(operation);
    if (pending.awaited == Awaited::owners) {
      const bool is_overdue = now.steady - pending.attempt.sent_at >= options_.silent_after;
      is_overdue ? fall_back_to_coordinator(now, pending, out)
                 : direct_reads_.hedge(now.steady, pending, out);
    } else if (has_choice && overdue_.is_given_up(now, pending)) {
      stop_waiting(pending);
      if (pending.is_strong) strong_.supersede(pending);
      follow(now, pending, retry_policy_.after_silence(now.steady, pending), out);
    } else if (has_choice && !std::holds_alternative<StatusOperation>(pending.what)) {
      health_.note_waiting(now.steady, pending.attempt.target, pending.attempt.sent_at);
    }
  }
  for (const NodeId& node : view_.up()) {
    if (health_.is_sick(node)) place_again(now, pacer_.take_line(node), out);
    send_waiting(now, node, out);
  }
  arm_health_timer(now, out);
}

PendingOperation* ClientSession::take_asker(Now now, const Origin& answer) {
  const auto at = requests_.find(answer.request);
  sometimes(Sometimes::reply_after_deadline, at == requests_.end());
  if (at == requests_.end()) return nullptr;
  PendingOperation& pending = operations_.at(at->second);
  DYNAKV_CHECK(pending.awaited == Awaited::answer);
  if (pending.attempt.target != answer.node) return nullptr;
  requests_.erase(at);
  pending.awaited = Awaited::nothing;
  sometimes(Sometimes::reply_at_deadlines_edge,
            pending.deadline < now.steady + options_.timeout / 10);
  return &pending;
}

void ClientSession::handle_answer(Now now, const NodeId& from, Message&& message, Outbox& out) {
  PendingOperation* pending = take_asker(now, {from, message.id});
  Body& body = message.body;
  time_.note(now.steady, time_in(body));
  if (pending == nullptr) {
    if (const auto* clock = get_if<ClockReading>(&body);
        clock != nullptr && view_.has_strong_buckets()) {
      attempts_.note_clock(now.steady, from, *clock);
    }
    const auto operation = strong_.concluded_by({from, message.id}, body);
    if (!operation) return;
    pending = &operations_.at(*operation);
    // Nothing here may lead to another attempt, since one is in progress.
    if (auto* error = get_if<ErrorReply>(&body)) return finish(*pending, std::move(*error), out);
    if (auto* got = get_if<GetReply>(&body)) return finish(*pending, std::move(*got), out);
  }
  if (auto* got = get_if<GetReply>(&body);
      got != nullptr && std::holds_alternative<GetOperation>(pending->what)) {
    handle_get_reply(now, *pending, std::move(*got), out);
  } else if (auto* written = get_if<WriteReply>(&body);
             written != nullptr && std::holds_alternative<WriteOperation>(pending->what)) {
    handle_write_reply(now, *pending, std::move(*written), out);
  } else if (written != nullptr && pending->is_strong &&
             !std::holds_alternative<GetOperation>(pending->what)) {
    finish(*pending, StrongRequests::page_of(*pending, *written), out);
  } else if (const auto* clock = get_if<ClockReading>(&body);
             clock != nullptr && std::holds_alternative<WriteOperation>(pending->what)) {
    handle_expired(now, *pending, *clock, out);
  } else if (const auto* report = get_if<HealthReport>(&body);
             report != nullptr && pending->attempt.asks_clock) {
    attempts_.note_probed(now.steady, *pending);
    handle_expired(now, *pending, report->clock, out);
  } else if (auto* status = get_if<StatusReply>(&body);
             status != nullptr && std::holds_alternative<StatusOperation>(pending->what)) {
    if (status->layout > view_.version()) layouts_.request_from(now, from, out);
    finish(*pending, std::move(*status), out);
  } else if (auto* page = get_if<FeedPage>(&body);
             page != nullptr && std::holds_alternative<StatusOperation>(pending->what)) {
    if (page->layout > view_.version()) layouts_.request_from(now, from, out);
    finish(*pending, std::move(*page), out);
  } else if (auto* range = get_if<RangeReply>(&body);
             range != nullptr && std::holds_alternative<StatusOperation>(pending->what)) {
    finish(*pending, std::move(*range), out);
  } else if (auto* backup = get_if<BackupReply>(&body);
             backup != nullptr && std::holds_alternative<StatusOperation>(pending->what)) {
    finish(*pending, std::move(*backup), out);
  } else if (auto* scanned = get_if<ScanReply>(&body);
             scanned != nullptr && std::holds_alternative<ScanOperation>(pending->what)) {
    finish(*pending, std::move(*scanned), out);
  } else if (auto* items = get_if<ItemRangeReply>(&body);
             items != nullptr && std::holds_alternative<RangeOperation>(pending->what)) {
    items->asked_under = pending->attempt.layout;
    finish(*pending, std::move(*items), out);
  } else if (auto* layout = get_if<LayoutReply>(&body);
             layout != nullptr && std::holds_alternative<StatusOperation>(pending->what)) {
    finish(*pending, std::move(*layout), out);
  } else if (auto* error = get_if<ErrorReply>(&body)) {
    // The reader of a feed decides when to ask a member again.
    const auto* asked = std::get_if<StatusOperation>(&pending->what);
    if (asked != nullptr && asked->feed) return finish(*pending, std::move(*error), out);
    handle_failure(now, *pending, std::move(*error), out);
  } else {
    finish(*pending, wrong_kind_of_reply(), out);
  }
}

void ClientSession::handle_single_reply(Now now, const NodeId& from, SingleGetReply&& single,
                                        Outbox& out) {
  pacer_.note_answered(now.steady, from, single.id, single.reply.object.size());
  if (direct_reads_.contains(single.id)) {
    return handle_direct_answer(now, from, {single.id, std::move(single.reply)}, out);
  }
  PendingOperation* pending = take_asker(now, {from, single.id});
  if (pending == nullptr) return;
  if (!std::holds_alternative<GetOperation>(pending->what))
    return finish(*pending, wrong_kind_of_reply(), out);
  handle_get_reply(now, *pending, std::move(single.reply), out);
}

void ClientSession::handle_direct_answer(Now now, const NodeId& from, Message&& message,
                                         Outbox& out) {
  auto outcome = direct_reads_.handle_answer(from, std::move(message), out);
  if (!outcome) return;
  PendingOperation& pending = operations_.at(outcome->operation);
  DYNAKV_CHECK(pending.awaited == Awaited::owners);
  pending.awaited = Awaited::nothing;
  std::optional<GetReply>& reply = outcome->reply;
  if (!reply) return fall_back_to_coordinator(now, pending, out);
  handle_get_reply(now, pending, std::move(*reply), out);
}

void ClientSession::handle_get_reply(Now now, PendingOperation& pending, GetReply&& reply,
                                     Outbox& out) {
  time_.note(now.steady, reply.time_ms);
  if (pending.prior_read.is_reading()) {
    auto read = SeenVersion::of_object(reply.object);
    if (!read) return finish(pending, refused(read.error()), out);
    return resume_write(now, pending, {std::move(read->context), reply.is_strict}, out);
  }
  const auto verdict = sessions_.check_read(pending, reply);
  if (!verdict) return finish(pending, refused(verdict.error()), out);
  switch (*verdict) {
    case SessionGuarantees::ReadVerdict::accepted:
      return finish(pending, std::move(reply), out);
    case SessionGuarantees::ReadVerdict::unconfirmed:
      return attempt(now, pending, out);
    case SessionGuarantees::ReadVerdict::overtaken:
      pending.excuse_attempt();
      return attempt(now, pending, out);
    case SessionGuarantees::ReadVerdict::stale:
      return follow(now, pending, retry_policy_.after_stale_read(pending), out);
  }
}

void ClientSession::handle_write_reply(Now now, PendingOperation& pending, WriteReply&& reply,
                                       Outbox& out) {
  reply.is_strict = reply.is_strict && pending.prior_read.has_read_strictly();
  attempts_.note_acknowledged(now.steady, pending);
  sessions_.note_write(pending, reply);
  if (reply.has_siblings && pending.try_next_round(reply)) return attempt(now, pending, out);
  finish(pending, std::move(reply), out);
}

void ClientSession::handle_expired(Now now, PendingOperation& pending, const ClockReading& clock,
                                   Outbox& out) {
  if (selector_.is_cut_off(now.steady, pending))
    pending.failed_targets.push_back(pending.attempt.target);
  pending.answered_by = pending.attempt.target;
  pending.answered_in =
      pending.attempt.asks_clock ? Duration{} : now.steady - pending.attempt.sent_at;
  attempts_.note_clock(now.steady, pending.answered_by, clock);
  // It costs no try: the reading may have been missing or old.
  --pending.attempt_count;
  if (now.steady < pending.deadline) return attempt(now, pending, out);
  pending.last_error = std::make_unique<ErrorReply>(
      refused(ErrorCode::timeout, "the write reached the node after its deadline"));
  finish_at_deadline(pending, out);
}

void ClientSession::handle_failure(Now now, PendingOperation& pending, ErrorReply error,
                                   Outbox& out) {
  if (const auto* put = std::get_if<WriteOperation>(&pending.what);
      put != nullptr && error.losing_dot.counter != 0) {
    if (put->precondition != Precondition::if_absent || canary(Canary::loser_keeps_value)) {
      return finish(pending, std::move(error), out);
    }
    sessions_.note_failed(pending);
    pending.withdraw_value(std::move(error), write_of(random_.next()));
    return attempt(now, pending, out);
  }
  // One of the two is behind: the answer shows which, also to operations that come later.
  const bool is_of_layout = error.error.code == ErrorCode::stale_layout;
  if (is_of_layout) layouts_.request_from(now, pending.attempt.target, out);
  if (RecentRefusals::is_reason(error.error.code) && view_.up().size() > 1) {
    if (pending.is_strong) health_.note_refusal(now.steady, pending.attempt.target);
    health_.doubt(now.steady, pending.attempt.target);
  }
  auto verdict = retry_policy_.after_error(now.steady, pending, std::move(error));
  const bool awaits_layout = is_of_layout && std::holds_alternative<Duration>(verdict);
  follow(now, pending, std::move(verdict), out);
  if (awaits_layout) pending.awaited = Awaited::layout;
}

void ClientSession::follow(Now now, PendingOperation& pending, RetryPolicy::Verdict verdict,
                           Outbox& out) {
  if (const auto* pause = std::get_if<Duration>(&verdict)) {
    if (on_retry && !pending.node_errors.empty()) on_retry(pending.node_errors.back());
    return wait_and_retry(now, pending, *pause, out);
  }
  if (pending.prior_read.is_optional()) return skip_read(now, pending, out);
  finish(pending, std::get<ErrorReply>(std::move(verdict)), out);
}

void ClientSession::stop_waiting(PendingOperation& pending) {
  switch (std::exchange(pending.awaited, Awaited::nothing)) {
    case Awaited::answer:
      requests_.erase(pending.attempt.request);
      break;
    case Awaited::owners:
      direct_reads_.abandon(pending.attempt.request);
      break;
    case Awaited::pause:
    case Awaited::layout:
      retries_.remove(pending.retry_at, as_request(pending.operation));
      break;
    case Awaited::turn:  // place_again() skips its place in the queue
    case Awaited::nothing:
      break;
  }
}

void ClientSession::finish(PendingOperation& pending, Reply::Outcome&& outcome, Outbox& out) {
  stop_waiting(pending);
  deadlines_.remove(pending.deadline, as_request(pending.operation));
  strong_.release(pending);
  if (!holds_alternative<WriteReply>(outcome)) sessions_.note_failed(pending);
  pending.conclude(outcome);
  out.reply(pending.operation, std::move(outcome));
  operations_.erase(pending.operation);
}

void ClientSession::finish_at_deadline(PendingOperation& pending, Outbox& out) {
  const DirectReads::Read* read = direct_reads_.find_open(pending.attempt.request);
  finish(pending, pending.deadline_error(read != nullptr ? &read->awaited : nullptr), out);
}

}  // namespace dynakv
