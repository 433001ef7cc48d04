#include "dynakv/node/frontend/data_service.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "dynakv/node/canary.h"
#include "dynakv/protocol/client/gather_gets.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// The limit on operations in flight; further ones fail with `overloaded`.
constexpr std::size_t kServiceOperationCountMax = 65'536;

ClientOptions service_client_options(const NodeOptions& options) {
  ClientOptions client;
  client.timeout = kServiceTimeout;
  // Every attempt goes to the same node, so the pauses must outlast an owner's restart.
  client.attempts_max = 6;
  // Its callers can go to another node, and their requests hold this one's memory.
  client.outlasts_overload = false;
  client.in_flight_max = kServiceOperationCountMax;
  client.session_context_count_max = 1;  // its operations belong to no flow
  client.prefer = options.name;
  return client;
}

struct RightOfOperation {
  NeededRight operator()(const GetOperation& get) const { return {Right::read, get.bucket}; }
  NeededRight operator()(const RangeOperation& range) const { return {Right::read, range.bucket}; }
  NeededRight operator()(const ScanOperation& scan) const {
    return {Right::read, scan.question.bucket};
  }
  NeededRight operator()(const WriteOperation& write) const {
    if (write.kind == WriteKind::merge) return {Right::admin, {}};
    if (write.runs_scripts) return {Right::script, write.bucket};
    return {write.is_read_only ? Right::read : Right::write, write.bucket};
  }
  NeededRight operator()(const StatusOperation& status) const {
    return status.feed ? NeededRight{Right::read, status.feed->bucket}
                       : NeededRight{Right::admin, {}};
  }
};

struct RequestOfOperation {
  ClientRequest operator()(const WriteOperation& write) const {
    return {{}, write.bucket, write.key, write.value.size()};
  }
  ClientRequest operator()(const ScanOperation& scan) const { return {{}, scan.question.bucket}; }
  ClientRequest operator()(const StatusOperation&) const { return {}; }
  template <typename Read>
  ClientRequest operator()(const Read& read) const {
    return {{}, read.bucket, read.key};
  }
};

}  // namespace

bool DataService::Operations::await_suspend(std::coroutine_handle<> caller) {
  caller_ = caller;
  outcomes_.resize(operations_.size());
  try {
    for (std::size_t i = 0; i < operations_.size(); ++i) service_.start(*this, i);
  } catch (const std::exception&) {
    service_.failure_ = std::current_exception();
    return true;
  }
  return waiting_ > 0;
}

bool DataService::Operations::failed_behind_own_reads(const Outcome& outcome) const {
  const auto* failed = get_if<ErrorReply>(&outcome);
  if (failed == nullptr || received_bytes_ == nullptr) return false;
  const ErrorCode code = failed->error.code;
  const bool may_be_load = code == ErrorCode::timeout || code == ErrorCode::quorum_timeout ||
                           code == ErrorCode::overloaded;
  return may_be_load && *received_bytes_ - received_bytes_before_ >= kBusyBytes;
}

void DataService::Operations::keep(std::size_t index, Outcome&& outcome) {
  const auto* added = get_if<GetReply>(&outcome);
  const std::size_t added_bytes = added != nullptr ? added->object.size() : 0;
  if (received_bytes_ != nullptr) *received_bytes_ += added_bytes;
  if (failed_behind_own_reads(outcome)) kept_count_ = std::min(kept_count_, index);
  if (index >= kept_count_) return;
  outcomes_[index] = std::move(outcome);
  read_bytes_ += added_bytes;
  if (read_bytes_ <= read_bytes_max_) return;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < outcomes_.size(); ++i) {
    if (const auto* got = get_if<GetReply>(&outcomes_[i])) bytes += got->object.size();
    if (i > 0 && bytes > read_bytes_max_) kept_count_ = std::min(kept_count_, i);
    if (i >= kept_count_) outcomes_[i] = {};
  }
}

DataService::DataService(const NodeOptions& options, Random random, RingSource ring_source)
    : value_bytes_max_(options.protocol.admission.value_bytes_max),
      ample_bytes_(options.protocol.admission.in_flight_bytes_max / 4),
      creates_strong_databases_(options.creates_strong_databases),
      random_(random),
      session_(service_client_options(options), random.stream("session"), std::move(ring_source)) {}

Status DataService::check_right(const ClientProof& proof, const NeededRight& needed) {
  // Without a layout the users are unknown, and the operation could outlast that state.
  if (layout() == nullptr) {
    return fail(ErrorCode::not_ready, "this node has not joined a cluster yet; try another node");
  }
  Status allowed = dynakv::check_right(layout(), proof, needed);
  if (!allowed) ++requests_denied_;
  return allowed;
}

void DataService::start(Operations& batch, std::size_t index) {
  AnyOperation& operation = batch.operations_[index];
  if (batch.proof_ != nullptr) {
    const Status allowed = check_right(*batch.proof_, std::visit(RightOfOperation{}, operation));
    if (!allowed) {
      batch.outcomes_[index] = refused(allowed.error());
      return;
    }
  }
  const auto* write = std::get_if<WriteOperation>(&operation);
  const std::size_t bytes = write != nullptr ? write->key.size() + write->value.size() : 0;
  held_bytes_ += bytes;
  ++batch.waiting_;
  const OperationId id{++operation_count_};
  places_.add(id, Place{&batch, index, bytes});
  if (meter_ != nullptr && batch.proof_ != nullptr) {
    ClientRequest request = std::visit(RequestOfOperation{}, operation);
    request.id = static_cast<RequestId>(to_number(id));
    meter_->note_request(now_.steady, this->id(), dynakv::user_of(*batch.proof_), request);
  }
  if (batch.waiter_ != 0) {
    const NeededRight needed = std::visit(RightOfOperation{}, operation);
    waiting_writes_[batch.waiter_] = {id, batch.proof_, needed.right, Bytes(needed.bucket)};
  }
  session_.start(now_, id, std::move(operation), out_);
}

void DataService::start_unawaited(AnyOperation operation) {
  const OperationId id{++operation_count_};
  places_.add(id, Place{});
  session_.start(now_, id, std::move(operation), out_);
}

BytesView DataService::user_of(RequestId request) const {
  const OperationId* operation = session_.operation_of(request);
  const Place* place = operation != nullptr ? places_.get(*operation) : nullptr;
  const bool is_known =
      place != nullptr && place->batch != nullptr && place->batch->proof_ != nullptr;
  return is_known ? dynakv::user_of(*place->batch->proof_) : BytesView();
}

void DataService::withdraw(std::uint64_t waiter) {
  const auto found = waiting_writes_.find(waiter);
  if (found != waiting_writes_.end()) session_.withdraw(now_, found->second.operation, out_);
}

void DataService::withdraw_unauthorized() {
  for (const auto& [waiter, write] : waiting_writes_) {
    if (dynakv::check_right(layout(), *write.proof, {write.right, write.bucket})) continue;
    session_.withdraw(now_, write.operation, out_);
  }
}

Instant DataService::next_timer() const {
  return std::min({timers_.next(), peers_.next_timer(), withdrawals_.next(),
                   paused_.empty() ? Instant::far_future() : paused_.begin()->first});
}

bool DataService::is_time_in_doubt() const {
  return core_ != nullptr &&
         (core_->clock_status().is_being_checked || core_->has_clock_jumped(now_));
}

void DataService::begin_turn(Now now, const NodeCore& core) {
  now_ = core.cluster_time(now);
  core_ = &core;
  if (node_ != core.id()) {
    if (!node_.is_nil()) session_.handle_peer_down(now, node_, out_);
    node_ = core.id();
    session_.handle_peer_up(now, core.hello_for({}), out_);
    session_.set_local(node_);
  }
  // Before the session retries them under the new layout.
  if (layout() != nullptr && checked_layout_ != layout()->version) {
    checked_layout_ = layout()->version;
    withdraw_unauthorized();
  }
  const Layout* known = session_.layout();
  if (layout() != nullptr && (known == nullptr || known->version < layout()->version)) {
    session_.set_layout(now, *layout(), out_);
  }
}

void DataService::receive(Message&& message) {
  session_.handle_message(now_, node_, std::move(message), out_);
}

void DataService::advance() {
  if (failure_) std::rethrow_exception(failure_);
  while (const auto waiter = withdrawals_.take_due(now_.steady)) withdraw(*waiter);
  while (const auto timer = timers_.take_due(now_.steady)) {
    session_.handle_timer(now_, *timer, out_);
  }
  while (has_ended_pause()) paused_.extract(paused_.begin()).mapped().resume();
  peers_.advance();
  while (!out_.empty()) {
    std::vector<Effect> effects = out_.take();
    gather_gets(effects);
    for (Effect& effect : effects) perform(effect);
  }
}

void DataService::perform(Effect& effect) {
  if (auto* send = std::get_if<Send>(&effect)) {
    if (!send->to.empty()) requests_.push_back(std::move(send->message));
  } else if (auto* reply = std::get_if<Reply>(&effect)) {
    finish(std::move(*reply));
  } else if (const auto* timer = std::get_if<SetTimer>(&effect)) {
    timers_.set(timer->timer, timer->at);
  } else {
    timers_.cancel(std::get<CancelTimer>(effect).timer);
  }
}

void DataService::finish(Reply&& reply) {
  const Place place = places_.at(reply.operation);
  places_.erase(reply.operation);
  held_bytes_ -= place.bytes;
  if (place.batch == nullptr) return;
  if (meter_ != nullptr) {
    meter_->note_reply(now_.steady, {id(), static_cast<RequestId>(to_number(reply.operation))},
                       data_bytes_of(reply.outcome));
  }
  if (canary(FrontendCanary::doubt_is_not_reported)) {
    if (auto* failed = get_if<ErrorReply>(&reply.outcome)) failed->in_doubt = false;
  }
  Operations& batch = *place.batch;
  if (batch.waiter_ != 0) {
    waiting_writes_.erase(batch.waiter_);
    withdrawals_.cancel(batch.waiter_);
  }
  batch.keep(place.index, std::move(reply.outcome));
  if (--batch.waiting_ == 0) batch.caller_.resume();
}

std::optional<Message> DataService::take_request() {
  if (requests_.empty()) return std::nullopt;
  std::optional<Message> request(std::move(requests_.front()));
  requests_.pop_front();
  return request;
}

}  // namespace dynakv
